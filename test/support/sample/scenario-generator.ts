import { type Random, seededRandom } from "../../property/simulation/random.ts";

/** kwok runs the pods of the first two kinds, and the test acts as the operator of the others. */
type PartKind = "Deployment" | "StatefulSet" | "Elasticsearch" | "Kibana" | "ApmServer";

/** One object of the stack. It depends only on parts earlier in the list. */
export interface Part {
  readonly name: string;
  readonly kind: PartKind;
  /** The fake operator's delay between status updates. */
  readonly paceMs: number;
  /** The operator reports the version before it updates `observedGeneration`. */
  readonly reportsVersionFirst: boolean;
}

/** A part's desired state in one commit. */
export interface DesiredState {
  /** The minor version. */
  readonly version: number;
  readonly replicas: number;
  /** How long a pod takes to become ready, and to stop. */
  readonly readyMs: number;
  readonly stopsMs: number;
  /** Indices of the parts to which it has a lockstep edge. */
  readonly targets: readonly number[];
}

/**
 * One step of a scenario. It runs `afterMs` after the previous step or, with `isAfterRest`,
 * after the stack has converged.
 */
export type Act = { readonly afterMs: number; readonly isAfterRest: boolean } & (
  | { readonly what: "commit"; readonly edits: readonly DesiredState[] }
  | { readonly what: "edit"; readonly part: number; readonly edit: Edit }
  /** Kills the agent once this many objects have the latest commit. */
  | { readonly what: "kill"; readonly written: number }
);

/** A foreign change to a live object. */
export type Edit =
  | { readonly field: "label" | "history" }
  /** `all versions` rolls back the whole stack by hand. */
  | { readonly field: "replicas" | "version" | "all versions"; readonly value: number };

/** Everything that a seed determines. The interleaving with the cluster varies between runs. */
export interface Scenario {
  readonly parts: readonly Part[];
  readonly acts: readonly Act[];
}

const KINDS = ["Deployment", "StatefulSet", "Elasticsearch", "Kibana", "ApmServer"] as const;

const VERSION_MAX = 9;

const WAYS = ["up", "down", "both", "cut"] as const;

const FIELDS = ["label", "history", "replicas", "version", "version"] as const;

export function drawScenario(seed: number): Scenario {
  const dice = seededRandom(seed);
  const parts = Array.from({ length: 3 + dice.int(4) }, (_, index) => ({
    name: `o${index}`,
    kind: dice.pick(KINDS),
    paceMs: 100 + dice.int(900),
    reportsVersionFirst: dice.chance(0.4),
  }));
  let wishes = satisfiable(
    parts.map((_, index) => firstDesiredState(dice, index)),
    () => dice.chance(0.5),
  );
  const acts: Act[] = [{ what: "commit", ...AT_ONCE, edits: wishes }];
  const commits = 1 + dice.int(3);
  const killAt = dice.chance(0.3) ? dice.int(commits) : -1;
  for (let index = 0; index < commits; index += 1) {
    if (index === 0 || dice.chance(0.4)) acts.push(drawEdit(dice, parts));
    wishes = nextDesiredStates(dice, wishes);
    acts.push({ what: "commit", ...drawTime(dice), edits: wishes });
    if (index === killAt) acts.push(...drawKill(dice));
    // This edit happens during the commit's rollout.
    if (dice.chance(0.4)) acts.push({ ...drawEdit(dice, parts), isAfterRest: false });
  }
  return { parts, acts };
}

const AT_ONCE = { afterMs: 0, isAfterRest: false } as const;

function drawTime(dice: Random): Pick<Act, "afterMs" | "isAfterRest"> {
  return { afterMs: 200 + dice.int(3500), isAfterRest: dice.chance(0.6) };
}

function firstDesiredState(dice: Random, index: number): DesiredState {
  return {
    version: drawVersion(dice),
    replicas: 1 + dice.int(2),
    ...drawSpeeds(dice),
    targets: drawTargets(dice, index),
  };
}

/**
 * Generates the next commit. It mostly upgrades, mostly downgrades, does both, or removes an edge
 * while it downgrades the edge's target.
 */
