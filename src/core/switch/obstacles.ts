import { isAutomated } from "../compat/argocd/sync-policy.ts";
import { findOtherAgentStatus, readLiveToolObject } from "../compat/tools/activity.ts";
import { predecessorsOf } from "../compat/tools/tools.ts";
import { rootNameOf, type StackConfig } from "../config/agent-config.ts";
import { findRoot } from "../config/roots.ts";
import type { Problem } from "../model/base/problem.ts";
import type { JsonObject } from "../model/object/json.ts";
import { idOf } from "../model/object/live-object.ts";
import { isStoredAs } from "../plan/desired/live-match.ts";
import { listObservingRoots } from "./forward.ts";
import type { SwitchScope } from "./scope.ts";
import {
  dependencyKeysOf,
  isPaused,
  isPausedBySwitch,
  isRolledBack,
  keyOf,
  kindOf,
  nameOf,
  PRESERVED_KEYS,
  preservedAnnotationsOf,
  sourceKeysOf,
} from "./tool-objects.ts";

/** Why the switch must not begin. */
export function findObstaclesForward(scope: SwitchScope): readonly Problem[] {
  const { isAgentRunning, selected, statuses } = scope.situation;
  if (!isAgentRunning) {
    const expected = "an agent from lockstep install, in mode observe";
    return [{ where: "switch", what: "no agent is running", expected }];
  }
  if (scope.moving.size === 0) return [NOTHING_LIVE];
  const unread = selected
    .filter(({ name, parent }) => !parent?.isRemoved && !statuses.get(name)?.revision)
    .map(({ name }) => ({
      where: name,
      what: "the agent cannot run it yet; lockstep status says why",
      expected: "a fix, or its object in children.exclude, which leaves it with the tool",
    }));
  return [
    ...unread,
    ...findLivePauses(scope),
    ...findFrozen(scope, scope.staying, (each) => scope.moving.has(each)),
    ...findUnprotectable(scope),
    ...findStillReconciled(scope),
  ];
}

/**
 * The stacks that someone holds back on the tool's live objects. Lockstep reads Git, and so would deploy them.
 * @param start The scope at the start of the run, which shows what Lockstep did not deploy already.
 */
export function findLivePauses(scope: SwitchScope, start = scope): readonly Problem[] {
  const observing = listObservingRoots(start);
  return scope.situation.selected.flatMap((stack) => {
    const { name } = stack;
    const isTakenOver =
      observing.includes(rootNameOf(stack)) || start.situation.statuses.get(name)?.otherAgent;
    const { suspended, suspendedInGit } = scope.situation.statuses.get(name) ?? {};
    const isKept = suspendedInGit !== undefined || (suspended && suspended.manual !== true);
    const pause = isTakenOver && !isKept && describeLivePause(scope, stack);
    if (!pause) return [];
    const what = `${pause} in the cluster but not in Git, so Lockstep would deploy what that holds back`;
    const expected = `lockstep suspend ${name}, which keeps it back until lockstep resume, or the same setting in both`;
    return { where: name, what, expected };
  });
}

function describeLivePause(scope: SwitchScope, stack: StackConfig): string | undefined {
  const live = scope.objectOf(stack);
  if (live === undefined) return undefined;
  const paused = [live, ...scope.find(sourceKeysOf(live))].find(
    (each) => isPaused(each) && !isPausedBySwitch(each),
  );
  if (paused !== undefined) return `${nameOf(paused)} is paused`;
  const isAutomatedInGit = stack.parent?.tool?.id.kind === "Application" && !stack.apply.manual;
  if (isAutomatedInGit && isRolledBack(live)) return `${nameOf(live)} is rolled back`;
  // An Application that the switch has paused is as old as that switch.
  const isTurnedOff = isAutomatedInGit && !isAutomated(live) && !isPausedBySwitch(live);
  return isTurnedOff ? `${nameOf(live)} has automated sync turned off` : undefined;
}

/** Why the way back must not begin. */
export function findObstaclesBack(scope: SwitchScope): readonly Problem[] {
  if (scope.moving.size === 0) return [NOTHING_LIVE];
  const resumed = [...scope.moving].filter(isPausedBySwitch);
  const { stacks } = scope.situation;
  const outdated = resumed.flatMap((each) => {
    const key = scope.parentOf(keyOf(each));
    const parent = key && scope.live.get(key);
    if (!parent || !isPaused(parent) || resumed.includes(parent)) return [];
    const stack = stacks.find(({ name }) => scope.keys.get(name) === key);
    // Lockstep has then only observed the child too.
    if (stack === undefined || scope.situation.statuses.get(stack.name)?.suspendedInGit) return [];
    const what = `it may be outdated, and ${nameOf(parent)}, which would update it, stays paused`;
    const expected = isPausedBySwitch(parent)
      ? `lockstep switch --back ${stack.name}`
      : "that object to be resumed, as the switch did not pause it";
    return { where: nameOf(each), what, expected };
  });
  return [
    ...outdated,
    ...findEditedRoots(scope),
    ...findFrozen(scope, resumed, (each) => isPausedBySwitch(each) && !scope.moving.has(each)),
  ];
}

