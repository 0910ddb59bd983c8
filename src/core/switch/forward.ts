import { runsController } from "../compat/tools/activity.ts";
import { rootNameOf } from "../config/agent-config.ts";
import type { JsonObject } from "../model/object/json.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import { isAllHeld } from "../state/status/status-predicates.ts";
import { assess } from "../state/verdict/assessment.ts";
import type { Reason } from "../state/verdict/effects.ts";
import { type Edit, editOf } from "./edits.ts";
import {
  controllerOf,
  editStep,
  isScaledDown,
  type SwitchScope,
  type SwitchStep,
  waitStep,
} from "./scope.ts";
import {
  isArgo,
  isBusy,
  isPaused,
  isPausedBySwitch,
  nameOf,
  pausePointersOf,
  SKIP,
} from "./tool-objects.ts";

/** The next step from the tool to Lockstep. The tool runs undisturbed until the agent is ready to enforce. */
export function nextStepForward(scope: SwitchScope): SwitchStep {
  const { selected, stacks } = scope.situation;
  return (
    holdAgent(scope) ??
    scope.waitForAgentToStop(stacks) ??
    enforce(scope) ??
    pauseObjects(scope) ??
    editStep(listStops(scope)) ??
    waitForPods(scope) ??
    fetchTips(scope) ??
    scope.topmost.map((each) => scope.record(each, "lockstep", selected)).find(Boolean) ??
    waitForSync(scope)
  );
}

export function listObservingRoots({ roots, situation }: SwitchScope): readonly string[] {
  return roots.filter((name) => situation.modes.get(name)?.includes("observe"));
}

/** A mode is set for a whole family, so all of it is left to the tool before the mode changes. */
function holdAgent(scope: SwitchScope): SwitchStep | undefined {
  const observing = listObservingRoots(scope);
  const isToolRunning = [...scope.moving].some((each) => !isPaused(each));
  return [
    ...scope.situation.stacks.filter(({ name }) => observing.includes(name)),
    ...(isToolRunning ? scope.topmost : []),
  ]
    .filter((each) => !scope.isLeftToTool(each))
    .map((each) => scope.record(each, "tool", []))
    .find(Boolean);
}

function enforce(scope: SwitchScope): SwitchStep | undefined {
  const roots = listObservingRoots(scope);
  if (roots.length > 0) return { kind: "mode", roots, mode: "enforce" };
  const { statuses } = scope.situation;
  return waitStep(
    scope.roots
      .filter((name) => statuses.get(name)?.otherAgent?.modeAfterSwitch === "observe")
      .map(
        (name) => `the agent to load mode: enforce for ${name}, which takes a pod a minute or two`,
      ),
  );
}

function pauseObjects(scope: SwitchScope): SwitchStep | undefined {
  const running = [...scope.moving].filter((each) => !isPaused(each));
  // Once Lockstep has a stack, a sync that someone has requested from the paused tool must not run.
  const held = new Set(
    scope.situation.selected
      .filter((each) => scope.isLeftToTool(each))
      .map((each) => scope.objectOf(each)),
  );
  const busy = [...scope.moving].filter(
    (each) => held.has(each) && isBusy(each) && !scope.isStopped(each),
  );
  // Argo CD may start a sync just as the pause arrives, and would leave it half done.
  const interrupted = busy.filter((each) => isArgo(each) && isPausedBySwitch(each));
  const awaited = busy.filter((each) => !isArgo(each) || !isPaused(each));
  return (
    editStep(
      interrupted.map((each) =>
        editOf(each, "let a sync end in", { restore: pausePointersOf(each) }),
      ),
    ) ??
    waitStep(awaited.map((each) => `the running sync of ${nameOf(each)}`)) ??
    scope.pause(running)
  );
}

/** Stops the tool if nothing stays with it. In a hub, that pauses the spoke's Secret, and so later Applications too. */
export function listStops(scope: SwitchScope): readonly Edit[] {
  if (scope.staying.length > 0) return [];
  const { secret } = scope.situation.spoke ?? {};
  if (secret !== undefined) {
    return isPaused(secret) ? [] : [editOf(secret, "paused", { replace: { [SKIP]: "true" } })];
  }
  return scope.controllers
    .filter((each) => !isScaledDown(each))
    .map((each) => editOf(each, "stopped", { replace: { "/spec/replicas": 0 } }));
}

