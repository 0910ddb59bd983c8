import { dequal } from "dequal";
import type { StackConfig } from "../../config/agent-config.ts";
import { environmentKeyOf } from "../../config/environments/settings.ts";
import { inputSourcesOf } from "../../config/input-sources.ts";
import { type DataObject, isSameDataObject } from "../../manifests/inputs/data-objects.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { Declarations } from "../declarations/declarations.ts";
import type { ChildConfig } from "./inheritance.ts";

interface Tree {
  /** Includes all ancestors of the child. */
  readonly stacks: readonly StackConfig[];
  readonly declarationsOf: (stack: StackConfig) => Declarations | undefined;
  readonly memos: Memos;
}

/**
 * Attaches the ConfigMaps and Secrets of the child's `substitute.from` and `helm.valuesFrom`, if an
 * ancestor has them in Git. The child then need not read them from the cluster, and sees a change to
 * them in the same commit as a change to its declaration.
 */
export function withDataObjects(child: ChildConfig, tree: Tree): ChildConfig {
  // Only a child declared by Flux or Argo CD takes `substitute.from` objects from Git. Other
  // children read them from the cluster.
  const substitute = child.parent.tool && child.substitute;
  const inputSources = inputSourcesOf({ ...child, substitute });
  if (inputSources.length === 0) return child;
  const ancestors = tree.stacks.filter(({ name }) => child.parent.lineage.includes(name));
  const { serviceAccount } = ancestors.at(-1) ?? {};
  // Use only the ancestors that have the parent's service account. A tenant's declaration must not
  // be able to read a Secret of an ancestor with more rights.
  const ancestorObjects = ancestors
    .filter((each) => dequal(each.serviceAccount, serviceAccount))
    .filter((each) => environmentKeyOf(each) === environmentKeyOf(child))
    .flatMap((each) => tree.declarationsOf(each)?.dataObjects ?? []);
  const matchingObjects = inputSources.flatMap(
    (id) => ancestorObjects.findLast((each) => isSameDataObject(each, id)) ?? [],
  );
  return matchingObjects.length === 0
    ? child
    : tree.memos.call(addDataObjects, child, ...new Set(matchingObjects));
}

function addDataObjects(child: ChildConfig, ...dataObjects: readonly DataObject[]): ChildConfig {
  return { ...child, parent: { ...child.parent, dataObjects } };
}
