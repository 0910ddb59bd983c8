import { expect, test } from "vitest";
import { readStatusWithLiveness } from "../../../../src/agent/operations/status.ts";
import { checkCommit } from "../../../../src/agent/operations/wait.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";

const RELEASED = { holderIdentity: "" };
const UNCONFIRMED = { "lockstep.dev/signal-unconfirmed": "shop" };
const NEW_LEADER = { acquireTime: "2099-01-01T00:00:00Z" };

test.each([
  ["a running agent", 0, {}, {}],
  ["only lockstep sync", 0, { ...RELEASED, leaseDurationSeconds: 1 }, {}],
  ["a stopped agent", 1, RELEASED, {}],
  ["a killed agent", 1, { renewTime: "1970-01-01T00:00:00Z" }, {}],
  ["no Lease", 1, undefined, {}],
  ["a new leader before its first pass", 1, NEW_LEADER, UNCONFIRMED],
  ["a new leader that has confirmed the status", 0, NEW_LEADER, {}],
  ["a leader that wrote the status after its last signal", 0, {}, UNCONFIRMED],
])("with %s, status and wait give %i", async (_, exitCode, spec, annotations) => {
  const stack = openFakeStack();
  const commit = stack.source.commit({ "a.yaml": configMapText("a", "1") });
  runFakeStack(stack);
  await stack.clock.advance(5_000);
  if (spec !== undefined) storeLease(stack, spec, annotations);
  const status = await readStatusWithLiveness(stack.reconciler);
  expect(assess(status)).toMatchObject({ exitCode, reasons: exitCode ? ["Unobserved"] : [] });
  expect(status?.inSync).toBe(exitCode === 0);
  const question = { commit, deadlineMs: Infinity, isAncestor: async () => false };
  expect((await checkCommit(stack.reconciler.setup, question)).isRolledOut).toBe(exitCode === 0);
});

test("a stored status is not in sync once the rollout of another commit has begun", async () => {
  const { reconciler, source, cluster, clock } = openFakeStack();
  storeLease({ clock, cluster, reconciler });
  async function push(value: string): Promise<string> {
    const commit = source.commit({ "a.yaml": configMapText("a", value) });
    await reconciler.source.fetch();
    return commit;
  }
  await push("1");
  for (let count = 0; count < 3; count += 1) {
    await clock.advance(5_000);
    await reconciler.pass();
  }
  expect(await readStatusWithLiveness(reconciler)).toMatchObject({ inSync: true });

  const tip = await push("2");
  let statusDuringWrite;
  cluster.onRequest = async (line) => {
    if (line !== "apply ConfigMap/shop/a") return;
    statusDuringWrite = await readStatusWithLiveness(reconciler);
  };
  await reconciler.pass();
  expect(statusDuringWrite).toMatchObject({ inSync: false, reconciling: true, tip });
});
