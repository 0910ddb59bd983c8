import { dequal } from "dequal";
import type { Manifest } from "../../manifests/manifest.ts";
import { Index, setMembership } from "../../model/base/collections.ts";
import { findDifferingIndexes } from "../../model/base/memoize.ts";
import { compareText } from "../../model/base/text.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { type DesiredState } from "../../revisions/desired-state.ts";
import type { Graph } from "../../rollout/graph/model/edge.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { ObjectPlan } from "../model/plan.ts";
import { manifestAtKey, type Snapshot } from "../model/snapshot.ts";
import { subjectOf } from "./reads.ts";

/** What the planner keeps between plans about one object in Git. */
export interface Entry {
  readonly key: ObjectKey;
  manifest: Manifest;
  tier: number;
  /** Position in planning order. */
  rank: number;
  /** The manifest that the live object was applied from, kept after a newer revision arrived. */
  retainedManifest: { readonly revision: string; readonly manifest: Manifest } | undefined;
  /** The state as built from the snapshot. */
  initialState: ObjectState | undefined;
  /** `initialState`, plus the progress of a hook. */
  stateWithHooks: ObjectState | undefined;
  /** `stateWithHooks`, plus restarts. Objects earlier in planning order do not see it. */
  stateWithRestarts: ObjectState | undefined;
  plan: ObjectPlan | undefined;
}

export function byRank(a: Entry, b: Entry): number {
  return a.rank - b.rank;
}

/** The objects of the active revision. */
export class Entries {
  readonly #byKey = new Map<string, Entry>();
  /** By the revision that the live object was applied from. */
  readonly #byAppliedRevision = new Index<Entry>();
  /** Objects with a pending change, or without a known last applied state. */
  readonly #pending = new Set<Entry>();
  #inManifestOrder: readonly Entry[] = [];
  #inPlanningOrder: readonly Entry[] = [];

  get inManifestOrder(): readonly Entry[] {
    return this.#inManifestOrder;
  }

  /** Targets before their dependents. The array is replaced when the order changes. */
  get inPlanningOrder(): readonly Entry[] {
    return this.#inPlanningOrder;
  }

  get(key: string): Entry | undefined {
    return this.#byKey.get(key);
  }

  /**
   * Stores an object's state and updates the indexes. The state is `undefined` if Git no longer has
   * the object.
   */
  setInitialState(entry: Entry, state: ObjectState | undefined): void {
    const oldRevision = appliedRevisionOf(entry.initialState);
    const newRevision = appliedRevisionOf(state);
    if (oldRevision !== undefined && oldRevision !== newRevision) {
      this.#byAppliedRevision.delete(oldRevision, entry);
    }
    if (newRevision !== undefined) this.#byAppliedRevision.add(newRevision, entry);
    setMembership(
      this.#pending,
      entry,
      state !== undefined && (newRevision === undefined || state.isPending),
    );
    entry.initialState = state;
  }

  /**
   * Looks up the retained manifest of a previously active revision, which saves a checkout of that
   * revision.
   */
  findRetainedManifest(earlierManifestKey: string): Manifest | undefined {
    const entry = this.#byKey.get(subjectOf(earlierManifestKey) ?? "");
    if (entry?.retainedManifest === undefined) return undefined;
    return manifestAtKey(entry.key, entry.retainedManifest.revision) === earlierManifestKey
      ? entry.retainedManifest.manifest
      : undefined;
  }

