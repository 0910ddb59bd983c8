import { onTestFinished } from "vitest";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { configMapManifest } from "../manifests/kube-manifests.ts";
import { eventually } from "../runner/eventually.ts";
import { KubeError, type ObjectAddress } from "./kube-client.ts";
import { admin } from "./real-cluster.ts";
import { requireFeature } from "./server-features.ts";

const API_VERSION = "admissionregistration.k8s.io/v1";

/**
 * Installs a ValidatingAdmissionPolicy that rejects ConfigMaps with `data.forbidden` in one
 * namespace. It is in effect on return, and is removed after the test.
 */
export async function denyForbiddenConfigMaps(namespace: string): Promise<void> {
  await denyByPolicy(namespace, {
    rule: {
      apiGroups: [""],
      apiVersions: ["v1"],
      operations: ["CREATE", "UPDATE"],
      resources: ["configmaps"],
    },
    expression: "!has(object.data) || !('forbidden' in object.data)",
    probe: async () => {
      await admin().create(configMapManifest("policy-probe", { forbidden: "1" }, { namespace }), {
        isDryRun: true,
      });
    },
  });
}

/** Rejects downgrades of Elasticsearch in the namespace of `elasticsearch`, which must exist. */
export async function denyDowngrades(elasticsearch: ObjectAddress): Promise<void> {
  await denyByPolicy(elasticsearch.namespace ?? "", {
    rule: {
      apiGroups: ["elasticsearch.k8s.elastic.co"],
      apiVersions: ["v1"],
      operations: ["UPDATE"],
      resources: ["elasticsearches"],
    },
    expression: "object.spec.version >= oldObject.spec.version",
    probe: async () => {
      const merge = { spec: { version: "0.0.1" } };
      await admin().patch(
        elasticsearch,
        { merge },
        { fieldManager: "policy-probe", isDryRun: true },
      );
    },
  });
}

/** Rejects new Jobs with the image `run:denied`. `job` must be such a Job. */
export async function denyNewJobs(namespace: string, job: JsonObject): Promise<void> {
  await denyByPolicy(namespace, {
    rule: {
      apiGroups: ["batch"],
      apiVersions: ["v1"],
      operations: ["CREATE"],
      resources: ["jobs"],
    },
    expression: "object.spec.template.spec.containers.all(each, each.image != 'run:denied')",
    probe: async () => {
      await admin().create(withMetadata(job, { namespace }), { isDryRun: true });
    },
  });
}

/**
 * Rejects changes to a Deployment's pod template.
 *
 * @returns a function that lifts the policy.
 */
export async function denyRollouts(workload: ObjectAddress): Promise<() => Promise<void>> {
  const { namespace = "", name } = workload;
  const template = { metadata: { annotations: { probe: "1" } } };
  await denyByPolicy(namespace, {
    rule: {
      apiGroups: ["apps"],
      apiVersions: ["v1"],
      operations: ["UPDATE"],
      resources: ["deployments"],
    },
    expression: `object.metadata.name != '${name}' || object.spec.template == oldObject.spec.template`,
    probe: async () => {
      await admin().patch(
        workload,
        { merge: { spec: { template } } },
        { fieldManager: "policy-probe", isDryRun: true },
      );
    },
  });
  return async () => {
    await admin().delete(bindingIn(namespace));
    await eventually("the policy is gone", async () => {
      const merge = { spec: { template } };
      return !(await isRejected(async () => {
        await admin().patch(workload, { merge }, { fieldManager: "policy-probe", isDryRun: true });
      }));
    });
  };
}

function bindingIn(namespace: string): ObjectAddress {
  return {
    apiVersion: API_VERSION,
    kind: "ValidatingAdmissionPolicyBinding",
    name: `no-forbidden-${namespace}`,
  };
}

function withMetadata(object: JsonObject, extraMetadata: JsonObject): JsonObject {
  return { ...object, metadata: { ...objectAt(object, "metadata"), ...extraMetadata } };
}

interface Policy {
  readonly rule: JsonObject;
  /** A CEL expression. Requests for which it is false are rejected. */
  readonly expression: string;
  /** A request that is rejected once the policy is in effect. */
  readonly probe: () => Promise<void>;
}

async function denyByPolicy(namespace: string, { rule, expression, probe }: Policy): Promise<void> {
  requireFeature("ValidatingAdmissionPolicy");
  const name = `no-forbidden-${namespace}`;
  const policy = { apiVersion: API_VERSION, kind: "ValidatingAdmissionPolicy", name };
  const binding = bindingIn(namespace);
  onTestFinished(async () => {
    await admin().delete(binding);
    await admin().delete(policy);
  });
  await admin().create({
    apiVersion: API_VERSION,
    kind: policy.kind,
    metadata: { name },
    spec: {
      failurePolicy: "Fail",
      matchConstraints: {
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
        resourceRules: [rule],
      },
      validations: [{ expression }],
    },
  });
  await admin().create({
    apiVersion: API_VERSION,
    kind: binding.kind,
    metadata: { name },
    spec: { policyName: name, validationActions: ["Deny"] },
  });
  await eventually("the policy is in force", async () => isRejected(probe));
}

async function isRejected(probe: () => Promise<void>): Promise<boolean> {
  try {
    await probe();
    return false;
  } catch (error) {
    if (error instanceof KubeError && error.status === 422) return true;
    throw error;
  }
}
