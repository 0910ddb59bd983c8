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

/** The chart's version and values, as a user keeps them in Git. */
export interface Source {
  readonly version: string;
  readonly values: Values;
}

/**
 * The objects outside the release that the chart reads with `lookup`: a Secret and some Services.
 */
export interface LookedUpObjects {
  readonly databasePassword: string;
  readonly peerCount: number;
}

/** One step of a release's history, with the state after it. */
export interface Step {
  readonly action: Action;
  readonly source: Source;
  readonly lookedUpObjects: LookedUpObjects;
  /** Whether Helm installs or upgrades in this step. */
  readonly createsRevision: boolean;
  /** The tool that runs the step for the release under test. Helm runs the reference release. */
  readonly runner: "Helm" | "Lockstep";
  /** Whether this is Lockstep's first step, after steps that Helm ran. */
  readonly isTakeOver: boolean;
}

const UPGRADE_ACTIONS = [
  "change values",
  "bump",
  "revert",
  "rotate a Secret",
  "add a peer",
] as const;
const NON_UPGRADE_ACTIONS = ["restart", "unrelated commit"] as const;

type Action = "install" | (typeof UPGRADE_ACTIONS)[number] | (typeof NON_UPGRADE_ACTIONS)[number];

/**
 * Generates an install and the steps after it. In half of the histories Helm runs the first steps,
 * and Lockstep takes over, with or without a change.
 */
export function generateHistory(seed: number, length: number): readonly Step[] {
  const random = seededRandom(seed);
  const helmStepCount = random.chance(0.5) ? 0 : 1 + random.int(3);
  let source: Source = { version: "1.0.0", values: randomValues(random) };
  let previousSource = source;
  let lookedUpObjects: LookedUpObjects = {
    databasePassword: "database-0",
    peerCount: random.int(2),
  };
  return Array.from({ length }, (_, index): Step => {
    const runner = index < helmStepCount ? "Helm" : "Lockstep";
    const isTakeOver = index > 0 && index === helmStepCount;
    const createsRevision =
      index === 0 || runner === "Helm" || random.chance(isTakeOver ? 0.5 : 0.7);
    let action: Action =
      index === 0
        ? "install"
        : random.pick(createsRevision ? UPGRADE_ACTIONS : NON_UPGRADE_ACTIONS);
    if (action === "revert" && previousSource === source) action = "change values";
    if (action === "revert") [previousSource, source] = [source, previousSource];
    if (action === "bump") [previousSource, source] = [source, withNextMinorVersion(source)];
    if (action === "change values") {
      [previousSource, source] = [source, withChangedValues(source, random)];
    }
    if (action === "rotate a Secret") {
      lookedUpObjects = { ...lookedUpObjects, databasePassword: `database-${index}` };
    }
    if (action === "add a peer") {
      lookedUpObjects = { ...lookedUpObjects, peerCount: lookedUpObjects.peerCount + 1 };
    }
    return { action, source, lookedUpObjects, createsRevision, runner, isTakeOver };
  });
}

/** Names a step in a failure message, such as `take over, bump`. */
export function describeStep({ action, runner, isTakeOver, createsRevision }: Step): string {
  if (isTakeOver) return createsRevision ? `take over, ${action}` : "take over";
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

function withChangedValues(source: Source, random: Random): Source {
  const values = randomValues(random);
  const isSame = JSON.stringify(values) === JSON.stringify(source.values);
  return isSame ? withChangedValues(source, random) : { ...source, values };
}

function withNextMinorVersion(source: Source): Source {
  return { ...source, version: `1.${Number(source.version.split(".")[1]) + 1}.0` };
}
