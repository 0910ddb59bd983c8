import type { Declarations } from "./declarations/declarations.ts";
import { declaresChildren } from "./settings/names.ts";
import type { Children, StackTree, TreeInput } from "./tree.ts";

const NO_CHILDREN: Children = {
  stacks: [],
  declarations: [],
  rejected: [],
  isComplete: true,
  isUndeclared: () => true,
  leftOut: [],
  warnings: [],
};

/**
 * Updates the tree for a stack that could declare children, but has none, like most HelmReleases. Building
 * the whole tree for each of them would take quadratic time.
 *
 * @param before The stack's declarations when the tree was built.
 * @returns `undefined` if the tree must be built again.
 */
export function withLeaf(
  tree: StackTree,
  name: string,
  before: Declarations | undefined,
  input: Pick<TreeInput, "declarationsOf" | "isStarting" | "states">,
): StackTree | undefined {
  const stack = tree.byName.get(name);
  const after = stack && input.declarationsOf(stack);
  if (stack === undefined || after === undefined) return undefined;
  if (!isEmpty(after) || !isEmpty(before ?? after)) return undefined;
  const names = new Set([stack.name, ...stack.renamedFrom]);
  const states = [...(input.states?.values() ?? [])];
  if (states.some((each) => each !== "foreign" && names.has(each.parent))) return undefined;
  // The last stack to start completes the index, which ends the wait of others for missing objects.
  // Stacks start in order, so the search begins at the end.
  const starting = tree.stacks.findLast(
    (each) =>
      input.isStarting?.(each) === true &&
      declaresChildren(each) &&
      (each.parent?.isRemoved ?? each.parent?.invalid) === undefined,
  );
  const isIndexComplete = starting === undefined;
  const hasChildren = tree.stacks.some(({ parent }) => parent?.name === name);
  if (hasChildren || isIndexComplete !== tree.toolObjects?.isComplete) return undefined;
  if (tree.children.has(name) && before !== undefined) return tree;
  return { ...tree, children: new Map(tree.children).set(name, NO_CHILDREN) };
}

/** Whether a stack is known to have no children, not even rejected ones. */
export function isLeaf({ children }: StackTree, name: string): boolean {
  const { stacks, declarations = [], rejected = [], leftOut = [] } = children.get(name) ?? {};
  return stacks?.length === 0 && declarations.length + rejected.length + leftOut.length === 0;
}

/** A stack's ConfigMaps and Secrets do not count, because only its descendants may read them. */
function isEmpty(declarations: Declarations): boolean {
  const { children, toolObjects = [], argoObjects = [], problems = [] } = declarations;
  return (
    declarations.isComplete &&
    (declarations.generatedFor ?? declarations.environments) === undefined &&
    [children, toolObjects, argoObjects, problems].every(({ length }) => length === 0)
  );
}
