import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { statusErrors } from "../../../src/kinds/cluster/status-checks.ts";

const EXCEEDS_REPLICAS = "cannot be greater than status.replicas";

test.each<[string, JsonObject, readonly string[]]>([
  ["Deployment.apps", { replicas: 3, readyReplicas: 2, availableReplicas: 2 }, []],
  ["Deployment.apps", { readyReplicas: 1 }, [`status.readyReplicas ${EXCEEDS_REPLICAS}`]],
  [
    "Deployment.apps",
    { replicas: 3, readyReplicas: 1, availableReplicas: 2 },
    ["status.availableReplicas cannot be greater than readyReplicas"],
  ],
  [
    "StatefulSet.apps",
    { replicas: 3, readyReplicas: 1, availableReplicas: 2 },
    ["status.availableReplicas cannot be greater than status.readyReplicas"],
  ],
  [
    "ReplicaSet.apps",
    { fullyLabeledReplicas: 1 },
    [`status.fullyLabeledReplicas ${EXCEEDS_REPLICAS}`],
  ],
  [
    "ReplicaSet.apps",
    { observedGeneration: -1 },
    ["status.observedGeneration must be greater than or equal to 0"],
  ],
  ["Pod", { podIPs: [{ ip: "10.0.0.1" }, { ip: "fd00::1" }] }, []],
  [
    "Pod",
    { podIPs: [{ ip: "10.0.0.1" }, { ip: "10.0.0.2" }] },
    ["status.podIPs may specify no more than one IP for each IP family"],
  ],
  ["ConfigMap", { replicas: -1 }, []],
])("a %s with the status %j has the errors %j", (kind, status, expected) => {
  const fieldErrors = statusErrors(kind, { status });
  expect(fieldErrors.map(({ field, detail }) => `${field} ${detail}`)).toEqual(expected);
});
