import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { type Scenario, scenario } from "../harness/scenario.ts";
import { forEachInOrder } from "../harness/sequential.ts";
import {
  configMap,
  container,
  deployment,
  job,
  namespacedObject,
  pod,
  secret,
  service,
  workload,
} from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const RBAC_API_VERSION = "rbac.authorization.k8s.io/v1";
const RULE = { apiGroups: [""], resources: ["pods"], verbs: ["get"] };
const ROLE_REF = { kind: "Role", name: "x", apiGroup: "rbac.authorization.k8s.io" };
const OTHER_UID = "01234567-89ab-cdef-0123-456789abcdef";

const OBJECTS: readonly JsonObject[] = [
  configMap({ a: "1" }),
  secret({ a: "YQ==" }),
  service([{ port: 80 }]),
  pod([container("a")]),
  deployment(),
  workload("StatefulSet", { serviceName: "x" }),
  workload("DaemonSet"),
  job(),
  namespacedObject("v1", "Endpoints", {}),
  namespacedObject("v1", "ServiceAccount", {}),
  namespacedObject("v1", "LimitRange", { spec: { limits: [{ type: "Pod", max: { cpu: "2" } }] } }),
  namespacedObject("v1", "ResourceQuota", { spec: {} }),
  namespacedObject("coordination.k8s.io/v1", "Lease", { spec: {} }),
  namespacedObject("networking.k8s.io/v1", "NetworkPolicy", { spec: { podSelector: {} } }),
  namespacedObject(RBAC_API_VERSION, "Role", { rules: [RULE] }),
  namespacedObject(RBAC_API_VERSION, "RoleBinding", { roleRef: ROLE_REF, subjects: [] }),
  namespacedObject("policy/v1", "PodDisruptionBudget", { spec: { minAvailable: 1 } }),
];

/**
 * A scenario that sends PUTs to a missing object, and to an existing one without a resourceVersion.
 */
function putScenario(object: JsonObject): Scenario {
  return scenario(`a PUT of a ${textAt(object, "kind") ?? ""}`, async (client) => {
    const withStaleVersion = { ...object, metadata: { name: "x", resourceVersion: "7" } };
    await client.update(withStaleVersion, { fieldManager: "alice" });
    await client.update(
      { ...object, metadata: { name: "x", uid: OTHER_UID } },
      { fieldManager: "alice" },
    );
    await client.update(object, { fieldManager: "alice", dryRun: "All" });
    await client.update(object, { fieldManager: "alice" });
    await client.create(object, { fieldManager: "bob" });
    await client.update(
      { ...object, metadata: { name: "x", labels: { a: "1" } } },
      { fieldManager: "bob" },
    );
  });
}

compareScenarios("puts", [
  ...OBJECTS.map(putScenario),
  scenario("a PUT with a missing or different name", async (client) => {
    const path = "/api/v1/namespaces/$ns/endpoints/x";
    await forEachInOrder<JsonObject>(
      [{}, { name: "y" }, { name: "x", namespace: "y" }, { generateName: "x" }],
      async (metadata) =>
        client.send({
          method: "PUT",
          path,
          body: { apiVersion: "v1", kind: "Endpoints", metadata },
        }),
    );
  }),
]);
