import { expect, test } from "vitest";
import { listVersions } from "../../../../../src/core/report/status/versions.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";
import { pageStack } from "../../../../support/web/page-builder.ts";

test("workloads with different versions are named, the failing one first", () => {
  const objects = [
    ["api", "Stalled", "crash-1.5.0"],
    ["web", "ApplyingChanges", "1.5.0"],
    ["cache", "Ready", "1.4.0"],
  ].map(([name, phase, declared], tier) =>
    objectStatus(`Deployment.apps/shop/${name}`, {
      phase,
      tier,
      version: { declared, running: ["1.4.0"] },
    }),
  );
  expect(listVersions(pageStack(stackStatus({ objects })))).toEqual([
    { text: "1.4.0 → crash-1.5.0", names: ["api"] },
    { text: "1.4.0 → 1.5.0", names: ["web"] },
    { text: "1.4.0", names: ["cache"] },
  ]);
});

test("a version is listed once, and workloads of one name are told apart", () => {
  const objects = [
    ["Elasticsearch.elastic.co/elastic/main", "8"],
    ["Kibana.elastic.co/elastic/main", "8"],
    ["Deployment.apps/shop/web", "1"],
    ["Deployment.apps/blog/web", "1"],
  ].map(([id, declared]) => objectStatus(id, { version: { declared, running: [declared] } }));
  expect(listVersions(pageStack(stackStatus({ objects })))).toEqual([
    { text: "8", names: ["Elasticsearch main", "Kibana main"] },
    { text: "1", names: ["shop/web", "blog/web"] },
  ]);
});

test.each([{ phase: "Stalled", conditions: [{ type: "Hook" }] }, { phase: "Done" }])(
  "a test pod that is $phase gives the stack no version",
  (fields) => {
    const pod = objectStatus("Pod/shop/smoke", {
      ...fields,
      version: { declared: "1", running: [] },
    });
    expect(listVersions(pageStack(stackStatus({ objects: [pod] })))).toEqual([]);
  },
);
