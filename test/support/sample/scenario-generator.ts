import { type Random, seededRandom } from "../../property/simulation/random.ts";

/** kwok runs the pods of the first two kinds, and the test acts as the operator of the others. */
type ScenarioKind = "Deployment" | "StatefulSet" | "Elasticsearch" | "Kibana" | "ApmServer";

/** One object of the stack. It depends only on objects earlier in the list. */
export interface ScenarioObject {
  readonly name: string;
  readonly kind: ScenarioKind;
  /** The fake operator's delay between status updates. */
  readonly statusIntervalMs: number;
  /** The operator reports the version before it updates `observedGeneration`. */
  readonly reportsVersionFirst: boolean;
}

/** An object's desired state in one commit. */
export interface DesiredState {
  /** The minor version. */
  readonly version: number;
  readonly replicas: number;
  /** How long a pod takes to become ready, and to stop. */
  readonly readyMs: number;
  readonly stopsMs: number;
  /** Indices of the objects to which it has a lockstep edge. */
  readonly targets: readonly number[];
}

/**
 * One step of a scenario. It runs `afterMs` after the previous step or, with `isAfterConvergence`,
 * after the stack has converged.
 */
export type ScenarioStep = { readonly afterMs: number; readonly isAfterConvergence: boolean } & (
  | { readonly what: "commit"; readonly desiredStates: readonly DesiredState[] }
  | { readonly what: "edit"; readonly objectIndex: number; readonly edit: Edit }
  /** Kills the agent once this many objects have the latest commit. */
  | { readonly what: "kill"; readonly writtenCount: number }
);

/** A foreign change to a live object. */
export type Edit =
  | { readonly field: "label" | "revisionHistoryLimit" }
  /** `all versions` rolls back the whole stack by hand. */
  | { readonly field: "replicas" | "version" | "all versions"; readonly value: number };

/** Everything that a seed determines. The interleaving with the cluster varies between runs. */
export interface Scenario {
  readonly scenarioObjects: readonly ScenarioObject[];
  readonly steps: readonly ScenarioStep[];
}

const KINDS = ["Deployment", "StatefulSet", "Elasticsearch", "Kibana", "ApmServer"] as const;

const VERSION_MAX = 9;

const DIRECTIONS = ["up", "down", "both", "remove-edge"] as const;

const EDITED_FIELDS = ["label", "revisionHistoryLimit", "replicas", "version", "version"] as const;

export function generateScenario(seed: number): Scenario {
  const random = seededRandom(seed);
  const scenarioObjects = Array.from({ length: 3 + random.int(4) }, (_, index) => ({
    name: `o${index}`,
    kind: random.pick(KINDS),
    statusIntervalMs: 100 + random.int(900),
    reportsVersionFirst: random.chance(0.4),
  }));
  let desiredStates = capAtTargetVersions(
    scenarioObjects.map((_, index) => firstDesiredState(random, index)),
    () => random.chance(0.5),
  );
  const steps: ScenarioStep[] = [{ what: "commit", ...AT_ONCE, desiredStates }];
  const commitCount = 1 + random.int(3);
  const killCommitIndex = random.chance(0.3) ? random.int(commitCount) : -1;
  for (let index = 0; index < commitCount; index += 1) {
    if (index === 0 || random.chance(0.4)) steps.push(generateEdit(random, scenarioObjects));
    desiredStates = nextDesiredStates(random, desiredStates);
    steps.push({ what: "commit", ...generateTiming(random), desiredStates });
    if (index === killCommitIndex) steps.push(...generateKill(random));
    // This edit happens during the commit's rollout.
    if (random.chance(0.4)) {
      steps.push({ ...generateEdit(random, scenarioObjects), isAfterConvergence: false });
    }
  }
  return { scenarioObjects, steps };
}

const AT_ONCE = { afterMs: 0, isAfterConvergence: false } as const;

function generateTiming(random: Random): Pick<ScenarioStep, "afterMs" | "isAfterConvergence"> {
  return { afterMs: 200 + random.int(3500), isAfterConvergence: random.chance(0.6) };
}

function firstDesiredState(random: Random, index: number): DesiredState {
  return {
    version: generateVersion(random),
    replicas: 1 + random.int(2),
    ...generatePodDelays(random),
    targets: generateTargets(random, index),
  };
}

/**
 * Generates the next commit. It mostly upgrades, mostly downgrades, does both, or removes an edge
 * while it downgrades the edge's target.
 */
