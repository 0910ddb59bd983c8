import { dequal } from "dequal";
import { setOrDelete } from "../../model/base/collections.ts";
import { haveSameItems } from "../../model/base/memoize.ts";
import { compareText } from "../../model/base/text.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import type { PlanClassifier, PlanContext, Selector } from "../context/plan-context.ts";
import type { ObjectPlan } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { byRank, type Entries, type Entry, findDifferentKeys } from "./entries.ts";
import { type Input, type ReadLog, TrackedMap, UNTRACKED } from "./reads.ts";
import type { TrackedSnapshot } from "./tracked-snapshot.ts";

/** The queries that a computation requested, and the external targets that it depends on. */
export type Requests = Pick<PlanContext, "queries" | "externalTargets">;

interface Result<Value> {
  readonly value: Value;
  readonly inputs: readonly Input[];
  readonly requests: Requests | undefined;
}

/** The position in the planning order at which no object is decided yet. */
export const BEFORE_ALL = -1;

/**
 * A `Selection` that is no longer read would collect stale keys without limit. It is dropped once
 * their count exceeds the number of manifests plus members by more than this.
 */
const STALE_KEYS_MAX = 1_000;

/**
 * The plan context over the planner's retained state. It hides the plans at and after the current position, so an object sees
 * exactly what it would see in a full plan.
 */
export class TrackedContext implements PlanContext {
  readonly snapshot: Snapshot;
  readonly states: PlanContext["states"];
  readonly decided: PlanContext["decided"];
  readonly edgesFrom: PlanContext["edgesFrom"];
  readonly #log: ReadLog;
  readonly #entries: Entries;
  readonly #snapshot: TrackedSnapshot;
  #position = BEFORE_ALL;
  #requests: Requests | undefined;
  #gatedEdges: readonly Edge[] = [];
  #edgesFrom: PlanContext["edgesFrom"] = new Map();
  readonly #selections = new Map<Selector<unknown>, Selection<unknown>>();
  readonly #groups = new Map<PlanClassifier, PlanGroups>();
  readonly #reusableResults = new Map<
    object,
    { readonly inputs: readonly unknown[]; readonly value: unknown }
  >();
  #oncePerPlanResults = new Map<(context: PlanContext) => unknown, Result<unknown>>();

  constructor(snapshot: TrackedSnapshot, entries: Entries, log: ReadLog) {
    this.snapshot = snapshot.view;
    this.#snapshot = snapshot;
    this.#entries = entries;
    this.#log = log;
    this.states = new TrackedMap(
      log,
      (key) => {
        const entry = entries.get(key);
        return entry !== undefined && entry.rank <= this.#position
          ? entry.stateWithRestarts
          : entry?.stateWithHooks;
      },
      () => entries.inManifestOrder.map(({ key }) => key),
    );
    this.decided = new TrackedMap(
      log,
      (key) => {
        const entry = entries.get(key);
        return entry !== undefined && entry.rank < this.#position ? entry.plan : undefined;
      },
      () => entries.inPlanningOrder.map(({ key }) => key),
    );
    this.edgesFrom = new TrackedMap(
      log,
      (key) => this.#edgesFrom.get(key),
      () => this.#edgesFrom.keys(),
    );
  }

  get queries(): PlanContext["queries"] {
    return this.#ensureRequests().queries;
  }

  get externalTargets(): PlanContext["externalTargets"] {
    return this.#ensureRequests().externalTargets;
  }

  get gatedEdges(): readonly Edge[] {
    this.#log.recordRead(ALL_EDGES);
    return this.#gatedEdges;
  }

