import { expect, test } from "vitest";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { ClusterContext } from "../../../src/kinds/model/resource.ts";
import { sendCall } from "./calls.ts";
import { openClusterContext } from "./cluster-context.ts";

/** A cluster context with one scheduled pod. */
function contextWithPod(spec: JsonObject): ClusterContext {
  const context = openClusterContext();
  const account = { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } };
  sendCall(context, { verb: "create", plural: "serviceaccounts", body: account });
  const containers = [{ name: "c", image: "web:1" }];
  const body = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "web" },
    spec: { nodeName: "node", containers, ...spec },
  };
  sendCall(context, { verb: "create", plural: "pods", body });
  return context;
}

/**
 * Deletes the pod. Returns its deletion timestamp and grace period. `20Z 1` means 00:00:20Z on the
 * fixed clock, with a grace period of 1 s.
 */
function deletePod(context: ClusterContext, query: string): string {
  const { body } = sendCall(context, { verb: "delete", plural: "pods", name: "web", query });
  const end = textAt(body, "metadata", "deletionTimestamp") ?? "";
  const seconds = numberAt(body, "metadata", "deletionGracePeriodSeconds");
  return `${end.replace("2026-01-01T00:00:", "")} ${String(seconds)}`;
}

function withClockAdvanced(context: ClusterContext, seconds: number): ClusterContext {
  return { ...context, now: () => context.now() + seconds * 1_000 };
}

// A second delete can only shorten the grace period, which still counts from the first delete. If
// the shorter period has already passed, the deadline is now and the grace period is 1 s.
test.each([
  { atSeconds: 5, query: "gracePeriodSeconds=20", expected: "20Z 20" },
  { atSeconds: 20, query: "gracePeriodSeconds=10", expected: "20Z 1" },
  { atSeconds: 5, query: "gracePeriodSeconds=40", expected: "30Z 30" },
  { atSeconds: 5, query: "", expected: "30Z 30" },
  { atSeconds: 5, query: "gracePeriodSeconds=0", expected: "05Z 0" },
])(
  "a pod deleted with 30 s of grace, and again after $atSeconds s with $query, has $expected",
  ({ atSeconds, query, expected }) => {
    const context = contextWithPod({ terminationGracePeriodSeconds: 10 });
    expect(deletePod(context, "gracePeriodSeconds=30")).toBe("30Z 30");
    expect(deletePod(withClockAdvanced(context, atSeconds), query)).toBe(expected);
  },
);

test.each([
  { spec: { terminationGracePeriodSeconds: 1e15 }, query: "" },
  { spec: {}, query: "gracePeriodSeconds=1000000000000000" },
])(
  "a huge grace period is capped at the year 9999, and can still be shortened: $spec $query",
  ({ spec, query }) => {
    const context = contextWithPod(spec);
    expect(deletePod(context, query)).toBe("9999-12-31T23:59:59Z 1000000000000000");
    expect(deletePod(withClockAdvanced(context, 5), "gracePeriodSeconds=2")).toBe("05Z 1");
  },
);
