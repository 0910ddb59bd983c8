import { expect, test } from "vitest";
import { formatTime } from "../../../../../src/core/model/base/time.ts";
import { advanceDoubts } from "../../../../../src/core/release/judgement/doubts.ts";
import { advanceFaults } from "../../../../../src/core/release/judgement/faults.ts";
import { watchReactions } from "../../../../../src/core/release/judgement/watch.ts";
import { rolloutStatusOf } from "../../../../support/rollout/builders.ts";
import { rolloutRecords } from "../../../../support/rollout/records.ts";

const ID = "Pod/shop/api";
const [THIRD, BAD, GOOD] = rolloutRecords(3);
const CHANGED = { id: ID, rollout: 2, hasNewPods: true, changedAt: BAD.start };

function at(seconds: number): string {
  return formatTime(Date.parse(BAD.start) + seconds * 1_000);
}

/** A pod that has been failing since its 30th second. Each container has last exited at the given second. */
function observe(
  exits: Record<string, number>,
  { bystanders = [], id = ID, phase = "Stalled" } = {},
) {
  const containers = Object.keys(exits);
  const containerStatuses = Object.entries(exits).map(([name, second]) => ({
    name,
    state: { terminated: { exitCode: 1, startedAt: at(second - 25), finishedAt: at(second) } },
  }));
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "api", namespace: "shop" },
    status: { phase: "Running", containerStatuses },
  };
  const outage = {
    symptom: "crashes",
    containers,
    since: at(30),
    lastAt: at(60),
    down: { from: at(55) },
  };
  return {
    nowMs: Date.parse(at(100)),
    rules: { withinMs: 600_000, progressDeadlineMs: 600_000, checks: [] },
    status: { refusals: [] },
    notable: new Map([[id, { id, phase, outage }]]),
    rolloutOf: () => rolloutStatusOf(pod, { pods: [pod] }),
    podsOf: () => "current",
    unreadNamespacesOf: () => [],
    bystandersOf: () => ({ bystanders, releases: [], calls: [] }),
    sourcesOf: () => [],
  };
}

test.each([
  [{ main: 30, proxy: 32 }, "commit"],
  [{ main: 32, proxy: 30 }, "unknown"],
  [{ main: 30, proxy: 30 }, "unknown"],
])("after the first exits %j, the blame stays %s", (exits, blame) => {
  const watch = { workloads: [{ ...CHANGED, containers: ["main"] }] };
  let records = advanceFaults([{ ...BAD, watch }, GOOD], observe(exits));
  for (const later of [
    { main: 60, proxy: 32 },
    { main: 60, proxy: 62 },
  ]) {
    records = advanceFaults(records, observe(later));
    expect(records[0].watch.faults).toMatchObject([{ blame }]);
  }
});

test("a doubt about a later neighbour ends with the commit's blame", () => {
  const fault = {
    id: ID,
    blame: "unknown",
    commit: BAD.commit,
    rollout: 2,
    object: "db",
    dueAt: at(630),
  };
  const bystanders = [{ id: "db", relation: "neighbour", onsetsMs: [Date.parse(at(35))] }];
  const observation = observe({ main: 60 }, { bystanders });
  const first = advanceFaults(
    [{ ...BAD, watch: { workloads: [CHANGED], faults: [fault] } }, GOOD],
    observation,
  );
  expect(advanceFaults(first, observation)[0].watch.faults).toMatchObject([{ blame: "commit" }]);
});

test("a resource that a rollback keeps goes on naming the bad commit, also while its operator is busy", () => {
  const id = "Kibana.kibana.k8s.elastic.co/shop/logs";
  const faults = [{ id, blame: "commit", commit: BAD.commit, rollout: 2 }];
  const begun = {
    ...THIRD,
    trigger: "rollback",
    outcome: "in-progress",
    watch: { workloads: [{ id, rollout: 3 }], faults },
  };
  const watch = watchReactions(begun, observe({ main: 60 }, { id, phase: "ApplyingChanges" }));
  const [rollback] = advanceFaults([{ ...begun, watch }, BAD, GOOD], observe({ main: 60 }, { id }));
  expect(rollback.watch.faults).toMatchObject(faults);
});

test.each([
  ["create-only", false],
  ["enforce", true],
])("a failing object in mode %s puts its rollback in doubt: %s", (mode, isInDoubt) => {
  const faults = [{ id: ID, blame: "commit", commit: BAD.commit, rollout: 2 }];
  const rollback = { ...THIRD, trigger: "rollback", watch: { workloads: [CHANGED], faults } };
  const observation = observe({ main: 60 });
  observation.notable.set(ID, { ...observation.notable.get(ID), mode });
  expect(advanceDoubts([rollback, BAD, GOOD], observation)[0].doubt !== undefined).toBe(isInDoubt);
});
