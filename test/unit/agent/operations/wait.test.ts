import { expect, onTestFinished, test } from "vitest";
import { waitForCommit } from "../../../../src/agent/operations/wait.ts";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";

async function openSynced(...config: string[]) {
  const fake = openFakeStack({ config });
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  storeLease(fake);
  runFakeStack(fake);
  await fake.clock.advance(5_000);
  const abortController = new AbortController();
  onTestFinished(() => abortController.abort());
  const isRolledOutReports: boolean[] = [];
  async function wait(commit: string): Promise<void> {
    await waitForCommit(fake.reconciler.setup, {
      commit,
      signal: abortController.signal,
      onProgress: ({ isRolledOut }) => isRolledOutReports.push(isRolledOut),
    });
  }
  return { ...fake, isRolledOutReports, wait };
}

test.each([
  ["ancestor", true],
  ["descendant", false],
  ["diverged", false],
  ["unknown", false],
] as const)(
  "a commit whose relation to the active revision is %s counts as rolled out: %s",
  async (relation, isRolledOut) => {
    const { source, clock, isRolledOutReports, wait } = await openSynced();
    source.relation = relation;
    void wait("a".repeat(40));
    await clock.advance(3_000);
    expect(isRolledOutReports.at(-1)).toBe(isRolledOut);
  },
);

test("an abbreviated id counts once it is the active revision or in its history", async () => {
  const { source, clock, isRolledOutReports, wait } = await openSynced();
  const first = source.tip;
  await wait(first.slice(0, 7));
  expect(source.requests).not.toContain("history");
  source.commit({ "a.yaml": configMapText("a", "2") });
  await clock.advance(5_000);
  for (const [commit, isRolledOut] of [
    [first.slice(0, 7), true],
    ["fedcba9", false],
  ] as const) {
    void wait(commit);
    await clock.advance(3_000);
    expect(isRolledOutReports.at(-1)).toBe(isRolledOut);
  }
});

test.each([
  ["enforce", true],
  ["observe", false],
  ["off", false],
])("in mode %s a commit counts as rolled out: %s", async (mode, isRolledOut) => {
  const { source, clock, isRolledOutReports, wait } = await openSynced(`mode: ${mode}`);
  void wait(source.tip);
  await clock.advance(3_000);
  expect(isRolledOutReports.at(-1)).toBe(isRolledOut);
});

test("the wait for a commit that was rolled back ends without success", async () => {
  const { source, clock, cluster, isRolledOutReports, wait } = await openSynced();
  const rolledBackCommit = source.commit({ "a.yaml": configMapText("a", "2") });
  await clock.advance(5_000);
  requestRollback(cluster, "shop", clock.now());
  await clock.advance(5_000);
  await wait(rolledBackCommit);
  expect(isRolledOutReports.at(-1)).toBe(false);
});

test("an outage is retried, and rejected credentials are not", async () => {
  const { cluster, source, clock, isRolledOutReports, wait } = await openSynced();
  cluster.onRequest = async () => Promise.reject(new ClusterError("unauthorized", "no"));
  await expect(wait(source.tip)).rejects.toMatchObject({ code: "unauthorized" });
  cluster.onRequest = async () => Promise.reject(new ClusterError("unreachable", "down"));
  void wait(source.tip);
  await clock.advance(3_000);
  cluster.onRequest = () => undefined;
  await clock.advance(2_000);
  expect(isRolledOutReports).toEqual([true]);
});

test.each(["wait", "wait --commit 3f2a9c", "wait --commit main"])(
  "`%s` is rejected for lack of a commit id",
  (line) => {
    expect(parseArguments(line.split(" "), "0")).toMatchObject({
      problems: [{ where: "--commit" }],
    });
  },
);