  /**
   * Switches the entries to the snapshot's revision. `changed` holds the keys to plan again, including those
   * of `removed`.
   */
  activate(
    snapshot: Snapshot,
    before: DesiredState | undefined,
  ): { readonly changed: readonly ObjectKey[]; readonly removed: readonly Entry[] } {
    const { manifests, graph } = snapshot.desired;
    const changed =
      before === undefined ? [] : this.#findAffectedByRevisionChange(before, snapshot);
    let hasNewTier = false;
    const inManifestOrder = this.#inManifestOrder.slice(0, manifests.length);
    for (const index of graph === before?.graph
      ? findDifferingIndexes(before.manifests, manifests)
      : manifests.keys()) {
      const [previousEntry, manifest] = [inManifestOrder[index], manifests[index]];
      if (manifest === undefined) break;
      const entry =
        previousEntry?.manifest === manifest ? previousEntry : this.#findOrCreate(manifest);
      const tier = graph.tiers.get(entry.key) ?? 0;
      if (tier !== entry.tier || !dequal(entry.manifest, manifest)) changed.push(entry.key);
      hasNewTier ||= tier !== entry.tier;
      entry.tier = tier;
      entry.manifest = manifest;
      inManifestOrder[index] = entry;
    }
    const removed =
      hasNewTier || findDifferingIndexes(inManifestOrder, this.#inManifestOrder).length > 0
        ? this.#reorder(inManifestOrder)
        : [];
    return { changed: [...changed, ...removed.map(({ key }) => key)], removed };
  }

  #findOrCreate(manifest: Manifest): Entry {
    const key = objectKey(manifest.id);
    const entry = this.#byKey.get(key) ?? {
      key,
      manifest,
      tier: -1,
      rank: -1,
      retainedManifest: undefined,
      initialState: undefined,
      stateWithHooks: undefined,
      stateWithRestarts: undefined,
      plan: undefined,
    };
    this.#byKey.set(key, entry);
    return entry;
  }

  /** Sets the new planning order. @returns The entries that Git no longer has. */
  #reorder(inManifestOrder: readonly Entry[]): readonly Entry[] {
    for (const entry of this.#inManifestOrder) entry.rank = -1;
    this.#inPlanningOrder = inManifestOrder.toSorted(
      (a, b) => a.tier - b.tier || compareText(a.key, b.key),
    );
    for (const [rank, entry] of this.#inPlanningOrder.entries()) entry.rank = rank;
    const removed = this.#inManifestOrder.filter(({ rank }) => rank < 0);
    for (const entry of removed) {
      this.#byKey.delete(entry.key);
      this.setInitialState(entry, undefined);
    }
    this.#inManifestOrder = inManifestOrder;
    return removed;
  }

  /**
   * Retains the manifests of the objects that were applied from the previous revision.
   * @returns The objects that the new revision affects even if their manifests are the same.
   */
  #findAffectedByRevisionChange(before: DesiredState, snapshot: Snapshot): ObjectKey[] {
    const { revision } = before;
    const changed = [...findGraphChanges(before.graph, snapshot.desired.graph)].flatMap(
      (key) => this.get(String(key))?.key ?? [],
    );
    for (const entry of this.#byAppliedRevision.get(revision)) {
      // A manifest with a digest depends on more than the commit.
      if (entry.manifest.digest === undefined) {
        entry.retainedManifest = { revision, manifest: entry.manifest };
      }
    }
    const nextRevision = snapshot.desired.revision;
    const appliedAtNextRevision =
      nextRevision === revision ? [] : this.#byAppliedRevision.get(nextRevision);
    return [...changed, ...[...this.#pending, ...appliedAtNextRevision].map(({ key }) => key)];
  }
}

function appliedRevisionOf(state: ObjectState | undefined): string | undefined {
  return state?.lastApplied.kind === "known" ? state.lastApplied.desired.revision : undefined;
}

/**
 * The keys whose entries differ between two graphs. Every top-level map and set except `tiers` is
 * compared, including any that is added later.
 */
function findGraphChanges(before: Graph, after: Graph): Set<unknown> {
  if (before === after) return new Set();
  const old = new Map<string, unknown>(Object.entries(before));
  const current = new Map<string, unknown>(Object.entries(after));
  const fields = Object.keys({ ...before, ...after }).filter((field) => field !== "tiers");
  return new Set(
    fields.flatMap((field) => findDifferentKeys(asMap(old.get(field)), asMap(current.get(field)))),
  );
}

function asMap(value: unknown): ReadonlyMap<unknown, unknown> {
  if (value instanceof Set) return new Map(value.entries());
  return value instanceof Map ? value : new Map();
}

export function findDifferentKeys<Key>(
  a: ReadonlyMap<Key, unknown>,
  b: ReadonlyMap<Key, unknown>,
): readonly Key[] {
  if (a === b) return [];
  return [
    ...[...a.keys()].filter((key) => !dequal(a.get(key), b.get(key))),
    ...[...b.keys()].filter((key) => !a.has(key)),
  ];
}
