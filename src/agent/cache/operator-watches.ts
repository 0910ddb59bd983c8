import { findOperators, findOperatorTargets } from "../../core/catalogue/delivery/operators.ts";
import { rolloutFactsOf } from "../../core/catalogue/rollouts.ts";
import type { Operator } from "../../core/catalogue/schema/operator.ts";
import type { OperatorResources } from "../../core/drift/unmanaged/operator-fields.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { hasOperatorFinalizer } from "../../core/model/object/finalizers.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf, isTerminating } from "../../core/model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
  parseKind,
} from "../../core/model/object/object-id.ts";
import { findTemplateWorkload } from "../../core/rollout/owned/template-workload.ts";
import { isMember } from "../../core/state/inventory/membership.ts";
import type { ObjectSelection } from "../../ports/cluster-port.ts";
import { selectionKey } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Watches } from "./watches.ts";

/** The live objects that have the stack's marks. */
type MarkedObjects = Readonly<Record<"members" | "copies", Pick<ReadonlySet<ObjectKey>, "has">>>;

interface OperatedObject {
  readonly id: ObjectId;
  readonly operator: Operator;
}

/**
 * Watches the resources, such as Canaries, for which operators edit the stack's objects. They need not be in
 * Git. A watch runs only while an object has fields of that operator.
 */
export class OperatorWatches {
  readonly #setup: StackSetup;
  readonly #watches: Watches;
  readonly #marked: MarkedObjects;
  readonly #objects = new Map<ObjectKey, readonly OperatedObject[]>();
  readonly #versions = new Map<Operator, string>();

  constructor(setup: StackSetup, watches: Watches, marked: MarkedObjects) {
    this.#setup = setup;
    this.#watches = watches;
    this.#marked = marked;
  }

  track(key: ObjectKey, live: JsonObject | undefined): void {
    const operated = live && findOperators(live).map((operator) => ({ id: idOf(live), operator }));
    if (operated === undefined || operated.length === 0) this.#objects.delete(key);
    else this.#objects.set(key, operated);
  }

  /** A resource outside the stack, if its operator runs a primary in place of a tracked workload. */
  findServingResource(key: ObjectKey): JsonObject | undefined {
    if (this.#objects.size === 0) return undefined;
    const body = this.#watches
      .covering(key)
      .map((each) => each.state().objects.get(key))
      .find((each) => each !== undefined);
    if (body === undefined || rolloutFactsOf(body).primary === undefined) return undefined;
    const target = findTemplateWorkload(body);
    const isServing = target !== undefined && this.#objects.has(target);
    return isServing && !isMember(body, this.#setup.rules) ? body : undefined;
  }

  /** The watched resources that take their pod template from a workload. */
  resourcesOf(key: ObjectKey): readonly ObjectKey[] {
    return (this.#objects.get(key) ?? [])
      .flatMap((each) => this.#selectionsOf(each))
      .flatMap((selection) => [...(this.#watches.stateOf(selection)?.objects ?? [])])
      .flatMap(([resource, body]) => (findTemplateWorkload(body) === key ? resource : []));
  }

  get needsNewWatch(): boolean {
    return this.#selections.some((each) => this.#watches.stateOf(each) === undefined);
  }

  /** Returns the watches that the tracked objects need. @throws {ClusterError} */
  async select(): Promise<readonly ObjectSelection[]> {
    for (const { operator } of this.#all) {
      if (this.#versions.has(operator)) continue;
      const served = await this.#setup.ports.cluster.findKind(parseKind(operator.kind));
      this.#versions.set(operator, served?.version ?? operator.version);
    }
    return this.#selections;
  }

  read(): OperatorResources {
    const result = new Map<string, Map<ObjectKey, readonly ObjectKey[]>>();
    const indexes = new Map<string, ReadonlyMap<ObjectKey, readonly ObjectKey[]> | undefined>();
    for (const { id, operator } of this.#all) {
      const key = objectKey(id);
      const found = this.#selectionsOf({ id, operator }).map((selection) => {
        const watchKey = selectionKey(selection);
        if (!indexes.has(watchKey)) indexes.set(watchKey, this.#indexTargets(selection, operator));
        return indexes.get(watchKey);
      });
      if (found.includes(undefined)) continue;
      const byObject = result.get(operator.manager) ?? new Map<ObjectKey, readonly ObjectKey[]>();
      const resources = found.flatMap((index) => index?.get(key) ?? []);
      result.set(operator.manager, byObject.set(key, resources));
    }
    return result;
  }

  /** The watched resources by the objects that they name; `undefined` if they cannot be listed. */
  #indexTargets(
    selection: ObjectSelection,
    operator: Operator,
  ): ReadonlyMap<ObjectKey, readonly ObjectKey[]> | undefined {
    const state = this.#watches.stateOf(selection);
    if (state?.kind !== "synced" && state?.kind !== "not-served") return undefined;
    const index = new Map<ObjectKey, ObjectKey[]>();
    for (const [key, body] of state.objects) {
      if (isTerminating(body) && !hasOperatorFinalizer(body)) continue;
      // This watch may lag behind that of the members. The stack would then be in sync right after a prune.
      const isListed = this.#marked.members.has(key) || this.#marked.copies.has(key);
      if (!isListed && isMember(body, this.#setup.rules)) continue;
      for (const target of findOperatorTargets(operator, { id: idOf(body), body })) {
        index.getOrInsert(objectKey(target), []).push(key);
      }
    }
    return index;
  }

  get #all(): readonly OperatedObject[] {
    return [...this.#objects.values()].flat();
  }

  get #selections(): readonly ObjectSelection[] {
    return uniqueBy(
      this.#all.flatMap((each) => this.#selectionsOf(each)),
      selectionKey,
    );
  }

  #selectionsOf({ id, operator }: OperatedObject): readonly ObjectSelection[] {
    const { group, kind } = parseKind(operator.kind);
    const apiVersion = `${group}/${this.#versions.get(operator) ?? operator.version}`;
    const isClusterWide = operator.targets.get(kindKey(id))?.crossesNamespaces === true;
    // A cluster-wide watch leaves out the namespaces that are forbidden, so it proves no absence by itself.
    return (isClusterWide ? [id.namespace, ""] : [id.namespace]).map((namespace) => ({
      apiVersion,
      kind,
      namespace,
      labelSelector: "",
      name: "",
      isOptional: true,
    }));
  }
}
