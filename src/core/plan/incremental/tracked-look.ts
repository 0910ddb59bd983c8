import { dequal } from "dequal";
import { memoize } from "../../base/memoize.ts";
import type { Manifest } from "../../manifest/manifest.ts";
import type { ObjectKey } from "../../object/object-id.ts";
import type { Look, Sibling } from "../model/look.ts";
import { findReadingWithRule } from "../model/look.ts";
import type { Input, ReadLog } from "./reads.ts";
import { TrackedMap, UNTRACKED } from "./reads.ts";

/**
 * The snapshot as planning rules see it: every read is logged. A field that is not listed in `#keyedFields` or
 * `commonFields` is compared by value between plans, so a new field is handled correctly without a change here.
 */
export class TrackedLook {
  readonly view: Look;
  #look: Look;
  readonly #log: ReadLog;
  /** The values of the unkeyed fields when they were read. */
  readonly #copies = new Map<keyof Look, unknown>();

  /** @param recall Answers for `earlier` that take precedence over the snapshot's. */
  constructor(look: Look, log: ReadLog, recall: (key: string) => Manifest | undefined) {
    this.#look = look;
    this.#log = log;
    const direct = { ...commonFields(look), ...this.#keyedFields(recall) };
    this.view = { ...look, ...direct };
    for (const field of fieldsOf(look)) {
      if (!(field in direct)) {
        Object.defineProperty(this.view, field, { get: () => this.#read(field) });
      }
    }
  }

  /** The snapshot itself, whose reads are not logged. */
  get raw(): Look {
    return this.#look;
  }

  /** Whether something changed that every object depends on. */
  isOutdatedBy(next: Look): boolean {
    const { nowMs, rules } = this.#look;
    return (
      next.nowMs < nowMs ||
      rules.ignore.some(({ untilMs = Infinity }) => nowMs < untilMs && untilMs <= next.nowMs) ||
      !dequal(settingsOf(this.#look), settingsOf(next))
    );
  }

  /** @returns The unkeyed fields that changed since they were read. */
  update(look: Look): readonly Input[] {
    this.#look = look;
    Object.assign(this.view, commonFields(look));
    const changed = [...this.#copies.keys()].filter(
      (field) => !isSameValue(this.#copies.get(field), unkeyedPart(look, field)),
    );
    for (const field of changed) this.#copies.delete(field);
    return changed;
  }

  #keyedFields(recall: (key: string) => Manifest | undefined): Partial<Look> {
    return {
      sightings: this.#map((look) => look.sightings),
      gone: this.#map((look) => look.gone),
      edits: this.#map((look) => look.edits),
      heard: this.#map((look) => look.heard),
      dependents: this.#map((look) => look.dependents),
      dryRuns: this.#map((look) => look.dryRuns),
      probes: this.#map((look) => look.probes),
      versions: this.#map((look) => look.versions),
      memory: this.#map((look) => look.memory),
      members: this.#set((look) => look.members),
      freshlySeen: this.#set((look) => look.freshlySeen),
      readings: new TrackedMap(
        this.#log,
        (key) => findReadingWithRule(key, this.#look),
        () => this.#look.readings.keys(),
      ),
      earlier: new TrackedMap(
        this.#log,
        (key) => recall(key) ?? this.#look.earlier.get(key),
        () => this.#look.earlier.keys(),
      ),
    };
  }

  #map<Key extends string, Value>(
    pick: (look: Look) => ReadonlyMap<Key, Value> | undefined,
  ): ReadonlyMap<Key, Value> {
    return new TrackedMap(
      this.#log,
      (key) => pick(this.#look)?.get(key),
      () => pick(this.#look)?.keys() ?? [],
    );
  }

  #set(pick: (look: Look) => ReadonlySet<ObjectKey>): ReadonlySet<ObjectKey> {
    const log = this.#log;
    const whole = (): ReadonlySet<ObjectKey> => {
      log.note(UNTRACKED);
      return pick(this.#look);
    };
    return {
      has: (key) => {
        log.note(key);
        return pick(this.#look).has(key);
      },
      get size(): number {
        return whole().size;
      },
      keys: () => whole().keys(),
      values: () => whole().values(),
      entries: () => whole().entries(),
      forEach: (visit) => whole().forEach(visit),
      [Symbol.iterator]: () => whole().values(),
    };
  }

  #read(field: keyof Look): unknown {
    const look = this.#look;
    if (!this.#log.isRecording) return look[field];
    this.#log.note(field);
    if (!this.#copies.has(field)) this.#copies.set(field, copyContainers(unkeyedPart(look, field)));
    if (field === "siblings") return this.#siblings(look);
    return field === "sources" ? this.#sources(look) : look[field];
  }

  readonly #sources = memoize(
    ({ sources }: Look): Look["sources"] =>
      sources && {
        ...sources,
        followed: this.#map((look) => look.sources?.followed),
        read: this.#map((look) => look.sources?.read),
      },
  );

  readonly #siblings = memoize(({ siblings }: Look): readonly Sibling[] => {
    const log = this.#log;
    return siblings.map(({ readings, waiting, ...rest }) => ({
      ...rest,
      get readings(): Sibling["readings"] {
        log.note(UNTRACKED);
        return readings;
      },
      get waiting(): Sibling["waiting"] {
        log.note(UNTRACKED);
        return waiting;
      },
    }));
  });
}

/** Every object reads these, so logging them would say nothing. Time has timers, and a new revision is compared by object. */
function commonFields(look: Look): Partial<Look> {
  const { nowMs, desired, rules, digest, memos, isSuspended = false } = look;
  return { nowMs, desired, rules, digest, memos, isSuspended };
}

function settingsOf(look: Look): readonly unknown[] {
  return [look.rules, look.digest, look.isSuspended, new Set(fieldsOf(look))];
}

function fieldsOf(look: Look): readonly (keyof Look)[] {
  return Object.keys(look).filter((field): field is keyof Look => field in look);
}

function unkeyedPart(look: Look, field: keyof Look): unknown {
  if (field === "sources") return { ...look.sources, followed: undefined, read: undefined };
  if (field !== "siblings") return look[field];
  // `referring` is only read together with `readings`.
  const untracked = { readings: undefined, referring: undefined, waiting: undefined };
  return look.siblings.map((each) => ({ ...each, ...untracked }));
}

/** The caller may change containers in place, but not their items. */
function copyContainers(value: unknown): unknown {
  if (value instanceof Map) return new Map(value);
  if (value instanceof Set) return new Set(value);
  if (Array.isArray(value)) return value.slice();
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, copyContainers(each)]),
  );
}

/** Class instances are compared by identity, because their private fields are invisible. */
function isSameValue(a: unknown, b: unknown): boolean {
  if (a instanceof Map || a instanceof Set || Array.isArray(a)) return dequal(a, b);
  if (!isPlainObject(a) || !isPlainObject(b)) return a === b;
  return [...Object.keys(a), ...Object.keys(b)].every((name) => isSameValue(a[name], b[name]));
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value?.constructor === Object;
}
