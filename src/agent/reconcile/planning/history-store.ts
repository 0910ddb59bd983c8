import type { ObjectFights } from "../../../core/drift/fights/fight.ts";
import { UNKNOWN_DIGEST } from "../../../core/manifests/inputs/render-digest.ts";
import { setOrDelete } from "../../../core/model/base/collections.ts";
import { haveSameItems } from "../../../core/model/base/memoize.ts";
import { parseTime } from "../../../core/model/base/time.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { Observation } from "../../../core/model/object/observation.ts";
import { readPodChanges, renderPodChanges } from "../../../core/plan/calls/stored.ts";
import { renderImageHistories } from "../../../core/plan/images/stored.ts";
import type { Plan } from "../../../core/plan/model/plan.ts";
import {
  NO_HISTORY,
  type ObjectHistory,
  type Snapshot,
} from "../../../core/plan/model/snapshot.ts";
import { restoreProgress } from "../../../core/plan/result/standstill.ts";
import { listProving } from "../../../core/release/judgement/workloads.ts";
import { restoreCrashLog } from "../../../core/rollout/crashes/streak.ts";
import { parseHookState } from "../../../core/rollout/hooks/state.ts";
import { renderReads, restoreReads } from "../../../core/rollout/restart/stored-reads.ts";
import type { ImageHistory } from "../../../core/rollout/versions/image-history.ts";
import type { StoredState } from "../../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../../core/state/records/rollout-history.ts";
import { readFights, renderFights } from "../../../core/state/records/stored-fights.ts";
import type { PodChange } from "../../../core/state/status/pod-change.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { isAwaitingApply } from "../../../core/state/status/status-predicates.ts";

/** The planner's history of each object, and the part of it that the state ConfigMap stores. */
export class ObjectHistoryStore {
  readonly #onChange: (key: ObjectKey) => void;
  readonly #entries = new Map<ObjectKey, ObjectHistory>();
  /**
   * The few entries with a fight, restarts, a finished Job (`ended`) or a rejected write (`refused`).
   * `fights.whole` and `restarts.whole` are the counters for the object as a whole.
   */
  readonly #nonTrivialEntries = new Map<ObjectKey, ObjectHistory>();
  /** The objects that the last leader may have changed after it last stored its status. */
  readonly #possiblyChanged = new Set<string>();
  readonly #images = new Map<ObjectKey, ImageHistory>();
  readonly #podChanges = new Map<ObjectKey, PodChange>();
  readonly #reads = new Map<ObjectKey, NonNullable<ObjectHistory["sourceReads"]>>();
  /** `undefined` after a change of `#reads`. */
  #renderedReads: Pick<StoredState, "reads"> | undefined;
  #plannedAtMs = 0;
  #followed: Pick<Snapshot, "desired" | "earlierCalls"> | undefined;

  constructor(onChange: (key: ObjectKey) => void) {
    this.#onChange = onChange;
  }

  get entries(): ReadonlyMap<ObjectKey, ObjectHistory> {
    return this.#entries;
  }

  get fights(): ReadonlyMap<ObjectKey, ObjectFights> {
    return this.#collect(({ fights }) => fights.whole && fights);
  }

  get endedJobs(): StoredState["endedJobs"] {
    return this.#collect(({ ended }) => ended);
  }

  get undoneJobs(): StoredState["undoneJobs"] {
    return this.#collect(({ undone }) => undone);
  }

  get retryTimesMs(): Iterable<number> {
    return this.#collect(({ refused }) => refused?.retryAtMs).values();
  }

