import { expect, test } from "vitest";
import { translateForgeError } from "../../../../src/adapters/forge/errors.ts";
import { CommitStatusPublisher } from "../../../../src/agent/publish/commit-statuses.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  PROPOSAL_CONFIG,
  restartAgent,
} from "../../../support/agent/proposal-fixture.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";

const BROKEN_TIP = { tip: "b", problems: [{ where: "a.yaml", what: "no kind", expected: "" }] };

function openPublisher(...pullRequestLines: readonly string[]) {
  const config = [...PROPOSAL_CONFIG, ...pullRequestLines.map((line) => `    ${line}`)];
  const { reconciler, forge, clock } = openFakeStack({ config });
  const { setup, errors, rollouts, source } = reconciler;
  let currentStatus = reconciler.status;
  const context = { setup, errors, rollouts, source, currentStatus: () => currentStatus };
  let publisher = new CommitStatusPublisher(context);
  return {
    forge,
    /** The commit statuses so far, each as `<commit> <state>`. */
    states: () => forge.statuses.map((line) => line.split(" ", 2).join(" ")),
    restart: (recordedRevision: string) => {
      publisher.stop();
      publisher = new CommitStatusPublisher(context);
      publisher.restore(undefined, { content: { revision: recordedRevision } });
    },
    /** Publishes a status, then lets 61 seconds pass. */
    publish: async (revision: string, phase: string, overrides = {}) => {
      const objects = [objectStatus("Deployment.apps/shop/web", { phase })];
      currentStatus = stackStatus({
        revision,
        tip: revision,
        objects,
        inSync: phase === "Ready",
        ...overrides,
      });
      publisher.onPass();
      await publisher.settle();
      await clock.advance(61_000);
      await publisher.settle();
    },
    /** Rejects the commit statuses of `a` with this HTTP status, and counts the attempts. */
    rejectCommitA: (status: number, headers = {}) => {
      const setCommitStatus = forge.setCommitStatus.bind(forge);
      const counter = { attempts: 0 };
      forge.setCommitStatus = async (commit, commitStatus) => {
        if (commit !== "a") return setCommitStatus(commit, commitStatus);
        counter.attempts += 1;
        throw translateForgeError(
          { status, headers, detail: "" },
          { api: "", repository: "", action: "", nowMs: clock.now() },
        );
      };
      return counter;
    },
  };
}

test("a commit gets no further status after its success, even after a restart", async () => {
  const { publish, states, restart } = openPublisher();
  for (const phase of ["ApplyingChanges", "Ready", "ApplyingChanges", "Ready"]) {
    await publish("a", phase);
  }
  restart("a");
  await publish("a", "Stalled");
  await publish("b", "Ready");
  expect(states()).toEqual(["a pending", "a success", "b success"]);
});

test.each([
  ["all", ["a pending", "a success", "b pending", "b superseded", "c pending", "c failure"]],
  ["final", ["a success", "c failure"]],
  ["none", []],
])("commitStatuses: %s posts %j", async (setting, expected) => {
  const { publish, states, forge } = openPublisher(`commitStatuses: ${setting}`);
  await publish("a", "ApplyingChanges");
  expect(forge.requestCount > 0).toBe(setting === "all");
  await publish("a", "Ready");
  await publish("b", "ApplyingChanges");
  await publish("c", "ApplyingChanges");
  await publish("c", "Stalled");
  expect(states()).toEqual(expected);
});

test("a commit that keeps flapping gets 100 statuses, and after those only its success", async () => {
  const { publish, states } = openPublisher();
  for (let round = 0; round < 120; round += 1) {
    await publish("a", round % 2 === 0 ? "ApplyingChanges" : "Stalled");
  }
  await publish("a", "Ready");
  expect(states().slice(99)).toEqual(["a failure", "a success"]);
});

test.each([
  { status: 422, isRetried: false },
  { status: 409, isRetried: true },
  { status: 500, isRetried: true },
])(
  "HTTP $status for one commit's status blocks no other commit; retried: $isRetried",
  async ({ status, isRetried }) => {
    const { publish, states, rejectCommitA } = openPublisher();
    const counter = rejectCommitA(status);
    await publish("a", "Ready");
    await publish("a", "Ready", BROKEN_TIP);
    expect([states(), counter.attempts > 1]).toEqual([["b failure"], isRetried]);
  },
);

test("a rate limit delays all commits", async () => {
  const { publish, states, rejectCommitA } = openPublisher();
  rejectCommitA(429, { "retry-after": "100" });
  await publish("a", "Ready", BROKEN_TIP);
  expect(states()).toEqual([]);
  await publish("a", "Ready", BROKEN_TIP);
  expect(states()).toEqual(["b failure"]);
});

test.each([false, true])(
  "a superseded commit does not stay pending (agent restart: %s)",
  async (shouldRestart) => {
    const { publish, states, restart, forge } = openPublisher();
    await publish("a", "ApplyingChanges");
    if (shouldRestart) restart("a");
    await publish("b", "Stalled");
    await publish("a", "Ready");
    expect(states()).toEqual(["a pending", "a superseded", "b failure", "a success"]);
    expect(forge.statuses[1]).toContain("superseded by b");
  },
);

test.each(["ApplyingChanges", "Stalled"])(
  "a restart repeats no status of a stack that is %s",
  async (phase) => {
    const { publish, states, restart } = openPublisher();
    await publish("a", phase, BROKEN_TIP);
    restart("a");
    await publish("a", phase, BROKEN_TIP);
    expect(states()).toHaveLength(2);
  },
);

test("a restarted reconciler does not repeat its commit status", async () => {
  const fake = await openProposalStack();
  await fake.reconciler.flush();
  await (await restartAgent(fake)).reconciler.flush();
  expect(fake.forge.statuses).toHaveLength(1);
});
