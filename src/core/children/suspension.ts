import type { StackTree } from "./tree.ts";

/**
 * The sentence that says how Git suspends a stack: by its declaration, by an ancestor's, or by a Flux
 * or Argo CD object of its own folder. `undefined` if it does not.
 */
export function findSuspensionInGit(name: string, tree: StackTree): string | undefined {
  const own = tree.children.get(name)?.leftOut?.find(({ selfDeclaration }) => selfDeclaration);
  return tree.byName.get(name)?.parent?.suspendedInGit ?? own?.selfDeclaration?.suspension;
}
