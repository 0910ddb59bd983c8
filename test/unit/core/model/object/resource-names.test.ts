import { expect, test } from "vitest";
import { kindKey } from "../../../../../src/core/model/object/object-id.ts";
import {
  findResource,
  parseResourceArgument,
} from "../../../../../src/core/model/object/resource-names.ts";

const SERVED_RESOURCES = [
  ["serving.knative.dev", "Service", "ksvc"],
  ["", "Service", "svc"],
  ["apps", "Deployment", "deploy"],
  ["a.example", "Cluster", "deployment"],
  ["b.example", "Cluster", "bc"],
].map(([group, kind, shortName]) => ({
  group,
  kind,
  plural: `${kind.toLowerCase()}s`,
  shortNames: [shortName],
}));

test.each([
  ["deploy/web", "Deployment.apps"],
  ["Deployment/shop/web", "Deployment.apps"],
  ["deployments.v1.apps/web", "Deployment.apps"],
  ["service/web", "Service"],
  ["Service.serving.knative.dev/web", "Service.serving.knative.dev"],
  ["cluster.b.example/system:db", "Cluster.b.example"],
  ["Cluster/db", "one of Cluster.a.example, Cluster.b.example"],
  ["deploy.batch/web", undefined],
])("%s resolves to %s", (input, expected) => {
  const found = findResource(parseResourceArgument(input), SERVED_RESOURCES);
  expect(found.ok ? found.value && kindKey(found.value) : found.problems[0].expected).toBe(
    expected,
  );
});
