/** The current state of a Secret or ConfigMap in a scenario. */
export interface ScenarioSource {
  readonly kind: "Secret" | "ConfigMap";
  readonly name: string;
  readonly isInGit: boolean;
  /** Equal numbers mean equal contents. `undefined` if the object is absent. */
  readonly content: number | undefined;
  /** Whether it has the label that enables restarts. */
  readonly isLabelled: boolean;
  /** A counter in an annotation, which each metadata edit increments. */
  readonly annotationCounter: number;
}

export interface SourceReference {
  readonly source: string;
  readonly isOptional: boolean;
}

/** The current state of a workload in Git. */
export interface ScenarioWorkload {
  readonly kind: "Deployment" | "StatefulSet" | "DaemonSet";
  readonly name: string;
  /** The value of its `lockstep.dev/restart` annotation. */
  readonly restartAnnotation: "on" | "off" | undefined;
  readonly uses: readonly SourceReference[];
  /** The image tag, which is part of the pod template. */
  readonly imageTag: number;
  /** A counter in an annotation outside the pod template. */
  readonly annotationCounter: number;
}

/**
 * The Secrets and ConfigMaps (`sources`) and the workloads, by name, as the test last wrote them.
 */
export interface ScenarioState {
  readonly sources: ReadonlyMap<string, ScenarioSource>;
  readonly workloads: ReadonlyMap<string, ScenarioWorkload>;
}

/** One change to the source or workload called `name`. */
export type ScenarioEvent =
  | { readonly what: "content" | "recreate"; readonly name: string; readonly content: number }
  | { readonly what: "metadata" | "delete"; readonly name: string }
  | { readonly what: "label"; readonly name: string; readonly isLabelled: boolean }
  /** Git changes the image, or an annotation outside the pod template. */
  | { readonly what: "image" | "annotate"; readonly name: string }
  /** Git changes which Secrets and ConfigMaps the pods use. */
  | { readonly what: "use"; readonly name: string; readonly uses: readonly SourceReference[] }
  /** A source in Git is changed by hand, and the agent reverts it. */
  | { readonly what: "drift"; readonly name: string }
  /**
   * `roll` is `kubectl rollout restart`, `lose` deletes the live workload, and `reset` clears its
   * `managedFields`.
   */
  | { readonly what: "roll" | "lose" | "reset"; readonly name: string };

/**
 * What happens to the agent or its digest keys before the events of a burst. The agent hashes
 * Secrets and ConfigMaps with these keys to detect changes.
 */
export type AgentAction =
  | "nothing"
  /** The agent is down during the events, and a new process starts afterwards. */
  | "restart"
  /**
   * `rotate` adds a newer digest key, `forget` removes the older keys, and `lose-keys` deletes all
   * keys.
   */
  | "rotate"
  | "forget"
  | "lose-keys";

/** Events without a pass between them. The stack settles after each burst. */
export interface Burst {
  readonly agentAction: AgentAction;
  readonly events: readonly ScenarioEvent[];
}

export interface Scenario {
  readonly start: ScenarioState;
  readonly bursts: readonly Burst[];
  /** Whether the config has `secrets.watch: all`, so that sources need no label. */
  readonly isWatchingAll: boolean;
  /** Whether the agent's loop runs during the events. Otherwise passes run after each burst. */
  readonly isLoopRunning: boolean;
  /** The config's `secrets.rollAtOnce`: how many workloads may restart at the same time. */
  readonly rollAtOnce: number;
}

/** The state after an event. */
export function applyEvent(state: ScenarioState, event: ScenarioEvent): ScenarioState {
  const source = state.sources.get(event.name);
  if (source !== undefined) {
    return {
      ...state,
      sources: new Map([...state.sources, [source.name, changeSource(source, event)]]),
    };
  }
  const workload = state.workloads.get(event.name);
  if (workload === undefined) throw new Error(`nothing is named ${event.name}`);
  const changed = changeWorkload(workload, event);
  return { ...state, workloads: new Map([...state.workloads, [workload.name, changed]]) };
}

function changeSource(source: ScenarioSource, event: ScenarioEvent): ScenarioSource {
  if ("content" in event) return { ...source, content: event.content };
  if ("isLabelled" in event) return { ...source, isLabelled: event.isLabelled };
  if (event.what === "delete") return { ...source, content: undefined };
  if (event.what === "drift") return source;
  return { ...source, annotationCounter: source.annotationCounter + 1 };
}

function changeWorkload(workload: ScenarioWorkload, event: ScenarioEvent): ScenarioWorkload {
  if (event.what === "image") return { ...workload, imageTag: workload.imageTag + 1 };
  if (event.what === "annotate") {
    return { ...workload, annotationCounter: workload.annotationCounter + 1 };
  }
  return event.what === "use" ? { ...workload, uses: event.uses } : workload;
}

/** Whether the event is a commit. */
export function isCommitEvent({ sources }: ScenarioState, { what, name }: ScenarioEvent): boolean {
  const source = sources.get(name);
  if (source !== undefined) return source.isInGit && what !== "drift";
  return what === "image" || what === "annotate" || what === "use";
}

/** Formats an event for the trace: `content s17-b 4`. */
export function formatEvent(event: ScenarioEvent): string {
  const { what, name } = event;
  if ("content" in event) return `${what} ${name} ${event.content}`;
  if ("isLabelled" in event) return `${what} ${name} ${event.isLabelled ? "on" : "off"}`;
  if (!("uses" in event)) return `${what} ${name}`;
  const uses = event.uses.map(({ source, isOptional }) => `${source}${isOptional ? "?" : ""}`);
  return `${what} ${name} [${uses.join(" ")}]`;
}