  /** The fights and restarts to store. A workload that restarted only once is left out. */
  get fightsToStore(): Pick<StoredState, "fights" | "restarts"> {
    const repeatedRestarts = this.#collect(({ restarts }) =>
      (restarts.whole?.count ?? 0) > 1 ? restarts : undefined,
    );
    return { fights: renderFights(this.fights), restarts: renderFights(repeatedRestarts) };
  }

  /** The histories of images, with what the plan adds. `undefined` if there are none. */
  imagesToStore({ active }: Plan): string | undefined {
    const histories = withPlanned(this.#images, active, ({ images }) => images);
    return histories.size === 0 ? undefined : renderImageHistories(histories);
  }

  /** The unfinished changes of pods, with what the plan adds. `undefined` if there are none. */
  podChangesToStore(plan?: Plan): string | undefined {
    const changes = withPlanned(this.#podChanges, plan?.active ?? [], ({ podChange }) => podChange);
    return changes.size === 0 ? undefined : renderPodChanges(changes);
  }

  get readsToStore(): Pick<StoredState, "reads"> {
    this.#renderedReads ??= { reads: renderReads(this.#reads) };
    return this.#renderedReads;
  }

  /**
   * Whether a rejected write still waits for an early retry, which `attempts === 0` marks. A write
   * is retried early when a prune may have freed its port, name or quota, or an admission webhook
   * has just begun to fail or may have been repaired.
   */
  get hasPendingEarlyRetry(): boolean {
    return [...this.#nonTrivialEntries.values()].some(
      ({ refused }) => refused?.attempts === 0 && refused.retryAtMs > this.#plannedAtMs,
    );
  }

  /** Ends the backoff of each rejected write, because another stack has freed what it may need. */
  endBackoffs(): void {
    for (const [key, entry] of this.#nonTrivialEntries) {
      const { refused } = entry;
      if (refused === undefined) continue;
      this.set(key, { ...entry, refused: { ...refused, attempts: 0, retryAtMs: 0 } });
    }
  }

  /** The desired state to plan, with the inferred edges of the one before its last change. */
  follow(desired: Snapshot["desired"]): Pick<Snapshot, "desired" | "earlierCalls"> {
    const { desired: last, earlierCalls } = this.#followed ?? {};
    const isSame = last === undefined || haveSameItems(desired.manifests, last.manifests);
    this.#followed = { desired, earlierCalls: isSame ? earlierCalls : last.graph.calls.edges };
    return this.#followed;
  }

  /** Records when the last plan was made. Retries that were due by then have been attempted. */
  markPlanned(atMs: number): void {
    this.#plannedAtMs = atMs;
  }

  set(key: ObjectKey, entry: ObjectHistory | undefined): void {
    if (!setOrDelete(this.#entries, key, entry)) return;
    const nonTrivialPart =
      entry && (entry.fights.whole ?? entry.restarts.whole ?? entry.ended ?? entry.refused);
    setOrDelete(this.#nonTrivialEntries, key, nonTrivialPart && entry);
    setOrDelete(this.#images, key, entry?.images);
    setOrDelete(this.#podChanges, key, entry?.podChange);
    if (setOrDelete(this.#reads, key, entry?.sourceReads)) this.#renderedReads = undefined;
    this.#onChange(key);
  }

  /** Restores the history that an earlier run or another leader stored, last at `storedAtMs`. */
  restore(status: StackStatus | undefined, stored: StoredState, storedAtMs?: number): void {
    if (status !== undefined) {
      const [newest] = parseRollouts(stored.rollouts);
      const proving = listProving(newest);
      const seenAtMs = findSeenTime(status, storedAtMs);
      if (newest?.outcome === "in-progress" && !awaitsPreHooks(stored)) {
        for (const id of listPossiblyChanged(status, stored.revision)) {
          this.#possiblyChanged.add(id);
        }
      }
      for (const object of status.objects) {
        this.#update(object.id, {
          appliedRevision: object.appliedRevision,
          appliedDigest: object.appliedDigest,
          ownMode: ownModeOf(object),
          unappliedMark: object.unappliedMark,
          crashes: crashLogOf(object, seenAtMs, proving.includes(object.id)),
          outage: object.outage,
          progress: restoreProgress(object.standstill),
        });
      }
      for (const { id, mode, unappliedMark, unproven } of status.orphans) {
        if (unproven !== true) this.#update(id, { ownMode: mode, unappliedMark });
      }
    }
    this.#restoreKeys(stored);
  }

  /** The parts of the history that have a key of their own in the state. */
  #restoreKeys(stored: StoredState): void {
    for (const [id, ended] of stored.endedJobs) this.#update(id, { ended });
    for (const [id, undone] of stored.undoneJobs) this.#update(id, { undone });
    for (const [id, sourceReads] of restoreReads(stored.reads ?? "")) {
      this.#update(id, { sourceReads });
    }
    for (const [id, podChange] of readPodChanges(stored.podChanges ?? "")) {
      this.#update(id, { podChange });
    }
    for (const part of ["fights", "restarts"] as const) {
      for (const [id, each] of readFights(stored[part])) this.#update(id, { [part]: each });
    }
  }

  restoreImages(histories: ReadonlyMap<string, ImageHistory>): void {
    for (const [id, images] of histories) this.#update(id, { images });
  }

  /** Adds the Job outcomes that other stacks recorded, unless this stack has its own outcome for the Job. */
  mergeEndedJobs(endedJobs: StoredState["endedJobs"]): void {
    if (endedJobs.size === 0) return;
    const ownJobs = this.endedJobs;
    for (const [id, ended] of endedJobs) if (!ownJobs.has(id)) this.#update(id, { ended });
  }

  /**
   * Forgets the objects that were handed to another tool, so that neither the hand-over nor its writes are drift.
   * @returns whether there were any.
   */
  forgetReleased({ members, observations }: Pick<Snapshot, "members" | "observations">): boolean {
    const released = [...this.#entries].filter(
      ([key, { appliedRevision }]) =>
        appliedRevision !== "" && observations.get(key)?.kind === "present" && !members.has(key),
    );
    for (const [key] of released) this.set(key, undefined);
    return released.length > 0;
  }

  /** For a stale state: gives each missing object a digest that matches no manifest, so it counts as changed. */
  distrustMissing(findLive: (key: ObjectKey) => object | undefined): void {
    const missing = [...this.#entries.keys()].filter((key) => findLive(key) === undefined);
    for (const key of missing) this.#update(key, { appliedDigest: UNKNOWN_DIGEST });
  }

  /**
   * Does the same, at their first read, for the objects that the last leader may have changed. A missing one
   * cannot show which manifest it last had, and must not be recreated from an older commit.
   */
  distrustMissingOfRollout(observations: ReadonlyMap<string, Observation>): void {
    for (const id of this.#possiblyChanged) {
      const kind = observations.get(id)?.kind ?? "unreadable";
      if (kind === "unreadable") continue;
      this.#possiblyChanged.delete(id);
      if (kind !== "present") this.#update(id, { appliedDigest: UNKNOWN_DIGEST });
    }
  }

  #update(id: string, change: Partial<ObjectHistory>): void {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a stored key; an invalid one is never looked up
    const key = id as ObjectKey;
    this.set(key, { ...(this.#entries.get(key) ?? NO_HISTORY), ...change });
  }

  #collect<Value>(
    valueOf: (entry: ObjectHistory) => Value | undefined,
  ): ReadonlyMap<ObjectKey, Value> {
    const values = new Map<ObjectKey, Value>();
    for (const [key, entry] of this.#nonTrivialEntries) setOrDelete(values, key, valueOf(entry));
    return values;
  }
}

function withPlanned<Value>(
  values: ReadonlyMap<ObjectKey, Value>,
  plans: Plan["active"],
  valueOf: (history: ObjectHistory) => Value | undefined,
): ReadonlyMap<ObjectKey, Value> {
  const result = new Map(values);
  for (const { ref, nextHistory } of plans) {
    setOrDelete(result, objectKey(ref.id), valueOf(nextHistory));
  }
  return result;
}

/** Nothing else is written while pre-hooks run, and what they delete must be restored if they fail. */
function awaitsPreHooks({ hooks }: StoredState): boolean {
  const pause = parseHookState(hooks)?.pause;
  return pause !== undefined && pause.stage !== "apply";
}

/** A leader that cannot read the cluster stores the objects as it saw them last. */
function findSeenTime({ notEnforcing }: StackStatus, storedAtMs?: number): number | undefined {
  return parseTime(notEnforcing?.lastSeenAt ?? "") ?? storedAtMs;
}

/** @param isProving Its pods were ready, and it only waited for `stableFor`. */
function crashLogOf(
  { crashes, disruptions, outage, phase }: StackStatus["objects"][number],
  atMs: number | undefined,
  isProving: boolean,
): ObjectHistory["crashes"] {
  const restarts =
    disruptions?.restarts ?? (isProving || outage?.symptom === "unready" ? undefined : 0);
  const wasReady =
    (phase === "Ready" || isProving || outage?.symptom === "unready") && atMs !== undefined;
  return restoreCrashLog(crashes, wasReady ? { atMs, restarts } : undefined);
}

/**
 * The mode from the object's own annotation. It is unknown if the stack is off, because the status
 * then hides the objects' modes.
 */
function ownModeOf({ mode, modeFrom }: StackStatus["objects"][number]): ObjectHistory["ownMode"] {
  if (modeFrom === "stack" && mode === "off") return undefined;
  return modeFrom === "object" ? mode : "none";
}

/**
 * The ids of the applied objects that a rollout may have changed since this status was stored. The state's commit is
 * stored before the first write, but the status only after the writes.
 */
function listPossiblyChanged(status: StackStatus, recordedCommit: string): readonly string[] {
  const predatesRollout = status.revision !== recordedCommit;
  return status.objects
    .filter(({ appliedRevision }) => appliedRevision !== "")
    .filter((each) => (predatesRollout ? each.phase !== "Done" : isAwaitingApply(each)))
    .map(({ id }) => id);
}
