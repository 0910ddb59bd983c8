import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { objectAddressOf } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { eventually } from "../runner/eventually.ts";

/**
 * Schemaless kinds of other tools. Their CRDs are never deleted, because concurrent tests share
 * them.
 */
const THIRD_PARTY_KINDS = {
  ScaledObject: { group: "keda.sh", plural: "scaledobjects", subresources: { status: {} } },
  // Has its pod template at a path that no built-in kind uses: `spec.machine.template`.
  Engine: { group: "machines.example", plural: "engines", subresources: {} },
  // Has no status subresource, like Argo CD's own CRD:
  // https://github.com/argoproj/argo-cd/blob/master/manifests/crds/application-crd.yaml
  Application: { group: "argoproj.io", plural: "applications", subresources: {} },
} as const;

const VERSION = "v1alpha1";

/** A manifest of a third-party kind. */
export function thirdPartyObject(
  kind: keyof typeof THIRD_PARTY_KINDS,
  name: string,
  spec: JsonObject = {},
): JsonObject {
  return {
    apiVersion: `${THIRD_PARTY_KINDS[kind].group}/${VERSION}`,
    kind,
    metadata: { name },
    spec,
  };
}

/** Applies the kind's CRD and waits until it is established. */
export async function installThirdPartyCrd(kind: keyof typeof THIRD_PARTY_KINDS): Promise<void> {
  const { group, plural, subresources } = THIRD_PARTY_KINDS[kind];
  const schema = {
    openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  };
  const definition = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural, singular: kind.toLowerCase(), kind },
      versions: [{ name: VERSION, served: true, storage: true, schema, subresources }],
    },
  };
  await admin().apply(definition, { fieldManager: "crd-installer", force: true });
  await eventually(`${kind} is served`, async () => {
    const live = await admin().get(objectAddressOf(definition));
    return JSON.stringify(live["status"] ?? {}).includes('"Established"');
  });
}