  select<Value>(selector: Selector<Value>): ReadonlyMap<ObjectKey, Value> {
    this.#log.recordRead(UNTRACKED);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- stored under the function that made its values
    const selection = (this.#selections.get(selector) ??
      new Selection(this.#allKeys())) as Selection<Value>;
    this.#selections.set(selector, selection);
    return this.run(BEFORE_ALL, undefined, () =>
      selection.read(this.#log, (key) => selector(key, this)),
    ).value;
  }

  findPlans(classify: PlanClassifier, beforeWave = Infinity): readonly ObjectPlan[] {
    this.#log.recordRead(UNTRACKED);
    const groups =
      this.#groups.get(classify) ??
      new PlanGroups(
        classify,
        { graph: this.snapshot.desired.graph },
        this.#entries.inPlanningOrder,
      );
    this.#groups.set(classify, groups);
    const visible = groups.find(beforeWave).filter(({ rank }) => rank < this.#position);
    return visible.toSorted(byRank).flatMap(({ plan }) => plan ?? []);
  }

  computeOncePerPlan<Value>(compute: (context: PlanContext) => Value): Value {
    this.#log.recordRead(compute);
    const { value, requests } = this.#getOncePerPlanResult(compute);
    if (requests !== undefined) this.addRequests(requests);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- stored under the function that made it
    return value as Value;
  }

  reuse<Value>(cacheKey: object, inputs: readonly unknown[], compute: () => Value): Value {
    const cached = this.#reusableResults.get(cacheKey);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each cache key is used for one type of value
    if (cached !== undefined && haveSameItems(cached.inputs, inputs)) return cached.value as Value;
    const value = compute();
    this.#reusableResults.set(cacheKey, { inputs, value });
    return value;
  }

  /**
   * Runs `compute` for the object `key` at a position in the planning order, and records what it reads.
   * Without a key, no reads are recorded, so the caller must rerun it for every plan.
   */
  run<Value>(position: number, key: string | undefined, compute: () => Value): Result<Value> {
    const outerPosition = this.#position;
    const outerRequests = this.#requests;
    this.#position = position;
    this.#requests = undefined;
    const { value, inputs } = this.#log.record(key, compute);
    const result = { value, inputs, requests: this.#requests };
    this.#position = outerPosition;
    this.#requests = outerRequests;
    return result;
  }

  /** Adds the queries and external targets of an earlier computation to those of the running one. */
  addRequests({ queries, externalTargets }: Requests): void {
    for (const [key, query] of queries) this.queries.set(key, query);
    for (const [key, target] of externalTargets) this.externalTargets.set(key, target);
  }

  /**
   * Replaces the gated edges.
   * @returns The dependents whose edges changed.
   */
  setEdges(edges: readonly Edge[]): readonly ObjectKey[] {
    const isSame = dequal(edges, this.#gatedEdges);
    this.#gatedEdges = edges;
    if (isSame) return [];
    const previousEdges = this.#edgesFrom;
    this.#edgesFrom = Map.groupBy(edges, (edge) => objectKey(edge.dependent));
    return findDifferentKeys(previousEdges, this.#edgesFrom);
  }

  /** Recomputes the `computeOncePerPlan` results that are in use, and returns those that changed. */
  refreshOncePerPlanResults(isUsed: (input: Input) => boolean): readonly Input[] {
    const previousResults = this.#oncePerPlanResults;
    this.#oncePerPlanResults = new Map();
    return [...previousResults].flatMap(([compute, cached]) => {
      if (!isUsed(compute)) return [];
      const { value, requests } = this.#getOncePerPlanResult(compute);
      return dequal(cached.value, value) && dequal(cached.requests, requests) ? [] : [compute];
    });
  }

  invalidateObject(key: ObjectKey): void {
    const staleMax =
      this.#entries.inManifestOrder.length + this.#snapshot.raw.members.size + STALE_KEYS_MAX;
    for (const [selector, selection] of this.#selections) {
      selection.invalidate(key);
      if (selection.staleCount > staleMax) this.#selections.delete(selector);
    }
  }

  regroupPlan(entry: Entry, previousPlan: ObjectPlan | undefined): void {
    for (const groups of this.#groups.values()) groups.move(entry, previousPlan);
  }

  resetForRevision(hasSameGraph: boolean): void {
    if (!hasSameGraph) this.#groups.clear();
    this.#reusableResults.clear();
  }

  #getOncePerPlanResult(compute: (context: PlanContext) => unknown): Result<unknown> {
    const result =
      this.#oncePerPlanResults.get(compute) ?? this.run(BEFORE_ALL, undefined, () => compute(this));
    this.#oncePerPlanResults.set(compute, result);
    return result;
  }

  #ensureRequests(): Requests {
    this.#requests ??= { queries: new Map(), externalTargets: new Map() };
    return this.#requests;
  }

  #allKeys(): Set<ObjectKey> {
    const { observations, members, history } = this.#snapshot.raw;
    return new Set([
      ...this.#entries.inManifestOrder.map(({ key }) => key),
      ...observations.keys(),
      ...members,
      ...history.keys(),
    ]);
  }
}

/** The input that stands for the list of all gated edges. */
export const ALL_EDGES: Input = "edges";

/**
 * The values that a selector finds among all objects. The selector runs again only for objects that
 * changed.
 */
class Selection<Value> {
  readonly #values = new Map<ObjectKey, Value>();
  #stale: Set<ObjectKey>;
  #sorted: ReadonlyMap<ObjectKey, Value> | undefined;

  constructor(keys: Set<ObjectKey>) {
    this.#stale = keys;
  }

  get staleCount(): number {
    return this.#stale.size;
  }

  invalidate(key: ObjectKey): void {
    this.#stale.add(key);
  }

  read(log: ReadLog, select: (key: ObjectKey) => Value | undefined): ReadonlyMap<ObjectKey, Value> {
    const stale = this.#stale;
    if (stale.size > 0) this.#stale = new Set();
    for (const key of stale) {
      const { value, inputs } = log.record(key, () => select(key));
      // Only a change of the object itself invalidates its value, so a selector that read any other
      // input runs again every time.
      if (inputs.length > 0) this.#stale.add(key);
      if (dequal(value, this.#values.get(key))) continue;
      setOrDelete(this.#values, key, value);
      this.#sorted = undefined;
    }
    this.#sorted ??= new Map([...this.#values].toSorted(([a], [b]) => compareText(a, b)));
    return this.#sorted;
  }
}

/** The planned objects, grouped by a classifier. */
class PlanGroups {
  readonly #groups = new Map<number | true, Set<Entry>>();
  readonly #classify: PlanClassifier;
  readonly #desired: Pick<DesiredState, "graph">;

  constructor(
    classify: PlanClassifier,
    desired: Pick<DesiredState, "graph">,
    entries: readonly Entry[],
  ) {
    this.#classify = classify;
    this.#desired = desired;
    for (const entry of entries) this.move(entry, undefined);
  }

  move(entry: Entry, previousPlan: ObjectPlan | undefined): void {
    this.#groupOf(previousPlan)?.delete(entry);
    this.#groupOf(entry.plan)?.add(entry);
  }

  find(beforeWave: number): readonly Entry[] {
    // The group `true` has no sync wave. It converts to 1, which is below the default `Infinity`.
    return [...this.#groups].flatMap(([group, entries]) =>
      Number(group) < beforeWave ? Array.from(entries) : [],
    );
  }

  #groupOf(plan: ObjectPlan | undefined): Set<Entry> | undefined {
    const groupKey = plan !== undefined && this.#classify(plan, this.#desired);
    if (groupKey === false) return undefined;
    const group = this.#groups.get(groupKey) ?? new Set();
    this.#groups.set(groupKey, group);
    return group;
  }
}
