import type {
  AgentAction,
  Burst,
  Scenario,
  ScenarioState,
  ScenarioWorkload,
  SourceReference,
} from "./scenario.ts";

/**
 * The content of a Secret or ConfigMap that a workload's pods started with, according to the
 * documented rules. Equal `content` numbers mean equal contents. `key` identifies the HMAC key
 * (digest key) that the agent hashed the content with.
 */
type Baseline =
  | { readonly kind: "absent" }
  | { readonly kind: "content"; readonly content: number; readonly key: number };

/** The expected state once the stack has settled. */
export interface ExpectedState {
  /** By workload: how many pod templates it has had. */
  readonly templateCounts: ReadonlyMap<string, number>;
  /** The workloads that may have had one template fewer, because what their pods read depends on timing. */
  readonly maybeSpared?: ReadonlySet<string>;
  /** The keys of the baselines whose pods may have started while that Secret or ConfigMap was deleted. */
  readonly missed?: ReadonlySet<string>;
  /** The baseline against which changes are detected, by workload and Secret or ConfigMap. */
  readonly baselines: ReadonlyMap<string, Baseline>;
  /** The numbers of the digest keys, newest last. */
  readonly keys: readonly number[];
}

/** The expected state just after all workloads were created. */
export function initialExpectedState(scenario: Scenario): ExpectedState {
  const workloads = [...scenario.start.workloads.values()];
  const initialState = {
    templateCounts: new Map(workloads.map(({ name }) => [name, 1])),
    baselines: new Map<string, Baseline>(),
    keys: [1],
  };
  const baselines = workloads.flatMap((workload) => [
    ...updateBaselines(workload, { scenario, state: scenario.start, before: initialState })
      .baselines,
  ]);
  return { ...initialState, baselines: new Map(baselines) };
}

/**
 * The expected state after a burst (events with no pass between them), by the documented rules.
 *
 * A workload gets one new pod template if the content of a watched Secret or ConfigMap changes, an
 * optional one is created, or Git changes the template. It gets none if a Secret or ConfigMap is
 * seen for the first time, changes only its metadata, is deleted, or is recreated unchanged. A
 * change of content goes undetected if the digest key of its baseline was removed. Pods that may
 * have started while it was deleted or had another content may be restarted too.
 */
export function expectedStateAfter(
  before: ExpectedState,
  burst: Burst,
  { scenario, state }: { readonly scenario: Scenario; readonly state: ScenarioState },
): ExpectedState {
  const keys = digestKeysAfter(before.keys, burst.agentAction);
  const results = [...state.workloads.values()].map((workload) => {
    const events = burst.events.filter(({ name }) => name === workload.name);
    // `lose` deletes the live workload. `use` is a commit that changes which Secrets and ConfigMaps
    // it uses. `roll` is `kubectl rollout restart`.
    const isRecreated = events.some(({ what }) => what === "lose");
    const hasTemplateCommit = events.some(({ what }) => what === "image" || what === "use");
    const isRestartedManually = events.some(({ what }) => what === "roll");
    const baselines = isRecreated ? new Map<string, Baseline>() : before.baselines;
    const update = updateBaselines(workload, {
      scenario,
      state,
      before: { ...before, baselines, keys },
    });
    const agentChangesTemplate = isRecreated || hasTemplateCommit || update.isChanged;
    const { isInDoubt, missed } = findDoubt(workload, burst, {
      before,
      state,
      baselines: update.baselines,
      startsPods: agentChangesTemplate || isRestartedManually,
    });
    const count =
      (before.templateCounts.get(workload.name) ?? 0) + (agentChangesTemplate || isInDoubt ? 1 : 0);
    const mayHaveRead = isRestartedManually && update.isChanged && !hasTemplateCommit;
    return {
      name: workload.name,
      count: count + (isRestartedManually ? 1 : 0),
      baselines: update.baselines,
      missed,
      isMaybeSpared: mayHaveRead || (isInDoubt && !agentChangesTemplate),
    };
  });
  return {
    templateCounts: new Map(results.map(({ name, count }) => [name, count])),
    maybeSpared: new Set(results.filter((each) => each.isMaybeSpared).map(({ name }) => name)),
    missed: new Set(results.flatMap(({ missed }) => missed)),
    baselines: new Map(results.flatMap(({ baselines }) => [...baselines])),
    keys,
  };
}

