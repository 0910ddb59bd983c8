import { expect, test } from "vitest";
import {
  type DiscoveredKind,
  indexKinds,
  parseAggregated,
  parseGroupList,
  parseResourceList,
} from "../../../../../src/adapters/kubernetes/discovery/documents.ts";

test("parses the groups, ordered versions and subresources of an aggregated document", () => {
  const deployments = {
    resource: "deployments",
    responseKind: { group: "", version: "", kind: "Deployment" },
    scope: "Namespaced",
    subresources: [{ subresource: "scale" }, { subresource: "status" }],
  };
  const autoscalers = {
    resource: "horizontalpodautoscalers",
    responseKind: { kind: "HorizontalPodAutoscaler" },
    scope: "Namespaced",
  };
  const kinds = parseAggregated({
    kind: "APIGroupDiscoveryList",
    items: [
      { metadata: { name: "apps" }, versions: [{ version: "v1", resources: [deployments] }] },
      {
        metadata: { name: "autoscaling" },
        versions: [
          { version: "v2", resources: [autoscalers] },
          { version: "v1", resources: [autoscalers] },
        ],
      },
    ],
  });
  expect(kinds?.map(formatDiscoveredKind)).toEqual([
    "apps/v1 Deployment deployments namespaced status",
    "autoscaling/v2 HorizontalPodAutoscaler horizontalpodautoscalers namespaced",
    "autoscaling/v1 HorizontalPodAutoscaler horizontalpodautoscalers namespaced",
  ]);
  const index = indexKinds(kinds ?? []);
  expect(index.get("HorizontalPodAutoscaler.autoscaling")?.map((each) => each.version)).toEqual([
    "v2",
    "v1",
  ]);
});

test("an older server's response is not mistaken for an empty aggregated document", () => {
  expect(parseAggregated({ kind: "APIGroupList", groups: [] })).toBeUndefined();
});

test("finds the status subresource among the entries of a resource list", () => {
  const resources = [
    { name: "nodes", kind: "Node", namespaced: false },
    { name: "nodes/status", kind: "Node", namespaced: false },
    { name: "secrets", kind: "Secret", namespaced: true },
  ];
  expect(
    parseResourceList({ resources }, { group: "", version: "v1" }).map(formatDiscoveredKind),
  ).toEqual(["v1 Node nodes cluster status", "v1 Secret secrets namespaced"]);
});

test("puts the preferred version of a group first", () => {
  const versions = [{ version: "v1beta1" }, { version: "v2" }, { version: "v1" }];
  const groups = [{ name: "batch", versions, preferredVersion: { version: "v1" } }];
  expect(parseGroupList({ groups }).map((each) => `${each.group}/${each.version}`)).toEqual([
    "batch/v1",
    "batch/v1beta1",
    "batch/v2",
  ]);
});

/** Formats a kind as `apiVersion kind plural scope [status]`. */
function formatDiscoveredKind(kind: DiscoveredKind): string {
  return [
    kind.group === "" ? kind.version : `${kind.group}/${kind.version}`,
    kind.kind,
    kind.plural,
    kind.isNamespaced ? "namespaced" : "cluster",
    ...(kind.hasStatusSubresource ? ["status"] : []),
  ].join(" ");
}
