import { dequal } from "dequal";
import { type DataObject, isSameDataObject } from "../../manifests/inputs/data-objects.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { StackConfig } from "../agent-config.ts";
import { inputSourcesOf } from "../input-sources.ts";
import type { Declarations } from "./declarations.ts";
import type { ChildConfig } from "./inheritance.ts";

interface Tree {
  /** It has all ancestors of the child. */
  readonly stacks: readonly StackConfig[];
  readonly declarationsOf: (stack: StackConfig) => Declarations | undefined;
  readonly memos: Memos;
}

/**
 * Gives a child the ConfigMaps and Secrets that it reads, if an ancestor renders them. It then needs
 * no cluster for them, and gets them with the commit that changes its declaration.
 */
export function withDataObjects(child: ChildConfig, tree: Tree): ChildConfig {
  // Only a tool's child takes variables from Git. Other children have always read the cluster's.
  const substitute = child.parent.tool && child.substitute;
  const wanted = inputSourcesOf({ ...child, substitute });
  if (wanted.length === 0) return child;
  const ancestors = tree.stacks.filter(({ name }) => child.parent.lineage.includes(name));
  const { serviceAccount } = ancestors.at(-1) ?? {};
  // A tenant's declaration must not reach a Secret of an ancestor with more rights.
  const rendered = ancestors
    .filter((each) => dequal(each.serviceAccount, serviceAccount))
    .flatMap((each) => tree.declarationsOf(each)?.dataObjects ?? []);
  const found = wanted.flatMap(
    (id) => rendered.findLast((each) => isSameDataObject(each, id)) ?? [],
  );
  return found.length === 0 ? child : tree.memos.call(addDataObjects, child, ...new Set(found));
}

function addDataObjects(child: ChildConfig, ...dataObjects: readonly DataObject[]): ChildConfig {
  return { ...child, parent: { ...child.parent, dataObjects } };
}
