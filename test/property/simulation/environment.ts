import { type JsonObject, numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { generationOf, isTerminating } from "../../../src/core/model/object/live-object.ts";
import { applyObject } from "../../support/agent/server-side-apply.ts";
import { drawBuildCommit } from "./build-commits.ts";
import {
  type Commit,
  type CommitOptions,
  drawCommit,
  drawEdit,
  drawVersion,
  editVersion,
  recommit,
} from "./commit.ts";
import { isMember } from "./delete-check.ts";
import { type DesiredSpec, manifestOf, readSpec, revisionText } from "./desired-spec.ts";
import { currentState, highestVersion } from "./observer.ts";
import type { Random } from "./random.ts";
import { findHealthyPod, POD_FAULTS, startReplay } from "./sim-kubelet.ts";
import { isSettled, podsOf, type SimObject } from "./sim-object.ts";
import { stepOperator } from "./sim-operator.ts";
import type { SimServer } from "./sim-server.ts";

/** The state that all events of a scenario act on. */
export interface SimEnvironment {
  readonly random: Random;
  readonly server: SimServer;
  readonly commits: Commit[];
  /**
   * Generates a commit message. Set only in scenarios with incidents, where every commit gets a new
   * id even if its manifests equal those of an earlier commit.
   */
  readonly drawMessage?: (() => string) | undefined;
  /** The versions or builds that the agent has applied to an object, in the order in which they first came. */
  readonly appliedBuilds: (object: SimObject) => readonly number[];
  /** Adds a line to the trace. The text is built only when tracing is on. */
  readonly trace: (text: () => string) => void;
}

/** Runs a few operator steps on random objects. */
export function runRandomOperatorSteps(environment: SimEnvironment, timesMax: number): void {
  const times = 1 + environment.random.int(timesMax);
  for (let time = 0; time < times; time += 1) {
    runOperatorStep(environment, randomObject(environment));
  }
}

function runOperatorStep({ random, server, trace }: SimEnvironment, object: SimObject): void {
  if (!stepOperator(object, random)) return;
  server.recordChange(object);
  trace(() => `  o${object.identity.index} is ${formatObject(object)}`);
}

/**
 * Operator steps per round of the final convergence. Once the agent has written everything, one round
 * has enough steps for a whole rollout.
 */
const STEPS_PER_ROUND = { writesPending: 14, allWritten: 100 } as const;

/** Runs all operators for one round of the final convergence. */
export function runAllOperators(environment: SimEnvironment): void {
  const times = isAllWritten(environment)
    ? STEPS_PER_ROUND.allWritten
    : STEPS_PER_ROUND.writesPending;
  for (const object of environment.server.objects) {
    for (let time = 0; time < times; time += 1) runOperatorStep(environment, object);
  }
}

/** Whether nothing is left for the agent to write. */
export function isAllWritten(environment: SimEnvironment): boolean {
  return environment.server.objects.every((each) => isWritten(environment, each));
}

/** Whether the object's live spec and its pods both match Git. */
export function matchesGit(environment: SimEnvironment, object: SimObject): boolean {
  return (
    isWritten(environment, object) &&
    (desiredSpecOf(environment, object) === undefined || isSettled(object))
  );
}

/** Whether the live spec has the pod template in Git, or the object is not in Git and not in the stack. */
export function isWritten(environment: SimEnvironment, object: SimObject): boolean {
  const desiredSpec = desiredSpecOf(environment, object);
  if (desiredSpec === undefined) return !isMember(object);
  return object.live !== undefined && readSpec(object.live).revision === revisionText(desiredSpec);
}

function desiredSpecOf(
  { commits }: SimEnvironment,
  { identity }: SimObject,
): DesiredSpec | undefined {
  return commits.at(-1)?.specs[identity.index];
}

export function randomObject({ random, server }: SimEnvironment): SimObject {
  const [first, ...rest] = server.objects;
  if (first === undefined) throw new Error("a scenario without objects");
  return random.pick([first, ...rest]);
}

export function addCommit(environment: SimEnvironment, options: CommitOptions): void {
  const { commits, random, server } = environment;
  const identities = server.objects.map(({ identity }) => identity);
  const commit = identities[0]?.tagging
    ? drawBuildCommit(environment, options.isHealthy)
    : drawCommit(random, identities, { before: commits.at(-1), ...options });
  pushCommit(environment, commit);
}

/** Sets a version on an object whose change is not applied yet, and sometimes on its targets too. */
export function editHeldObject(environment: SimEnvironment): void {
  const { commits, random, server, trace } = environment;
  const held = server.objects.filter((each) => each.live && !isWritten(environment, each));
  const object = held[random.int(held.length)];
  if (object === undefined) return;
  // Any earlier version, the held one, or one that Git has never had.
  const version = random.int(Math.max(commits.length, 4) + 2);
  const edges = random.chance(0.3) ? (desiredSpecOf(environment, object)?.edges ?? []) : [];
  for (const each of [object, ...edges.flatMap(({ target }) => server.objects[target] ?? [])]) {
    server.edit(each, editVersion(each.identity, version));
    trace(() => `a user sets o${each.identity.index} to ${version}`);
    if (random.chance(0.3)) runUntilSettled(environment, each);
  }
}

export function pushCommit(environment: SimEnvironment, generatedCommit: Commit): void {
  const { commits, drawMessage, trace, server } = environment;
  const commit = drawMessage
    ? recommit(generatedCommit, commits.length, drawMessage())
    : generatedCommit;
  commits.push(commit);
  // Only a message with the trailer that overrides a window has more than one line.
  const trailer = commit.message.includes("\n") ? " (override)" : "";
  trace(() => `commit ${formatCommit(commit, server.objects)}${trailer}`);
}

/** Adds a random commit. Most satisfy all gates, some never get ready, and a few are empty. */
export function addRandomCommit(environment: SimEnvironment): void {
  const roll = environment.random.int(100);
  const isHealthy = environment.random.chance(0.6);
  addCommit(environment, { isSatisfiable: roll < 85, isHealthy, isEmpty: roll >= 96 });
}

/** Makes random watches start lagging, or catch up. */
export function toggleWatchLag(
  { random, trace }: SimEnvironment,
  watches: Iterable<{ isLagging: boolean }>,
): void {
  trace(() => "watches lag");
  for (const watch of watches) {
    if (random.chance(0.4)) watch.isLagging = !watch.isLagging && random.chance(0.6);
  }
}

/**
 * A user creates, deletes or edits an object, or sets several versions at once, as in a manual
 * rollback.
 */
export function editExternally(environment: SimEnvironment): void {
  const { random, trace, server } = environment;
  if (random.chance(0.25)) {
    setVersionOfSeveralObjects(environment);
    return;
  }
  const object = randomObject(environment);
  const name = `o${object.identity.index}`;
  if (object.live === undefined) {
    // What someone else ran before the first apply has come first, whatever its build.
    if (random.chance(0.5) && !object.identity.tagging) createAsUser(environment, object);
  } else if (random.chance(0.25)) {
    server.remove(object, { isForeground: random.chance(0.5) });
    trace(() => `a user deletes ${name}`);
  } else {
    const patch = drawEdit(random, object.identity);
    server.edit(object, patch);
    trace(() => `a user edits ${name}: ${JSON.stringify(patch)}`);
  }
}

/** Chooses random objects, or one object and its dependencies. */
function chooseObjectsToEdit({ commits, random, server }: SimEnvironment): readonly SimObject[] {
  const { objects } = server;
  if (random.chance(0.5)) return objects.filter(() => random.chance(0.6));
  const chosenIndex = random.int(objects.length);
  const edges = commits.at(-1)?.specs[chosenIndex]?.edges ?? [];
  const chosenIndexes = new Set([chosenIndex, ...edges.map(({ target }) => target)]);
  return objects.filter(({ identity }) => chosenIndexes.has(identity.index));
}

/**
 * Rolls back an object and its target by hand, until only the older version runs.
 *
 * @returns whether there was such a pair.
 */
export function rollBackDependentAndTarget(environment: SimEnvironment): boolean {
  const { commits, random, trace, server } = environment;
  const pairs = server.objects.flatMap((object) => {
    const edges = commits.at(-1)?.specs[object.identity.index]?.edges ?? [];
    const targets = edges.flatMap((edge) => server.objects[edge.target] ?? []);
    const canRollBack = object.live !== undefined && readSpec(object.live).version > 1;
    return canRollBack ? targets.map((target) => [object, target] as const) : [];
  });
  const [first, ...rest] = pairs;
  if (first === undefined) return false;
  const [dependent, target] = random.pick([first, ...rest]);
  if (dependent.live === undefined) return false;
  const olderVersion = 1 + random.int(readSpec(dependent.live).version - 1);
  trace(
    () =>
      `a user takes o${dependent.identity.index} and o${target.identity.index} back to ${olderVersion}`,
  );
  target.isSilent ||= random.chance(0.3);
  for (const object of [dependent, target]) {
    server.edit(object, editVersion(object.identity, olderVersion));
    runUntilSettled(environment, object);
  }
  return true;
}

function setVersionOfSeveralObjects(environment: SimEnvironment): void {
  const { random, trace, server } = environment;
  const version = drawVersion(random);
  const chosenObjects = chooseObjectsToEdit(environment).filter(({ live }) => live !== undefined);
  for (const object of chosenObjects) server.edit(object, editVersion(object.identity, version));
  trace(
    () =>
      `a user sets ${chosenObjects.map(({ identity }) => `o${identity.index}`).join(" ")} to ${version}`,
  );
  if (random.chance(0.5)) return;
  // The rollout finishes before the agent's next pass.
  for (const object of chosenObjects) runUntilSettled(environment, object);
}

/** Runs the object's operator until it has settled, or clearly never will. */
function runUntilSettled(environment: SimEnvironment, object: SimObject): void {
  for (let time = 0; time < SETTLE_STEPS_MAX && !isSettled(object); time += 1) {
    runOperatorStep(environment, object);
  }
  // Extra steps give the operator a chance to write the status.
  for (let time = 0; time < 6; time += 1) runOperatorStep(environment, object);
}

const SETTLE_STEPS_MAX = 120;

function createAsUser({ commits, random, trace, server }: SimEnvironment, object: SimObject): void {
  const { identity } = object;
  const desiredSpec = commits.find(({ specs }) => specs[identity.index] !== undefined)?.specs[
    identity.index
  ];
  if (desiredSpec === undefined) return;
  const identities = server.objects.map((each) => each.identity);
  const { body } = manifestOf(
    identity,
    { ...desiredSpec, version: drawVersion(random) },
    identities,
  );
  server.put(object, applyObject(undefined, body, "kubectl"));
  trace(() => `a user creates o${identity.index}: ${formatObject(object)}`);
}

/**
 * Toggles a fault: an operator that does nothing (`isStuck`), an operator that writes no status
 * (`isSilent`), or pods that do not terminate (`isHanging`).
 */
export function disruptOperator(environment: SimEnvironment): void {
  const object = randomObject(environment);
  const roll = environment.random.int(3);
  if (roll === 0) object.isStuck = !object.isStuck;
  else if (roll === 1) object.isSilent = !object.isSilent;
  else object.isHanging = !object.isHanging;
}

/** A ready pod crashes, is killed, evicted or drained, as in a recording. */
export function disruptPod({ random, server, trace }: SimEnvironment): void {
  const [first, ...rest] = server.objects.filter((each) => findHealthyPod(each) !== undefined);
  if (first === undefined) return;
  const object = random.pick([first, ...rest]);
  const name = random.pick(POD_FAULTS);
  startReplay(object, name);
  server.recordChange(object);
  trace(() => `${name} of a pod of o${object.identity.index}: ${formatObject(object)}`);
}

/**
 * Formats an object for the trace, such as `9.2.0 r2-0-good x2 [1+x 2.] 3/4 reports 9.1.0 Ready`:
 * revision, replicas, pods by minor version, observed and current generation, and status. `+` marks
 * a ready pod, `.` an unready one, and `x` a terminating one.
 */
function formatObject(object: SimObject): string {
  const { live } = object;
  if (live === undefined) return `gone, ${object.pods.length} pods left`;
  const { revision, replicas } = readSpec(live);
  const pods = podsOf(object).map(
    (pod) => `${pod.version}${pod.isReady ? "+" : "."}${pod.isTerminating ? "x" : ""}`,
  );
  return `${isTerminating(live) ? "terminating " : ""}${revision} x${replicas} [${pods.join(" ")}] ${formatStatus(live)}`;
}

function formatStatus(live: JsonObject): string {
  const observed = numberAt(live, "status", "observedGeneration") ?? "-";
  const reportedVersion = textAt(live, "status", "version") ?? "-";
  return `${observed}/${generationOf(live) ?? "-"} reports ${reportedVersion} ${textAt(live, "status", "phase") ?? ""}`;
}

/** Formats each object as `o1 Kibana 9.2 c0 x3 after [o0@exists]`: version, config, replicas. */
function formatCommit(commit: Commit, objects: readonly SimObject[]): string {
  const specs = commit.specs.map((desiredSpec, index) => {
    const kind = objects[index]?.identity.kind ?? "";
    if (desiredSpec === undefined) return `o${index} ${kind} absent`;
    const edges = desiredSpec.edges.map(({ target, gate, from, to }) =>
      gate === "range" ? `o${target}@${from}-${to}` : `o${target}@${gate}`,
    );
    const flags = `${desiredSpec.neverGetsReady ? " bad" : ""}${desiredSpec.isPaused ? " paused" : ""}`;
    return `o${index} ${kind} 9.${desiredSpec.version} c${desiredSpec.config} x${desiredSpec.replicas}${flags} after [${edges.join(" ")}]`;
  });
  return `${commit.revision.slice(0, 6)}: ${specs.join("; ")}`;
}

/** Adds a healthy final commit whose gates can all open, given the versions that are running. */
export function addFinalCommit(environment: SimEnvironment): void {
  const runningVersions = environment.server.objects.map((each) =>
    highestVersion(currentState(each, 0)),
  );
  addCommit(environment, { isSatisfiable: true, isHealthy: true, runningVersions });
  deleteUnmanaged(environment);
}

/** Deletes unmanaged objects that are not in Git, because they could hold a target forever. */
function deleteUnmanaged({ commits, server }: SimEnvironment): void {
  const specs = commits.at(-1)?.specs;
  for (const object of server.objects) {
    const isUnmanaged = object.live !== undefined && !isMember(object);
    if (isUnmanaged && specs?.[object.identity.index] === undefined) {
      server.remove(object, { isForeground: true });
    }
  }
}
