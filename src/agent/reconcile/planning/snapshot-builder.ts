import { setOrDelete } from "../../../core/model/base/collections.ts";
import { resourceVersionOf } from "../../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../../core/model/object/object-id.ts";
import type { Observation } from "../../../core/model/object/observation.ts";
import {
  type DryRunCreateResult,
  type DryRunResult,
  type EarlierManifest,
  type FoundDependents,
  isPreflightKey,
  type ListedClaims,
  type ListedContents,
  type ListedPods,
  RECREATE_KEY_PREFIX,
  type Snapshot,
  type StackCheck,
} from "../../../core/plan/model/snapshot.ts";
import type { WarningEvent } from "../../../core/rollout/owned/warning-event.ts";
import type { RolloutStatus } from "../../../core/rollout/rollout-status.ts";
import type { ObservedState } from "../../cache/observed-state.ts";
import { SLOW_REASON } from "../../runtime/slow-requests.ts";
import type { QueryResult } from "./cluster-queries.ts";
import { ObjectHistoryStore } from "./history-store.ts";

/**
 * How long a rejected dry run is cached. Its cause, such as a policy, can go away without a watch
 * event.
 */
const REJECTION_TTL_MS = 60_000;

/** How long the warning Events of a stalled object are cached. */
const WARNING_TTL_MS = 300_000;

/** How long to wait before reading a commit again, if it is unusable (`lost`) or Git is down. */
const COMMIT_RETRY_MS = { lost: 60_000, unreachable: 5_000 } as const;

type KeyedParts = Pick<
  Snapshot,
  | "observations"
  | "rollouts"
  | "freshlyRead"
  | "confirmedSources"
  | "stackChecks"
  | "dependents"
  | "earlierManifests"
  | "dryRuns"
  | "dryRunCreates"
  | "versions"
  | "pods"
  | "claims"
  | "contents"
  | "warnings"
  | "history"
>;

/**
 * Builds the planner's input for each object from the cache and the query results, and records
 * which objects changed.
 */
