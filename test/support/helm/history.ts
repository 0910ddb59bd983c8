import { type Random, seededRandom } from "../../property/simulation/random.ts";

/** Values of the chart in `test/fixtures/charts/shop`. */
interface Values {
  readonly level: string;
  readonly replicas: number;
  readonly archive: boolean;
  readonly backup: boolean;
  readonly client: boolean;
  readonly cache: { readonly enabled: boolean; readonly size: number };
}

/** What a user keeps in Git. */
export interface Source {
  readonly version: string;
  readonly values: Values;
}

/** The objects that the chart looks up and that others own. */
export interface Surroundings {
  readonly databasePassword: string;
  readonly peerCount: number;
}

/** One step of a release's history, with the state after it. */
export interface Step {
  readonly action: Action;
  readonly source: Source;
  readonly surroundings: Surroundings;
  /** Whether Helm installs or upgrades in this step. */
  readonly isRelease: boolean;
  /** Who runs the step in the namespace under test. */
  readonly runner: "Helm" | "Lockstep";
  /** Whether this is Lockstep's first step, after some by Helm. */
  readonly isTakeOver: boolean;
}

const RELEASES = ["change values", "bump", "revert", "rotate a Secret", "add a peer"] as const;
const NO_RELEASES = ["restart", "unrelated commit"] as const;

type Action = "install" | (typeof RELEASES)[number] | (typeof NO_RELEASES)[number];

/**
 * Generates an install and the steps after it. In half of the histories Helm runs the first steps,
 * and Lockstep takes over, with or without a change.
 */
export function generateHistory(seed: number, length: number): readonly Step[] {
  const random = seededRandom(seed);
  const helmStepCount = random.chance(0.5) ? 0 : 1 + random.int(3);
  let source: Source = { version: "1.0.0", values: randomValues(random) };
  let previousSource = source;
  let surroundings: Surroundings = { databasePassword: "database-0", peerCount: random.int(2) };
  return Array.from({ length }, (_, index): Step => {
    const runner = index < helmStepCount ? "Helm" : "Lockstep";
    const isTakeOver = index > 0 && index === helmStepCount;
    const isRelease = index === 0 || runner === "Helm" || random.chance(isTakeOver ? 0.5 : 0.7);
    let action: Action = index === 0 ? "install" : random.pick(isRelease ? RELEASES : NO_RELEASES);
    if (action === "revert" && previousSource === source) action = "change values";
    if (action === "revert") [previousSource, source] = [source, previousSource];
    if (action === "bump") [previousSource, source] = [source, bumped(source)];
    if (action === "change values") [previousSource, source] = [source, changed(source, random)];
    if (action === "rotate a Secret") {
      surroundings = { ...surroundings, databasePassword: `database-${index}` };
    }
    if (action === "add a peer") {
      surroundings = { ...surroundings, peerCount: surroundings.peerCount + 1 };
    }
    return { action, source, surroundings, isRelease, runner, isTakeOver };
  });
}

/** Names a step in a failure, such as `take over, bump`. */
export function describeStep({ action, runner, isTakeOver, isRelease }: Step): string {
  if (isTakeOver) return isRelease ? `take over, ${action}` : "take over";
  return runner === "Helm" ? `${action} with Helm` : action;
}

function randomValues(random: Random): Values {
  return {
    level: random.pick(["info", "debug"]),
    replicas: 1 + random.int(2),
    archive: random.chance(0.5),
    backup: random.chance(0.5),
    client: random.chance(0.5),
    cache: { enabled: random.chance(0.5), size: random.pick([64, 128]) },
  };
}

function changed(source: Source, random: Random): Source {
  const values = randomValues(random);
  const isSame = JSON.stringify(values) === JSON.stringify(source.values);
  return isSame ? changed(source, random) : { ...source, values };
}

function bumped(source: Source): Source {
  return { ...source, version: `1.${Number(source.version.split(".")[1]) + 1}.0` };
}
