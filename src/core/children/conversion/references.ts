import { dequal } from "dequal";
import { findConfiguredSource } from "../../compat/flux/configured-sources.ts";
import type { ToolObject } from "../../compat/tool.ts";
import { TOOLS } from "../../compat/tools/tools.ts";
import { rootNameOf, type StackConfig, toolChildDefaultsOf } from "../../config/agent-config.ts";
import { isForeignEnvironment } from "../../config/environments/settings.ts";
import { haveSameItems, Memos } from "../../model/base/memoize.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import type { Declarations } from "../declarations/declarations.ts";
import { ArgoIndex, type ArgoInput } from "./argo-index.ts";

interface Entry {
  readonly object: ToolObject;
  readonly stack: StackConfig;
}

/**
 * An index of the Flux and Argo CD objects in all stacks. An object often refers to one in another
 * stack, as a HelmRelease does to its HelmRepository.
 */
export class ToolObjectIndex {
  /** False while a stack that may declare more objects has not read its first commit. */
  readonly isComplete: boolean;
  readonly argo: ArgoIndex;
  readonly #entries: readonly Entry[];
  readonly #byKindAndName: ReadonlyMap<string, readonly Entry[]>;

  constructor(
    stacks: readonly StackConfig[],
    declarationsOf: (stack: StackConfig) => Declarations | undefined,
    isStarting: (stack: StackConfig) => boolean = () => false,
    argoInput: ArgoInput = { declarationsOf, memos: new Memos() },
  ) {
    this.argo = new ArgoIndex(stacks, argoInput);
    this.isComplete = !stacks.some(
      (each) => each.parent?.invalid === undefined && isStarting(each),
    );
    this.#entries = stacks.flatMap((stack) =>
      (declarationsOf(stack)?.toolObjects ?? []).map((object) => ({ object, stack })),
    );
    const keyedEntries = this.#entries.flatMap(({ object, stack }) => {
      const ids = [object.id, ...(TOOLS[object.tool].generatedIdsOf?.(object) ?? [])];
      return ids.map((id) => ({ object, stack, key: keyOf(id) }));
    });
    this.#byKindAndName = Map.groupBy(keyedEntries, ({ key }) => key);
  }

  equals(other: ToolObjectIndex): boolean {
    return (
      this.isComplete === other.isComplete &&
      this.argo.equals(other.argo) &&
      haveSameItems(
        this.#entries.map(({ object }) => object),
        other.#entries.map(({ object }) => object),
      ) &&
      this.#entries.every(({ stack }, index) => {
        const otherStack = other.#entries[index]?.stack ?? stack;
        return stack === otherStack || dequal(rightsOf(stack), rightsOf(otherStack));
      })
    );
  }

  /**
   * Finds the objects with this id. Searches `referrer`, then each ancestor upwards, and stops at
   * the first stack with a match. If none has one, searches all stacks that `referrer` trusts. A
   * namespace of `*` matches any. An entry of `children.sources` replaces them all.
   */
  find(id: ObjectId, referrer: StackConfig): readonly ToolObject[] {
    const configured = findConfiguredSource(id, referrer);
    if (configured !== undefined) return [configured];
    const entries = (this.#byKindAndName.get(keyOf(id)) ?? []).filter(({ object }) =>
      ["*", object.id.namespace].includes(id.namespace),
    );
    const nearestStackName = [...(referrer.parent?.lineage ?? []), referrer.name].findLast((name) =>
      entries.some(({ stack }) => stack.name === name),
    );
    return entries
      .filter(({ stack }) =>
        nearestStackName === undefined ? trusts(referrer, stack) : stack.name === nearestStackName,
      )
      .map(({ object }) => object);
  }
}

function keyOf(id: ObjectId): string {
  return `${kindKey(id)}/${id.name}`;
}

function rightsOf(stack: StackConfig): Pick<StackConfig, "allow" | "serviceAccount"> & {
  readonly root: string;
  readonly name: string;
} {
  const { name, serviceAccount } = stack;
  return { name, root: rootNameOf(stack), serviceAccount, allow: toolChildDefaultsOf(stack).allow };
}

/**
 * Whether `other` has the same top-level stack as `referrer`, and at least the same rights. Without
 * this check, a tenant could define the source of a more privileged stack.
 */
export function trusts(referrer: StackConfig, other: StackConfig): boolean {
  const [referrerRights, otherRights] = [rightsOf(referrer), rightsOf(other)];
  return (
    referrerRights.root === otherRights.root &&
    !isForeignEnvironment(other, referrer) &&
    (otherRights.serviceAccount === undefined ||
      dequal(referrerRights.serviceAccount, otherRights.serviceAccount)) &&
    (otherRights.allow === undefined || dequal(referrerRights.allow, otherRights.allow))
  );
}
