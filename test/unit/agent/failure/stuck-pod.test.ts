import { assert, describe, expect, test } from "vitest";
import { followRollback } from "../../../../src/agent/operations/rollback.ts";
import { describeChoice, renderOutcome } from "../../../../src/cli/commands/rollback/output.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { formatTime } from "../../../../src/core/model/base/time.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { generationOf } from "../../../../src/core/model/object/live-object.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { parseRollback } from "../../../../src/core/state/holds/stored-rollback.ts";
import { requestRollback, stateText } from "../../../support/agent/pins.ts";
import { withStatus } from "../../../support/agent/server-side-apply.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

// The pod of a `workload` whose tag ends in 9 never becomes ready.
test.each(["web", "prod"])(
  "a rollback of %s is unfinished while a pod has the bad revision, and names the command that deletes the pod",
  async (name) => {
    const agent = await runParentWithStatefulSets(
      { "apps/web/a.yaml": workload("db", "1.0.0") },
      { onFailure: {} },
    );
    await agent.deploy({ "apps/web/a.yaml": workload("db", "1.0.9") });
    const { clock, cluster } = agent;
    requestRollback(cluster, name, clock.now());
    await clock.advance(5_000);
    // The StatefulSet controller observes the restored template, but does not replace the unready pod.
    const live = agent.find("web/db");
    const status = { observedGeneration: generationOf(live) ?? 1, replicas: 1 };
    cluster.put(withStatus(live, { ...status, updateRevision: "db-1.0.0" }));
    await clock.advance(40_000);
    expect(cluster.objects.has(keyFrom("Pod/web/db-0"))).toBe(true);
    for (const each of new Set(["web", name])) {
      expect(describeState(agent.statusOf(each) ?? assert.fail()).text).toMatch(/[Rr]olling back/);
    }
    const stack = agent.stackOf(name) ?? assert.fail();
    const rollback = parseRollback(stateText(cluster, name, "rollback")) ?? assert.fail();
    const options = { signal: new AbortController().signal, onStatus: () => undefined };
    const {
      status: lastStatus,
      descendantStatuses,
      ...result
    } = await followRollback(stack, rollback, options);
    const choice = describeChoice(name, { kind: "unchanged", rollback });
    expect(result.outcome).toBe("failed");
    expect(
      renderOutcome(
        { ...choice, ...result, stacks: [lastStatus, ...descendantStatuses] },
        { nowMs: 0, palette: PLAIN },
      ),
    ).toContain("kubectl delete pod db-0 -n web");
  },
);

describe("onFailure.deletePods", () => {
  const POD = "Pod/web/db-0";

  interface Case {
    readonly deletePods?: boolean;
    readonly isForbidden?: boolean;
    readonly wasReady?: boolean;
    readonly ageMs?: number;
    readonly spec?: JsonObject;
  }

  /** Rolls back a child, which inherits the setting. The pod of the failed release is not ready. */
  async function rollBack({ deletePods = true, isForbidden, wasReady, ageMs = 0, spec }: Case) {
    const agent = await runParentWithStatefulSets(
      { "apps/web/a.yaml": workload("db", "1.0.0") },
      { onFailure: { deletePods } },
    );
    const { clock, cluster } = agent;
    const startTime = formatTime(clock.now() - ageMs);
    agent.commit({ "apps/web/a.yaml": workload("db", "1.0.9") });
    await agent.wait(10_000);
    const pod = cluster.objects.get(keyFrom(POD)) ?? {};
    const lastTransitionTime = wasReady ? formatTime(clock.now()) : startTime;
    cluster.put({
      ...pod,
      ...(spec && { spec }),
      metadata: { ...objectAt(pod, "metadata"), creationTimestamp: startTime },
      status: { startTime, conditions: [{ type: "Ready", status: "False", lastTransitionTime }] },
    });
    cluster.onRequest = (line) => {
      if (isForbidden && line === `delete ${POD}`) {
        throw new ClusterError("forbidden", "cannot delete pods");
      }
    };
    requestRollback(cluster, "web", clock.now());
    await clock.advance(5_000);
    const live = agent.find("web/db");
    const status = { observedGeneration: generationOf(live) ?? 1, replicas: 1 };
    cluster.put(withStatus(live, { ...status, updateRevision: "db-1.0.0" }));
    await clock.advance(5_000);
    return agent;
  }

  test("deletes the pod of the failed release that never became ready, and nothing else", async () => {
    const agent = await rollBack({});
    await agent.wait(5_000);
    expect(agent.deletes()).toEqual([POD]);
    expect(agent.statusOf("web")).toMatchObject({ orphans: [], rollout: "complete" });
  });

  test.each<[string, Case]>([
    ["while it is off", { deletePods: false }],
    ["that was ready", { wasReady: true }],
    ["that is older than the release", { ageMs: 60_000 }],
    [
      "of another template",
      { spec: { containers: [{ name: "main", image: "example/db:debug" }] } },
    ],
  ])("keeps a pod %s", async (_, each) => {
    expect((await rollBack(each)).deletes()).toEqual([]);
  });

  test("reports a missing right, and names the command again", async () => {
    const agent = await rollBack({ isForbidden: true });
    const status = agent.statusOf("web");
    expect(status?.orphans).toMatchObject([
      { id: POD, action: "hold", reason: "cannot delete pods" },
    ]);
    expect(JSON.stringify(status?.objects)).toContain("kubectl delete pod db-0 -n web");
    expect(agent.deletes()).toEqual([POD]);
  });
});
