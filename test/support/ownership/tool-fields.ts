import { type JsonObject, valueAt } from "../../../src/core/model/object/json.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { AUTOSCALING } from "../cluster/server-features.ts";
import { installThirdPartyCrd, thirdPartyObject } from "../manifests/third-party-kinds.ts";
import { mutatingWebhook } from "../manifests/webhook-manifests.ts";
import {
  caBundle,
  FOREIGN_MANAGER,
  type ProtectedField,
  patchAsForeignManager,
} from "./protected-fields.ts";

const KEDA_LABEL = "scaledobject.keda.sh/name";
const REFRESH_ANNOTATION = "argocd.argoproj.io/refresh";

/**
 * Fields that cert-manager's injector, KEDA and Argo CD add to managed objects, and that the agent
 * must not revert. They are protected by path, so the tests can write them as any field manager.
 * @see https://cert-manager.io/docs/concepts/ca-injector/
 */
export const TOOL_FIELDS: readonly ProtectedField[] = [
  {
    what: "the CA bundle that an injector put into a validating webhook",
    manifest: (name) => ({ ...mutatingWebhook(name), kind: "ValidatingWebhookConfiguration" }),
    setField: async (target) => injectCa(target, "/webhooks/0/clientConfig/caBundle"),
    valueOf: (live) => valueAt(live, "webhooks", 0, "clientConfig", "caBundle"),
    foreignOwnedPaths: ['webhooks[{"name":"none.test.lockstep.dev"}].clientConfig.caBundle'],
  },
  {
    what: "the CA bundle that an injector put into the conversion webhook of a CRD",
    manifest: (name) => crdWithConversionWebhook(name),
    setField: async (target) => injectCa(target, "/spec/conversion/webhook/clientConfig/caBundle"),
    valueOf: (live) => valueAt(live, "spec", "conversion", "webhook", "clientConfig", "caBundle"),
    foreignOwnedPaths: ["spec.conversion.webhook.clientConfig.caBundle"],
  },
  {
    what: "the CA bundle that an injector put into an APIService",
    manifest: (name) => apiService(name),
    isNeverReady: true,
    setField: async (target) => injectCa(target, "/spec/caBundle"),
    valueOf: (live) => valueAt(live, "spec", "caBundle"),
    foreignOwnedPaths: ["spec.caBundle"],
  },
  {
    what: "the label by which KEDA finds a ScaledObject",
    installCrd: async () => installThirdPartyCrd("ScaledObject"),
    manifest: (name) =>
      thirdPartyObject("ScaledObject", name, { scaleTargetRef: { name: "none" } }),
    isNeverReady: true,
    setField: async (target) => labelWithOwnName(target, KEDA_LABEL),
    valueOf: (live) => valueAt(live, "metadata", "labels", KEDA_LABEL),
    foreignOwnedPaths: [`metadata.labels.${KEDA_LABEL}`],
  },
  {
    what: "the label of KEDA on an autoscaler that was handed over to it",
    manifest: (name) => autoscaler(name),
    isNeverReady: true,
    setField: async (target) => labelWithOwnName(target, KEDA_LABEL),
    valueOf: (live) => valueAt(live, "metadata", "labels", KEDA_LABEL),
    foreignOwnedPaths: [`metadata.labels.${KEDA_LABEL}`],
  },
  {
    what: "a pending Argo CD operation",
    installCrd: async () => installThirdPartyCrd("Application"),
    manifest: (name) => thirdPartyObject("Application", name, { project: "default" }),
    isNeverReady: true,
    setField: async (target) =>
      patchAsForeignManager(target, { operation: { sync: { revision: "HEAD" } } }),
    valueOf: (live) => live["operation"],
    foreignOwnedPaths: ["operation.sync.revision"],
  },
  {
    what: "a pending Argo CD refresh",
    installCrd: async () => installThirdPartyCrd("Application"),
    manifest: (name) => thirdPartyObject("Application", name, { project: "default" }),
    isNeverReady: true,
    setField: async (target) =>
      patchAsForeignManager(target, {
        metadata: { annotations: { [REFRESH_ANNOTATION]: "hard" } },
      }),
    valueOf: (live) => valueAt(live, "metadata", "annotations", REFRESH_ANNOTATION),
    foreignOwnedPaths: [`metadata.annotations.${REFRESH_ANNOTATION}`],
  },
];

async function injectCa(target: ObjectAddress, path: string): Promise<void> {
  await admin().patch(
    target,
    { json: [{ op: "add", path, value: caBundle() }] },
    { fieldManager: FOREIGN_MANAGER },
  );
}

async function labelWithOwnName(target: ObjectAddress, key: string): Promise<void> {
  await patchAsForeignManager(target, { metadata: { labels: { [key]: target.name } } });
}

/** A CRD with a conversion webhook. It has one version, so the webhook is never called. */
function crdWithConversionWebhook(name: string): JsonObject {
  const group = `${name}.test.lockstep.dev`;
  const schema = { openAPIV3Schema: { type: "object" } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `things.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural: "things", singular: "thing", kind: "Thing" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
      conversion: {
        strategy: "Webhook",
        webhook: {
          conversionReviewVersions: ["v1"],
          clientConfig: { service: { name: "none", namespace: "default" } },
        },
      },
    },
  };
}

/** An APIService whose Service does not exist. */
function apiService(name: string): JsonObject {
  const group = `${name}.test.lockstep.dev`;
  return {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: `v1.${group}` },
    spec: {
      group,
      version: "v1",
      groupPriorityMinimum: 1,
      versionPriority: 1,
      service: { name: "none", namespace: "default" },
    },
  };
}

function autoscaler(name: string): JsonObject {
  return {
    apiVersion: AUTOSCALING,
    kind: "HorizontalPodAutoscaler",
    metadata: { name },
    spec: {
      scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "none" },
      maxReplicas: 2,
    },
  };
}
