import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { driftLines } from "../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

const ID = { group: "", kind: "Pod", namespace: "shop", name: "web" };
const TOKEN_MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";

function pod(spec: JsonObject): JsonObject {
  const labels = { "lockstep.dev/stack": "shop" };
  return { apiVersion: "v1", kind: "Pod", metadata: { name: "web", labels }, spec };
}

/** Adds the token volume that admission gives each Pod under a random name. */
function withToken(suffix: string, extraSpec: JsonObject = {}): JsonObject {
  const name = `kube-api-access-${suffix}`;
  return pod({
    containers: [
      { name: "web", image: "web:1", volumeMounts: [{ mountPath: TOKEN_MOUNT_PATH, name }] },
    ],
    volumes: [{ name, projected: { sources: [] } }],
    ...extraSpec,
  });
}

const DESIRED = pod({ containers: [{ name: "web", image: "web:1" }] });
const LIVE = withToken("abcde", { nodeName: "n1", ephemeralContainers: [{ name: "debugger" }] });
const DRY_RUN_CREATED = withToken("fghij");

test("server-injected fields of a Pod are not additions after Lockstep's managedFields entry was lost", () => {
  const kubelet = rawEntry("kubelet", { "f:status": { "f:phase": {} } }, { subresource: "status" });
  const live = withManagedFields(LIVE, [kubelet]);
  expect(driftLines({ id: ID, live, desired: DESIRED, dryRunCreated: DRY_RUN_CREATED })).toEqual([
    // Lockstep's managedFields entry is lost: the class `legacy`, with no path, values or writer.
    "legacy  - → - by nobody (unknown)",
  ]);
});

test("server-injected fields of a Pod are not additions when before-first-apply owns them", () => {
  const tokenMountKey = `k:${JSON.stringify({ mountPath: TOKEN_MOUNT_PATH })}`;
  const injectedFields = {
    "f:spec": {
      "f:nodeName": {},
      "f:ephemeralContainers": { 'k:{"name":"debugger"}': { ".": {}, "f:name": {} } },
      "f:containers": {
        'k:{"name":"web"}': {
          "f:volumeMounts": {
            ".": {},
            [tokenMountKey]: { ".": {}, "f:mountPath": {}, "f:name": {} },
          },
        },
      },
      "f:volumes": {
        ".": {},
        'k:{"name":"kube-api-access-abcde"}': { ".": {}, "f:name": {}, "f:projected": {} },
      },
    },
  };
  const lockstepEntry = rawEntry("lockstep/Apply", {
    "f:metadata": { "f:labels": { "f:lockstep.dev/stack": {} } },
  });
  const live = withManagedFields(LIVE, [
    lockstepEntry,
    rawEntry("before-first-apply", injectedFields),
  ]);
  expect(driftLines({ id: ID, live, desired: DESIRED, dryRunCreated: DRY_RUN_CREATED })).toEqual(
    [],
  );
});
