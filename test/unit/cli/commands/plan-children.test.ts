import { expect, test } from "vitest";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CHART, CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import type { FakeEntry } from "../../../support/agent/fake-source.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runOnFamily } from "../../../support/cli/family-command.ts";

type Files = Readonly<Record<string, FakeEntry | null>>;

const RELEASE_RENDERER: Renderer = {
  ...CHART_RENDERER,
  async prepare(file, context) {
    const job = await CHART_RENDERER.prepare(file, context);
    return {
      ...job,
      run: async () => (await job.run()).map((each) => ({ ...each, isInRelease: true })),
    };
  },
};
const renderers = [RELEASE_RENDERER, ...PLAIN_RENDERERS];

/** Syncs the files, commits the changes while no agent runs, and returns what `plan` would delete. */
async function planDeletes(files: Files, changes: Files) {
  const agent = await runParent(files);
  await agent.uninstall();
  agent.commit(changes);
  const { stdout } = await runOnFamily(agent, "plan -o json");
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

async function runAfterTwoCommits() {
  const spec = { namespace: "db", createNamespace: true, source: { path: "db" } };
  const agent = await runParent({
    "clusters/prod/db.yaml": stackDocument("db", spec),
    "db/a.yaml": configMapText("a", "1"),
  });
  await agent.push({ "db/a.yaml": configMapText("a", "2") });
  return agent;
}

test.each(["db", "prod"])("plan says that the rollback of %s holds a child", async (name) => {
  const agent = await runAfterTwoCommits();
  requestRollback(agent.cluster, name, agent.clock.now());
  await agent.clock.advance(30_000);
  await agent.uninstall();
  expect((await runOnFamily(agent, "plan db")).stdout).toMatch(
    /^db: what a sync of \w+ would do, once it is no longer rolled back\n {2}rollback: .* stays at /,
  );
});

function recordedRelease(x: string) {
  const helm = { chart: CHART, releaseName: "db", record: true, values: { x } };
  return { "clusters/prod/db.yaml": stackDocument("db", { namespace: "shop", helm }) };
}

test("the plan of a child's rollback does not take Helm's annotations for drift", async () => {
  const manager = runFakeManager();
  manager.hooks.renderers = renderers;
  const agent = await runParent(recordedRelease("a"), {}, manager);
  await agent.push(recordedRelease("b"));
  await agent.uninstall();
  const { stdout } = await runOnFamily(agent, "rollback db --dry-run", { renderers });
  expect(stdout).not.toContain("meta.helm.sh");
  expect(stdout).toContain("1. change ConfigMap/shop/db");
});
