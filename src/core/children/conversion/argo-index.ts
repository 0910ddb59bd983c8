import { dequal } from "dequal";
import { profileOf } from "../../catalogue/profiles/profiles.ts";
import { mayDeclareProjects } from "../../compat/argocd/project.ts";
import { findQualifiedObjects } from "../../compat/argocd/qualified-names.ts";
import {
  argoNamespaceOf,
  combineSurroundings,
  findArgoNamespace,
  findNamespaceToRead,
} from "../../compat/argocd/surroundings.ts";
import type { ToolObject } from "../../compat/tool.ts";
import { isInAllow, rootNameOf, type StackConfig } from "../../config/agent-config.ts";
import type { ArgoContext, KindFilter, Surroundings } from "../../config/surroundings/model.ts";
import type { ArgoObject, LiveArgo } from "../../config/surroundings/objects.ts";
import { findProjectDenial } from "../../config/values/project-limits.ts";
import { haveSameItems, type Memos } from "../../model/base/memoize.ts";
import type { ObjectId } from "../../model/object/object-id.ts";
import { type Declarations, declareToolObject } from "../declarations/declarations.ts";
import type { ChildConfig } from "../settings/inheritance.ts";
import type { NameInput } from "../settings/names.ts";
import { recordedDeclarationOf } from "../settings/record.ts";

export interface ArgoInput extends Pick<NameInput, "declarationsOf" | "states"> {
  readonly memos: Memos;
  /** What the cluster has in one of Argo CD's namespaces. The same object until that changes. */
  readonly liveArgoOf?: ((namespace: string) => LiveArgo | undefined) | undefined;
}

const HUB_FILTER: KindFilter = {
  excluded: [{ apiGroups: [], kinds: [] }],
  included: [],
  reason: "its Application is for the cluster that Argo CD runs in",
};

/** What all stacks and the cluster say about Argo CD, apart from the objects that declare children. */
export class ArgoIndex {
  readonly #liveArgoOf: ArgoInput["liveArgoOf"];
  readonly #inGit: readonly { readonly root: string; readonly object: ArgoObject }[];
  readonly #live: readonly (LiveArgo | undefined)[];
  readonly #configured: readonly unknown[];
  readonly #memos: Memos;
  readonly #qualified: readonly ToolObject[];
  /** By top-level stack and namespace. */
  readonly #surroundings = new Map<string, Surroundings>();

  constructor(
    stacks: readonly StackConfig[],
    { declarationsOf, liveArgoOf, memos, states }: ArgoInput,
  ) {
    this.#memos = memos;
    const owners = new Map<string, ObjectId>();
    for (const state of states?.values() ?? []) {
      if (state === "foreign") continue;
      const { tool } = memos.call(recordedDeclarationOf, state);
      if (tool !== undefined) owners.set(state.name, tool.id);
    }
    this.#liveArgoOf = liveArgoOf;
    this.#configured = stacks.flatMap((each) =>
      each.parent ? [] : [each.argocd, each.clusterMetadata],
    );
    const accounts = new Map(stacks.map(({ name, serviceAccount }) => [name, serviceAccount]));
    this.#inGit = stacks.flatMap((stack) => {
      const root = rootNameOf(stack);
      // RBAC is not known here. What another account applies counts once it is in the cluster.
      if (!dequal(stack.serviceAccount, accounts.get(root)) || stack.parent?.environment) return [];
      const { argoObjects = [] } = declarationsOf(stack) ?? {};
      return argoObjects
        .filter((each) => mayWrite(stack, each))
        .map((object) => ({ root, object }));
    });
    const namespaces = stacks.flatMap(
      (each) => findNamespaceToRead(each, declarationsOf(each)) ?? [],
    );
    this.#live = Array.from(new Set(namespaces), (each) => liveArgoOf?.(each));
    const entries = stacks.flatMap((stack) => {
      const declarations = declarationsOf(stack);
      const argoNamespace = argoNamespaceOf(stack, declarations);
      return (declarations?.toolObjects ?? []).map((object) => ({ object, argoNamespace }));
    });
    this.#qualified = findQualifiedObjects(entries, (name) => owners.get(name));
  }

  equals(other: ArgoIndex): boolean {
    return (
      dequal([this.#inGit, this.#configured], [other.#inGit, other.#configured]) &&
      haveSameItems(this.#live, other.#live) &&
      haveSameItems(this.#qualified, other.#qualified)
    );
  }

  surroundingsOf(stack: StackConfig, namespace: string): Surroundings {
    const root = rootNameOf(stack);
    const cached = this.#surroundings.get(`${root}/${namespace}`);
    if (cached !== undefined) return cached;
    const inGit = this.#inGit.flatMap((each) =>
      each.root === root && each.object.id.namespace === namespace ? each.object : [],
    );
    const found = { inGit, live: this.#liveArgoOf?.(namespace) };
    const result = combineSurroundings(stack, namespace, found, this.#memos);
    this.#surroundings.set(`${root}/${namespace}`, result);
    return result;
  }

  /** Puts the namespace into the names that would clash without it. */
  qualifyNames(declarations: Declarations): Declarations {
    const { children, toolObjects = [] } = declarations;
    const qualified = new Set(this.#qualified);
    if (!toolObjects.some((each) => qualified.has(each))) return declarations;
    const renamed = toolObjects.map((each) =>
      qualified.has(each) ? { ...each, isQualified: true as const } : each,
    );
    return {
      ...declarations,
      toolObjects: renamed,
      children: [
        ...children.filter(({ object }) => object === undefined || !qualified.has(object)),
        ...renamed.flatMap((each) => (each.isQualified ? declareToolObject(each) : [])),
      ],
    };
  }

  /** Adds `parent.argocd` to a child. @param declarations Those of `parent`. */
  withContext(
    child: ChildConfig,
    parent: StackConfig,
    declarations: Declarations | undefined,
  ): ChildConfig {
    const { isRemoved, tool } = child.parent;
    const { hasProject } = profileOf(child);
    if (!hasProject && !mayDeclareProjects(child)) return child;
    const namespace = this.#memos.call(findArgoNamespace, parent, declarations);
    // Once the last Application is removed, only its record names the namespace.
    const fallback = (isRemoved && tool?.id.namespace) || argoNamespaceOf(parent);
    const { cluster, settings } = this.surroundingsOf(parent, namespace ?? fallback);
    const filter = tool?.isOnHub ? HUB_FILTER : settings.kindFilter;
    const kindFilter = hasProject && filter;
    const inContext = this.#memos.call(
      addContext,
      child,
      namespace,
      child.applicationSet && cluster,
      kindFilter,
    );
    return hasProject && settings.healthScripts !== undefined
      ? this.#memos.call(addHealthScripts, inContext, settings.healthScripts)
      : inContext;
  }
}

function addContext(
  child: ChildConfig,
  namespace: ArgoContext["namespace"],
  cluster: ArgoContext["cluster"],
  kindFilter: ArgoContext["kindFilter"],
): ChildConfig {
  return { ...child, parent: { ...child.parent, argocd: { namespace, cluster, kindFilter } } };
}

function addHealthScripts(
  child: ChildConfig,
  healthScripts: ArgoContext["healthScripts"],
): ChildConfig {
  const argocd = { ...child.parent.argocd, healthScripts };
  return { ...child, parent: { ...child.parent, argocd } };
}

function mayWrite({ allow }: StackConfig, { id }: ArgoObject): boolean {
  return (
    isInAllow(allow, id.kind, id.namespace) &&
    (allow?.projects ?? []).every((each) => findProjectDenial(each, id) === undefined)
  );
}