function hasPods(workload: JsonObject): boolean {
  const controller = controllerOf(workload);
  return controller !== undefined && runsController(workload, controller);
}

function waitForPods({ controllers }: SwitchScope): SwitchStep | undefined {
  const stopping = controllers.filter((each) => isScaledDown(each) && hasPods(each));
  return waitStep(stopping.map((each) => `the pods of ${nameOf(each)} to end`));
}

/** The entry of `Situation.requests` that says that the agent has had the stack's newest commit. */
export function fetchRequestOf(name: string): string {
  return `fetched ${name}`;
}

/** The agent polls Git, so it could undo a commit that the tool has just deployed. */
function fetchTips(scope: SwitchScope): SwitchStep | undefined {
  const { requests, selected, stacks: all } = scope.situation;
  const held = selected.filter((each) => scope.isLeftToTool(each));
  const names = new Set(held.flatMap(({ name, parent }) => [name, ...(parent?.lineage ?? [])]));
  const stacks = all.filter(
    ({ name, parent }) =>
      names.has(name) &&
      !parent?.sharesCommit &&
      !parent?.isRemoved &&
      !requests.has(fetchRequestOf(name)),
  );
  return stacks.length === 0 ? undefined : { kind: "fetch", stacks };
}

function waitForSync(scope: SwitchScope): SwitchStep {
  const { selected, statuses } = scope.situation;
  const staying = new Set(scope.staying);
  const unfinished = selected
    .filter((each) => !staying.has(scope.objectOf(each) ?? {}))
    .flatMap((stack) => {
      const status = statuses.get(stack.name);
      // A removed child deletes its state.
      if (status === undefined && stack.name !== rootNameOf(stack)) return [];
      return { name: stack.name, ...judge(status) };
    })
    .filter(({ state }) => state !== "synced");
  // Whether a stack that only waits for another one will go on is decided with that one.
  const targets = new Set(unfinished.map(({ name }) => `Stack/${name}`));
  const awaited = unfinished.filter(
    ({ name, state }) => state === "awaited" && !waitsFor(targets, statuses.get(name)),
  );
  return (
    waitStep(awaited.map(({ name, text }) => `${name} to be in sync: ${text}`)) ?? {
      kind: "done",
      notes: unfinished.map(({ name, text }) => `${name} is not in sync: ${text}`),
      hasFailed: unfinished.some(({ state }) => state === "failed"),
    }
  );
}

function waitsFor(targets: ReadonlySet<string>, status: StackStatus | undefined): boolean {
  if (status === undefined || status.otherAgent || !isAllHeld(status)) return false;
  return status.objects.some(({ blockers }) => blockers.some(({ to }) => targets.has(to)));
}

/** Why a stack is not in sync, apart from its children. */
export function listOwnReasons(status: StackStatus): readonly Reason[] {
  const { pruning, rolledOut = 0, total = 0 } = status.children ?? {};
  const inherited = [rolledOut < total && "NotRolledOut", pruning !== undefined && "NotPruned"];
  return assess(status).reasons.filter(
    (each) => !each.startsWith("Children") && !inherited.includes(each),
  );
}

/** Judges a stack without its children, which are judged themselves. */
function judge(status: StackStatus | undefined): {
  readonly state: "synced" | "awaited" | "held" | "failed";
  readonly text: string;
} {
  if (status === undefined) return { state: "awaited", text: "it has no status" };
  if (status.otherAgent) return { state: "awaited", text: status.otherAgent.message };
  const { group, hold, isQuiescent } = assess(status);
  const own = listOwnReasons(status);
  const text = own.join(", ");
  if (own.length === 0) return { state: "synced", text };
  if (status.reconciling || status.notEnforcing) return { state: "awaited", text };
  if (status.approval) return { state: "held", text: "a change waits for lockstep sync" };
  if (group === "paused") return { state: "held", text: "it is suspended" };
  // The tool called such a stack ready, so the switch has not broken it.
  const isInherited = own.every((each) => each === "ScaledToZero" || each === "VersionSkew");
  if (group === "observed" || hold !== undefined || isInherited) return { state: "held", text };
  return { state: group === "failing" && isQuiescent ? "failed" : "awaited", text };
}
