import type { StackConfig } from "../../../core/config/agent-config.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  describeLookup,
  type Lookup,
  type LookupRequest,
} from "../../../core/manifests/render/lookup.ts";
import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { ClusterError, SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../core/model/object/json.ts";
import { isSecret } from "../../../core/model/object/kind-family.ts";
import { annotationOf, idOf, labelOf } from "../../../core/model/object/live-object.ts";
import { idOfSelection, versionOfApiVersion } from "../../../core/model/object/object-id.ts";
import { isInputsSecret } from "../../../core/state/objects/inputs-secret.ts";
import { isStoreSecret } from "../../../core/state/objects/revision-secret.ts";
import type { ServedKind } from "../../../ports/cluster-port.ts";
import type { ScopedCluster } from "../../runtime/access/scoped-cluster.ts";
import { readOrUnreadable } from "../../runtime/reads.ts";
import { originOf } from "./helm-storage.ts";

/** The size limit of one response, as JSON. */
const RESPONSE_MIB_MAX = 64;

/** Reads the cluster for a chart's `lookup`, with the rights and limits of the stack. */
export class LookupReader {
  readonly #stack: StackConfig;
  readonly #cluster: ScopedCluster;

  constructor(stack: StackConfig, cluster: ScopedCluster) {
    this.#stack = stack;
    this.#cluster = cluster;
  }

  /**
   * Runs one lookup. A denial is returned, not thrown, and says how to allow the lookup.
   * @throws {SourceError} for any other API error.
   * @throws {RenderError} if the response is too large.
   */
  async read(request: LookupRequest): Promise<Lookup> {
    const { apiVersion, kind, namespace, name } = request;
    const response = await this.#read(request).catch((error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      throw new SourceError("unreachable", `${describeLookup(request)}: ${error.message}`, error);
    });
    if (typeof response === "string") {
      const denial = `${describeLookup(request)} is denied: ${response}`;
      return { apiVersion, kind, namespace, name, objects: [], denial };
    }
    const objects = response.map(withoutManagedFields);
    if (JSON.stringify(objects).length > RESPONSE_MIB_MAX * 2 ** 20) {
      const what = `${describeLookup(request)} returns more than ${RESPONSE_MIB_MAX} MiB`;
      const where = this.#stack.source.path;
      throw new RenderError({ where, what, expected: "a narrower lookup" });
    }
    return { apiVersion, kind, namespace, name, objects };
  }

  /**
   * Whether an object belongs to the release: Lockstep or Helm applied it, or a controller derived
   * it from such an object, as with pods and their claims.
   */
  isOwn(object: JsonObject): boolean {
    const { name, renamedFrom, parent, namespace, helm } = this.#stack;
    const stack = labelOf(object, CONTROL_KEYS.stack);
    if (stack !== undefined) return [name, ...renamedFrom, parent?.formerName].includes(stack);
    const id = idOf(object);
    const looksDerived =
      labelOf(object, "app.kubernetes.io/instance") === helm.releaseName &&
      id.namespace === namespace &&
      !["Secret", "ConfigMap"].includes(id.kind);
    return (
      looksDerived ||
      (annotationOf(object, "meta.helm.sh/release-name") === helm.releaseName &&
        annotationOf(object, "meta.helm.sh/release-namespace") === namespace)
    );
  }

  /** @returns the objects, or the reason for a denial. */
  async #read(request: LookupRequest): Promise<readonly JsonObject[] | string> {
    const { apiVersion } = request;
    const { group, kind, name } = idOfSelection(request);
    const version = versionOfApiVersion(apiVersion);
    const servedKind = await this.#cluster.findKind({ group, kind, version });
    if (servedKind === undefined) return [];
    const id = { group, kind, name, namespace: servedKind.isNamespaced ? request.namespace : "" };
    if (servedKind.isNamespaced && id.namespace === "" && name !== "") return [];
    const denial = this.#cluster.policy.denyLookup(id, servedKind.isNamespaced);
    if (denial !== undefined) return denial;
    if (name === "") {
      const objects = await this.#list(apiVersion, kind, id.namespace);
      return (
        objects?.filter((each) => this.#mayReturn(each) && !isOwnRecord(each)) ??
        this.#describeMissingRule(servedKind, id)
      );
    }
    const observation = await readOrUnreadable(this.#cluster, { id, apiVersion });
    if (observation.kind === "unreadable") return this.#describeMissingRule(servedKind, id);
    if (observation.kind !== "present" || isOwnRecord(observation.object)) return [];
    return this.#mayReturn(observation.object)
      ? [observation.object]
      : "the Secret belongs to an agent";
  }

  /** @returns `undefined` if the list is forbidden. */
  async #list(
    apiVersion: string,
    kind: string,
    namespace: string,
  ): Promise<readonly JsonObject[] | undefined> {
    const selection = { apiVersion, kind, namespace, name: "", labelSelector: "" };
    if (namespace === "") {
      const { objects, isComplete } = await this.#cluster.listPermitted(selection);
      return isComplete ? objects : undefined;
    }
    return this.#cluster.list(selection).catch(tolerate(ClusterError, "forbidden"));
  }

  /** Hides from a chart what the policy denies, and the stored inputs, revisions and keys of any agent. */
  #mayReturn(object: JsonObject): boolean {
    const id = idOf(object);
    const isAgentSecret =
      isSecret(object) &&
      (isInputsSecret(object) || isStoreSecret(object) || id.name === "lockstep-digest-keys");
    return !isAgentSecret && this.#cluster.policy.denyLookup(id, id.namespace !== "") === undefined;
  }

  /** Tells the user how to allow a lookup. */
  #describeMissingRule(
    { group, plural }: ServedKind,
    { namespace, name }: Pick<LookupRequest, "namespace" | "name">,
  ): string {
    const access = name === "" ? "verbs: [list]" : `resourceNames: [${name}], verbs: [get]`;
    const role = namespace === "" ? "a ClusterRole" : `a Role in namespace ${namespace}`;
    // `lockstep install` grants nothing to a stack's own `serviceAccount`.
    const command =
      this.#stack.serviceAccount === undefined
        ? "run lockstep install again"
        : "run lockstep check and grant what it lists";
    return `${command}, or add the rule {apiGroups: ["${group}"], resources: [${plural}], ${access}} to ${role} that is bound to the stack's account`;
  }
}

/** A record follows from a render, so a chart that saw it could start an upgrade with each one. */
function isOwnRecord(object: JsonObject): boolean {
  return isSecret(object) && originOf(object) !== undefined;
}

function withoutManagedFields(object: JsonObject): JsonObject {
  const { managedFields: _, ...metadata } = objectAt(object, "metadata") ?? {};
  return { ...object, metadata };
}
