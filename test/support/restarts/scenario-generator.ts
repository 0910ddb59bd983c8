import { type Random, seededRandom } from "../../property/simulation/random.ts";
import {
  type AgentAction,
  type Burst,
  changeState,
  type Scenario,
  type ScenarioEvent,
  type ScenarioSource,
  type ScenarioState,
  type ScenarioUse,
  type ScenarioWorkload,
} from "./scenario.ts";

const BURSTS = 6;
const EVENTS_MAX = 4;

/**
 * Generates a scenario with one independent sequence of events per seed. The group number seeds the
 * agent's actions.
 */
export function drawScenario(group: number, seeds: readonly number[]): Scenario {
  const dice = seededRandom(1_000_000 + group);
  const rollAtOnce = dice.pick([1, 3, 50]);
  const acts = Array.from({ length: BURSTS }, () => drawAct(dice));
  const isAlone = isRunning(group);
  const sequences = seeds.map((seed) => drawSequence(seed, { acts, isAlone }));
  return {
    start: {
      sources: new Map(sequences.flatMap(({ start }) => [...start.sources])),
      workloads: new Map(sequences.flatMap(({ start }) => [...start.workloads])),
    },
    bursts: acts.map((act, index): Burst => {
      return { act, events: sequences.flatMap(({ bursts }) => bursts[index] ?? []) };
    }),
    // Every fifth group runs with `secrets.watch: all`.
    isWatchingAll: group % 5 === 4,
    isRunning: isAlone,
    rollAtOnce,
  };
}

/**
 * Whether the agent's loop runs throughout in this group. If so, each sequence has one event per
 * burst.
 */
function isRunning(group: number): boolean {
  return group % 4 === 3;
}

function drawAct(dice: Random): AgentAction {
  const acts: readonly [AgentAction, ...AgentAction[]] = [
    "restart",
    "rotate",
    "forget",
    "lose-keys",
  ];
  return dice.chance(0.5) ? "nothing" : dice.pick(acts);
}

interface Sequence {
  readonly start: ScenarioState;
  readonly bursts: readonly (readonly ScenarioEvent[])[];
}

function drawSequence(
  seed: number,
  { acts, isAlone }: { readonly acts: readonly AgentAction[]; readonly isAlone: boolean },
): Sequence {
  const dice = seededRandom(seed);
  const start = drawStart(seed, dice);
  let state = start;
  const bursts = acts.map((act) => {
    const events: ScenarioEvent[] = [];
    const most = isAlone ? 1 : 1 + dice.int(EVENTS_MAX);
    // Without a digest key, the agent cannot compare contents, so nothing may change in this burst.
    const count = act === "lose-keys" ? 0 : most;
    for (let drawn = 0; drawn < count; drawn += 1) {
      const event = drawEvent(dice, state, events);
      if (event === undefined) continue;
      events.push(event);
      state = changeState(state, event);
    }
    return events;
  });
  return { start, bursts };
}

function drawStart(seed: number, dice: Random): ScenarioState {
  const sources = Array.from({ length: 2 + dice.int(3) }, (_, index) => {
    const isInGit = dice.chance(0.2);
    const isAbsent = !isInGit && dice.chance(0.2);
    return {
      kind: dice.pick(["Secret", "Secret", "ConfigMap"]),
      name: `s${seed}-${"abcd"[index] ?? ""}`,
      isInGit,
      content: isAbsent ? undefined : 0,
      isLabelled: isAbsent || dice.chance(0.8),
      note: 0,
    } satisfies ScenarioSource;
  });
  const workloads = Array.from({ length: 1 + dice.int(3) }, (_, index) => {
    const used = sources.filter(() => dice.chance(0.7));
    return {
      kind: dice.pick(["Deployment", "Deployment", "StatefulSet", "DaemonSet"]),
      name: `w${seed}-${"abc"[index] ?? ""}`,
      choice: dice.pick([undefined, undefined, undefined, undefined, "on", "off"]),
      uses: used.map(({ name }) => drawUse(dice, name)),
      tag: 0,
      note: 0,
    } satisfies ScenarioWorkload;
  });
  return {
    sources: new Map(sources.map((each) => [each.name, each])),
    workloads: new Map(workloads.map((each) => [each.name, each])),
  };
}

