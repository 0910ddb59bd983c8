import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { runFakeManager } from "./fake-manager.ts";
import type { FakeEntry } from "./fake-source.ts";
import { applyObject } from "./server-side-apply.ts";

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
  function commit(changes: Files, message?: string): string {
    for (const [path, content] of Object.entries(changes)) {
      if (content === null) files.delete(path);
      else files.set(path, content);
    }
    return source.commit(Object.fromEntries(files), message);
  }

  /** Stops all stacks, which discards their in-memory state. */
  async function uninstall(): Promise<void> {
    agent.manager.setStacks([]);
    await agent.clock.advance(1_000);
  }

  const parentSettings = {
    source: { url: "https://git.example/team/prod", path: "clusters/prod" },
    children: { folders: ["/apps/*"], from: ["lockstep"] },
    ...settings,
  };
  const firstCommit = commit({ "clusters/prod/README.md": "", ...initialFiles });
  await agent.install({ prod: parentSettings });
  return {
    ...agent,
    prod: parentSettings,
    firstCommit,
    uninstall,
    commit,
    /** Stops all stacks, commits the changes, and starts the stacks again without in-memory state. */
    async restart(changes: Files = {}): Promise<void> {
      await uninstall();
      commit(changes);
      await agent.install({ prod: parentSettings });
    },
    has: (id: string) => agent.cluster.objects.has(keyFrom(id)),
    deletes: () => agent.cluster.writes().flatMap((line) => /^delete (.*)/.exec(line)?.[1] ?? []),
    /** Sets keys of a stack's state ConfigMap, as a `lockstep` command would. */
    async editState(stack: string, data: JsonObject, waitMs = 10_000): Promise<void> {
      const live = agent.cluster.objects.get(keyFrom(`ConfigMap/agents/lockstep-${stack}`));
      const { metadata: _, ...rest } = live ?? {};
      const { labels = {}, annotations = {}, name = "" } = objectAt(live, "metadata") ?? {};
      const metadata = { name, namespace: "agents", labels, annotations };
      const body = { ...rest, metadata, data: { ...objectAt(live, "data"), ...data } };
      agent.cluster.put(applyObject(live, body));
      if (waitMs > 0) await agent.clock.advance(waitMs);
    },
    /** Commits, and lets the stacks settle. */
    async push(changes: Files, message?: string): Promise<string> {
      const id = commit(changes, message);
      await agent.clock.advance(10_000);
      return id;
    },
  };
}
