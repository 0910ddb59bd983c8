import { expect, test } from "vitest";
import { NO_FACTS } from "../../../../../src/agent/cache/kind-facts.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { findLivePods } from "../../../../../src/core/rollout/pods/owned-pods.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";

const CRON_JOB = manifest("CronJob.batch/shop/api", {
  spec: "{ jobTemplate: { spec: { template: { spec: { containers: [{ name: run, image: 'reg:5000/api:1.0.0' }] } } } } }",
}).body;
const SAME = { name: "run", image: "reg:5000/api:2.0.0" };
const OTHER = { name: "run", image: "reg:5000/report:2.0.0" };

function isCounted(
  jobName: string,
  containers: readonly JsonObject[],
  related: readonly JsonObject[] | undefined,
): boolean {
  const ownerReferences = [{ kind: "Job", name: jobName, uid: "job", controller: true }];
  const pods = [{ metadata: { name: "pod", ownerReferences }, spec: { containers } }];
  const read = { facts: NO_FACTS, readAtMs: 0, freshness: "cache" } as const;
  return findLivePods({ object: CRON_JOB, pods, replicaSets: [], related, ...read }).length > 0;
}

test.each([
  { name: "by-hand", owner: "api", container: SAME, counts: true },
  { name: "by-hand", owner: "api", container: OTHER, counts: true },
  { name: "by-hand", owner: "report", container: SAME, counts: false },
  { name: "api-29412345", owner: undefined, container: SAME, counts: false },
])("the owner $owner of the Job $name decides: $counts", ({ name, owner, container, counts }) => {
  const ownerReferences = owner === undefined ? [] : [{ kind: "CronJob", name: owner }];
  const job = { metadata: { name, uid: "job", ownerReferences } };
  expect(isCounted(name, [container], [job])).toBe(counts);
});

test.each([
  { name: "by-hand", containers: [SAME], counts: true },
  { name: "by-hand", containers: [{ name: "proxy", image: "envoy:1" }, SAME], counts: true },
  { name: "manual-20250104", containers: [SAME], counts: true },
  { name: "manual-1736000000", containers: [SAME], counts: true },
  { name: "api-29412345", containers: [OTHER], counts: true },
  { name: "report-29412345", containers: [SAME], counts: false },
  { name: "by-hand", containers: [OTHER], counts: false },
  { name: "migrate", containers: [{ ...SAME, name: "migrate" }], counts: false },
])("a pod of the unknown Job $name with $containers counts: $counts", (row) => {
  expect(isCounted(row.name, row.containers, [])).toBe(row.counts);
});

test("a CronJob without a version gate claims no pod that only looks like its own", () => {
  expect(isCounted("by-hand", [SAME], undefined)).toBe(false);
});
