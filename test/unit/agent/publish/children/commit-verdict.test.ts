import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { findLastGood } from "../../../../../src/core/state/records/rollout-history.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../../support/agent/pins.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";

const INVALID = "apiVersion: v1\nkind: ConfigMap\n";
const JOB = JSON.stringify({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "migrate" },
  spec: { template: { spec: { containers: [{ name: "main", image: "example/job:1" }] } } },
});

const HELD = JSON.stringify({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "x", annotations: { "lockstep.dev/after": "ConfigMap/web/missing" } },
});
const TEAM = {
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { folders: ["/units/*"] },
  }),
  "team/README.md": "",
  "units/db/x.yaml": configMapText("x", "1"),
  "units/api/x.yaml": configMapText("x", "1"),
};

function release(name: string, value: string): Record<string, string> {
  return { [`apps/${name}/x.yaml`]: configMapText("x", value) };
}

/** Declares a child that follows a repository of its own. */
function declare(name: string, path: string): Record<string, string> {
  const source = { url: `https://git.example/team/${name}`, path };
  return { [`clusters/prod/${name}.yaml`]: stackDocument(name, { source }) };
}

async function runProd(files: Record<string, string> = {}, settings: JsonObject = {}) {
  const agent = await runReportingParent(
    { ...release("web", "1"), ...release("mail", "1"), ...files },
    settings,
  );
  function statusesOf(commit: string): readonly string[] {
    const prefix = `${commit.slice(0, 7)} `;
    return agent.forge.statuses.flatMap((each) => (each.startsWith(prefix) ? each.slice(8) : []));
  }
  return {
    ...agent,
    statusesOf,
    /** The states of a commit on the forge, without `pending`. */
    finalStatesOf: (commit: string) =>
      statusesOf(commit).flatMap((each) => /^(?!pending)\w+/.exec(each) ?? []),
    records: () => agent.stackOf("prod")?.rollouts.records ?? [],
    async endJob(type: "Complete" | "Failed"): Promise<void> {
      const live = [...agent.cluster.objects.values()].find(({ kind }) => kind === "Job");
      agent.cluster.put({ ...live, status: { conditions: [{ type, status: "True" }] } });
      await agent.clock.advance(20_000);
    },
  };
}

type Prod = Awaited<ReturnType<typeof runProd>>;

async function stall(prod: Prod, folder = "apps/web"): Promise<string> {
  const commit = await prod.push({ [`${folder}/job.yaml`]: JOB });
  await prod.endJob("Failed");
  return commit;
}

async function rollBackWeb(prod: Prod): Promise<void> {
  await prod.push(release("web", "2"));
  requestRollback(prod.cluster, "web", prod.clock.now());
  await prod.clock.advance(10_000);
}

const TROUBLES: readonly (readonly [string, (prod: Prod) => Promise<unknown>])[] = [
  ["a child is stalled", stall],
  ["a child is rolled back", rollBackWeb],
  ["a child is invalid", async (prod) => prod.push({ "apps/web/x.yaml": INVALID })],
  ["a child is rolling out", async (prod) => prod.push({ "apps/web/job.yaml": JOB })],
  ["the parent is stalled", async (prod) => stall(prod, "clusters/prod")],
  ["the parent is rolling out", async (prod) => prod.push({ "clusters/prod/job.yaml": JOB })],
  ["the parent is held", async (prod) => prod.push({ "clusters/prod/x.yaml": HELD })],
  [
    "a parent below it is stalled",
    async (prod) => [await prod.push(TEAM), await stall(prod, "team")],
  ],
];

describe.each(TROUBLES)("while %s", (_, breakStack) => {
  test.each(["push", "restart"] as const)(
    "the release of another child, seen at a %s, succeeds but is not the parent's last good commit",
    async (deliver) => {
      const prod = await runProd();
      await breakStack(prod);
      await prod[deliver](release("mail", "2"));
      await prod.clock.advance(20_000);
      const status = prod.statusOf("prod");
      const commit = status?.revision ?? "";
      expect(prod.finalStatesOf(commit)).toEqual(["success"]);
      expect(prod.records()[0]).toMatchObject({ commit, outcome: "succeeded", partial: true });
      expect(prod.notifications.at(-1)).toMatchObject({ event: "rolled-out", commit });
      expect(findLastGood(prod.records())?.commit).not.toBe(commit);
      expect(status).toMatchObject({ inSync: false, rollout: "incomplete" });
    },
  );
});

