import { dequal } from "dequal";
import type { Manifest } from "../../manifests/manifest.ts";
import { memoize } from "../../model/base/memoize.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import type { OtherStack, OtherStackLists, Snapshot } from "../model/snapshot.ts";
import { findStatusWithHealthRule } from "../model/snapshot.ts";
import type { Input, ReadLog } from "./reads.ts";
import { TrackedMap, UNTRACKED } from "./reads.ts";

/**
 * The snapshot as planning rules see it: reads are logged, except those of `commonFields`. A field
 * that is in neither `commonFields` nor `#keyedFields` is compared by value between plans, so a new
 * field needs no change here.
 */
export class TrackedSnapshot {
  readonly view: Snapshot;
  #snapshot: Snapshot;
  readonly #log: ReadLog;
  /** Copies of the snapshot's fields that are not tracked by object key, taken when each was first read. */
  readonly #copies = new Map<keyof Snapshot, unknown>();
  /** Copies of the lists of other stacks, taken when each was first read. */
  readonly #otherStackCopies = new Map<keyof OtherStackLists, unknown>();
  /** The dry runs of the previous plan. Each is an input of its own, because few decisions read it. */
  #dryRuns: Snapshot["dryRuns"] = new Map();

  /**
   * @param findRetainedManifest Finds a manifest that the planner kept in memory from a previously
   * active revision. It is tried before the snapshot's `earlierManifests`.
   */
  constructor(
    snapshot: Snapshot,
    log: ReadLog,
    findRetainedManifest: (key: string) => Manifest | undefined,
  ) {
    this.#snapshot = snapshot;
    this.#log = log;
    const speciallyHandledFields = {
      ...commonFields(snapshot),
      ...this.#keyedFields(findRetainedManifest),
    };
    this.view = { ...snapshot, ...speciallyHandledFields };
    for (const field of fieldsOf(snapshot)) {
      if (!(field in speciallyHandledFields)) {
        Object.defineProperty(this.view, field, { get: () => this.#readField(field) });
      }
    }
  }

  /** The snapshot itself, whose reads are not logged. */
  get raw(): Snapshot {
    return this.#snapshot;
  }

  /**
   * Whether a full plan is needed: the clock went back, an ignore rule expired or a setting
   * changed.
   */
  isOutdatedBy(next: Snapshot): boolean {
    const { nowMs, rules } = this.#snapshot;
    return (
      next.nowMs < nowMs ||
      rules.ignore.some(({ untilMs = Infinity }) => nowMs < untilMs && untilMs <= next.nowMs) ||
      !dequal(settingsOf(this.#snapshot), settingsOf(next))
    );
  }

  /**
   * Switches to a new snapshot.
   * @returns The dry runs that changed, and the fields that changed since they were read, other than those
   * tracked by object key.
   */
  update(snapshot: Snapshot): readonly Input[] {
    this.#snapshot = snapshot;
    Object.assign(this.view, commonFields(snapshot));
    const changed = [...this.#copies.keys()].filter(
      (field) => !isSameValue(this.#copies.get(field), unkeyedPart(snapshot, field)),
    );
    for (const field of changed) this.#copies.delete(field);
    const changedLists = [...this.#otherStackCopies].flatMap(([list, copy]) =>
      dequal(copy, withoutLiveState(snapshot.otherStacks[list]())) ? [] : [list],
    );
    for (const list of changedLists) this.#otherStackCopies.delete(list);
    const lists = changedLists.map((list) => `otherStacks.${list}`);
    return [...changed, ...lists, ...this.#updateDryRuns(snapshot)];
  }

  #updateDryRuns({ dryRuns }: Snapshot): readonly Input[] {
    const previous = this.#dryRuns;
    const changed = [...previous.keys(), ...dryRuns.keys()].filter(
      (key) => previous.get(key) !== dryRuns.get(key),
    );
    if (changed.length > 0) this.#dryRuns = new Map(dryRuns);
    return changed;
  }

  #keyedFields(findRetainedManifest: (key: string) => Manifest | undefined): Partial<Snapshot> {
    return {
      observations: this.#trackedMap((snapshot) => snapshot.observations),
      deletedJobs: this.#trackedMap((snapshot) => snapshot.deletedJobs),
      edits: this.#trackedMap((snapshot) => snapshot.edits),
      stackChecks: this.#trackedMap((snapshot) => snapshot.stackChecks),
      dependents: this.#trackedMap((snapshot) => snapshot.dependents),
      dryRuns: new TrackedMap(
        this.#log,
        (key) => this.#snapshot.dryRuns.get(key),
        () => this.#snapshot.dryRuns.keys(),
        (key) => key,
      ),
      dryRunCreates: this.#trackedMap((snapshot) => snapshot.dryRunCreates),
      versions: this.#trackedMap((snapshot) => snapshot.versions),
      history: this.#trackedMap((snapshot) => snapshot.history),
      members: this.#trackedSet((snapshot) => snapshot.members),
      freshlyRead: this.#trackedSet((snapshot) => snapshot.freshlyRead),
      otherStacks: {
        all: () => this.#readOtherStacks("all"),
        referring: () => this.#readOtherStacks("referring"),
      },
      rollouts: new TrackedMap(
        this.#log,
        (key) => findStatusWithHealthRule(key, this.#snapshot),
        () => this.#snapshot.rollouts.keys(),
      ),
      earlierManifests: new TrackedMap(
        this.#log,
        (key) => findRetainedManifest(key) ?? this.#snapshot.earlierManifests.get(key),
        () => this.#snapshot.earlierManifests.keys(),
      ),
    };
  }

  #trackedMap<Key extends string, Value>(
    pick: (snapshot: Snapshot) => ReadonlyMap<Key, Value> | undefined,
  ): ReadonlyMap<Key, Value> {
    return new TrackedMap(
      this.#log,
      (key) => pick(this.#snapshot)?.get(key),
      () => pick(this.#snapshot)?.keys() ?? [],
    );
  }

  #trackedSet(pick: (snapshot: Snapshot) => ReadonlySet<ObjectKey>): ReadonlySet<ObjectKey> {
    const log = this.#log;
    const readWholeSet = (): ReadonlySet<ObjectKey> => {
      log.recordRead(UNTRACKED);
      return pick(this.#snapshot);
    };
    return {
      has: (key) => {
        log.recordRead(key);
        return pick(this.#snapshot).has(key);
      },
      get size(): number {
        return readWholeSet().size;
      },
      keys: () => readWholeSet().keys(),
      values: () => readWholeSet().values(),
      entries: () => readWholeSet().entries(),
      forEach: (visit) => readWholeSet().forEach(visit),
      [Symbol.iterator]: () => readWholeSet().values(),
      union: (other) => readWholeSet().union(other),
      intersection: (other) => readWholeSet().intersection(other),
      difference: (other) => readWholeSet().difference(other),
      symmetricDifference: (other) => readWholeSet().symmetricDifference(other),
      isSubsetOf: (other) => readWholeSet().isSubsetOf(other),
      isSupersetOf: (other) => readWholeSet().isSupersetOf(other),
      isDisjointFrom: (other) => readWholeSet().isDisjointFrom(other),
    };
  }

  #readField(field: keyof Snapshot): unknown {
    const snapshot = this.#snapshot;
    if (!this.#log.isRecording) return snapshot[field];
    this.#log.recordRead(field);
    if (!this.#copies.has(field)) {
      this.#copies.set(field, copyCollections(unkeyedPart(snapshot, field)));
    }
    return field === "sources" ? this.#trackedSources(snapshot) : snapshot[field];
  }

  #readOtherStacks(list: keyof OtherStackLists): readonly OtherStack[] {
    const otherStacks = this.#snapshot.otherStacks[list]();
    if (!this.#log.isRecording) return otherStacks;
    this.#log.recordRead(`otherStacks.${list}`);
    if (!this.#otherStackCopies.has(list)) {
      this.#otherStackCopies.set(list, withoutLiveState(otherStacks));
    }
    return this.#trackedOtherStacks(otherStacks);
  }

  /** `sources` (the Secrets and ConfigMaps that workloads use), with its maps tracked by object key. */
  readonly #trackedSources = memoize(
    ({ sources }: Snapshot): Snapshot["sources"] =>
      sources && {
        ...sources,
        watched: this.#trackedMap((snapshot) => snapshot.sources?.watched),
        read: this.#trackedMap((snapshot) => snapshot.sources?.read),
      },
  );

  readonly #trackedOtherStacks = memoize(
    (otherStacks: readonly OtherStack[]): readonly OtherStack[] => {
      const log = this.#log;
      return otherStacks.map(({ rollouts, pruneBlockersByOrphan, ...otherFields }) => ({
        ...otherFields,
        get rollouts(): OtherStack["rollouts"] {
          log.recordRead(UNTRACKED);
          return rollouts;
        },
        get pruneBlockersByOrphan(): OtherStack["pruneBlockersByOrphan"] {
          log.recordRead(UNTRACKED);
          return pruneBlockersByOrphan;
        },
      }));
    },
  );
}

/**
 * The fields whose reads are not logged, because every object reads them. Requeue times handle
 * changes of `nowMs`, and a new revision is compared object by object.
 */
function commonFields(snapshot: Snapshot): Partial<Snapshot> {
  const {
    nowMs,
    desired,
    rules,
    digest,
    memos,
    isSuspended = false,
    isRollback = false,
    upgrade,
  } = snapshot;
  return { nowMs, desired, rules, digest, memos, isSuspended, isRollback, upgrade };
}

function settingsOf(snapshot: Snapshot): readonly unknown[] {
  return [
    snapshot.rules,
    snapshot.digest,
    snapshot.isSuspended,
    snapshot.isRollback,
    snapshot.upgrade,
    new Set(fieldsOf(snapshot)),
  ];
}

function fieldsOf(snapshot: Snapshot): readonly (keyof Snapshot)[] {
  return Object.keys(snapshot).filter((field): field is keyof Snapshot => field in snapshot);
}

/** The part of a field that is compared by value, because it is not tracked by object key. */
function unkeyedPart(snapshot: Snapshot, field: keyof Snapshot): unknown {
  if (field === "sources") return { ...snapshot.sources, watched: undefined, read: undefined };
  return snapshot[field];
}

function withoutLiveState(otherStacks: readonly OtherStack[]): unknown {
  // Whatever reads `rollouts` or `pruneBlockersByOrphan` runs again for every plan (`UNTRACKED`), so
  // they need no comparison. A stack's `referring` holds some of the keys of its `rollouts`, and is
  // only read together with them.
  const omittedFields = {
    rollouts: undefined,
    referring: undefined,
    pruneBlockersByOrphan: undefined,
  };
  return otherStacks.map((each) => ({ ...each, ...omittedFields }));
}

/**
 * Copies maps, sets and arrays, which the caller may change in place. Their items are immutable.
 */
function copyCollections(value: unknown): unknown {
  if (value instanceof Map) return new Map(value);
  if (value instanceof Set) return new Set(value);
  if (Array.isArray(value)) return value.slice();
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, copyCollections(each)]),
  );
}

/**
 * Compares two field values. Class instances are compared by identity, because their private fields
 * are invisible.
 */
function isSameValue(a: unknown, b: unknown): boolean {
  if (a instanceof Map || a instanceof Set || Array.isArray(a)) return dequal(a, b);
  if (!isPlainObject(a) || !isPlainObject(b)) return a === b;
  return [...Object.keys(a), ...Object.keys(b)].every((name) => isSameValue(a[name], b[name]));
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value?.constructor === Object;
}
