import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { auditSince } from "../cluster/audit-log.ts";
import type { TestStack } from "../stack/test-stack.ts";
import { deployment } from "./kube-manifests.ts";

/** The annotation that allows recreating an object whose immutable field changed. */
export const RECREATE_ALLOWED = { annotations: { "lockstep.dev/recreate": "allowed" } };

/** The agent's successful writes of one object, such as `delete 200`, without dry runs. */
export async function listAgentWrites(
  stack: TestStack,
  auditMark: number,
  object: JsonObject,
): Promise<readonly string[]> {
  const name = textAt(object, "metadata", "name") ?? "";
  const entries = await auditSince(auditMark, { user: stack.user.name, isWrite: true });
  return entries
    .filter((each) => each.name === name && each.code < 300)
    .map(({ verb, code }) => `${verb} ${code}`);
}

/**
 * A Deployment with two replicas of `<name>:<version>`. `labels` are both the pod labels and the
 * selector.
 */
export function twoPodDeployment(
  name: string,
  version: string,
  options: { readonly labels?: JsonObject; readonly podAnnotations?: JsonObject } = {},
): JsonObject {
  const { labels = { app: name }, podAnnotations = {} } = options;
  return deployment(name, {
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels, annotations: podAnnotations },
        spec: { containers: [{ name, image: `${name}:${version}` }] },
      },
    },
  });
}

/** A StatefulSet with one pod. */
export function statefulSet(name: string, spec: JsonObject): JsonObject {
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name },
    spec: {
      replicas: 1,
      serviceName: name,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: { containers: [{ name, image: `${name}:1.0.0` }] },
      },
      ...spec,
    },
  };
}

/** A PersistentVolumeClaim of 1Gi. */
export function claim(name: string, accessMode: string): JsonObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name },
    spec: { accessModes: [accessMode], resources: { requests: { storage: "1Gi" } } },
  };
}

/** An object named `old` with these top-level fields. */
export function objectWithBody(kind: string, apiVersion: string, body: JsonObject): JsonObject {
  return { apiVersion, kind, metadata: { name: "old" }, ...body };
}

/** The CRD of `Thing` in `<group>.example.com`. Each test passes its own group. */
export function crd(group: string, scope: "Namespaced" | "Cluster"): JsonObject {
  const schema = { openAPIV3Schema: { type: "object" } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `things.${group}.example.com` },
    spec: {
      group: `${group}.example.com`,
      scope,
      names: { kind: "Thing", plural: "things" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}
