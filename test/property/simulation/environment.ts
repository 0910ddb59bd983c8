import { type JsonObject, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { generationOf, isTerminating } from "../../../src/core/model/object/live-object.ts";
import { applyObject } from "../../support/agent/server-side-apply.ts";
import {
  type Commit,
  type CommitOptions,
  drawCommit,
  drawEdit,
  drawVersion,
  editVersion,
} from "./commit.ts";
import { isMember } from "./delete-check.ts";
import { type DesiredSpec, manifestOf, readSpec, revisionText } from "./desired-spec.ts";
import { ceilAt, momentOf } from "./observer.ts";
import type { Random } from "./random.ts";
import { isSettled, podsOf, type SimObject } from "./sim-object.ts";
import { operate } from "./sim-operator.ts";
import type { SimServer } from "./sim-server.ts";

/** The state that all events of a scenario act on. */
export interface SimEnvironment {
  readonly dice: Random;
  readonly server: SimServer;
  readonly commits: Commit[];
  /** Adds a line to the trace. The text is built only when tracing is on. */
  readonly say: (text: () => string) => void;
}

/** Runs a few operator steps on random objects. */
export function operateSome(stage: SimEnvironment, timesMax: number): void {
  const times = 1 + stage.dice.int(timesMax);
  for (let time = 0; time < times; time += 1) operateOne(stage, someObject(stage));
}

function operateOne({ dice, server, say }: SimEnvironment, object: SimObject): void {
  if (!operate(object, dice)) return;
  server.touched(object);
  say(() => `  o${object.role.index} is ${briefObject(object)}`);
}

/**
 * Operator steps per final round: few while writes wait for them, and otherwise enough for a whole
 * rollout.
 */
const ROUND_MOVES = { waiting: 14, written: 100 } as const;

/** Runs all operators for one round of the final convergence. */
export function operateAll(stage: SimEnvironment): void {
  const times = isAllWritten(stage) ? ROUND_MOVES.written : ROUND_MOVES.waiting;
  for (const object of stage.server.objects) {
    for (let time = 0; time < times; time += 1) operateOne(stage, object);
  }
}

/** Whether nothing is left for the agent to write. */
export function isAllWritten(stage: SimEnvironment): boolean {
  return stage.server.objects.every((each) => isWritten(stage, each));
}

/** Whether the object's true state matches Git. */
export function matchesGit(stage: SimEnvironment, object: SimObject): boolean {
  return (
    isWritten(stage, object) && (desiredSpecOf(stage, object) === undefined || isSettled(object))
  );
}

function isWritten(stage: SimEnvironment, object: SimObject): boolean {
  const wish = desiredSpecOf(stage, object);
  if (wish === undefined) return !isMember(object);
  return object.live !== undefined && readSpec(object.live).revision === revisionText(wish);
}

function desiredSpecOf({ commits }: SimEnvironment, { role }: SimObject): DesiredSpec | undefined {
  return commits.at(-1)?.edits[role.index];
}

export function someObject({ dice, server }: SimEnvironment): SimObject {
  const [first, ...rest] = server.objects;
  if (first === undefined) throw new Error("a scenario without objects");
  return dice.pick([first, ...rest]);
}

export function commitSome(stage: SimEnvironment, asked: CommitOptions): void {
  const { commits, dice, say, server } = stage;
  const roles = server.objects.map(({ role }) => role);
  const commit = drawCommit(dice, roles, { before: commits.at(-1), ...asked });
  commits.push(commit);
  say(() => `commit ${briefCommit(commit, server.objects)}`);
}

/** Adds a random commit. Most are satisfiable, some never get ready, and a few are empty. */
export function commitAny(stage: SimEnvironment): void {
  const what = stage.dice.int(100);
  const isGood = stage.dice.chance(0.6);
  commitSome(stage, { isSatisfiable: what < 85, isGood, isEmpty: what >= 96 });
}

/** Makes random watches start lagging, or catch up. */
export function lag(
  { dice, say }: SimEnvironment,
  followings: Iterable<{ isLagging: boolean }>,
): void {
  say(() => "watches lag");
  for (const following of followings) {
    if (dice.chance(0.4)) following.isLagging = !following.isLagging && dice.chance(0.6);
  }
}

/**
 * A user creates, deletes or edits an object, or sets several versions at once, as in a manual
 * rollback.
 */
export function editExternally(stage: SimEnvironment): void {
  const { dice, say, server } = stage;
  if (dice.chance(0.25)) {
    setVersions(stage);
    return;
  }
  const object = someObject(stage);
  const name = `o${object.role.index}`;
  if (object.live === undefined) {
    if (dice.chance(0.5)) createAnother(stage, object);
  } else if (dice.chance(0.25)) {
    server.remove(object, { isForeground: dice.chance(0.5) });
    say(() => `a user deletes ${name}`);
  } else {
    const patch = drawEdit(dice, object.role);
    server.edit(object, patch);
    say(() => `a user edits ${name}: ${JSON.stringify(patch)}`);
  }
}

/** Chooses random objects, or one object and its dependencies. */
function chooseSeveral({ commits, dice, server }: SimEnvironment): readonly SimObject[] {
  const { objects } = server;
  if (dice.chance(0.5)) return objects.filter(() => dice.chance(0.6));
  const one = dice.int(objects.length);
  const edges = commits.at(-1)?.edits[one]?.edges ?? [];
  const chosen = new Set([one, ...edges.map(({ target }) => target)]);
  return objects.filter(({ role }) => chosen.has(role.index));
}

/**
 * Rolls back an object and its target by hand, until only the older version runs.
 *
 * @returns whether there was such a pair.
 */
export function rollBackPair(stage: SimEnvironment): boolean {
  const { commits, dice, say, server } = stage;
  const pairs = server.objects.flatMap((object) => {
    const edges = commits.at(-1)?.edits[object.role.index]?.edges ?? [];
    const targets = edges.flatMap((edge) => server.objects[edge.target] ?? []);
    const isUp = object.live !== undefined && readSpec(object.live).version > 1;
    return isUp ? targets.map((target) => [object, target] as const) : [];
  });
  const [first, ...rest] = pairs;
  if (first === undefined) return false;
  const [dependent, target] = dice.pick([first, ...rest]);
  if (dependent.live === undefined) return false;
  const older = 1 + dice.int(readSpec(dependent.live).version - 1);
  say(() => `a user takes o${dependent.role.index} and o${target.role.index} back to ${older}`);
  target.isSilent ||= dice.chance(0.3);
  for (const object of [dependent, target]) {
    server.edit(object, editVersion(object.role, older));
    carryOut(stage, object);
  }
  return true;
}

function setVersions(stage: SimEnvironment): void {
  const { dice, say, server } = stage;
  const version = drawVersion(dice);
  const some = chooseSeveral(stage).filter(({ live }) => live !== undefined);
  for (const object of some) server.edit(object, editVersion(object.role, version));
  say(() => `a user sets ${some.map(({ role }) => `o${role.index}`).join(" ")} to ${version}`);
  if (dice.chance(0.5)) return;
  // The rollout finishes before the agent's next pass.
  for (const object of some) carryOut(stage, object);
}

/** Runs the object's operator until it has settled, or clearly never will. */
function carryOut(stage: SimEnvironment, object: SimObject): void {
  for (let time = 0; time < MOVES_MAX && !isSettled(object); time += 1) operateOne(stage, object);
  for (let time = 0; time < 6; time += 1) operateOne(stage, object);
}

const MOVES_MAX = 120;

function createAnother({ commits, dice, say, server }: SimEnvironment, object: SimObject): void {
  const { role } = object;
  const wish = commits.find(({ edits: wishes }) => wishes[role.index] !== undefined)?.edits[
    role.index
  ];
  if (wish === undefined) return;
  const roles = server.objects.map((each) => each.role);
  const { body } = manifestOf(role, { ...wish, version: drawVersion(dice) }, roles);
  server.put(object, applyObject(undefined, body, "kubectl"));
  say(() => `a user creates o${role.index}: ${briefObject(object)}`);
}

/** Toggles a fault: a stuck operator, a silent operator, or pods that do not terminate. */
export function disruptOperator(stage: SimEnvironment): void {
  const object = someObject(stage);
  const what = stage.dice.int(3);
  if (what === 0) object.isStuck = !object.isStuck;
  else if (what === 1) object.isSilent = !object.isSilent;
  else object.isHanging = !object.isHanging;
}

/**
 * Formats an object for the trace, such as `9.2.0 r2-0-good x2 [1+x 2.] 3/4 reports 9.1.0 Ready`:
 * revision, replicas, pods by minor version, observed and current generation, and status. `+` marks
 * a ready pod, `.` an unready one, and `x` a terminating one.
 */
function briefObject(object: SimObject): string {
  const { live } = object;
  if (live === undefined) return `gone, ${object.pods.length} pods left`;
  const { revision, replicas } = readSpec(live);
  const pods = podsOf(object).map(
    (pod) => `${pod.version}${pod.isReady ? "+" : "."}${pod.isGoing ? "x" : ""}`,
  );
  return `${isTerminating(live) ? "terminating " : ""}${revision} x${replicas} [${pods.join(" ")}] ${briefStatus(live)}`;
}

function briefStatus(live: JsonObject): string {
  const observed = numberAt(live, "status", "observedGeneration") ?? "-";
  const said = textAt(live, "status", "version") ?? "-";
  return `${observed}/${generationOf(live) ?? "-"} reports ${said} ${textAt(live, "status", "phase") ?? ""}`;
}

function briefCommit(commit: Commit, objects: readonly SimObject[]): string {
  const wishes = commit.edits.map((wish, index) => {
    const kind = objects[index]?.role.kind ?? "";
    if (wish === undefined) return `o${index} ${kind} absent`;
    const edges = wish.edges.map(({ target, gate, from, to }) =>
      gate === "range" ? `o${target}@${from}-${to}` : `o${target}@${gate}`,
    );
    const marks = `${wish.isBad ? " bad" : ""}${wish.isPaused ? " paused" : ""}`;
    return `o${index} ${kind} 9.${wish.version} c${wish.config} x${wish.replicas}${marks} after [${edges.join(" ")}]`;
  });
  return `${commit.revision.slice(0, 6)}: ${wishes.join("; ")}`;
}

/** Adds the final commit, which is reachable from the running versions. */
export function commitLast(stage: SimEnvironment): void {
  const running = stage.server.objects.map((each) => ceilAt(momentOf(each, 0)));
  commitSome(stage, { isSatisfiable: true, isGood: true, running });
  cleanUp(stage);
}

/** Deletes unmanaged objects that are not in Git, because they could hold a target forever. */
function cleanUp({ commits, server }: SimEnvironment): void {
  const wishes = commits.at(-1)?.edits;
  for (const object of server.objects) {
    const isOthers = object.live !== undefined && !isMember(object);
    if (isOthers && wishes?.[object.role.index] === undefined) {
      server.remove(object, { isForeground: true });
    }
  }
}