test("a commit becomes the last good one when the other child recovers", async () => {
  const prod = await runProd();
  await stall(prod);
  const commit = await prod.push(release("mail", "2"));
  await prod.endJob("Complete");
  expect(findLastGood(prod.records())?.commit).toBe(commit);
});

test("a broken grandchild does not fail the release of its sibling", async () => {
  const prod = await runProd(TEAM);
  const bad = await prod.push({ "units/db/x.yaml": INVALID });
  const commit = await prod.push({ "units/api/x.yaml": configMapText("x", "2") });
  expect([bad, commit].map(prod.finalStatesOf)).toEqual([["failure"], ["success"]]);
  expect(prod.records()[0]).toMatchObject({ commit, outcome: "succeeded", partial: true });
});

test.each(["clusters/prod", "team"])(
  "a stalled object in %s fails only the commit that brought it",
  async (folder) => {
    const prod = await runProd(TEAM);
    const bad = await stall(prod, folder);
    const added = await prod.push({ "units/new/x.yaml": configMapText("x", "1") });
    const other = await prod.push({ "units/api/x.yaml": configMapText("x", "2") });
    expect(prod.records()[0]).toMatchObject({ commit: other, outcome: "succeeded", partial: true });
    const own = await prod.push({ [`${folder}/x.yaml`]: configMapText("x", "1") });
    expect(prod.records()[0]).toMatchObject({ commit: own, outcome: "failed" });
    const states = [bad, added, other, own].map((each) => [...new Set(prod.finalStatesOf(each))]);
    expect(states).toEqual([["failure"], ["success"], ["success"], ["success"]]);
    expect(findLastGood(prod.records())?.commit).toBe(prod.firstCommit);
  },
);

test.each([
  ["invalid", async (prod: Prod) => prod.push({ "team/x.yaml": INVALID })],
  [
    "rolled back",
    async (prod: Prod) => {
      await prod.push({ "team/x.yaml": configMapText("x", "1") });
      requestRollback(prod.cluster, "team", prod.clock.now());
      await prod.clock.advance(10_000);
    },
  ],
])(
  "a grandchild's release succeeds only if it is deployed, while its parent is %s",
  async (_, breakTeam) => {
    const prod = await runProd(TEAM);
    await breakTeam(prod);
    const other = await prod.push(release("mail", "2"));
    const commit = await prod.push({ "units/api/x.yaml": configMapText("x", "2") });
    const state = prod.statusOf("api")?.revision === commit ? "success" : "failure";
    // A failure is posted again when its description names one more stack.
    const states = [other, commit].map((each) => [...new Set(prod.finalStatesOf(each))]);
    expect(states).toEqual([["success"], [state]]);
  },
);

test("a grandchild's release is pending while its parent's window holds it", async () => {
  const windows = [{ kind: "deny", schedule: "20 0 * * *", duration: "1m" }];
  const spec = { source: { path: "team" }, children: { folders: ["/units/*"] }, windows };
  const prod = await runProd({ ...TEAM, "clusters/prod/team.yaml": stackDocument("team", spec) });
  await prod.clock.advance(20 * 60_000 - prod.clock.now());
  const commit = await prod.push({ "units/api/x.yaml": configMapText("x", "2") });
  const other = await prod.push(release("mail", "2"));
  expect([commit, other].map(prod.finalStatesOf)).toEqual([[], ["success"]]);
  await prod.clock.advance(60_000);
  expect(prod.finalStatesOf(commit)).toEqual(["success"]);
});

