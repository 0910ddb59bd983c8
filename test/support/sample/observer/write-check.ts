import type { AgentRequest } from "./agent-requests.ts";
import { type History, hasHiddenPods, isSettled } from "./history.ts";
import type { Observation } from "./observation.ts";

/** What the test recorded about a scenario, independently of the agent. */
export interface CheckInput {
  readonly history: History;
  readonly requests: readonly AgentRequest[];
  /** The resourceVersions that foreign edits produced. */
  readonly foreignRevisions: ReadonlySet<number>;
  /** For each commit, the names of each object's lockstep targets. */
  readonly commits: ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>;
}

/** A write of the agent that changed a version. */
interface Write {
  readonly before: Observation | undefined;
  readonly after: Observation;
  readonly request: AgentRequest;
}

/** The violations, and the number of checked writes that had a target or a dependent. */
export interface CheckResult {
  readonly violations: readonly string[];
  readonly checkedCount: number;
}

/**
 * Checks each write of the agent that raised or lowered a version.
 *
 * **Order.** Events are ordered by resourceVersion, which is total in a single etcd. The audit log
 * identifies the agent's writes, because each request carries the resourceVersion that it replaces.
 * A version change by neither the agent nor a foreign edit is reported as "no known writer".
 *
 * **Races.** The API cannot read several objects atomically, so a target may change between the
 * agent's last read and its write. A write passes if any state that the agent could have read
 * justifies it. The earliest such state is the last one that the test's watch delivered before that
 * read, or the result of the agent's own write of that object if it is later. The latest is the one
 * just before the checked write. Without a foreign edit, a target's pods never go back to an old
 * version, so the tolerance matters only after such an edit.
 */
export function checkWrites(input: CheckInput): CheckResult {
  const { history } = input;
  const violations: string[] = [];
  let checkedCount = 0;
  for (const name of history.names()) {
    const observations = history.observationsOf(name);
    for (const [index, after] of observations.entries()) {
      const before = observations[index - 1];
      if (after.isGone || before?.version === after.version) continue;
      const request = findRequest(input.requests, before, after);
      if (request === undefined) {
        if (!input.foreignRevisions.has(after.revision)) {
          violations.push(`${describeWrite(after)}: no known writer`);
        }
        continue;
      }
      const findings = checkWrite({ before, after, request }, input);
      checkedCount += findings.length > 0 ? 1 : 0;
      const edgeViolations = findings.filter((violation) => violation !== undefined);
      violations.push(
        ...edgeViolations.map((violation) => `${describeWrite(after)}: ${violation}`),
      );
    }
  }
  return { violations, checkedCount };
}

function findRequest(
  requests: readonly AgentRequest[],
  before: Observation | undefined,
  after: Observation,
): AgentRequest | undefined {
  const replacedRevision = before === undefined ? "" : String(before.revision);
  return requests.findLast(
    (each) =>
      !each.isRead &&
      each.name === after.name &&
      each.resourceVersion === replacedRevision &&
      each.receivedAt <= after.arrivedAt,
  );
}

/** The violation of one edge, or `undefined` if there is none. */
type Finding = string | undefined;

function checkWrite(write: Write, input: CheckInput): readonly Finding[] {
  const { name, version } = write.after;
  const previousStates = statesAgentMayHaveRead(name, write, input);
  const highestVersion = Math.max(...previousStates.map(({ highest }) => highest));
  const lowestVersion = Math.min(...previousStates.map(({ lowest }) => lowest));
  if (version > highestVersion) return checkUpgrade(write, input);
  return version < lowestVersion ? checkDowngrade(write, input) : [];
}

/**
 * Checks an upgrade: each target must run at least that version everywhere, and must have observed
 * its spec.
 */
function checkUpgrade(write: Write, input: CheckInput): readonly Finding[] {
  const { after } = write;
  return after.targets.map((target) => {
    const states = statesAgentMayHaveRead(target, write, input);
    // One state that justifies the write is enough, so take the most favourable.
    const lowestVersion = Math.max(...states.map(({ lowest }) => lowest));
    if (lowestVersion < after.version) return `rises above ${target}, which runs ${lowestVersion}`;
    const hasFinishedRollout = states.some(
      ({ object }) => object !== undefined && isSettled(object),
    );
    return hasFinishedRollout || !mustTargetFinishRollout(target, write, input)
      ? undefined
      : `is written before ${target} has observed its spec`;
  });
}

