import { type Random, seededRandom } from "../../property/simulation/random.ts";
import {
  type AgentAction,
  applyEvent,
  type Burst,
  type Scenario,
  type ScenarioEvent,
  type ScenarioSource,
  type ScenarioState,
  type ScenarioWorkload,
  type SourceReference,
} from "./scenario.ts";

/** A burst is a series of events without a pass between them. */
const BURST_COUNT = 6;
/** The maximum number of events of one seed in one burst. */
const EVENTS_MAX = 4;

/**
 * Generates a restart scenario for one stack, with an independent sequence of events for each seed.
 * `group` numbers the stack, and seeds the actions that all sequences share, such as an agent
 * restart.
 */
export function generateScenario(group: number, seeds: readonly number[]): Scenario {
  const random = seededRandom(1_000_000 + group);
  const rollAtOnce = random.pick([1, 3, 50]);
  const agentActions = Array.from({ length: BURST_COUNT }, () => generateAgentAction(random));
  const isLoopRunning = isLoopRunningIn(group);
  const sequences = seeds.map((seed) =>
    generateSequence(seed, { agentActions, hasSingleEvents: isLoopRunning }),
  );
  return {
    start: {
      sources: new Map(sequences.flatMap(({ start }) => [...start.sources])),
      workloads: new Map(sequences.flatMap(({ start }) => [...start.workloads])),
    },
    bursts: agentActions.map((agentAction, index): Burst => {
      return { agentAction, events: sequences.flatMap(({ bursts }) => bursts[index] ?? []) };
    }),
    // Every fifth group runs with `secrets.watch: all`.
    isWatchingAll: group % 5 === 4,
    isLoopRunning,
    rollAtOnce,
  };
}

/**
 * Whether the agent's loop runs throughout in this group. If so, each sequence has one event per
 * burst.
 */
function isLoopRunningIn(group: number): boolean {
  return group % 4 === 3;
}

function generateAgentAction(random: Random): AgentAction {
  // The agent hashes contents with digest keys. `rotate` adds a key, `forget` removes the older
  // ones, and `lose-keys` deletes all.
  const agentActions: readonly [AgentAction, ...AgentAction[]] = [
    "restart",
    "rotate",
    "forget",
    "lose-keys",
  ];
  return random.chance(0.5) ? "nothing" : random.pick(agentActions);
}

interface Sequence {
  readonly start: ScenarioState;
  readonly bursts: readonly (readonly ScenarioEvent[])[];
}

function generateSequence(
  seed: number,
  {
    agentActions,
    hasSingleEvents,
  }: { readonly agentActions: readonly AgentAction[]; readonly hasSingleEvents: boolean },
): Sequence {
  const random = seededRandom(seed);
  const start = generateInitialState(seed, random);
  let state = start;
  const bursts = agentActions.map((agentAction) => {
    const events: ScenarioEvent[] = [];
    const maxEvents = hasSingleEvents ? 1 : 1 + random.int(EVENTS_MAX);
    // `lose-keys` deletes all digest keys. The agent then cannot compare contents, so nothing may
    // change in this burst.
    const count = agentAction === "lose-keys" ? 0 : maxEvents;
    for (let attempt = 0; attempt < count; attempt += 1) {
      const event = generateEvent(random, state, events);
      if (event === undefined) continue;
      events.push(event);
      state = applyEvent(state, event);
    }
    return events;
  });
  return { start, bursts };
}

function generateInitialState(seed: number, random: Random): ScenarioState {
  const sources = Array.from({ length: 2 + random.int(3) }, (_, index) => {
    const isInGit = random.chance(0.2);
    const isAbsent = !isInGit && random.chance(0.2);
    return {
      kind: random.pick(["Secret", "Secret", "ConfigMap"]),
      name: `s${seed}-${"abcd"[index] ?? ""}`,
      isInGit,
      content: isAbsent ? undefined : 0,
      isLabelled: isAbsent || random.chance(0.8),
      annotationCounter: 0,
    } satisfies ScenarioSource;
  });
  const workloads = Array.from({ length: 1 + random.int(3) }, (_, index) => {
    const usedSources = sources.filter(() => random.chance(0.7));
    return {
      kind: random.pick(["Deployment", "Deployment", "StatefulSet", "DaemonSet"]),
      name: `w${seed}-${"abc"[index] ?? ""}`,
      restartAnnotation: random.pick([undefined, undefined, undefined, undefined, "on", "off"]),
      uses: usedSources.map(({ name }) => generateReference(random, name)),
      imageTag: 0,
      annotationCounter: 0,
    } satisfies ScenarioWorkload;
  });
  return {
    sources: new Map(sources.map((each) => [each.name, each])),
    workloads: new Map(workloads.map((each) => [each.name, each])),
  };
}