test.each([
  ["a child", { source: { path: "apps/web" } }, "web"],
  [
    "a child with children",
    { source: { path: "team" }, children: { folders: ["/units/*"] } },
    "team",
  ],
])("a commit that only adds a failing health check to %s fails", async (_, spec, name) => {
  const path = `clusters/prod/${name}.yaml`;
  const prod = await runProd({ ...TEAM, [path]: stackDocument(name, spec) });
  const gates = { progressDeadline: "5s", healthChecks: [{ kind: "ConfigMap", name: "missing" }] };
  const commit = await prod.push({ [path]: stackDocument(name, { ...spec, gates }) });
  await prod.clock.advance(20_000);
  expect(prod.statusOf(name)?.healthChecks).toHaveLength(1);
  expect(prod.finalStatesOf(commit)).toEqual(["failure"]);
});

test("a rejected declaration fails no release of another child", async () => {
  const prod = await runProd();
  const declaration = stackDocument("prod", { source: { path: "other" } });
  const bad = await prod.push({ "clusters/prod/other.yaml": declaration });
  const commit = await prod.push(release("mail", "2"));
  expect(prod.notifications.at(-1)).toMatchObject({ event: "rolled-out", commit });
  const rejected = await prod.push({ "other/x.yaml": configMapText("x", "1") });
  const states = [bad, commit, rejected].map(prod.finalStatesOf);
  expect(states).toEqual([["failure"], ["success"], ["failure"]]);
});

test("a parent's change that a window held fails its own commit, and not the one that deploys it", async () => {
  const windows = [{ kind: "deny", schedule: "20 0 * * *", duration: "1m" }];
  const prod = await runProd({}, { windows });
  await prod.clock.advance(20 * 60_000 - prod.clock.now());
  const bad = await prod.push({ "clusters/prod/job.yaml": JOB });
  const commit = await prod.push(release("mail", "2"));
  await prod.clock.advance(60_000);
  await prod.endJob("Failed");
  expect(prod.finalStatesOf(bad).at(-1)).toBe("failure");
  expect(prod.finalStatesOf(commit)).toEqual(["success"]);
});

test("onFailure still rolls back a parent that stalls after the release of a child", async () => {
  const prod = await runProd({}, { onFailure: { rollback: true, after: "10s" } });
  const metadata = { name: "migrate", annotations: { "lockstep.dev/harmless": "true" } };
  await prod.push({ "clusters/prod/job.yaml": JSON.stringify({ ...JSON.parse(JOB), metadata }) });
  await prod.push(release("mail", "2"));
  await prod.endJob("Failed");
  expect(prod.statusOf("prod")?.rollback?.to).toBe(prod.firstCommit);
});

test("a commit to a child that stays invalid fails, although the errors are the same", async () => {
  const prod = await runProd();
  await prod.push({ "apps/web/bad.yaml": INVALID });
  const commit = await prod.push({ ...release("web", "2"), ...release("mail", "2") });
  expect(prod.finalStatesOf(commit)).toEqual(["failure"]);
});

test("a commit that changes a declaration is judged by that child, and not by a broken one from another repository", async () => {
  const prod = await runProd();
  for (const name of ["far", "near"]) {
    const [a, b] = [configMapText(name, "1"), configMapText(name, "2")];
    prod.repository(name).commit({ "a/x.yaml": a, "b/x.yaml": b, "c/x.yaml": INVALID });
  }
  await prod.push({ ...declare("far", "a"), ...declare("near", "a") });
  const bad = await prod.push(declare("far", "c"));
  await prod.clock.advance(20_000);
  // The error may quote the other repository, so it is left out.
  expect(prod.statusesOf(bad).at(-1)).toBe("failure 1 of 4 children not in sync: far");
  const good = await prod.push(declare("near", "b"));
  await prod.clock.advance(20_000);
  expect(prod.finalStatesOf(good)).toEqual(["success"]);
});