function drawUse(dice: Random, source: string): ScenarioUse {
  return { source, isOptional: dice.chance(0.3) };
}

/**
 * Draws the next event of a burst. Each object gets one event per burst, except that its content
 * may change twice.
 */
function drawEvent(
  dice: Random,
  state: ScenarioState,
  before: readonly ScenarioEvent[],
): ScenarioEvent | undefined {
  const isWorkload = dice.chance(0.3);
  const all = isWorkload ? [...state.workloads.keys()] : [...state.sources.keys()];
  const name = all[dice.int(all.length)] ?? "";
  const earlier = before.filter((event) => event.name === name);
  const source = state.sources.get(name);
  const workload = state.workloads.get(name);
  if (source !== undefined) return drawOfSource(dice, source, earlier);
  if (workload === undefined || earlier.length > 0) return undefined;
  return drawOfWorkload(dice, workload, [...state.sources.keys()]);
}

const OF_SOURCES = [
  "content",
  "content",
  "content",
  "metadata",
  "label",
  "delete",
  "recreate",
] as const;

const OF_WORKLOADS = ["image", "image", "annotate", "use", "roll", "lose", "reset"] as const;

/**
 * Generates an event for a source, avoiding cases that the rules leave open. An unlabelled source
 * is never deleted, because the effect of its return depends on whether the agent saw the deletion.
 */
function drawOfSource(
  dice: Random,
  source: ScenarioSource,
  earlier: readonly ScenarioEvent[],
): ScenarioEvent | undefined {
  const { name, content, isInGit, isLabelled } = source;
  if (earlier.some(({ what }) => what !== "content")) return undefined;
  if (earlier.length > 0) return { what: "content", name, content: drawContent(dice, content) };
  if (content === undefined) {
    return { what: "recreate", name, content: dice.pick([0, 0, 1 + dice.int(1000)]) };
  }
  const isDrifting = isInGit && dice.chance(0.2);
  const event: ScenarioEvent = isDrifting
    ? { what: "drift", name }
    : drawOfPresent(dice, { name, content, isLabelled });
  return mayHappen(event, source) ? event : undefined;
}

function mayHappen({ what }: ScenarioEvent, { isInGit, isLabelled }: ScenarioSource): boolean {
  if (what === "recreate") return !isInGit;
  return what !== "delete" || (!isInGit && isLabelled);
}

function drawOfPresent(
  dice: Random,
  {
    name,
    content,
    isLabelled,
  }: { readonly name: string; readonly content: number; readonly isLabelled: boolean },
): ScenarioEvent {
  const what = dice.pick(OF_SOURCES);
  switch (what) {
    case "content":
      return { what, name, content: drawContent(dice, content) };
    case "recreate":
      return { what, name, content: dice.chance(0.5) ? content : drawContent(dice, content) };
    case "label":
      return { what, name, isLabelled: !isLabelled };
    case "metadata":
    case "delete":
      return { what, name };
  }
}

/** Generates a content number: usually a new one, and sometimes the initial one again. */
function drawContent(dice: Random, present: number | undefined): number {
  const fresh = 1 + dice.int(1_000_000);
  return present !== 0 && dice.chance(0.3) ? 0 : fresh;
}

function drawOfWorkload(
  dice: Random,
  { name, uses }: ScenarioWorkload,
  sources: readonly string[],
): ScenarioEvent | undefined {
  const what = dice.pick(OF_WORKLOADS);
  if (what !== "use") return { what, name };
  const source = sources[dice.int(sources.length)] ?? "";
  const less = uses.filter((use) => use.source !== source);
  return { what, name, uses: less.length < uses.length ? less : [...uses, drawUse(dice, source)] };
}
