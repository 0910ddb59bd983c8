import { dependencyKindOf } from "../compat/stack-order.ts";
import { rootNameOf, type StackConfig } from "../config/agent-config.ts";
import type { StackSet } from "../config/stack-set.ts";
import { once } from "../model/base/memoize.ts";
import type { StackWait } from "../plan/model/snapshot.ts";
import { createStackWait } from "../plan/stacks/stack-wait.ts";
import { type CallEdge, checkCall } from "./call.ts";
import { checkGate, type GateEdge } from "./gate.ts";
import { checkRevert, checkRollback, type RevertEdge, type RollbackEdge } from "./going-back.ts";
import { checkReadiness } from "./readiness.ts";
import { checkRollout, readDependency } from "./rollout.ts";
import { type StacksView, type Wait } from "./view.ts";
import { checkWave } from "./wave.ts";
/** Holds the changes and prunes of a whole stack. */
export interface StackEdge {
  readonly kind: "dependsOn" | "readiness" | "wave";
  readonly to: StackConfig;
}

/** Leads from a stack that may have to wait to the stack `to`. */
export type WaitEdge = StackEdge | GateEdge | CallEdge | RollbackEdge | RevertEdge;

/** The rule that decides every wait between stacks. `undefined` if the edge is open. */
export function findWait(edge: WaitEdge, view: StacksView): Wait | undefined {
  switch (edge.kind) {
    case "dependsOn":
      return checkRollout(readDependency(edge.to, view), view);
    case "wave":
      return checkWave(readDependency(edge.to, view), view);
    case "readiness":
      return checkReadiness(readDependency(edge.to, view), view);
    case "gate":
      return checkGate(edge, view);
    case "call":
      return checkCall(edge, view);
    case "rollback":
      return checkRollback(edge, view);
    case "revert":
      return checkRevert(edge, view);
  }
}

/**
 * The edges that a stack's settings give it. They include indirect dependencies, because a direct one that the commit
 * does not change counts as rolled out at once, even while its own dependencies are still rolling out.
 */
export function listEdges(stack: StackConfig, stacks: StackSet): readonly StackEdge[] {
  const dependencies = stacks.withDependencies([stack]).slice(1);
  const kind = dependencyKindOf(stack);
  const strict = once(() => listStrictDependencies(stack, stacks));
  function hasDeclaredKind(to: StackConfig): boolean {
    if (kind === "readiness") return !stack.children?.waitForRollouts && !strict().has(to.name);
    return dependencyKindOf(to) === kind && rootNameOf(to) === rootNameOf(stack);
  }
  return dependencies.map((to) => ({ kind: hasDeclaredKind(to) ? kind : "dependsOn", to }));
}

/** The stacks that the stack or an ancestor reaches through a stack that asks for more than readiness. */
function listStrictDependencies(stack: StackConfig, stacks: StackSet): ReadonlySet<string> {
  const strict = stacks
    .withDependencies(stacks.lineageOf(stack))
    .filter((each) => dependencyKindOf(each) !== "readiness");
  return new Set(stacks.withDependencies(strict).map(({ name }) => name));
}

/**
 * The waits for a cycle or unknown stacks in `dependsOn`. These never end by themselves, and occur only in children,
 * because the configuration file is validated.
 */
export function findDependsOnErrors(
  stack: StackConfig,
  edges: readonly StackEdge[],
  stacks: StackSet,
): readonly StackWait[] {
  function leadsBack(entry: string): boolean {
    const to = stacks.get(entry);
    return to !== undefined && stacks.withDependencies([to]).some((it) => it.name === stack.name);
  }
  if (stack.dependsOn === undefined) return [];
  const entryInCycle = stacks.isInCycle(stack) ? stack.dependsOn.find(leadsBack) : undefined;
  if (entryInCycle !== undefined) {
    const detail = "it waits for this stack too. Remove an entry of dependsOn to break the cycle";
    return [createStackWait(entryInCycle, "Cycle", detail)];
  }
  return [...new Set([...stack.dependsOn, ...edges.flatMap(({ to }) => to.dependsOn ?? [])])]
    .filter((name) => stacks.get(name) === undefined)
    .map((name) => createStackWait(name, "TargetNotFound", "it does not exist"));
}

/** The waits of these edges, as blockers that name a stack. */
export function findStackWaits(edges: readonly WaitEdge[], view: StacksView): readonly StackWait[] {
  return edges.flatMap((edge) => {
    const wait = findWait(edge, view);
    if (wait === undefined) return [];
    const { exempt, have, reason } = wait;
    return { ...createStackWait(edge.to.name, reason, have), ...(exempt && { exempt }) };
  });
}
