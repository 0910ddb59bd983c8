import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { findLastGood } from "../../../../../src/core/plan/inventory/rollout-history.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../../support/agent/pins.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const INVALID = "apiVersion: v1\nkind: ConfigMap\n";
const JOB = JSON.stringify({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "migrate" },
  spec: { template: { spec: { containers: [{ name: "main", image: "example/job:1" }] } } },
});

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
      const live = agent.cluster.objects.get(keyFrom("Job.batch/web/migrate"));
      agent.cluster.put({ ...live, status: { conditions: [{ type, status: "True" }] } });
      await agent.clock.advance(20_000);
    },
  };
}

type Prod = Awaited<ReturnType<typeof runProd>>;

async function stallWeb(prod: Prod): Promise<string> {
  const commit = await prod.push({ "apps/web/job.yaml": JOB });
  await prod.endJob("Failed");
  return commit;
}

async function rollBackWeb(prod: Prod): Promise<void> {
  await prod.push(release("web", "2"));
  requestRollback(prod.cluster, "web", prod.clock.now());
  await prod.clock.advance(10_000);
}

const TROUBLES: readonly (readonly [string, (prod: Prod) => Promise<unknown>])[] = [
  ["stalled", stallWeb],
  ["rolled back", rollBackWeb],
  ["invalid", async (prod) => prod.push({ "apps/web/x.yaml": INVALID })],
  ["still rolling out", async (prod) => prod.push({ "apps/web/job.yaml": JOB })],
];

describe.each(TROUBLES)("while one child is %s", (_, breakWeb) => {
  test.each(["push", "restart"] as const)(
    "the release of another, seen at a %s, succeeds but is not the parent's last good commit",
    async (deliver) => {
      const prod = await runProd();
      await breakWeb(prod);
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
  await stallWeb(prod);
  const commit = await prod.push(release("mail", "2"));
  await prod.endJob("Complete");
  expect(findLastGood(prod.records())?.commit).toBe(commit);
});

test("a broken grandchild does not fail the release of its sibling", async () => {
  const prod = await runProd({
    "clusters/prod/team.yaml": stackDocument("team", {
      source: { path: "team" },
      children: { folders: ["/units/*"] },
    }),
    "team/README.md": "",
    "units/db/x.yaml": configMapText("x", "1"),
    "units/api/x.yaml": configMapText("x", "1"),
  });
  const bad = await prod.push({ "units/db/x.yaml": INVALID });
  const commit = await prod.push({ "units/api/x.yaml": configMapText("x", "2") });
  expect([bad, commit].map(prod.finalStatesOf)).toEqual([["failure"], ["success"]]);
  expect(prod.records()[0]).toMatchObject({ commit, outcome: "succeeded", partial: true });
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

test("a failure gives the child's cause, and links to its page", async () => {
  const prod = await runProd();
  prod.cluster.onRequest = (line) => {
    if (line.startsWith("dry-run ConfigMap/web/")) throw new ClusterError("invalid", "no way");
  };
  const commit = await prod.push(release("web", "2"));
  const context = `lockstep/${prod.stackOf("prod")?.setup.clusterName}/prod`;
  expect(await prod.forge.findCommitStatus(commit, context)).toMatchObject({
    state: "failure",
    description: expect.stringMatching(/^1 of 2 children not in sync: web; web: .*no way/),
    url: "http://127.0.0.1:8080/stacks/web",
  });
});

test.each([
  ["Complete", "success"],
  ["Failed", "failure"],
] as const)(
  "a commit whose Job ends as %s after a commit for another child gets the state %s",
  async (type, state) => {
    const prod = await runProd();
    const commit = await prod.push({ "apps/web/job.yaml": JOB });
    await prod.push(release("mail", "2"));
    await prod.endJob(type);
    expect(prod.finalStatesOf(commit)).toEqual([state]);
  },
);

test("a pending commit is superseded by one that changes the same child", async () => {
  const prod = await runProd();
  const first = await prod.push({ "apps/web/job.yaml": JOB });
  const second = await prod.push(release("web", "2"));
  expect(prod.statusesOf(first).at(-1)).toBe(`superseded superseded by ${second.slice(0, 7)}`);
});

test("the first of two commits that a window holds is superseded by the second", async () => {
  // The fake clock starts at 00:16:40.
  const windows = [{ kind: "deny", schedule: "20 0 * * *", duration: "1h" }];
  const prod = await runProd({}, { windows });
  await prod.clock.advance(20 * 60_000 - prod.clock.now());
  const first = await prod.push(release("web", "2"));
  const second = await prod.push(release("web", "3"));
  expect(prod.statusesOf(first).at(-1)).toBe(`superseded superseded by ${second.slice(0, 7)}`);
});
