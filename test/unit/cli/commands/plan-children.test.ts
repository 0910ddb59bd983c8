import { expect, test } from "vitest";
import { ConfiguredStacks } from "../../../../src/agent/runtime/configured-stacks.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import type { StackStatus } from "../../../../src/core/report/documents/status-document.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import type { FakeEntry } from "../../../support/agent/fake-source.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

type Files = Readonly<Record<string, FakeEntry | null>>;

/** Syncs the files, commits the changes while no agent runs, and returns what `plan` would delete. */
async function planDeletes(files: Files, changes: Files) {
  const agent = await runParent(files);
  await agent.uninstall();
  agent.commit(changes);
  const source = agent.repository("prod");
  const fake = { ...openFakeStack(), cluster: agent.cluster, clock: agent.clock, source };
  const config = JSON.stringify({
    cluster: { name: "demo", connect: "kubeconfig" },
    agent: { namespace: "agents" },
    stacks: [{ name: "prod", ...agent.prod }],
  });
  const registry = new StackRegistry();
  const command = runFakeCommand(fake, "plan -o json", {
    overrides: {
      readConfig: async () => ({ ok: true, value: config }),
      openSource: () => source,
      async openStack({ stacks: all }, stack, _, { stacks = new ConfiguredStacks(all) } = {}) {
        const managed = { config: stack, stacks, sourceOf: () => source };
        const { reconciler } = openFakeStack({
          reuseFrom: fake,
          registry,
          managed,
          term: undefined,
        });
        return { stack: reconciler };
      },
    },
  });
  // Stacks are planned at the same time, and one may poll for another's first observation.
  const ticker = setInterval(() => void agent.clock.advance(50), 50);
  const { stdout } = await command.finally(() => clearInterval(ticker));
  const { stacks }: { stacks: StackStatus[] } = JSON.parse(stdout);
  return stacks.flatMap(({ orphans }) =>
    orphans.flatMap(({ id, action }) => (action === "keep" ? [] : id)),
  );
}

test.each([
  { enabled: true, deletes: ["ConfigMap/db/old"] },
  { enabled: false, deletes: [] },
])(
  "plan follows the agent for a child that is renamed, with prune.enabled: $enabled",
  async ({ enabled, deletes }) => {
    const spec = { namespace: "db", createNamespace: true, source: { path: "db" } };
    const files = {
      "clusters/prod/db.yaml": stackDocument("db", spec),
      "db/kept.yaml": configMapText("kept", "1"),
      "db/old.yaml": configMapText("old", "1"),
    };
    const changes = {
      "clusters/prod/db.yaml": stackDocument("data", { ...spec, prune: { enabled } }),
      "db/old.yaml": null,
    };
    expect(await planDeletes(files, changes)).toEqual(deletes);
  },
);

test("plan prunes the children of a child that stops declaring any", async () => {
  const team = { source: { path: "team" } };
  const files = {
    "clusters/prod/team.yaml": stackDocument("team", {
      ...team,
      children: { folders: ["/teams/*"] },
    }),
    "team/own.yaml": configMapText("own", "1"),
    "teams/db/old.yaml": configMapText("old", "1"),
  };
  const changes = { "clusters/prod/team.yaml": stackDocument("team", team) };
  expect(await planDeletes(files, changes)).toContain("ConfigMap/db/old");
});
