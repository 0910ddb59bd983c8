import { dequal } from "dequal";
import type { ObjectKey } from "../../model/object/object-id.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { Plan, Query } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { DecisionTable } from "./decisions.ts";
import { Entries, type Entry } from "./entries.ts";
import { StateTable } from "./object-states.ts";
import { type Input, ReadLog, UNTRACKED } from "./reads.ts";
import { TrackedContext } from "./tracked-context.ts";
import { TrackedSnapshot } from "./tracked-snapshot.ts";

/** Everything that the planner retains between plans, and the logic that invalidates it. */
export class PlanState {
  readonly context: TrackedContext;
  readonly #entries = new Entries();
  readonly #snapshot: TrackedSnapshot;
  readonly #states: StateTable;
  readonly #decisions: DecisionTable;
  #desired: DesiredState | undefined;

  constructor(snapshot: Snapshot) {
    const log = new ReadLog();
    this.#snapshot = new TrackedSnapshot(snapshot, log, (key) =>
      this.#entries.findRetainedManifest(key),
    );
    this.context = new TrackedContext(this.#snapshot, this.#entries, log);
    this.#states = new StateTable(this.context, this.#entries);
    this.#decisions = new DecisionTable(this.context, this.#entries, this.#states);
  }

  get hookState(): string | undefined {
    return this.#states.hookState;
  }

  isOutdatedBy(snapshot: Snapshot): boolean {
    return this.#snapshot.isOutdatedBy(snapshot);
  }

  /**
   * Loads a snapshot: rebuilds the states of the affected objects, and marks their decisions as out
   * of date.
   */
  *observe(newSnapshot: Snapshot, changed: Iterable<ObjectKey>): Generator<void, void> {
    const previousDesired = this.#desired;
    const isSameDesired =
      previousDesired?.revision === newSnapshot.desired.revision &&
      dequal(previousDesired, newSnapshot.desired);
    const snapshot = {
      ...newSnapshot,
      desired: isSameDesired ? previousDesired : newSnapshot.desired,
    };
    const hasTimePassed = snapshot.nowMs !== this.#snapshot.raw.nowMs;
    const changedFields = this.#snapshot.update(snapshot);
    if (!isSameDesired) this.#activate(snapshot);
    if (hasTimePassed) {
      for (const entry of this.#decisions.findExpired(snapshot.nowMs)) this.#invalidate(entry);
    }
    for (const input of [UNTRACKED, ...changedFields]) this.#invalidateReaders(input);
    for (const key of changed) this.#invalidateKey(key);
    for (const input of yield* this.#states.update(snapshot)) {
      const entry = typeof input === "string" ? this.#entries.get(input) : undefined;
      if (entry !== undefined) this.#decisions.invalidate(entry);
      this.#decisions.invalidateReaders(input);
    }
  }

  /** The queries that must be answered before any object can be decided. */
  findStateQueries(): readonly Query[] {
    const { removalQueries } = this.#states;
    if (this.context.select(selectIfHasQueries).size === 0) return removalQueries;
    return [
      ...removalQueries,
      ...this.#entries.inManifestOrder.flatMap(
        ({ stateWithHooks }) => stateWithHooks?.queries ?? [],
      ),
    ];
  }

  decide(): Generator<void, void> {
    return this.#decisions.update();
  }

  readDecisions(): Pick<Plan, "objects" | "active"> {
    return this.#decisions.read();
  }

  #activate(snapshot: Snapshot): void {
    const { changed, removed } = this.#entries.activate(snapshot, this.#desired);
    this.context.resetForRevision(
      removed.length === 0 && snapshot.desired.graph === this.#desired?.graph,
    );
    this.#desired = snapshot.desired;
    for (const entry of removed) {
      this.#states.remove(entry);
      this.#decisions.remove(entry);
    }
    for (const key of changed) this.#invalidateKey(key);
    for (const entry of this.#decisions.active) this.#invalidate(entry);
  }

  #invalidateKey(key: ObjectKey): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#invalidate(entry);
    this.#invalidateReaders(key);
    this.context.invalidateObject(key);
  }

  #invalidate(entry: Entry): void {
    this.#states.invalidate(entry);
    this.#decisions.invalidate(entry);
  }

  #invalidateReaders(input: Input): void {
    this.#states.invalidateReaders(input);
    this.#decisions.invalidateReaders(input);
  }
}

function selectIfHasQueries(key: ObjectKey, { states }: PlanContext): true | undefined {
  return states.get(key)?.queries[0] === undefined ? undefined : true;
}
