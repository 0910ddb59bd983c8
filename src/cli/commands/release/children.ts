import { readStatusJson, type StackToRelease } from "../../../agent/operations/release/state.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import { invalid } from "../../arguments/problems.ts";
import { listChildStates } from "../../context/children/recorded.ts";
import type { CommandContext } from "../../context/command-context.ts";
import type { LoadedConfig } from "../../context/config.ts";

/**
 * Returns an error if the agent would manage the stack again after its release, and otherwise
 * `undefined`.
 */
export function findStillManagedError({
  name,
  mode,
  parent,
}: StackConfig): Parsed<never> | undefined {
  if (mode === "off" || parent?.isRemoved === true) return undefined;
  if (parent === undefined) {
    const what = `the stack ${name} is still configured with mode ${mode}, so the agent would manage it again`;
    const expected =
      "the stack to have mode: off, or to be removed from the configuration; neither deletes anything";
    return invalid(`stacks: ${name}`, what, expected);
  }
  const what = `stack ${parent.name} still declares the child ${name}, so the agent would manage it again`;
  const expected =
    'a Stack document for it with mode: "off"; once released, it can be removed from Git without being pruned';
  return invalid(parent.file, what, expected);
}

/**
 * The stack's descendants, each listed before its parent. They are found from their state ConfigMaps,
 * because the stack may no longer be in the configuration.
 * @throws {ClusterError}
 */
export async function findDescendantStacks(
  stack: StackToRelease,
  { config }: LoadedConfig,
  context: CommandContext,
): Promise<readonly Pick<StackToRelease, "name" | "parent">[]> {
  const configured = config.stacks.find(({ name }) => name === stack.name);
  const isParent =
    (configured !== undefined && declaresChildren(configured)) ||
    readStatus(await readStatusJson(stack))?.children !== undefined;
  if (!isParent) return [];
  const states = [...(await listChildStates(config, context)).values()];
  const names = new Set([stack.name, ...stack.earlierNames]);
  const descendants: Pick<StackToRelease, "name" | "parent">[] = [];
  for (const parentName of names) {
    for (const { name, root } of states.filter(({ parent }) => parent === parentName)) {
      // `lineage` normally lists all ancestors. The root is enough here, to name the child's Lease.
      const parent = { name: parentName, lineage: [root], file: "", sharesCommit: true };
      if (!names.has(name)) descendants.push({ name, parent });
      names.add(name);
    }
  }
  return descendants.toReversed();
}
