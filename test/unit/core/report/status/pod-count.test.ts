import { expect, test } from "vitest";
import { Memos } from "../../../../../src/core/model/base/memoize.ts";
import { countPods } from "../../../../../src/core/report/status/pod-count.ts";
import { objectStatus } from "../../../../support/documents/status-builder.ts";
import { rolloutStatusOf } from "../../../../support/rollout/builders.ts";

function pod(name: string, phase: string, ready = "False") {
  const status = { phase, conditions: [{ type: "Ready", status: ready }] };
  const object = { apiVersion: "v1", kind: "Pod", metadata: { name, namespace: "shop" }, status };
  return rolloutStatusOf(object, { pods: [object] });
}

test("each pod counts once, and those of Jobs and those that have completed do not", () => {
  const rollouts = new Map([
    ["Pod/shop/a", pod("a", "Running", "True")],
    ["Shop.example.com/shop/a", pod("a", "Running", "True")],
    ["Pod/shop/b", pod("b", "Pending")],
    ["Pod/shop/c", pod("c", "Succeeded")],
    ["CronJob.batch/shop/report", pod("report", "Failed")],
  ]);
  const objects = [...rollouts.keys()].map((id) => objectStatus(id));
  expect(countPods(objects, rollouts, new Map(), new Memos())).toEqual({
    pods: { ready: 1, total: 2 },
  });
});