/** Nothing updates the live object of an entry of `children.roots`. */
function findEditedRoots(scope: SwitchScope): readonly Problem[] {
  const { selected, stacks } = scope.situation;
  const keys = selected.flatMap(({ name }) => scope.keys.get(name) ?? []);
  return scope
    .find(keys.flatMap((key) => scope.lineageOf(key)))
    .filter((live) => {
      const root = stacks
        .filter(({ parent }) => !parent)
        .map((each) => findRoot(idOf(live), each))
        .find(Boolean);
      return root !== undefined && !isStoredAs({ ...root.spec, suspend: null }, live["spec"]);
    })
    .map((live) => ({
      where: nameOf(live),
      what: "it differs from its copy in children.roots, so it could undo what Lockstep has deployed",
      expected: "the same spec in the live object",
    }));
}

const NOTHING_LIVE: Problem = {
  where: "switch",
  what: "no live object of Flux or Argo CD matches the stacks",
  expected: "the cluster that the tool runs in, or --hub-context for an Argo CD in another one",
};

/**
 * Flux holds a Kustomization until each dependency with the same source has applied the same commit, which a
 * suspended one never does. Of any other dependency, it only asks that it is ready.
 */
function findFrozen(
  scope: SwitchScope,
  running: readonly JsonObject[],
  willBePaused: (live: JsonObject) => boolean,
): readonly Problem[] {
  function stackOf(live: JsonObject): string | undefined {
    return [...scope.keys].find(([, key]) => key === keyOf(live))?.[0];
  }
  return running
    .filter((each) => kindOf(each) === "Kustomization")
    .flatMap((dependent) =>
      scope
        .find(dependencyKeysOf(dependent))
        .filter((each) => willBePaused(each) && stackOf(each) !== undefined)
        .filter((each) => sourceKeysOf(each)[0] === sourceKeysOf(dependent)[0])
        .map((each) => ({
          where: nameOf(dependent),
          what: `it depends on ${nameOf(each)}, so Flux would stop updating it while that is paused`,
          expected: scope.moving.has(dependent)
            ? `lockstep switch --back ${stackOf(each)} first`
            : `${describeSwitchOf(stackOf(dependent))}its dependsOn without ${idOf(each).name}`,
        })),
    );
}

function describeSwitchOf(stack: string | undefined): string {
  return stack === undefined ? "" : `lockstep switch ${stack} first, or `;
}

/** A list that Git sets is replaced at each sync of the set's parent. */
function findUnprotectable(scope: SwitchScope): readonly Problem[] {
  return scope
    .setsThatUnpause([...scope.moving])
    .filter((set) => preservedAnnotationsOf(set).length > 0 && scope.parentOf(keyOf(set)))
    .map((set) => ({
      where: nameOf(set),
      what: "it would remove the pause of its Applications",
      expected: `${PRESERVED_KEYS.join(" and ")} in its preservedFields.annotations in Git`,
    }));
}

/** Asks the agent's own rule whether it would go on observing, so that no stack is left to neither. */
function findStillReconciled(scope: SwitchScope): readonly Problem[] {
  const { selected, spoke, stacks } = scope.situation;
  if (spoke !== undefined) return [];
  const objects = new Map(
    scope.deployers.map((each) => {
      const object = readLiveToolObject(each);
      return [
        keyOf(each),
        { ...object, isSuspended: object.isSuspended || scope.moving.has(each) },
      ];
    }),
  );
  const staying = new Set(scope.staying);
  return selected.flatMap((stack) => {
    const activities = predecessorsOf(stack).flatMap(({ controllers, title }) => {
      const activity = { state: "running", title, objects } as const;
      return controllers.flatMap(({ kinds }) => kinds.map((kind) => [kind, activity] as const));
    });
    const ancestors = stacks.filter(({ name }) => stack.parent?.lineage.includes(name));
    const status = findOtherAgentStatus([stack, ...ancestors.toReversed()], new Map(activities));
    if (status === undefined || staying.has(scope.objectOf(stack) ?? {})) return [];
    const what = `the agent would go on observing it: ${status.message}`;
    return { where: stack.name, what, expected: "that object to be switched too, or paused" };
  });
}