function generateReference(random: Random, source: string): SourceReference {
  return { source, isOptional: random.chance(0.3) };
}

/**
 * Draws the next event of a burst. Each object gets one event per burst, except that its content
 * may change repeatedly.
 */
function generateEvent(
  random: Random,
  state: ScenarioState,
  burstEvents: readonly ScenarioEvent[],
): ScenarioEvent | undefined {
  const isWorkload = random.chance(0.3);
  const names = isWorkload ? [...state.workloads.keys()] : [...state.sources.keys()];
  const name = names[random.int(names.length)] ?? "";
  const earlierEvents = burstEvents.filter((event) => event.name === name);
  const source = state.sources.get(name);
  const workload = state.workloads.get(name);
  if (source !== undefined) return generateSourceEvent(random, source, earlierEvents);
  if (workload === undefined || earlierEvents.length > 0) return undefined;
  return generateWorkloadEvent(random, workload, [...state.sources.keys()]);
}

const SOURCE_EVENTS = [
  "content",
  "content",
  "content",
  "metadata",
  "label",
  "delete",
  "recreate",
] as const;

// In Git: `image`, `annotate`, and `use`, which adds or removes a reference to a source. In the
// cluster: `roll` restarts the workload, `lose` deletes it, and `reset` clears its `managedFields`.
const WORKLOAD_EVENTS = ["image", "image", "annotate", "use", "roll", "lose", "reset"] as const;

/**
 * Generates an event for a Secret or ConfigMap, avoiding cases whose outcome is not specified. An
 * object without the watch label is never left deleted, because whether its recreation restarts
 * pods depends on whether the agent saw the deletion.
 */
function generateSourceEvent(
  random: Random,
  source: ScenarioSource,
  earlierEvents: readonly ScenarioEvent[],
): ScenarioEvent | undefined {
  const { name, content, isInGit, isLabelled } = source;
  if (earlierEvents.some(({ what }) => what !== "content")) return undefined;
  if (earlierEvents.length > 0) {
    return { what: "content", name, content: generateContent(random, content) };
  }
  if (content === undefined) {
    return { what: "recreate", name, content: random.pick([0, 0, 1 + random.int(1000)]) };
  }
  const isDrifting = isInGit && random.chance(0.2);
  const event: ScenarioEvent = isDrifting
    ? { what: "drift", name }
    : generateExistingSourceEvent(random, { name, content, isLabelled });
  return isEventAllowed(event, source) ? event : undefined;
}

function isEventAllowed({ what }: ScenarioEvent, { isInGit, isLabelled }: ScenarioSource): boolean {
  if (what === "recreate") return !isInGit;
  return what !== "delete" || (!isInGit && isLabelled);
}

function generateExistingSourceEvent(
  random: Random,
  {
    name,
    content,
    isLabelled,
  }: { readonly name: string; readonly content: number; readonly isLabelled: boolean },
): ScenarioEvent {
  const what = random.pick(SOURCE_EVENTS);
  switch (what) {
    case "content":
      return { what, name, content: generateContent(random, content) };
    case "recreate":
      return {
        what,
        name,
        content: random.chance(0.5) ? content : generateContent(random, content),
      };
    case "label":
      return { what, name, isLabelled: !isLabelled };
    case "metadata":
    case "delete":
      return { what, name };
  }
}

/** Generates a content number: usually a new one, and sometimes the initial one again. */
function generateContent(random: Random, currentContent: number | undefined): number {
  const newContent = 1 + random.int(1_000_000);
  return currentContent !== 0 && random.chance(0.3) ? 0 : newContent;
}

function generateWorkloadEvent(
  random: Random,
  { name, uses }: ScenarioWorkload,
  sources: readonly string[],
): ScenarioEvent | undefined {
  const what = random.pick(WORKLOAD_EVENTS);
  if (what !== "use") return { what, name };
  const source = sources[random.int(sources.length)] ?? "";
  const otherUses = uses.filter((use) => use.source !== source);
  return {
    what,
    name,
    uses: otherUses.length < uses.length ? otherUses : [...uses, generateReference(random, source)],
  };
}
