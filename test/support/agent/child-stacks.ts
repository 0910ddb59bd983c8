import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { runFakeManager } from "./fake-manager.ts";
import type { FakeEntry } from "./fake-source.ts";

export function stackDocument(name: string, spec: JsonObject): string {
  return JSON.stringify({ apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name }, spec });
}

type Files = Readonly<Record<string, FakeEntry | null>>;

/**
 * Runs the parent `prod`, which reads `clusters/prod` and has a child for each folder of `/apps` and
 * each Stack document.
 */
export async function runParent(
  initialFiles: Files,
  settings: JsonObject = {},
  agent = runFakeManager(),
) {
  const source = agent.repository("prod");
  const files = new Map<string, FakeEntry>();

  /** Commits changes, where `null` deletes a file. */
  function commit(changes: Files): string {
    for (const [path, content] of Object.entries(changes)) {
      if (content === null) files.delete(path);
      else files.set(path, content);
    }
    return source.commit(Object.fromEntries(files));
  }

  const prod = {
    source: { url: "https://git.example/team/prod", path: "clusters/prod" },
    children: { folders: ["/apps/*"], from: ["lockstep"] },
    ...settings,
  };
  const firstCommit = commit({ "clusters/prod/README.md": "", ...initialFiles });
  await agent.install({ prod });
  return {
    ...agent,
    prod,
    firstCommit,
    commit,
    /** Commits, and lets the stacks settle. */
    async push(changes: Files): Promise<string> {
      const id = commit(changes);
      await agent.clock.advance(10_000);
      return id;
    },
  };
}