export class SnapshotBuilder {
  /** When to read a commit again that was unreachable. No event says that Git is back. */
  commitRetryAtMs = 0;
  #changedKeys = new Set<ObjectKey>();
  readonly #markChanged = (key: ObjectKey): void => {
    this.#changedKeys.add(key);
  };
  readonly history = new ObjectHistoryStore(this.#markChanged);
  readonly #earlierManifests = new QueryResults<EarlierManifest>(this.#markChanged);
  /** A new dry run marks no object as changed, because the planner tracks which decisions have read it. */
  readonly #dryRuns = new QueryResults<DryRunResult>(() => undefined);
  readonly #dryRunCreates = new QueryResults<DryRunCreateResult>(this.#markChanged);
  readonly #readsAtVersion = new QueryResults<Observation>(this.#markChanged);
  readonly #warnings = new QueryResults<WarningEvent | null>(this.#markChanged);
  readonly #allResults = [
    this.#earlierManifests,
    this.#dryRuns,
    this.#dryRunCreates,
    this.#readsAtVersion,
    this.#warnings,
  ];
  readonly #dependents = new Map<ObjectKey, FoundDependents>();
  readonly #pods = new Map<string, ListedPods>();
  readonly #claims = new Map<string, ListedClaims>();
  readonly #contents = new Map<string, ListedContents>();
  readonly #stackChecks = new Map<ObjectKey, StackCheck>();
  readonly #observations = new Map<ObjectKey, Observation>();
  readonly #rolloutStatuses = new Map<ObjectKey, RolloutStatus>();
  readonly #freshlyRead = new Set<ObjectKey>();
  readonly #confirmedSources = new Set<ObjectKey>();
  #sources: ObservedState["sources"];
  /** Objects with a slow request. */
  readonly #slowKeys = new Set<ObjectKey>();
  /** Objects whose cached entry is overridden for this pass only. */
  readonly #overriddenKeys = new Set<ObjectKey>();

  get parts(): KeyedParts {
    return {
      observations: this.#observations,
      rollouts: this.#rolloutStatuses,
      freshlyRead: this.#freshlyRead,
      confirmedSources: this.#confirmedSources,
      stackChecks: this.#stackChecks,
      dependents: this.#dependents,
      earlierManifests: this.#earlierManifests.values,
      dryRuns: this.#dryRuns.values,
      dryRunCreates: this.#dryRunCreates.values,
      versions: this.#readsAtVersion.values,
      pods: this.#pods,
      claims: this.#claims,
      contents: this.#contents,
      warnings: this.#warnings.values,
      history: this.history.entries,
    };
  }

  get slowKeys(): ReadonlySet<ObjectKey> {
    return this.#slowKeys;
  }

  /**
   * Starts a pass, so that earlier reads no longer count as fresh. The results of an object with a
   * slow request do not expire, so that it makes progress even if each dry run is slow.
   */
  beginPass(observed: ObservedState, nowMs: number): void {
    this.#sources = observed.sources;
    for (const results of this.#allResults) results.expire(nowMs, this.#slowKeys);
    for (const key of [...this.#overriddenKeys, ...observed.changedKeys]) {
      setOrDelete(this.#observations, key, observed.observations.get(key));
      setOrDelete(this.#rolloutStatuses, key, observed.rollouts.get(key));
      const stackCheck = this.#stackChecks.get(key);
      if (stackCheck?.isFromThisPass === true) {
        this.#stackChecks.set(key, { ...stackCheck, isFromThisPass: false });
      }
      this.#changedKeys.add(key);
    }
    for (const perPassCollection of [
      this.#overriddenKeys,
      this.#freshlyRead,
      this.#confirmedSources,
      this.#slowKeys,
      this.#dependents,
      this.#pods,
      this.#claims,
      this.#contents,
    ]) {
      perPassCollection.clear();
    }
  }

  takeChangedKeys(): Set<ObjectKey> {
    const changed = this.#changedKeys;
    this.#changedKeys = new Set();
    return changed;
  }

  /**
   * Marks an object with a slow request as unreadable, so that it is not written and opens no gate.
   */
  markSlow(key: ObjectKey): void {
    this.#slowKeys.add(key);
    this.#observations.set(key, { kind: "unreadable", reason: SLOW_REASON });
    this.#rolloutStatuses.delete(key);
    this.#freshlyRead.add(key);
    this.#markOverridden(key);
  }

  /** Shows unread objects as absent, but only while `plan` runs. */
  async whileAbsent<Result>(
    keys: readonly ObjectKey[],
    plan: () => Promise<Result>,
  ): Promise<Result> {
    const show = (observation: Observation | undefined): void => {
      for (const key of keys) {
        setOrDelete(this.#observations, key, observation);
        this.#changedKeys.add(key);
      }
    };
    show({ kind: "absent" });
    return plan().finally(() => show(undefined));
  }

  /** Records the read of a Secret or ConfigMap if it only confirms the cache, and returns whether it does. */
  confirmSource(result: QueryResult): boolean {
    if (result.type !== "config-source") return false;
    const key = result.object;
    const { observation } = result.value;
    const member = this.#observations.get(key);
    const cached =
      this.#sources?.watched.get(key) ?? (member?.kind === "present" ? member.object : undefined);
    const read = observation.kind === "present" ? observation.object : undefined;
    if (!cached || !read || this.#sources?.read.has(key) === true) return false;
    if (resourceVersionOf(cached) !== resourceVersionOf(read)) return false;
    this.#confirmedSources.add(key);
    return true;
  }

  /** Adds a query result. An expiry of 0 keeps it for this pass only. */
  add(result: QueryResult, nowMs: number): void {
    const { object } = result;
    switch (result.type) {
      case "object":
        return this.#addRead(result);
      case "dependents":
        this.#dependents.set(object, result.value);
        break;
      case "other-stacks":
        this.#stackChecks.set(object, { atMs: nowMs, isFromThisPass: true });
        break;
      case "pods":
        this.#pods.set(result.key, result.value);
        break;
      case "claims":
        this.#claims.set(result.key, result.value);
        break;
      case "contents":
        this.#contents.set(result.key, result.value);
        break;
      case "config-source":
        break;
      case "warning":
        return this.#warnings.set(result, nowMs + WARNING_TTL_MS);
      case "at-version":
        return this.#addReadAtVersion(result);
      case "dry-run":
        return this.#dryRuns.set(
          result,
          isCacheableRejection(result) ? nowMs + REJECTION_TTL_MS : 0,
        );
      case "dry-run-create":
        return this.#dryRunCreates.set(result, isCacheableDryRunCreate(result) ? Infinity : 0);
      case "manifest-at":
        return this.#addEarlierManifest(result, nowMs);
    }
    this.#markOverridden(object);
  }

  #addReadAtVersion(result: Extract<QueryResult, { type: "at-version" }>): void {
    this.#readsAtVersion.set(result, result.value.kind === "unreadable" ? 0 : Infinity);
  }

  #addEarlierManifest(result: KeyedResult<EarlierManifest>, nowMs: number): void {
    const { value } = result;
    const untilMs = typeof value === "string" ? nowMs + COMMIT_RETRY_MS[value] : Infinity;
    if (value === "unreachable") this.commitRetryAtMs = untilMs;
    this.#earlierManifests.set(result, untilMs);
  }

  #addRead({ object, value, rollout }: Extract<QueryResult, { type: "object" }>): void {
    if (this.#slowKeys.has(object)) return;
    this.#observations.set(object, value);
    if (rollout !== undefined) this.#rolloutStatuses.set(object, rollout);
    this.#freshlyRead.add(object);
    this.#markOverridden(object);
  }

  /** Makes the planner repeat this pass's searches for dependents, and its reads of the matching objects. */
  expireReads(matches: (key: ObjectKey) => boolean): void {
    for (const key of this.#dependents.keys()) this.#changedKeys.add(key);
    this.#dependents.clear();
    for (const key of this.#freshlyRead) {
      if (this.#observations.get(key)?.kind === "unreadable" || !matches(key)) continue;
      const rollout = this.#rolloutStatuses.get(key);
      if (rollout !== undefined) this.#rolloutStatuses.set(key, { ...rollout, freshness: "cache" });
      this.#freshlyRead.delete(key);
      this.#changedKeys.add(key);
    }
  }

  /** Keeps the dry runs that found an object's drift. They are valid until the object changes. */
  keepDriftDryRuns(object: ObjectKey): void {
    this.#dryRuns.keep(object, (key, { kind }) => kind === "accepted" && !isPreflightKey(key));
  }

  /** Forgets which objects were looked up in other stacks. Each commit needs a new check. */
  forgetStackChecks(): void {
    for (const key of this.#stackChecks.keys()) this.#changedKeys.add(key);
    this.#stackChecks.clear();
  }

  forget(object: ObjectKey): void {
    for (const results of this.#allResults) results.forget(object);
  }

  #markOverridden(key: ObjectKey): void {
    this.#overriddenKeys.add(key);
    this.#changedKeys.add(key);
  }
}

/**
 * Whether a dry run is a rejection that should be cached. Temporary errors are not cached, and the
 * outcome of a preflight is stored in the object's history instead.
 */
function isCacheableRejection({ key, value }: KeyedResult<DryRunResult>): boolean {
  return value.kind === "refused" && value.error.retry !== "after-wait" && !isPreflightKey(key);
}

/** Whether to cache a dry-run create. A recreate needs a fresh one before it deletes anything. */
function isCacheableDryRunCreate({ key, value }: KeyedResult<DryRunCreateResult>): boolean {
  return (
    (value.kind === "created" || value.retry !== "after-wait") &&
    !key.startsWith(RECREATE_KEY_PREFIX)
  );
}

interface KeyedResult<Value> {
  readonly object: ObjectKey;
  readonly key: string;
  readonly value: Value;
}

/**
 * How many earlier results without an expiry an object keeps. The oldest is dropped first, and
 * queried again if needed.
 */
const PER_OBJECT_MAX = 4;

/** The results of one type of query. Each belongs to one object and has its own expiry. */
class QueryResults<Value> {
  readonly #onChange: (object: ObjectKey) => void;
  readonly #values = new Map<string, Value>();
  readonly #keysByObject = new Map<ObjectKey, readonly string[]>();
  readonly #expiring = new Map<string, { readonly object: ObjectKey; readonly untilMs: number }>();

  constructor(onChange: (object: ObjectKey) => void) {
    this.#onChange = onChange;
  }

  get values(): ReadonlyMap<string, Value> {
    return this.#values;
  }

  /** Stores a result. @param untilMs When it expires; 0 keeps it for this pass only. */
  set({ object, key, value }: KeyedResult<Value>, untilMs: number): void {
    const otherKeys = (this.#keysByObject.get(object) ?? []).filter((each) => each !== key);
    this.#keysByObject.set(object, otherKeys.concat(key));
    this.#values.set(key, value);
    setOrDelete(this.#expiring, key, untilMs === Infinity ? undefined : { object, untilMs });
    // The running pass may still need the results above the limit, so they expire only after it.
    const permanentKeys = otherKeys.filter((each) => !this.#expiring.has(each));
    for (const oldKey of permanentKeys.slice(0, -PER_OBJECT_MAX)) {
      this.#expiring.set(oldKey, { object, untilMs: 0 });
    }
    this.#onChange(object);
  }

  /** Removes the expiry of an object's matching results. */
  keep(object: ObjectKey, matches: (key: string, value: Value) => boolean): void {
    for (const key of (this.#keysByObject.get(object) ?? []).slice(-PER_OBJECT_MAX)) {
      const value = this.#values.get(key);
      if (value !== undefined && matches(key, value)) this.#expiring.delete(key);
    }
  }

  expire(nowMs: number, exemptObjects: ReadonlySet<ObjectKey>): void {
    for (const [key, { object, untilMs }] of this.#expiring) {
      if (untilMs <= nowMs && !exemptObjects.has(object)) this.#delete(object, key);
    }
  }

  forget(object: ObjectKey): void {
    for (const key of this.#keysByObject.get(object) ?? []) this.#delete(object, key);
  }

  #delete(object: ObjectKey, key: string): void {
    const otherKeys = (this.#keysByObject.get(object) ?? []).filter((each) => each !== key);
    setOrDelete(this.#keysByObject, object, otherKeys.length === 0 ? undefined : otherKeys);
    this.#values.delete(key);
    this.#expiring.delete(key);
    this.#onChange(object);
  }
}
