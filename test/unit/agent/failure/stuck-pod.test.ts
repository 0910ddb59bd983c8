import { assert, expect, test } from "vitest";
import { followRollback } from "../../../../src/agent/operations/rollback.ts";
import { describeChoice, renderOutcome } from "../../../../src/cli/commands/rollback/output.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { generationOf } from "../../../../src/core/model/object/live-object.ts";
import { parseRollback } from "../../../../src/core/plan/inventory/stored-rollback.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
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
      expect(describeState(agent.statusOf(each) ?? assert.fail()).text).toContain("rolling back");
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