function nextDesiredStates(
  random: Random,
  before: readonly DesiredState[],
): readonly DesiredState[] {
  const direction = random.pick(DIRECTIONS);
  if (direction === "remove-edge") return removeEdge(random, before);
  const minorVersionStep = 1 + random.int(2);
  const next = before.map((desired, index) => {
    const podDelays = random.chance(0.3) ? generatePodDelays(random) : {};
    const targets = random.chance(0.1) ? generateTargets(random, index) : desired.targets;
    const isUp = direction === "both" ? random.chance(0.5) : direction === "up";
    const nextVersion = random.chance(0.85)
      ? desired.version + (isUp ? minorVersionStep : -minorVersionStep)
      : desired.version;
    return {
      ...desired,
      ...podDelays,
      targets,
      version: Math.min(VERSION_MAX, Math.max(1, nextVersion)),
    };
  });
  return capAtTargetVersions(next, () => direction !== "down" && random.chance(0.4));
}

function removeEdge(random: Random, before: readonly DesiredState[]): readonly DesiredState[] {
  const edges = before.flatMap(({ targets }, from) => targets.map((to) => ({ from, to })));
  const [first, ...rest] = edges;
  if (first === undefined) return before;
  const { from, to } = random.pick([first, ...rest]);
  const lowerVersion = Math.max(1, (before[from]?.version ?? 1) - 1);
  const next = before.map((desired, index) => {
    if (index === to) return { ...desired, version: lowerVersion };
    if (index !== from) return desired;
    return { ...desired, targets: desired.targets.filter((target) => target !== to) };
  });
  return capAtTargetVersions(next, () => false);
}

function generateVersion(random: Random): number {
  return 3 + random.int(VERSION_MAX - 4);
}

function generatePodDelays(random: Random): { readonly readyMs: number; readonly stopsMs: number } {
  return { readyMs: 100 + random.int(1200), stopsMs: 50 + random.int(1200) };
}

function generateTargets(random: Random, index: number): readonly number[] {
  const earlierIndices = Array.from({ length: index }, (_, target) => target);
  // The second object always depends on the first, so every scenario has an edge.
  if (index === 1) return earlierIndices;
  return earlierIndices.filter((target) => random.chance(target === index - 1 ? 0.75 : 0.3));
}

/**
 * Limits each object's version to the lowest version among its targets. If `shouldRaiseToCap`
 * returns true, the object gets exactly that version, so that it must wait for its targets.
 */
function capAtTargetVersions(
  desiredStates: readonly DesiredState[],
  shouldRaiseToCap: () => boolean,
): readonly DesiredState[] {
  const cappedStates: DesiredState[] = [];
  for (const desired of desiredStates) {
    const targetVersions = desired.targets.map(
      (target) => cappedStates[target]?.version ?? VERSION_MAX,
    );
    const version = targetVersions.length > 0 && shouldRaiseToCap() ? VERSION_MAX : desired.version;
    cappedStates.push({ ...desired, version: Math.min(version, ...targetVersions) });
  }
  return cappedStates;
}

/**
 * Generates a kill, often followed by a foreign edit that rolls out while no agent holds the Lease.
 */
function generateKill(random: Random): readonly ScenarioStep[] {
  const kill: ScenarioStep = { what: "kill", ...AT_ONCE, writtenCount: 1 + random.int(2) };
  const edit: Edit = { field: "all versions", value: 1 + random.int(3) };
  return random.chance(0.6) ? [kill, { what: "edit", ...AT_ONCE, objectIndex: 0, edit }] : [kill];
}

function generateEdit(random: Random, scenarioObjects: readonly ScenarioObject[]): ScenarioStep {
  const field = random.pick(EDITED_FIELDS);
  const edit: Edit =
    field === "label" || field === "revisionHistoryLimit"
      ? { field }
      : { field, value: field === "replicas" ? 1 + random.int(3) : generateVersion(random) };
  return {
    what: "edit",
    ...generateTiming(random),
    objectIndex: random.int(scenarioObjects.length),
    edit,
  };
}

/** Summarizes a scenario for a test title: `4 objects, 3 commits, 1 edit, a kill`. */
export function briefScenario({ scenarioObjects, steps }: Scenario): string {
  const edits = steps.filter(({ what }) => what === "edit").length;
  return [
    `${scenarioObjects.length} objects`,
    `${steps.filter(({ what }) => what === "commit").length} commits`,
    ...(edits > 0 ? [edits === 1 ? "1 edit" : `${edits} edits`] : []),
    ...(steps.some(({ what }) => what === "kill") ? ["a kill"] : []),
  ].join(", ");
}
