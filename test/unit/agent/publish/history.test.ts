import { expect, test } from "vitest";
import { HistoryBranch } from "../../../../src/agent/publish/history-branch.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import { FakeReportBranch } from "../../../support/agent/fake-report-branch.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runReportingParent } from "../../../support/agent/reporting-parent.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { rolloutRecords } from "../../../support/rollout/records.ts";

const CONFIG = ["reports: { history: true, every: 5m }"];
const FOLDER = "drift-reports/demo/history";
const LOCATION = { path: "drift-reports", cluster: "demo", stack: "shop" };
const LINKS = { source: { url: "https://github.com/team/shop" } };

function reportedRollouts(branch: FakeReportBranch, stack = "shop"): readonly RolloutRecord[] {
  return parseRollouts(branch.files.get(`${FOLDER}/${stack}/0001.jsonl`));
}

function numbersUpTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

async function rollOut(fake: FakeStack, versions: readonly number[]): Promise<void> {
  for (const version of versions) {
    fake.source.commit({ "a.yaml": configMapText("a", String(version)) });
    await fake.clock.advance(3_000);
  }
}

test("rollouts within reports.every share a commit, and an idle stack then sends nothing", async () => {
  const fake = openFakeStack({ config: CONFIG });
  runFakeStack(fake);
  await rollOut(fake, [1, 2, 3]);
  await fake.clock.advance(300_000);
  expect(fake.reportBranch.commits).toEqual([
    "Record 1 rollout of shop on demo",
    "Record 2 rollouts of shop on demo",
  ]);
  fake.reportBranch.requests.length = 0;
  fake.cluster.requests.length = 0;
  await fake.reconciler.pass();
  expect([...fake.reportBranch.requests, ...fake.cluster.requests]).toEqual([]);
});

test("nothing is committed without reports.history", async () => {
  const fake = openFakeStack();
  runFakeStack(fake);
  await rollOut(fake, [1]);
  expect(fake.reportBranch.commits).toEqual([]);
});

test("an outage of the report branch and a restart lose none of 30 rollouts", async () => {
  const fake = openFakeStack({ config: CONFIG });
  const agent = runFakeStack(fake);
  fake.reportBranch.error = new SourceError("push-refused", "protected branch");
  await rollOut(fake, numbersUpTo(30));
  expect(JSON.stringify(fake.reconciler.status.refusals)).toContain(
    "the rollout history is queued",
  );
  await agent.stop();
  fake.reportBranch.error = undefined;
  const next = openFakeStack({ config: CONFIG, reuseFrom: fake });
  runFakeStack(next);
  await fake.clock.advance(5_000);
  expect(reportedRollouts(fake.reportBranch).map(({ number }) => number)).toEqual(numbersUpTo(30));
  await rollOut(fake, [31]);
  // Once the rollouts are on the report branch, the state keeps only the newest 20.
  expect(next.reconciler.rollouts.records).toHaveLength(20);
  expect(next.reconciler.status.inSync).toBe(true);
});

test.each([
  ["reports: { history: true, values: false }"],
  ["reports: { history: true }", "substitute: { vars: { TAG: private-7 } }"],
])("a version that must stay out of Git is hidden: %s", async (...config) => {
  const fake = openFakeStack({ config });
  runFakeStack(fake);
  // The first row has the tag in Git, and the second takes it from a variable.
  const tag = config.length === 1 ? "private-7" : `\${TAG}`;
  const spec = { template: { spec: { containers: [{ name: "a", image: `a:${tag}` }] } } };
  const job = { apiVersion: "batch/v1", kind: "Job", metadata: { name: "a" }, spec };
  fake.source.commit({ "a.yaml": JSON.stringify(job) });
  await fake.clock.advance(3_000);
  await rollOut(fake, [1]);
  expect(fake.reconciler.rollouts.records.at(-1)?.versions).toMatchObject([{ after: "private-7" }]);
  expect(reportedRollouts(fake.reportBranch)[0]?.versions).toMatchObject([{ after: "(hidden)" }]);
});

