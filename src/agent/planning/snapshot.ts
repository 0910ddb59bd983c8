import { put } from "../../core/base/collections.ts";
import type { ObjectKey } from "../../core/object/object-id.ts";
import type { Sighting } from "../../core/object/sighting.ts";
import {
  type DryRunAnswer,
  type EarlierManifest,
  type FoundDependents,
  type Hearing,
  isPreflightKey,
  type ListedPods,
  type Look,
  type ProbeAnswer,
  RECREATION,
} from "../../core/plan/model/look.ts";
import type { RolloutReading } from "../../core/rollout/reading.ts";
import type { Observed } from "../cache/cluster-cache.ts";
import { SLOW_REASON } from "../runtime/slow-requests.ts";
import type { QueryAnswer } from "./cluster-queries.ts";
import { Memory } from "./memory.ts";

/** A rejected dry run is repeated after this time, because its cause, such as a policy, can go away without an event. */
const REJECTED_MS = 60_000;

/** The Events of a stalled object are read again by the first pass after this time. */
const WARNING_MS = 300_000;

/** How long to wait before trying an unreadable commit again. */
const MISSING_MS = { lost: 60_000, unreachable: 5_000 } as const;

type KeyedParts = Pick<
  Look,
  | "sightings"
  | "readings"
  | "freshlySeen"
  | "heard"
  | "dependents"
  | "earlier"
  | "dryRuns"
  | "probes"
  | "versions"
  | "pods"
  | "warnings"
  | "memory"
>;

/**
 * Builds the planner's input for each object from the cache and the query results, and records
 * which objects changed.
 */