/**
 * Whether the write had to wait for the target's rollout. That is so if the write applies a new
 * commit, and the target already has that commit and has had no foreign edit since. Always false
 * for a Deployment or StatefulSet, which is checked by its pods instead.
 */
function mustTargetFinishRollout(
  target: string,
  { before, after }: Write,
  { history, foreignRevisions }: CheckInput,
): boolean {
  const writesNewCommit = before?.commit !== after.commit;
  const commitObservations = history
    .observationsOf(target)
    .filter((each) => each.commit === after.commit && each.revision < after.revision);
  const hasNoForeignEdit = commitObservations.every(
    ({ revision }) => !foreignRevisions.has(revision),
  );
  return (
    writesNewCommit &&
    hasNoForeignEdit &&
    commitObservations.length > 0 &&
    commitObservations.every(hasHiddenPods)
  );
}

/**
 * Checks a downgrade: no dependent may run a higher version. Dependents are found in live objects
 * and in Git.
 */
function checkDowngrade(write: Write, input: CheckInput): readonly Finding[] {
  const { after } = write;
  const commitsNewestFirst = [...input.commits].toReversed();
  // Takes the edges from the dependent's commit or the written commit, whichever is newer. A revert
  // writes an old commit, and a later commit may have removed one of its edges.
  function targetsInGit(name: string, commit: string | undefined): readonly string[] {
    return (
      commitsNewestFirst.find(([id]) => id === commit || id === after.commit)?.[1].get(name) ?? []
    );
  }
  return input.history.names().flatMap((name) => {
    const states = statesAgentMayHaveRead(name, write, input);
    const isDependent = states.every(
      ({ object }) =>
        object?.targets.includes(after.name) === true ||
        targetsInGit(name, object?.commit).includes(after.name),
    );
    if (!isDependent) return [];
    // One state that justifies the write is enough, so take the most favourable.
    const highestVersion = Math.min(...states.map(({ highest }) => highest));
    return [
      highestVersion > after.version
        ? `falls below ${name}, which runs ${highestVersion}`
        : undefined,
    ];
  });
}

interface ObjectState {
  readonly object: Observation | undefined;
  readonly lowest: number;
  readonly highest: number;
}

/** Every state of an object on which the agent may have based a write. */
function statesAgentMayHaveRead(
  name: string,
  { after, request }: Write,
  input: CheckInput,
): readonly ObjectState[] {
  const { history, requests } = input;
  const revisionBeforeWrite = after.revision - 1;
  const readAt = requests.findLast(
    (each) => each.isRead && each.name === name && each.receivedAt <= request.receivedAt,
  )?.receivedAt;
  const changes = history.changesOf(name).filter(({ revision }) => revision <= revisionBeforeWrite);
  const observedRevision =
    changes.findLast(({ arrivedAt }) => arrivedAt < (readAt ?? 0))?.revision ?? 0;
  const writtenRevision = history
    .observationsOf(name)
    .findLast(
      (each) => each.revision <= revisionBeforeWrite && isAgentWrite(each, input),
    )?.revision;
  const from = Math.max(observedRevision, writtenRevision ?? 0);
  return history.revisionsBetween(name, from, revisionBeforeWrite).map((revision) => {
    const object = history.at(name, revision);
    return { object, ...history.runningAt(name, revision) };
  });
}

function isAgentWrite(observation: Observation, { history, requests }: CheckInput): boolean {
  const before = history
    .observationsOf(observation.name)
    .findLast((each) => each.revision < observation.revision);
  return (
    before?.version !== observation.version &&
    findRequest(requests, before, observation) !== undefined
  );
}

function describeWrite({ name, kind, version, revision }: Observation): string {
  return `${kind} ${name} to 9.${version}.0 at ${revision}`;
}