test("a failure gives the child's cause, and links to the commit's page", async () => {
  const prod = await runProd();
  prod.cluster.onRequest = (line) => {
    if (line.startsWith("dry-run ConfigMap/web/")) throw new ClusterError("invalid", "no way");
  };
  const commit = await prod.push(release("web", "2"));
  const context = `lockstep/${prod.stackOf("prod")?.setup.clusterName}/prod`;
  expect(await prod.forge.findCommitStatus(commit, context)).toMatchObject({
    state: "failure",
    description: expect.stringMatching(/^1 of 2 children not in sync: web; web: .*no way/),
    url: `http://127.0.0.1:8080/commits/${commit}`,
  });
});

test.each([
  ["apps/web", "Complete", "success"],
  ["apps/web", "Failed", "failure"],
  ["clusters/prod", "Complete", "success"],
  ["clusters/prod", "Failed", "failure"],
] as const)(
  "a commit whose Job in %s ends as %s after a commit for another stack gets the state %s",
  async (folder, type, state) => {
    const prod = await runProd();
    const commit = await prod.push({ [`${folder}/job.yaml`]: JOB });
    await prod.push(release("mail", "2"));
    await prod.endJob(type);
    expect(prod.finalStatesOf(commit)).toEqual([state]);
  },
);

test("a commit that a later one has overtaken does not stay pending after a restart", async () => {
  const prod = await runProd();
  const commit = await prod.push({ "apps/web/job.yaml": JOB });
  await prod.push(release("mail", "2"));
  await prod.restart();
  await prod.endJob("Complete");
  expect(prod.finalStatesOf(commit)).toEqual(["superseded"]);
});

test("a pending commit is superseded by one that changes the same child", async () => {
  const prod = await runProd();
  const first = await prod.push({ "apps/web/job.yaml": JOB });
  const second = await prod.push(release("web", "2"));
  expect(prod.statusesOf(first).at(-1)).toBe(`superseded superseded by ${second.slice(0, 7)}`);
});

test.each(["push", "restart"] as const)(
  "the first of two commits that a window holds is superseded by the second, seen at a %s",
  async (deliver) => {
    // The fake clock starts at 00:16:40.
    const windows = [{ kind: "deny", schedule: "20 0 * * *", duration: "1h" }];
    const prod = await runProd({}, { windows });
    await prod.clock.advance(20 * 60_000 - prod.clock.now());
    const first = await prod.push(release("web", "2"));
    await prod[deliver](release("web", "3"));
    await prod.clock.advance(10_000);
    const second = prod.statusOf("prod")?.tip ?? "";
    expect(prod.statusesOf(first).at(-1)).toBe(`superseded superseded by ${second.slice(0, 7)}`);
  },
);

test("a parent's unmet health check fails the release of a child, whose objects it may name", async () => {
  const healthChecks = [{ kind: "ConfigMap", namespace: "web", name: "x" }];
  const prod = await runProd({}, { gates: { progressDeadline: "5s", healthChecks } });
  await prod.push({ "apps/web/x.yaml": configMapText("renamed", "1") });
  const commit = await prod.push({ "apps/web/x.yaml": configMapText("renamed", "2") });
  await prod.clock.advance(20_000);
  expect(prod.statusOf("prod")?.healthChecks).toHaveLength(1);
  expect(prod.finalStatesOf(commit).at(-1)).toBe("failure");
});

test("behind an invalid parent, a commit to a child is judged by that child", async () => {
  const agent = await runProd();
  const typo = await agent.push({ "clusters/prod/own.yaml": INVALID });
  const fix = await agent.push(release("web", "2"));
  const mixed = await agent.push({
    ...release("web", "3"),
    "clusters/prod/more.yaml": configMapText("more", "1"),
  });
  expect([typo, fix, mixed].map(agent.finalStatesOf)).toEqual([
    ["failure"],
    ["success"],
    ["failure"],
  ]);
});

test.each([
  ["a child", release("mail", "2")],
  ["the parent's objects", { "clusters/prod/own.yaml": configMapText("own", "2") }],
])("after a rollback of %s, a commit to another child succeeds", async (_, change) => {
  const agent = await runProd({ "clusters/prod/own.yaml": configMapText("own", "1") });
  await agent.push(change);
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(20_000);
  expect(agent.finalStatesOf(await agent.push(release("web", "2")))).toEqual(["success"]);
});
