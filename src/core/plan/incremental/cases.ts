import { dequal } from "dequal";
import { invariant } from "../../base/invariant.ts";
import { haveSameItems, memoizeScan } from "../../base/memoize.ts";
import type { Manifest } from "../../manifest/manifest.ts";
import { type ObjectKey, objectKey } from "../../object/object-id.ts";
import { isAutoscaler } from "../../released/autoscalers.ts";
import type { ReleaseGrounds } from "../../released/releases.ts";
import type { World } from "../context/world.ts";
import { describeRollout, findGatedEdges } from "../desired/hook-rollout.ts";
import { hasChange } from "../desired/hook-runs.ts";
import { describeCase, type ObjectCase } from "../desired/object-case.ts";
import { findReleaseGrounds } from "../desired/released-paths.ts";
import type { Desired, Look } from "../model/look.ts";
import { type Entries, type Entry, findDifferentKeys } from "./entries.ts";
import { type Input, Readers } from "./reads.ts";
import { ALL_EDGES, BEFORE_ALL, type TrackedWorld } from "./tracked-world.ts";

/** The first stage of a plan: the state of each object in Git, then the hooks and the edges that they add. */
export class CaseTable {
  readonly #world: TrackedWorld;
  readonly #entries: Entries;
  readonly #readers = new Readers<Entry>();
  readonly #dirty = new Set<Entry>();
  readonly #findHooks = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(({ hook }) => hook !== undefined),
  );
  /** Live autoscalers change far more often than Git. */
  readonly #findAutoscalers = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(({ id }) => isAutoscaler(id, this.#world.look.rules.autoscalers)),
  );
  #autoscalers: Look["autoscalers"] = { live: [], unlisted: new Map() };
  #grounds: ReleaseGrounds | undefined;
  #desired: Desired | undefined;
  #hooks: readonly Entry[] = [];
  #hookState: string | undefined;
  #edgeInputs: readonly unknown[] = [];

  constructor(world: TrackedWorld, entries: Entries) {
    this.#world = world;
    this.#entries = entries;
  }

  get hookState(): string | undefined {
    return this.#hookState;
  }

  invalidate(entry: Entry): void {
    this.#dirty.add(entry);
  }

  invalidateReaders(input: Input): void {
    for (const entry of this.#readers.of(input)) this.#dirty.add(entry);
  }

  remove(entry: Entry): void {
    this.#readers.set(entry, []);
  }

  /** @returns The inputs that changed. */
  *update(look: Look): Generator<void, readonly Input[]> {
    this.#updateGrounds(look);
    if (look.desired !== this.#desired) {
      this.#hooks = this.#findHooks(look.desired.manifests).flatMap(
        ({ id }) => this.#entries.get(objectKey(id)) ?? [],
      );
    }
    this.#desired = look.desired;
    const changed: Input[] = [];
    for (const entry of this.#dirty) {
      if (this.#describe(entry)) changed.push(entry.key);
      yield;
    }
    this.#dirty.clear();
    return [...changed, ...this.#updateHooks(look)];
  }

  /** A commit skips objects at rest, whose intents then name an earlier revision. This stamps one before it is planned again. */
  restamp(entry: Entry): void {
    if (entry.described?.wanted.revision !== this.#desired?.revision) this.#describe(entry);
  }

  #describe(entry: Entry): boolean {
    const grounds = this.#grounds;
    invariant(grounds !== undefined, "released paths are indexed before objects are described");
    const { value, inputs } = this.#world.run(BEFORE_ALL, entry.key, () =>
      describeCase(entry.manifest, this.#world.look, grounds),
    );
    this.#readers.set(entry, inputs);
    this.#entries.describe(entry, value);
    // A hook keeps its progress until `#updateHooks` replaces it, so that its readers are not replanned for nothing.
    const staysHook = entry.manifest.hook !== undefined && entry.base?.manifest.hook !== undefined;
    return !staysHook && this.#setBase(entry, value);
  }

  #setBase(entry: Entry, item: ObjectCase): boolean {
    const hasChanged = !isSameCase(entry.base, item);
    entry.base = item;
    if (hasChanged) this.#world.noteObjectChange(entry.key);
    return hasChanged;
  }

  #updateGrounds(look: Look): void {
    const { live, ...rest } = look.autoscalers;
    const { live: knownLive, ...knownRest } = this.#autoscalers;
    const isSameRest = dequal(rest, knownRest);
    if (isSameRest && look.desired === this.#desired && haveSameItems(live, knownLive)) return;
    const before = this.#grounds?.autoscalers ?? new Map<ObjectKey, unknown>();
    this.#autoscalers = { ...rest, live: [...live], unlisted: new Map(rest.unlisted) };
    const desired = { manifests: this.#findAutoscalers(look.desired.manifests) };
    this.#grounds = findReleaseGrounds({ ...look, desired, autoscalers: this.#autoscalers });
    const affected = isSameRest
      ? findDifferentKeys(before, this.#grounds.autoscalers).flatMap(
          (key) => this.#entries.get(key) ?? [],
        )
      : this.#entries.listed;
    for (const entry of affected) this.#dirty.add(entry);
  }

  #updateHooks({ desired: { graph } }: Look): readonly Input[] {
    for (const entry of this.#hooks) this.restamp(entry);
    const hooks = this.#hooks.flatMap(({ described }) => described ?? []);
    const rollout = describeRollout(this.#world.look, {
      hooks,
      get: (key) => this.#entries.get(key)?.described,
      some: (test) =>
        this.#entries.listed.some(({ described }) => described !== undefined && test(described)),
      hasMainChange: hooks.length > 0 && this.#world.select(selectMainChange).size > 0,
    });
    this.#hookState = rollout.state;
    const changed = rollout.cases.flatMap((item) => {
      const entry = this.#entries.get(item.key);
      return entry !== undefined && this.#setBase(entry, item) ? [item.key] : [];
    });
    const edgeInputs = [graph.edges, graph.hooks, ...rollout.unfinished];
    if (haveSameItems(edgeInputs, this.#edgeInputs)) return changed;
    this.#edgeInputs = edgeInputs;
    const dependents = this.#world.setEdges(findGatedEdges(graph, rollout.unfinished));
    for (const key of dependents) this.#world.noteObjectChange(key);
    return [...changed, ...dependents, ALL_EDGES];
  }
}

/** The identity checks are a shortcut: comparing two versions of a live object would cost more than it can save. */
export function isSameCase(a: ObjectCase | undefined, b: ObjectCase): boolean {
  return a?.sighting === b.sighting && a?.memory === b.memory && dequal(a, b);
}

function selectMainChange(key: ObjectKey, { cases, look }: World): true | undefined {
  const item = cases.get(key);
  return item !== undefined && item.manifest.hook === undefined && hasChange(item, look.memos)
    ? true
    : undefined;
}