function nextDesiredStates(dice: Random, before: readonly DesiredState[]): readonly DesiredState[] {
  const way = dice.pick(WAYS);
  if (way === "cut") return cutEdge(dice, before);
  const by = 1 + dice.int(2);
  const next = before.map((wish, index) => {
    const speeds = dice.chance(0.3) ? drawSpeeds(dice) : {};
    const targets = dice.chance(0.1) ? drawTargets(dice, index) : wish.targets;
    const isUp = way === "both" ? dice.chance(0.5) : way === "up";
    const moved = dice.chance(0.85) ? wish.version + (isUp ? by : -by) : wish.version;
    return { ...wish, ...speeds, targets, version: Math.min(VERSION_MAX, Math.max(1, moved)) };
  });
  return satisfiable(next, () => way !== "down" && dice.chance(0.4));
}

function cutEdge(dice: Random, before: readonly DesiredState[]): readonly DesiredState[] {
  const edges = before.flatMap(({ targets }, from) => targets.map((to) => ({ from, to })));
  const [first, ...rest] = edges;
  if (first === undefined) return before;
  const { from, to } = dice.pick([first, ...rest]);
  const below = Math.max(1, (before[from]?.version ?? 1) - 1);
  const next = before.map((wish, index) => {
    if (index === to) return { ...wish, version: below };
    if (index !== from) return wish;
    return { ...wish, targets: wish.targets.filter((target) => target !== to) };
  });
  return satisfiable(next, () => false);
}

function drawVersion(dice: Random): number {
  return 3 + dice.int(VERSION_MAX - 4);
}

function drawSpeeds(dice: Random): { readonly readyMs: number; readonly stopsMs: number } {
  return { readyMs: 100 + dice.int(1200), stopsMs: 50 + dice.int(1200) };
}

function drawTargets(dice: Random, index: number): readonly number[] {
  const earlier = Array.from({ length: index }, (_, target) => target);
  // The second part always depends on the first, so every scenario has an edge.
  if (index === 1) return earlier;
  return earlier.filter((target) => dice.chance(target === index - 1 ? 0.75 : 0.3));
}

/**
 * Caps each version at those of its targets. Some are raised to the cap, so that they must wait for
 * their targets.
 */
function satisfiable(
  wishes: readonly DesiredState[],
  wantsAsMuch: () => boolean,
): readonly DesiredState[] {
  const fitting: DesiredState[] = [];
  for (const wish of wishes) {
    const limits = wish.targets.map((target) => fitting[target]?.version ?? VERSION_MAX);
    const version = limits.length > 0 && wantsAsMuch() ? VERSION_MAX : wish.version;
    fitting.push({ ...wish, version: Math.min(version, ...limits) });
  }
  return fitting;
}

/**
 * Generates a kill, often followed by a foreign edit that rolls out while no agent holds the Lease.
 */
function drawKill(dice: Random): readonly Act[] {
  const kill: Act = { what: "kill", ...AT_ONCE, written: 1 + dice.int(2) };
  const edit: Edit = { field: "all versions", value: 1 + dice.int(3) };
  return dice.chance(0.6) ? [kill, { what: "edit", ...AT_ONCE, part: 0, edit }] : [kill];
}

function drawEdit(dice: Random, parts: readonly Part[]): Act {
  const field = dice.pick(FIELDS);
  const edit: Edit =
    field === "label" || field === "history"
      ? { field }
      : { field, value: field === "replicas" ? 1 + dice.int(3) : drawVersion(dice) };
  return { what: "edit", ...drawTime(dice), part: dice.int(parts.length), edit };
}

/** Summarizes a scenario for a test title: `4 objects, 3 commits, 1 edit, a kill`. */
export function briefScenario({ parts, acts }: Scenario): string {
  const edits = acts.filter(({ what }) => what === "edit").length;
  return [
    `${parts.length} objects`,
    `${acts.filter(({ what }) => what === "commit").length} commits`,
    ...(edits > 0 ? [edits === 1 ? "1 edit" : `${edits} edits`] : []),
    ...(acts.some(({ what }) => what === "kill") ? ["a kill"] : []),
  ].join(", ");
}
