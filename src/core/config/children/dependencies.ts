import type { Problem } from "../../model/base/problem.ts";
import { StackSet } from "../../plan/stacks/stack-set.ts";
import type { StackConfig } from "../agent-config.ts";
import { type Children, declaresChildren } from "./tree.ts";

/**
 * Returns a check for cycles and unknown names in a child's `dependsOn`, which would hold the child
 * forever. An unknown name is reported only once the declarations of all parents have been read.
 */
export function buildDependsOnCheck(
  all: readonly StackConfig[],
  children: ReadonlyMap<string, Children> | undefined,
): (stack: StackConfig) => readonly Problem[] {
  const set = new StackSet(all);
  const areAllKnown = all.every(
    (each) =>
      each.parent?.invalid === undefined &&
      (!declaresChildren(each) || children?.get(each.name)?.isComplete === true),
  );
  return (stack) => {
    const { name, parent, dependsOn = [] } = stack;
    if (parent === undefined) return [];
    const inherited = set.get(parent.name)?.dependsOn ?? [];
    const own = dependsOn.filter((each) => !inherited.includes(each));
    const where = parent.file;
    if (own.length > 0 && set.isInCycle(stack)) {
      const what = `spec.dependsOn of stack ${name} forms a cycle`;
      return [{ where, what, expected: "stacks that do not depend on it" }];
    }
    return own
      .filter((each) => areAllKnown && set.get(each) === undefined)
      .map((each) => ({
        where,
        what: `spec.dependsOn of stack ${name} names ${each}, but no stack has this name`,
        expected: "the name of a configured or declared stack",
      }));
  };
}
