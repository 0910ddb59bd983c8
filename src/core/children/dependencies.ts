import type { StackConfig } from "../config/agent-config.ts";
import { StackSet } from "../config/stack-set.ts";
import type { Problem } from "../model/base/problem.ts";
import { declaresChildren } from "./settings/names.ts";
import type { Children } from "./tree.ts";

/**
 * Returns a check for cycles and unknown names in a child's `dependsOn`, which would hold the child
 * forever. An unknown name is reported only once the declarations of all parents have been read.
 */
export function buildDependsOnCheck(
  stacks: readonly StackConfig[],
  childrenByParent: ReadonlyMap<string, Children> | undefined,
): (stack: StackConfig) => readonly Problem[] {
  const stackSet = new StackSet(stacks);
  const areAllStacksKnown = stacks.every(
    (each) =>
      each.parent?.invalid === undefined &&
      (!declaresChildren(each) || childrenByParent?.get(each.name)?.isComplete === true),
  );
  return (stack) => {
    const { name, parent, dependsOn = [] } = stack;
    if (parent === undefined) return [];
    const inheritedDependencies = stackSet.get(parent.name)?.dependsOn ?? [];
    const ownDependencies = dependsOn.filter((each) => !inheritedDependencies.includes(each));
    const where = parent.file;
    if (ownDependencies.length > 0 && stackSet.isInCycle(stack)) {
      const what = `spec.dependsOn of stack ${name} forms a cycle`;
      return [{ where, what, expected: "stacks that do not depend on it" }];
    }
    return ownDependencies
      .filter((each) => areAllStacksKnown && stackSet.get(each) === undefined)
      .map((each) => ({
        where,
        what: `spec.dependsOn of stack ${name} names ${each}, but no stack has this name`,
        expected: "the name of a configured or declared stack",
      }));
  };
}
