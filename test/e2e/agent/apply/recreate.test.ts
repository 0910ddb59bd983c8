import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import {
  auditMark,
  auditSince,
  isFinalPodDelete,
  summarizeEntry,
} from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { hasFeature } from "../../../support/cluster/server-features.ts";
import {
  claim,
  crd,
  listAgentWrites,
  objectWithBody,
  RECREATE_ALLOWED,
  statefulSet,
  twoPodDeployment,
} from "../../../support/manifests/immutable-objects.ts";
import {
  addressIn,
  configMapManifest,
  idIn,
  manifestFiles,
  service,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const RECREATE_ADVICE =
  'set lockstep.dev/recreate: "allowed" in Git to delete and recreate the object';

/** A change that cannot be made in place, and the field that the error must name. */
interface Row {
  readonly what: string;
  readonly field: string;
  readonly before: JsonObject;
  readonly after: JsonObject;
}

const RBAC = "rbac.authorization.k8s.io";

const TEAM = { apiGroup: RBAC, kind: "Group", name: "team" };

const ROWS: readonly Row[] = [
  {
    what: "a Service that becomes headless",
    field: "spec.clusterIPs[0]",
    before: service("web"),
    after: service("web", { clusterIP: "None" }),
  },
  {
    what: "a headless Service that becomes NodePort",
    field: "spec.clusterIPs[0]",
    before: service("web", { clusterIP: "None" }),
    after: service("web", { type: "NodePort" }),
  },
  {
    what: "a Deployment with a changed selector",
    field: "spec.selector",
    before: twoPodDeployment("web", "1.0.0"),
    after: twoPodDeployment("web", "1.0.0", { labels: { app: "web", part: "front" } }),
  },
  {
    what: "a StatefulSet with other claims",
    field: "spec.volumeClaimTemplates",
    before: statefulSet("db", { replicas: 0 }),
    after: statefulSet("db", {
      replicas: 0,
      volumeClaimTemplates: [claim("data", "ReadWriteOnce")],
    }),
  },
  {
    what: "a StatefulSet with a changed serviceName",
    field: "spec.serviceName",
    before: statefulSet("db", { serviceName: "db" }),
    after: statefulSet("db", { serviceName: "data" }),
  },
  {
    what: "a RoleBinding with a changed role that may give Lockstep its rights",
    field: "roleRef",
    before: objectWithBody("RoleBinding", `${RBAC}/v1`, {
      roleRef: roleRef("view"),
      subjects: [TEAM],
    }),
    after: objectWithBody("RoleBinding", `${RBAC}/v1`, {
      roleRef: roleRef("edit"),
      subjects: [TEAM],
    }),
  },
  {
    what: "an immutable ConfigMap",
    field: "data",
    before: { ...configMapManifest("old", { mode: "fast" }), immutable: true },
    after: { ...configMapManifest("old", { mode: "slow" }), immutable: true },
  },
  {
    what: "an immutable Secret",
    field: "data",
    before: objectWithBody("Secret", "v1", { immutable: true, data: { key: "b2xk" } }),
    after: objectWithBody("Secret", "v1", { immutable: true, data: { key: "bmV3" } }),
  },
  {
    what: "a Pod with an added container",
    field: "spec.containers",
    before: objectWithBody("Pod", "v1", { spec: { containers: [container("a")] } }),
    after: objectWithBody("Pod", "v1", { spec: { containers: [container("a"), container("b")] } }),
  },
];

function roleRef(name: string): JsonObject {
  return { apiGroup: RBAC, kind: "ClusterRole", name };
}

function container(name: string): JsonObject {
  return { name, image: `${name}:1.0.0` };
}

describeReal("Immutable fields", () => {
  test.each(sampleRows(ROWS, ({ what }) => /becomes headless|other claims|Secret/.test(what)))(
    "$what stalls with an error that names $field, and is recreated once that is allowed",
    async ({ field, before, after }) => {
      const stack = await openTestStack();
      const target = addressIn(stack.namespace, before);
      await stack.commit(manifestFiles(before));
      expect(await stack.sync()).toMatchObject({ inSync: true });
      const old = await admin().get(target);

      const rejectionMark = await auditMark();
      await stack.commit(manifestFiles(after));
      const rejectedStatus = await stack.sync();
      const status = stack.object(idIn(stack.namespace, after));
      // `refusals` lists the errors of rejected manifests and requests.
      expect([
        status?.phase,
        status?.action,
        rejectedStatus.refusals.map(({ code }) => code),
      ]).toEqual(["Stalled", "hold", ["immutable"]]);
      expect(status?.cause?.message).toContain(field);
      expect(status?.cause?.message).toContain(RECREATE_ADVICE);
      await runPasses(stack, 2);
      expect(await listAgentWrites(stack, rejectionMark, after)).toEqual([]);
      expect(uidOf(await admin().get(target))).toBe(uidOf(old));

      await stack.commit(manifestFiles(withMetadata(after, RECREATE_ALLOWED)));
      const mark = await auditMark();
      const plan = await stack.preview();
      expect(plan.objects.map(({ action }) => action)).toEqual(["recreate"]);
      expect(await listAgentWrites(stack, mark, after)).toEqual([]);
      // The agent's own delete is not drift.
      expect(await stack.sync()).toMatchObject({ inSync: true, refusals: [], drift: [] });
      expect(await listAgentWrites(stack, mark, after)).toEqual(["delete 200", "patch 201"]);
      expect(uidOf(await admin().get(target))).not.toBe(uidOf(old));
      await runPasses(stack, 2);
      expect(await listAgentWrites(stack, mark, after)).toHaveLength(2);
    },
  );

  test("a cluster-scoped StorageClass is deleted and recreated when an immutable field changes", async () => {
    const stack = await openTestStack();
    const after = storageClass(stack.namespace, "fast");
    await stack.commit(manifestFiles(storageClass(stack.namespace, "slow")));
    await stack.sync();
    const mark = await auditMark();
    await stack.commit(manifestFiles(after));
    expect(await stack.sync()).toMatchObject({ inSync: true });
    expect(await listAgentWrites(stack, mark, after)).toEqual(["delete 200", "patch 201"]);
  });

  test("a dry run precedes the delete with preconditions, and the create waits until the old pods are gone", async () => {
    const stack = await openTestStack();
    // The fake kubelet takes a second to stop each pod, so an early create would be noticed.
    const podAnnotations = { "test.lockstep.dev/stops-after": "1s" };
    const before = withMetadata(
      twoPodDeployment("web", "1.0.0", { podAnnotations }),
      RECREATE_ALLOWED,
    );
    const labels = { app: "web", part: "front" };
    const after = withMetadata(
      twoPodDeployment("web", "1.0.0", { podAnnotations, labels }),
      RECREATE_ALLOWED,
    );
    await stack.commit(manifestFiles(before));
    await stack.sync();
    const old = await admin().get(addressIn(stack.namespace, before));

    const mark = await auditMark();
    await stack.commit(manifestFiles(after));
    expect(await stack.sync()).toMatchObject({ inSync: true });
    const entries = await auditSince(mark, { namespace: stack.namespace });
    const agentRequests = entries.filter(
      ({ user, resource, verb }) =>
        user === stack.user.name && resource === "deployments" && verb !== "watch",
    );
    const writes = agentRequests
      .filter(({ verb, code }) => !["get", "list"].includes(verb) && code < 300)
      .map(summarizeEntry);
    expect(writes).toEqual([
      "create deployments dry-run 201",
      "delete deployments/web 200",
      "patch deployments/web dry-run 201",
      "patch deployments/web 201",
    ]);
    const deleteRequest = agentRequests.find(({ verb }) => verb === "delete");
    expect(deleteRequest?.body).toMatchObject({
      propagationPolicy: "Foreground",
      preconditions: { uid: uidOf(old), resourceVersion: resourceVersionOf(old) },
    });
    const podDeletionIndexes = entries.flatMap((each, index) =>
      isFinalPodDelete(each) ? [index] : [],
    );
    const createIndex = entries.findIndex(
      (each) =>
        each.user === stack.user.name &&
        each.verb === "patch" &&
        each.code === 201 &&
        !each.isDryRun &&
        each.resource === "deployments",
    );
    expect(podDeletionIndexes.length).toBeGreaterThanOrEqual(2);
    expect(podDeletionIndexes.every((index) => index < createIndex)).toBe(true);
  });

  test("claims, volumes and CRDs are never recreated, even with the annotation", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const before = [
      claim("data", "ReadWriteOnce"),
      crd(namespace, "Namespaced"),
      volume(namespace, "/a"),
      unprunableConfigMap("1"),
      ...(hasFeature("StatefulSetAutoDeletePVC") ? [withClaims("a")] : []),
    ];
    const after = [
      claim("data", "ReadWriteMany"),
      crd(namespace, "Cluster"),
      volume(namespace, "/b"),
      unprunableConfigMap("2"),
      ...(hasFeature("StatefulSetAutoDeletePVC") ? [withClaims("b")] : []),
    ];
    await stack.commit(
      manifestFiles(...before.map((each) => withMetadata(each, RECREATE_ALLOWED))),
    );
    await stack.pass();
    await passUntil(stack, "all objects are applied", ({ objects }) =>
      objects.every(({ appliedRevision }) => appliedRevision !== ""),
    );
    const mark = await auditMark();
    await stack.commit(manifestFiles(...after.map((each) => withMetadata(each, RECREATE_ALLOWED))));
    await runPasses(stack, 3);
    const { objects } = stack.reconciler.status;
    expect(objects.map(({ phase }) => phase)).toEqual(objects.map(() => "Stalled"));
    for (const { cause } of objects) {
      expect(cause?.message).toContain("Lockstep will not recreate it");
    }
    const entries = await auditSince(mark, { user: stack.user.name, isWrite: true });
    expect(entries.filter(({ verb }) => verb === "delete")).toEqual([]);
  });
});

function storageClass(name: string, speed: string): JsonObject {
  return {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name, ...RECREATE_ALLOWED },
    provisioner: "example.com/disks",
    parameters: { speed },
  };
}

/** An immutable ConfigMap that is annotated not to be pruned. */
function unprunableConfigMap(value: string): JsonObject {
  const annotations = { "lockstep.dev/prune": "disabled" };
  return {
    ...withMetadata(configMapManifest("kept", { value }), { annotations }),
    immutable: true,
  };
}

/** A StatefulSet whose claims are deleted with it. */
function withClaims(serviceName: string): JsonObject {
  return statefulSet("db", {
    serviceName,
    replicas: 0,
    persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
  });
}

function volume(name: string, path: string): JsonObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name },
    spec: { capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"], hostPath: { path } },
  };
}