interface DoubtInput
  extends Pick<ModelInput, "before" | "state">,
    Pick<ExpectedState, "baselines"> {
  readonly startsPods: boolean;
}

/** Whether pods may have read something else than a watched source has now, and which deleted ones they miss. */
function findDoubt(
  workload: ScenarioWorkload,
  { agentAction, events }: Burst,
  { baselines, before, startsPods, state }: DoubtInput,
): { readonly isInDoubt: boolean; readonly missed: readonly string[] } {
  // An agent that is killed may not have stored what its last pods read.
  const hasUnknownPods =
    agentAction === "restart" ||
    events.some(({ name, what }) => name === workload.name && what === "roll");
  const watched = workload.uses
    .map(({ source }) => ({ source, key: `${workload.name} ${source}` }))
    .filter(({ key }) => baselines.has(key));
  const deleted = watched.filter(({ source }) => state.sources.get(source)?.content === undefined);
  const isInDoubt = watched.some(
    (each) =>
      !deleted.includes(each) &&
      (before.missed?.has(each.key) === true ||
        (hasUnknownPods &&
          events.some(({ name, what }) => name === each.source && WRITES.has(what)))),
  );
  const missed = deleted.filter(({ key }) => startsPods || isInDoubt || before.missed?.has(key));
  return { isInDoubt, missed: missed.map(({ key }) => key) };
}

const WRITES: ReadonlySet<string> = new Set(["content", "drift", "recreate"]);

interface ModelInput {
  readonly scenario: Scenario;
  readonly state: ScenarioState;
  readonly before: ExpectedState;
}

function updateBaselines(
  workload: ScenarioWorkload,
  input: ModelInput,
): { readonly baselines: ReadonlyMap<string, Baseline>; readonly isChanged: boolean } {
  const updates = workload.uses.map((use) => {
    const baselineKey = `${workload.name} ${use.source}`;
    return { baselineKey, ...updateBaseline(workload, use, input) };
  });
  return {
    baselines: new Map(
      updates.flatMap(({ baselineKey, baseline }) =>
        baseline === undefined ? [] : [[baselineKey, baseline]],
      ),
    ),
    isChanged: updates.some(({ isChanged }) => isChanged),
  };
}

function updateBaseline(
  { name, restartAnnotation }: ScenarioWorkload,
  { source: sourceName, isOptional }: SourceReference,
  { scenario, state, before }: ModelInput,
): { readonly baseline: Baseline | undefined; readonly isChanged: boolean } {
  const source = state.sources.get(sourceName);
  const previous = before.baselines.get(`${name} ${sourceName}`);
  if (source === undefined || restartAnnotation === "off") {
    return { baseline: undefined, isChanged: false };
  }
  const { content, isLabelled } = source;
  if (content === undefined) {
    return {
      baseline: previous ?? (isOptional ? { kind: "absent" } : undefined),
      isChanged: false,
    };
  }
  const isWatched = scenario.isWatchingAll || restartAnnotation === "on" || isLabelled;
  if (!isWatched) return { baseline: undefined, isChanged: false };
  const key = before.keys.at(-1) ?? 0;
  return {
    baseline: { kind: "content", content, key },
    isChanged: hasContentChanged(previous, content, before.keys),
  };
}

function hasContentChanged(
  previous: Baseline | undefined,
  content: number,
  keys: readonly number[],
): boolean {
  if (previous === undefined) return false;
  if (previous.kind === "absent") return true;
  return keys.includes(previous.key) && previous.content !== content;
}

/**
 * The digest keys after an action: `rotate` adds one, `forget` keeps only the newest, and
 * `lose-keys` replaces all. Key numbers are never reused.
 */
function digestKeysAfter(keys: readonly number[], agentAction: AgentAction): readonly number[] {
  const newest = keys.at(-1) ?? 0;
  if (agentAction === "rotate") return [...keys, newest + 1];
  if (agentAction === "forget") return [newest];
  return agentAction === "lose-keys" ? [newest + 1] : keys;
}
