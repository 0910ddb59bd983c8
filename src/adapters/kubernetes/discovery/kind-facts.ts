import { type Json, listAt, objectAt, textAt, valueAt } from "../../../core/model/object/json.ts";
import { kindKey } from "../../../core/model/object/object-id.ts";
import type { KindFacts } from "../../../core/rollout/rollout-status.ts";
import { translateApiError } from "../http/api-errors.ts";
import type { ApiClient } from "../http/client.ts";
import { type KindQuery } from "./discovery.ts";
import type { DiscoveredKind } from "./documents.ts";

/**
 * Built-in kinds whose controllers always write `status.observedGeneration`. Pods have the field
 * since 1.34, but behind a feature gate, so its absence proves nothing.
 *
 * @see https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/
 */
const KINDS_WITH_OBSERVED_GENERATION: ReadonlySet<string> = new Set([
  "Deployment.apps",
  "StatefulSet.apps",
  "DaemonSet.apps",
  "ReplicaSet.apps",
  "ReplicationController",
  "PodDisruptionBudget.policy",
  "HorizontalPodAutoscaler.autoscaling",
]);

/** Groups of the API server itself; none of their kinds has a CRD. Other `*.k8s.io` groups may. */
const BUILT_IN_GROUP =
  /^$|^(?:apps|batch|autoscaling|policy|extensions)$|^(?:admissionregistration|apiextensions|apiregistration|authentication|authorization|certificates|coordination|discovery|events|flowcontrol\.apiserver|internal\.apiserver|networking|node|rbac\.authorization|resource|scheduling|storage|storagemigration)\.k8s\.io$/;

/**
 * Reads a kind's "facts" from its CRD: which status fields the schema declares, which fields are
 * no free text, and where the replicas field is. Results are cached.
 */
export class KindFactsReader {
  readonly #client: ApiClient;
  readonly #facts = new Map<string, Promise<KindFacts>>();
  /** The keys of `#facts` whose CRD could not be read for lack of permission. */
  readonly #forbiddenKeys = new Set<string>();

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /**
   * Reads a kind's facts. A forbidden CRD is treated as declaring nothing.
   * @throws {ClusterError} for any other failure to read the CRD.
   */
  async read(kind: DiscoveredKind): Promise<KindFacts> {
    const key = keyOf(kind);
    const cachedFacts = this.#facts.get(key);
    if (cachedFacts !== undefined) return cachedFacts;
    const pending = this.#readUncached(kind);
    this.#facts.set(key, pending);
    pending.catch(() => this.#facts.delete(key));
    return pending;
  }

  /** @param group By default, all groups. */
  invalidate(group?: string): void {
    for (const key of this.#facts.keys()) {
      if (group !== undefined && !key.endsWith(`.${group}`)) continue;
      this.#facts.delete(key);
      this.#forbiddenKeys.delete(key);
    }
  }

  /**
   * Forgets that a kind's CRD was forbidden, so that it is read again. Access to a CRD is usually
   * granted together with access to its kind.
   */
  forgetForbidden(kind: KindQuery): void {
    if (this.#forbiddenKeys.delete(keyOf(kind))) this.#facts.delete(keyOf(kind));
  }

  async #readUncached(kind: DiscoveredKind): Promise<KindFacts> {
    const { hasStatusSubresource } = kind;
    const factsWithoutCrd = {
      hasStatusSubresource,
      declaresObservedGeneration:
        hasStatusSubresource && KINDS_WITH_OBSERVED_GENERATION.has(kindKey(kind)),
    };
    if (BUILT_IN_GROUP.test(kind.group)) return factsWithoutCrd;
    const name = `${kind.plural}.${kind.group}`;
    const response = await this.#client.send({
      method: "GET",
      path: `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${encodeURIComponent(name)}`,
    });
    if (response.status === 403) this.#forbiddenKeys.add(keyOf(kind));
    // A 404 means that the kind has no CRD, as when an aggregated API serves it.
    if (response.status === 404 || response.status === 403) return factsWithoutCrd;
    if (response.status !== 200) {
      const what = `CustomResourceDefinition.apiextensions.k8s.io/${name}`;
      throw translateApiError(response, { what, isSecret: false });
    }
    const version = listAt(response.body, "spec", "versions").find(
      (each) => textAt(each, "name") === kind.version,
    );
    const schema = valueAt(version, "schema", "openAPIV3Schema");
    const statusSchema = readStatusSchema(schema);
    const declaresObservedGeneration =
      hasStatusSubresource && statusSchema.fields.includes("observedGeneration");
    // Converts the JSON path `.spec.replicas` to the JSON pointer `/spec/replicas`.
    const replicasPath = textAt(version, "subresources", "scale", "specReplicasPath")?.replaceAll(
      ".",
      "/",
    );
    return {
      hasStatusSubresource,
      declaresObservedGeneration,
      statusSchema,
      typedFields: listTypedFields(schema, ""),
      ...(replicasPath !== undefined && { replicasPath }),
    };
  }
}

function keyOf(kind: KindQuery): string {
  return `${kind.version} ${kindKey(kind)}`;
}

function listTypedFields(schema: Json | undefined, path: string): readonly string[] {
  const items = objectAt(schema, "items");
  if (items !== undefined) return listTypedFields(items, path);
  const isQuantity =
    valueAt(schema, "x-kubernetes-int-or-string") === true &&
    textAt(schema, "pattern") !== undefined;
  const isTyped =
    isQuantity ||
    valueAt(schema, "enum") !== undefined ||
    ["integer", "number"].includes(textAt(schema, "type") ?? "") ||
    ["duration", "date-time"].includes(textAt(schema, "format") ?? "");
  if (isTyped) return [path];
  return Object.entries(objectAt(schema, "properties") ?? {}).flatMap(([name, property]) =>
    listTypedFields(property, path === "" ? name : `${path}.${name}`),
  );
}

function readStatusSchema(root: Json | undefined): NonNullable<KindFacts["statusSchema"]> {
  const status = objectAt(root, "properties", "status");
  // `isOpen` means that the status may have fields that the schema does not declare.
  const isOpen =
    valueAt(status ?? root, "x-kubernetes-preserve-unknown-fields") === true ||
    valueAt(status, "additionalProperties") !== undefined ||
    (textAt(status, "type") ?? "object") !== "object";
  return { fields: Object.keys(objectAt(status, "properties") ?? {}), isOpen };
}
