import { onTestFinished } from "vitest";
import {
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { uidOf } from "../../../src/core/model/object/live-object.ts";
import { type ObjectAddress, objectAddressOf } from "../cluster/kube-client.ts";
import { admin, realCluster } from "../cluster/real-cluster.ts";
import { configMapManifest, deployment, service } from "../manifests/kube-manifests.ts";
import { mutatingWebhook } from "../manifests/webhook-manifests.ts";
import { elasticObject } from "../rollout/elastic-objects.ts";
import { rollOut } from "../rollout/elastic-operator.ts";
import { eventually } from "../runner/eventually.ts";

/** The foreign field manager that these tests write as. */
export const FOREIGN_MANAGER = "x-tool";

/** A field that the agent never reverts. */
export interface ProtectedField {
  readonly what: string;
  /** Installs the kind's CRD. */
  readonly installCrd?: () => Promise<void>;
  readonly manifest: (name: string) => JsonObject;
  /** The object has no backend or controller that could make it ready. */
  readonly isNeverReady?: boolean;
  /** Sets the protected field on the live object. */
  readonly setField?: (target: ObjectAddress) => Promise<void>;
  /** The object as `FOREIGN_MANAGER` created it, before the stack took it over. */
  readonly existingObject?: (name: string, namespace: string) => Promise<JsonObject>;
  /** The protected value. */
  readonly valueOf: (live: JsonObject) => Json | undefined;
  /** Paths that only `FOREIGN_MANAGER` owns. They would be reverted if they were not protected. */
  readonly foreignOwnedPaths?: readonly string[];
  /** The `managedFields` entries that must not change. */
  readonly entries?: readonly string[];
}

export async function patchAsForeignManager(
  target: ObjectAddress,
  patch: JsonObject,
): Promise<void> {
  await admin().patch(target, { merge: patch }, { fieldManager: FOREIGN_MANAGER });
}

export async function scaleAsForeignManager(
  target: ObjectAddress,
  replicas: number,
): Promise<void> {
  await admin().patch(
    target,
    { merge: { spec: { replicas } } },
    { fieldManager: FOREIGN_MANAGER, subresource: "scale" },
  );
}

/**
 * Fields on the built-in list of protected paths, and fields written by the server, webhooks and
 * subresources.
 */
export const PROTECTED_FIELDS: readonly ProtectedField[] = [
  {
    what: "a finalizer",
    manifest: (name) => configMapManifest(name, { a: "1" }),
    setField: async (target) => {
      await patchAsForeignManager(target, { metadata: { finalizers: ["example.com/hold"] } });
      onTestFinished(async () => patchAsForeignManager(target, { metadata: { finalizers: null } }));
    },
    valueOf: (live) => valueAt(live, "metadata", "finalizers"),
  },
  {
    what: "an owner reference",
    manifest: (name) => configMapManifest(name, { a: "1" }),
    setField: async (target) => {
      const metadata = { name: "owner", namespace: target.namespace ?? "" };
      const owner = await admin().create({ apiVersion: "v1", kind: "ConfigMap", metadata });
      const reference = { apiVersion: "v1", kind: "ConfigMap", name: "owner", uid: uidOf(owner) };
      await patchAsForeignManager(target, { metadata: { ownerReferences: [reference] } });
    },
    valueOf: (live) => valueAt(live, "metadata", "ownerReferences"),
  },
  {
    what: "the cluster IP that a Service was created with",
    manifest: (name) => service(name),
    existingObject: async (name, namespace) =>
      service(name, { clusterIP: await freeClusterIp(namespace) }),
    valueOf: (live) => valueAt(live, "spec", "clusterIP"),
    foreignOwnedPaths: ["spec.clusterIP"],
  },
  {
    what: "a node port that another manager chose",
    manifest: (name) => service(name, { type: "NodePort" }),
    setField: async (target) => {
      const live = await admin().get(target);
      const allocated = numberAt(live, "spec", "ports", 0, "nodePort") ?? 0;
      // 32767 is the highest node port.
      const nodePort = allocated === 32_767 ? allocated - 1 : allocated + 1;
      const path = "/spec/ports/0/nodePort";
      await admin().patch(
        target,
        { json: [{ op: "replace", path, value: nodePort }] },
        { fieldManager: FOREIGN_MANAGER },
      );
    },
    valueOf: (live) => valueAt(live, "spec", "ports", 0, "nodePort"),
    foreignOwnedPaths: ['spec.ports[{"port":80,"protocol":"TCP"}].nodePort'],
  },
  {
    what: "the volume of a claim",
    manifest: (name) => ({
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name },
      spec: {
        storageClassName: name,
        // Keeps the controller from binding the claim before its volume is set.
        selector: { matchLabels: { matches: "nothing" } },
        accessModes: ["ReadWriteOnce"],
        resources: { requests: { storage: "1Gi" } },
      },
    }),
    setField: async (target) => {
      const volumeName = `volume-${target.namespace}`;
      const volume: ObjectAddress = {
        apiVersion: "v1",
        kind: "PersistentVolume",
        name: volumeName,
      };
      await admin().create(persistentVolume(volumeName, { storageClassName: target.name }));
      onTestFinished(async () => admin().delete(volume));
      // If the controller has not seen the volume yet, the claim binds only at its next resync.
      await eventually(
        "the volume is available",
        async () => textAt(await admin().get(volume), "status", "phase") === "Available",
      );
      await patchAsForeignManager(target, { spec: { volumeName } });
    },
    valueOf: (live) => valueAt(live, "spec", "volumeName"),
    foreignOwnedPaths: ["spec.volumeName"],
  },
  {
    what: "the manual selector of a Job",
    manifest: (name) => job(name, {}),
    existingObject: async (name) => job(name, { selector: { matchLabels: { job: name } } }),
    valueOf: (live) => valueAt(live, "spec", "selector"),
    foreignOwnedPaths: ["spec.selector"],
  },
  {
    what: "the generated selector and labels of a Job",
    manifest: (name) => job(name, { manualSelector: false }),
    valueOf: (live) => [
      valueAt(live, "spec", "selector") ?? "",
      valueAt(live, "spec", "template", "metadata", "labels") ?? "",
    ],
  },
  {
    what: "the CA bundle that an injector put into a webhook",
    manifest: (name) => mutatingWebhook(name),
    setField: async (target) => {
      const path = "/webhooks/0/clientConfig/caBundle";
      await admin().patch(
        target,
        { json: [{ op: "add", path, value: caBundle() }] },
        { fieldManager: FOREIGN_MANAGER },
      );
    },
    valueOf: (live) => valueAt(live, "webhooks", 0, "clientConfig", "caBundle"),
    foreignOwnedPaths: ['webhooks[{"name":"none.test.lockstep.dev"}].clientConfig.caBundle'],
  },
  {
    what: "the revision that the Deployment controller writes",
    manifest: (name) => deployment(name),
    valueOf: (live) =>
      valueAt(live, "metadata", "annotations", "deployment.kubernetes.io/revision"),
  },
  {
    what: "the finalizer of a Service's load balancer",
    manifest: (name) => service(name),
    setField: async (target) => {
      await patchAsForeignManager(target, {
        metadata: { finalizers: ["service.k8s.aws/resources"] },
      });
      onTestFinished(async () => patchAsForeignManager(target, { metadata: { finalizers: null } }));
    },
    valueOf: (live) => valueAt(live, "metadata", "finalizers"),
    foreignOwnedPaths: ['metadata.finalizers["service.k8s.aws/resources"]'],
  },
  {
    what: "a Service's network endpoint group status",
    manifest: (name) => service(name),
    setField: async (target) =>
      patchAsForeignManager(target, {
        metadata: { annotations: { "cloud.google.com/neg-status": "{}" } },
      }),
    valueOf: (live) => valueAt(live, "metadata", "annotations", "cloud.google.com/neg-status"),
    foreignOwnedPaths: ["metadata.annotations.cloud.google.com/neg-status"],
  },
  {
    what: "the annotation of kubectl rollout restart",
    manifest: (name) => deployment(name),
    setField: async (target) =>
      patchAsForeignManager(
        target,
        podAnnotationsPatch({ "kubectl.kubernetes.io/restartedAt": "2026-01-01T00:00:00Z" }),
      ),
    valueOf: (live) => valueAt(live, "spec", "template", "metadata", "annotations"),
    foreignOwnedPaths: ["spec.template.metadata.annotations.kubectl.kubernetes.io/restartedAt"],
  },
  {
    // Reloader and Wave are controllers that restart workloads when their configuration changes.
    what: "Reloader's pod template annotation",
    manifest: (name) => deployment(name),
    setField: async (target) =>
      patchAsForeignManager(
        target,
        podAnnotationsPatch({ "reloader.stakater.com/last-reloaded-from": "{}" }),
      ),
    valueOf: (live) => valueAt(live, "spec", "template", "metadata", "annotations"),
    foreignOwnedPaths: [
      "spec.template.metadata.annotations.reloader.stakater.com/last-reloaded-from",
    ],
  },
  {
    what: "Wave's pod template annotation",
    manifest: (name) => deployment(name),
    setField: async (target) =>
      patchAsForeignManager(target, podAnnotationsPatch({ "wave.pusher.com/config-hash": "1f2e" })),
    valueOf: (live) => valueAt(live, "spec", "template", "metadata", "annotations"),
    foreignOwnedPaths: ["spec.template.metadata.annotations.wave.pusher.com/config-hash"],
  },
  {
    what: "Reloader's environment variable",
    manifest: (name) => deployment(name),
    setField: async (target) => {
      const path = "/spec/template/spec/containers/0/env";
      const value = [{ name: "STAKATER_LOGIN_SECRET", value: "1f2e" }];
      await admin().patch(
        target,
        { json: [{ op: "add", path, value }] },
        { fieldManager: FOREIGN_MANAGER },
      );
    },
    valueOf: (live) => valueAt(live, "spec", "template", "spec", "containers", 0, "env"),
    foreignOwnedPaths: [
      'spec.template.spec.containers[{"name":"web"}].env[{"name":"STAKATER_LOGIN_SECRET"}].value',
    ],
  },
  {
    what: "a status, and its writer's entry",
    manifest: (name) => elasticObject("Elasticsearch", { name }, { version: "9.1.0", count: 1 }),
    setField: async (target) => rollOut(target),
    valueOf: (live) => live["status"],
    entries: ["elastic-operator Update status"],
  },
  {
    // The server records no owner for a default that is changed through `scale`.
    what: "replicas that Git does not set and that came through the scale subresource",
    manifest: (name) => withoutReplicas(deployment(name)),
    setField: async (target) => scaleAsForeignManager(target, 3),
    valueOf: (live) => valueAt(live, "spec", "replicas"),
  },
];