test("children share commits on their parent's branch, and a removed one keeps its history", async () => {
  const files = {
    "apps/a/x.yaml": configMapText("x", "1"),
    "apps/b/x.yaml": configMapText("x", "1"),
  };
  const agent = await runReportingParent(files, { reports: { history: true } });
  expect(agent.reportBranch.commits).toEqual([
    expect.stringMatching(/^Record 1 rollout of .*, and 2 more reports$/),
  ]);
  await agent.push({ "apps/a/x.yaml": null });
  await agent.clock.advance(10_000);
  expect(agent.has("ConfigMap/agents/lockstep-a")).toBe(false);
  expect(reportedRollouts(agent.reportBranch, "a").map(({ number }) => number)).toEqual([1, 2]);
});

test("the history on the report branch is append-only and paged, even if records are sent again", async () => {
  const branch = new FakeReportBranch();
  const history = new HistoryBranch(branch, LOCATION);
  const records = rolloutRecords(250);
  // The records are newest first. Each batch adds up to 35, and repeats some that were already sent.
  for (let sent = 35; sent < 285; sent += 35) {
    const before = new Map(branch.files);
    await history.append(records.slice(-sent).slice(0, 60), LINKS);
    before.delete(`${FOLDER}/shop/index.json`);
    for (const [path, text] of before) expect(branch.files.get(path)?.startsWith(text)).toBe(true);
  }
  branch.files.delete(`${FOLDER}/shop/index.json`);
  expect(await history.append(records.slice(0, 100), LINKS)).toBeUndefined();
  // `reportedRollouts` reads the first page, which holds 100 rollouts.
  expect(reportedRollouts(branch)).toHaveLength(100);
  expect(await history.read(1_000)).toEqual(records);
  expect(await history.read(51)).toEqual(records.slice(0, 51));
});

test("a failed rollout that later succeeds gets a second row, and a history whose numbering restarts is appended to the old one", async () => {
  const branch = new FakeReportBranch();
  const history = new HistoryBranch(branch, LOCATION);
  const [second, first] = rolloutRecords(2);
  const failed = { ...first, outcome: "failed", cause: "a | `b` <img>", subject: "Fixes #1" };
  for (const record of [failed, first, { ...second, number: 1 }]) {
    await history.append([record], LINKS);
  }
  expect(await history.read(10)).toEqual([{ ...second, number: 1 }, first]);
  expect(branch.files.get(`${FOLDER}/shop/0001.md`)).toMatchInlineSnapshot(`
    "# Rollouts of \`shop\` on \`demo\`

    Oldest first. A rollout gets another row when its outcome changes.

    | No. | Start (UTC) | Outcome | Commit | Subject | Author | Details |
    | --- | --- | --- | --- | --- | --- | --- |
    | 1 | 2020-01-01 01:00:00 | **failed after 42s** | [\`6b86b27\`](https://github.com/team/shop/commit/6b86b273ff34fce19d6b804eff5a3f5747ada4ea) | \`Fixes\\u0020#1\` | \`release-bot\` | \`Deployment.apps/shop/api 1.0.0 → 1.1.0\`<br>\`Deployment.apps/shop/web 1.0.0 → 1.1.0\`<br>cause: \`a \\u007c \\u0060b\\u0060 <img>\` |
    | 1 | 2020-01-01 01:00:00 | succeeded after 42s | [\`6b86b27\`](https://github.com/team/shop/commit/6b86b273ff34fce19d6b804eff5a3f5747ada4ea) | \`Release 1.1.0\` | \`release-bot\` | \`Deployment.apps/shop/api 1.0.0 → 1.1.0\`<br>\`Deployment.apps/shop/web 1.0.0 → 1.1.0\` |
    | 1 | 2020-01-01 02:00:00 | succeeded after 42s | [\`d4735e3\`](https://github.com/team/shop/commit/d4735e3a265e16eee03f59718b9b5d03019c07d8) | \`Release 1.2.0\` | \`release-bot\` | \`Deployment.apps/shop/api 1.1.0 → 1.2.0\`<br>\`Deployment.apps/shop/web 1.1.0 → 1.2.0\` |
    "
  `);
});
