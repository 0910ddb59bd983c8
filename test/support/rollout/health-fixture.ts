import { randomBytes } from "node:crypto";
import { onTestFinished } from "vitest";
import { OwnedLists } from "../../../src/agent/cache/owned-lists.ts";
import { queryCluster } from "../../../src/agent/reconcile/planning/cluster-queries.ts";
import { compileHealth } from "../../../src/core/config/health-rules.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import { assessHealth } from "../../../src/core/rollout/health/health.ts";
import { findRelatedReads } from "../../../src/core/rollout/pods/related-reads.ts";
import type { ClusterPort } from "../../../src/ports/cluster-port.ts";
import { connectTestCluster } from "../cluster/connect-test-cluster.ts";
import { objectAddressOf } from "../cluster/kube-client.ts";
import { admin, freshNamespace } from "../cluster/real-cluster.ts";
import { AUTOSCALING } from "../cluster/server-features.ts";
import { eventually } from "../runner/eventually.ts";
import { SYSTEM_CLOCK } from "../time/system-ports.ts";
import { briefVerdict } from "./builders.ts";

/** The spec of a pod with one container. */
export const POD_SPEC: JsonObject = { containers: [{ name: "a", image: "a:1.0.0" }] };
/** The spec of a Job's pod with one container. */
export const JOB_POD_SPEC: JsonObject = { restartPolicy: "Never", ...POD_SPEC };

/** A namespace on the real cluster, with helpers to create objects and assess their health. */
export interface HealthFixture {
  readonly namespace: string;
  /** Random text for the names of cluster-scoped objects. */
  readonly suffix: string;
  /** A base64 CA bundle that the API server accepts. */
  readonly caBundle: string;
  object(apiVersion: string, kind: string, spec: JsonObject): JsonObject;
  claim(name: string, spec: JsonObject): JsonObject;
  autoscaler(deploymentName: string): JsonObject;
  job(name: string, spec: JsonObject, pod?: JsonObject): JsonObject;
  webhook(): JsonObject;
  /** Creates the objects, and deletes them when the test ends. */
  create(...objects: readonly JsonObject[]): Promise<void>;
  verdictOf(object: JsonObject): Promise<string>;
  untilVerdict(object: JsonObject, verdict: string | RegExp): Promise<void>;
}

export async function openHealthFixture(): Promise<HealthFixture> {
  const namespace = await freshNamespace();
  const { cluster } = await connectTestCluster();
  const suffix = randomBytes(4).toString("hex");
  function object(apiVersion: string, kind: string, spec: JsonObject): JsonObject {
    return { apiVersion, kind, metadata: { name: "x", namespace }, spec };
  }
  function withName(name: string, unnamed: JsonObject): JsonObject {
    return { ...unnamed, metadata: { name, namespace } };
  }
  return {
    namespace,
    suffix,
    caBundle: await clusterCa(),
    object,
    claim(name, spec) {
      const resources = { requests: { storage: "1Gi" } };
      const defaults = { accessModes: ["ReadWriteOnce"], storageClassName: "by-hand", resources };
      return withName(name, object("v1", "PersistentVolumeClaim", { ...defaults, ...spec }));
    },
    autoscaler(deploymentName) {
      const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: deploymentName };
      const spec = { scaleTargetRef, maxReplicas: 3 };
      return withName(deploymentName, object(AUTOSCALING, "HorizontalPodAutoscaler", spec));
    },
    job(name, spec, pod = {}) {
      const template = { spec: { ...JOB_POD_SPEC, ...pod } };
      return withName(name, object("batch/v1", "Job", { template, ...spec }));
    },
    webhook: () => ({
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      metadata: {
        name: `w-${suffix}`,
        annotations: { "cert-manager.io/inject-ca-from": `${namespace}/ca` },
      },
      webhooks: [
        {
          name: "never.test.lockstep.dev",
          rules: [],
          sideEffects: "None",
          failurePolicy: "Ignore",
          admissionReviewVersions: ["v1"],
          clientConfig: { service: { name: "none", namespace } },
        },
      ],
    }),
    async create(...objects) {
      for (const each of objects) {
        await admin().create(each);
        onTestFinished(async () => admin().delete(objectAddressOf(each)));
      }
    },
    verdictOf: async (manifest) => readVerdict(cluster, manifest),
    async untilVerdict(manifest, verdict) {
      await eventually(
        `${textAt(manifest, "kind")} is judged ${String(verdict)}`,
        async () => {
          const actual = await readVerdict(cluster, manifest);
          const matches = typeof verdict === "string" ? actual === verdict : verdict.test(actual);
          if (!matches) throw new Error(actual);
          return true;
        },
        { timeoutMs: 40_000 },
      );
    },
  };
}

/** Assesses health as the agent does before it opens a gate. */
async function readVerdict(cluster: ClusterPort, object: JsonObject): Promise<string> {
  const ref = { id: idOf(object), apiVersion: textAt(object, "apiVersion") ?? "" };
  const paths = compileHealth([]).versionPaths;
  const result = await queryCluster(
    { type: "rollout", ref },
    { cluster, clock: SYSTEM_CLOCK },
    {
      paths,
      cache: {
        relatedReadsOf: (_, live) => findRelatedReads(live, paths, false),
        readOwned: async () => undefined,
        runScriptsOn: async () => undefined,
        servedBy: () => undefined,
      },
      lists: new OwnedLists(cluster),
      managers: [],
    },
  );
  const rollout = result.type === "object" ? result.rollout : undefined;
  return rollout === undefined ? "absent" : briefVerdict(assessHealth(rollout));
}

/** A cluster-scoped object with a unique name. */
export function clusterScopedObject(
  apiVersion: string,
  kind: string,
  spec: JsonObject,
): JsonObject {
  return { apiVersion, kind, metadata: { name: `x-${randomBytes(4).toString("hex")}` }, spec };
}

/** The API server's own CA, as a bundle that it accepts. */
export async function clusterCa(): Promise<string> {
  const target = { apiVersion: "v1", kind: "ConfigMap", namespace: "kube-system" };
  const ca = await admin().get({ ...target, name: "kube-root-ca.crt" });
  return Buffer.from(textAt(ca, "data", "ca.crt") ?? "").toString("base64");
}

/** A CRD of kind `Thing` with the given plural. */
export function thingCrd(group: string, plural: string): JsonObject {
  const schema = { openAPIV3Schema: { type: "object" } };
  return {
    ...clusterScopedObject("apiextensions.k8s.io/v1", "CustomResourceDefinition", {
      group,
      scope: "Namespaced",
      names: { kind: "Thing", plural },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    }),
    metadata: { name: `${plural}.${group}` },
  };
}