export class Snapshot {
  #changed = new Set<ObjectKey>();
  readonly #markChanged = (key: ObjectKey): void => {
    this.#changed.add(key);
  };
  readonly memory = new Memory(this.#markChanged);
  readonly #earlier = new Answers<EarlierManifest>(this.#markChanged);
  readonly #dryRuns = new Answers<DryRunAnswer>(this.#markChanged);
  readonly #probes = new Answers<ProbeAnswer>(this.#markChanged);
  readonly #versions = new Answers<Sighting>(this.#markChanged);
  readonly #warnings = new Answers<string>(this.#markChanged);
  readonly #answers = [this.#earlier, this.#dryRuns, this.#probes, this.#versions, this.#warnings];
  readonly #dependents = new Map<ObjectKey, FoundDependents>();
  readonly #pods = new Map<string, ListedPods>();
  readonly #heard = new Map<ObjectKey, Hearing>();
  readonly #sightings = new Map<ObjectKey, Sighting>();
  readonly #readings = new Map<ObjectKey, RolloutReading>();
  readonly #fresh = new Set<ObjectKey>();
  /** Objects with a slow request. */
  readonly #held = new Set<ObjectKey>();
  /** Objects with an entry that is valid for this pass only. */
  readonly #overlaid = new Set<ObjectKey>();

  get parts(): KeyedParts {
    return {
      sightings: this.#sightings,
      readings: this.#readings,
      freshlySeen: this.#fresh,
      heard: this.#heard,
      dependents: this.#dependents,
      earlier: this.#earlier.values,
      dryRuns: this.#dryRuns.values,
      probes: this.#probes.values,
      versions: this.#versions.values,
      pods: this.#pods,
      warnings: this.#warnings.values,
      memory: this.memory.entries,
    };
  }

  get held(): ReadonlySet<ObjectKey> {
    return this.#held;
  }

  /**
   * Starts a pass, so that earlier reads no longer count as fresh. A held object keeps its dry
   * runs, so that it makes progress even if each one is slow.
   */
  begin(observed: Observed, nowMs: number): void {
    for (const answers of this.#answers) answers.expire(nowMs, this.#held);
    for (const key of [...this.#overlaid, ...observed.changed]) {
      put(this.#sightings, key, observed.sightings.get(key));
      put(this.#readings, key, observed.readings.get(key));
      const heard = this.#heard.get(key);
      if (heard?.isNow === true) this.#heard.set(key, { ...heard, isNow: false });
      this.#changed.add(key);
    }
    for (const each of [this.#overlaid, this.#fresh, this.#held, this.#dependents, this.#pods]) {
      each.clear();
    }
  }

  takeChanged(): Set<ObjectKey> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /**
   * Marks an object with a slow request as unreadable, so that it is not written and opens no gate.
   */
  hold(key: ObjectKey): void {
    this.#held.add(key);
    this.#sightings.set(key, { kind: "unreadable", reason: SLOW_REASON });
    this.#readings.delete(key);
    this.#fresh.add(key);
    this.#overlay(key);
  }

  add(answer: QueryAnswer, nowMs: number): void {
    const { object } = answer;
    switch (answer.ask) {
      case "object":
        return this.#addRead(answer);
      case "dependents":
        this.#dependents.set(object, answer.value);
        break;
      case "siblings":
        this.#heard.set(object, { atMs: nowMs, isNow: true });
        break;
      case "pods":
        this.#pods.set(answer.key, answer.value);
        break;
      case "source":
        break;
      case "warning":
        return this.#warnings.set(answer, nowMs + WARNING_MS);
      case "at-version":
        return this.#versions.set(answer, answer.value.kind === "unreadable" ? 0 : Infinity);
      case "dry-run":
        return this.#dryRuns.set(answer, isLastingRejection(answer) ? nowMs + REJECTED_MS : 0);
      case "probe":
        return this.#probes.set(answer, isLastingProbe(answer) ? Infinity : 0);
      case "manifest-at":
        return this.#earlier.set(
          answer,
          typeof answer.value === "string" ? nowMs + MISSING_MS[answer.value] : Infinity,
        );
    }
    this.#overlay(object);
  }

  #addRead({ object, value, reading }: Extract<QueryAnswer, { ask: "object" }>): void {
    if (this.#held.has(object)) return;
    this.#sightings.set(object, value);
    if (reading !== undefined) this.#readings.set(object, reading);
    this.#fresh.add(object);
    this.#overlay(object);
  }

  /**
   * Keeps the dry runs of drift that is not reverted. They are valid until the object's next
   * version.
   */
  keepDriftAnswers(object: ObjectKey): void {
    this.#dryRuns.keep(object, (key, { kind }) => kind === "accepted" && !isPreflightKey(key));
  }

  /** The other stacks have to be checked again after each commit. */
  forgetSiblings(): void {
    for (const key of this.#heard.keys()) this.#changed.add(key);
    this.#heard.clear();
  }

  forget(object: ObjectKey): void {
    for (const answers of this.#answers) answers.forget(object);
  }

  #overlay(key: ObjectKey): void {
    this.#overlaid.add(key);
    this.#changed.add(key);
  }
}

/** An accepted dry run and a rejected preflight are stored in the object's history instead. */
function isLastingRejection({ key, value }: Answer<DryRunAnswer>): boolean {
  return value.kind === "refused" && value.refusal.retry !== "after-wait" && !isPreflightKey(key);
}

/** A probe that leads to a delete must be fresh. */
function isLastingProbe({ key, value }: Answer<ProbeAnswer>): boolean {
  return (value.kind === "clean" || value.retry !== "after-wait") && !key.startsWith(RECREATION);
}

interface Answer<Value> {
  readonly object: ObjectKey;
  readonly key: string;
  readonly value: Value;
}

/**
 * The most results that are kept for one object. The oldest is dropped first, and queried again if
 * needed.
 */
const PER_OBJECT_MAX = 4;

/** The results of one type of query. Each belongs to one object and has its own expiry. */
class Answers<Value> {
  readonly #onChange: (object: ObjectKey) => void;
  readonly #values = new Map<string, Value>();
  readonly #byObject = new Map<ObjectKey, readonly string[]>();
  readonly #expiring = new Map<string, { readonly object: ObjectKey; readonly untilMs: number }>();

  constructor(onChange: (object: ObjectKey) => void) {
    this.#onChange = onChange;
  }

  get values(): ReadonlyMap<string, Value> {
    return this.#values;
  }

  /** @param untilMs 0 for this pass only. */
  set({ object, key, value }: Answer<Value>, untilMs: number): void {
    const others = (this.#byObject.get(object) ?? []).filter((each) => each !== key);
    this.#byObject.set(object, others.concat(key));
    this.#values.set(key, value);
    put(this.#expiring, key, untilMs === Infinity ? undefined : { object, untilMs });
    // The running pass may still need the results above the limit, so they expire only after it.
    const lasting = others.filter((each) => !this.#expiring.has(each));
    for (const old of lasting.slice(0, -PER_OBJECT_MAX)) {
      this.#expiring.set(old, { object, untilMs: 0 });
    }
    this.#onChange(object);
  }

  /** Removes the expiry of an object's matching results. */
  keep(object: ObjectKey, matches: (key: string, value: Value) => boolean): void {
    for (const key of (this.#byObject.get(object) ?? []).slice(-PER_OBJECT_MAX)) {
      const value = this.#values.get(key);
      if (value !== undefined && matches(key, value)) this.#expiring.delete(key);
    }
  }

  expire(nowMs: number, except: ReadonlySet<ObjectKey>): void {
    for (const [key, { object, untilMs }] of this.#expiring) {
      if (untilMs <= nowMs && !except.has(object)) this.#delete(object, key);
    }
  }

  forget(object: ObjectKey): void {
    for (const key of this.#byObject.get(object) ?? []) this.#delete(object, key);
  }

  #delete(object: ObjectKey, key: string): void {
    const others = (this.#byObject.get(object) ?? []).filter((each) => each !== key);
    put(this.#byObject, object, others.length === 0 ? undefined : others);
    this.#values.delete(key);
    this.#expiring.delete(key);
    this.#onChange(object);
  }
}