function podAnnotationsPatch(annotations: JsonObject): JsonObject {
  return { spec: { template: { metadata: { annotations } } } };
}

export function caBundle(): string {
  return Buffer.from(realCluster().ca).toString("base64");
}

/** A free cluster IP, found by creating and deleting a Service. */
async function freeClusterIp(namespace: string): Promise<string> {
  const created = await admin().create(service("address", {}, { namespace }));
  await admin().delete(objectAddressOf(created));
  return textAt(created, "spec", "clusterIP") ?? "";
}

function job(name: string, overrides: JsonObject): JsonObject {
  const pod = { restartPolicy: "Never", containers: [{ name: "run", image: "run:1.0.0" }] };
  const template = { metadata: { labels: { job: name } }, spec: pod };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name },
    spec: { manualSelector: true, template, ...overrides },
  };
}

export function withoutReplicas(object: JsonObject): JsonObject {
  const { replicas: _, ...spec } = objectAt(object, "spec") ?? {};
  return { ...object, spec };
}

function persistentVolume(name: string, overrides: JsonObject): JsonObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name },
    spec: {
      capacity: { storage: "1Gi" },
      accessModes: ["ReadWriteOnce"],
      hostPath: { path: "/tmp/nothing" },
      ...overrides,
    },
  };
}
