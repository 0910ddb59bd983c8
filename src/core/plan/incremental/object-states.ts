import { dequal } from "dequal";
import { isAutoscaler } from "../../drift/unmanaged/autoscalers.ts";
import type { UnmanagedPathInputs } from "../../drift/unmanaged/detection.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { invariant } from "../../model/base/invariant.ts";
import { haveSameItems, memoizeScan } from "../../model/base/memoize.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { withDowngradeWarning } from "../desired/downgrade.ts";
import { describeHookRollout, findGatedEdges } from "../desired/hook-rollout.ts";
import { hasChange } from "../desired/hook-runs.ts";
import { buildObjectState, type ObjectState } from "../desired/object-state.ts";
import { findReinstall, type Reinstall, withReinstall } from "../desired/reinstall.ts";
import { withoutRollbackChange } from "../desired/rollback.ts";
import { findUnmanagedPathInputs } from "../desired/unmanaged-paths.ts";
import type { Query } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { type Entries, type Entry, findDifferentKeys } from "./entries.ts";
import { type Input, Readers } from "./reads.ts";
import { ALL_EDGES, BEFORE_ALL, type TrackedContext } from "./tracked-context.ts";

/** The first stage of a plan: the state of each object in Git, then the hooks and the edges that they add. */
export class StateTable {
  readonly #context: TrackedContext;
  readonly #entries: Entries;
  readonly #readers = new Readers<Entry>();
  readonly #dirty = new Set<Entry>();
  readonly #findHooks = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(({ hook }) => hook !== undefined),
  );
  /**
   * Finds the autoscalers in Git. It is cached, because live autoscalers change far more often than
   * Git.
   */
  readonly #findAutoscalers = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(({ id }) => isAutoscaler(id, this.#context.snapshot.rules.autoscalers)),
  );
  #autoscalers: Snapshot["autoscalers"] = { live: [], listFailed: new Map() };
  #unmanagedInputs: UnmanagedPathInputs | undefined;
  #desired: DesiredState | undefined;
  #hooks: readonly Entry[] = [];
  #hookState: string | undefined;
  #reinstall: Reinstall = { kind: "none" };
  #edgeInputs: readonly unknown[] = [];

  constructor(context: TrackedContext, entries: Entries) {
    this.#context = context;
    this.#entries = entries;
  }

  get hookState(): string | undefined {
    return this.#hookState;
  }

  /** The queries needed to confirm that the whole stack was deleted from the cluster. */
  get removalQueries(): readonly Query[] {
    return this.#reinstall.kind === "unconfirmed" ? this.#reinstall.queries : [];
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

  /**
   * Rebuilds the invalidated states and the progress of hooks. Yields after each object.
   * @returns The inputs that changed.
   */
  *update(snapshot: Snapshot): Generator<void, readonly Input[]> {
    this.#updateUnmanagedInputs(snapshot);
    this.#updateReinstall(snapshot);
    if (snapshot.desired !== this.#desired) {
      this.#hooks = this.#findHooks(snapshot.desired.manifests).flatMap(
        ({ id }) => this.#entries.get(objectKey(id)) ?? [],
      );
    }
    this.#desired = snapshot.desired;
    const changed: Input[] = [];
    for (const entry of this.#dirty) {
      if (this.#rebuildState(entry)) changed.push(entry.key);
      yield;
    }
    this.#dirty.clear();
    return [...changed, ...this.#updateHooks(snapshot)];
  }

  /**
   * Rebuilds the object's state if it still names an earlier revision. A new revision invalidates
   * only the objects that it affects.
   */
  refreshRevision(entry: Entry): void {
    if (entry.initialState?.wanted.revision !== this.#desired?.revision) this.#rebuildState(entry);
  }

  /** Rebuilds `initialState`, and returns whether that changed `stateWithHooks`. */
  #rebuildState(entry: Entry): boolean {
    const unmanagedInputs = this.#unmanagedInputs;
    invariant(
      unmanagedInputs !== undefined,
      "unmanaged path inputs are set before states are built",
    );
    const { snapshot } = this.#context;
    const { value, inputs } = this.#context.run(BEFORE_ALL, entry.key, () =>
      withReinstall(
        withoutRollbackChange(
          withDowngradeWarning(
            buildObjectState(entry.manifest, snapshot, unmanagedInputs),
            snapshot,
          ),
          snapshot,
          unmanagedInputs,
        ),
        this.#reinstall,
        snapshot,
      ),
    );
    this.#readers.set(entry, inputs);
    this.#entries.setInitialState(entry, value);
    // A hook keeps its progress until `#updateHooks` replaces it, so that its readers are not replanned
    // needlessly.
    const isStillHook =
      entry.manifest.hook !== undefined && entry.stateWithHooks?.manifest.hook !== undefined;
    return !isStillHook && this.#setStateWithHooks(entry, value);
  }

  #setStateWithHooks(entry: Entry, item: ObjectState): boolean {
    const hasChanged = !isSameState(entry.stateWithHooks, item);
    entry.stateWithHooks = item;
    if (hasChanged) this.#context.invalidateObject(entry.key);
    return hasChanged;
  }

  #updateReinstall(snapshot: Snapshot): void {
    const reinstall = findReinstall(snapshot);
    if (dequal(reinstall, this.#reinstall)) return;
    this.#reinstall = reinstall;
    for (const entry of this.#entries.inManifestOrder) this.#dirty.add(entry);
  }

  #updateUnmanagedInputs(snapshot: Snapshot): void {
    const { live, ...settings } = snapshot.autoscalers;
    const { live: previousLive, ...previousSettings } = this.#autoscalers;
    const areSettingsSame = dequal(settings, previousSettings);
    if (
      areSettingsSame &&
      snapshot.desired === this.#desired &&
      haveSameItems(live, previousLive)
    ) {
      return;
    }
    const previous = this.#unmanagedInputs;
    this.#autoscalers = { ...settings, live: [...live], listFailed: new Map(settings.listFailed) };
    const desired = { manifests: this.#findAutoscalers(snapshot.desired.manifests) };
    this.#unmanagedInputs = findUnmanagedPathInputs({
      ...snapshot,
      desired,
      autoscalers: this.#autoscalers,
    });
    const none = new Map<ObjectKey, unknown>();
    const changedKeys = (["autoscalers", "zeroScalers"] as const).flatMap((index) =>
      findDifferentKeys(previous?.[index] ?? none, this.#unmanagedInputs?.[index] ?? none),
    );
    const affected =
      areSettingsSame && dequal(previous?.handMadeScalers, this.#unmanagedInputs.handMadeScalers)
        ? changedKeys.flatMap((key) => this.#entries.get(key) ?? [])
        : this.#entries.inManifestOrder;
    for (const entry of affected) this.#dirty.add(entry);
  }

  #updateHooks({ desired: { graph } }: Snapshot): readonly Input[] {
    for (const entry of this.#hooks) this.refreshRevision(entry);
    const hooks = this.#hooks.flatMap(({ initialState }) => initialState ?? []);
    const hookRollout = describeHookRollout(this.#context.snapshot, {
      hooks,
      reinstall: this.#reinstall,
      get: (key) => this.#entries.get(key)?.initialState,
      some: (test) =>
        this.#entries.inManifestOrder.some(
          ({ initialState }) => initialState !== undefined && test(initialState),
        ),
      hasNonHookChange: hooks.length > 0 && this.#context.select(selectNonHookChange).size > 0,
    });
    this.#hookState = hookRollout.state;
    const changed = hookRollout.states.flatMap((item) => {
      const entry = this.#entries.get(item.key);
      return entry !== undefined && this.#setStateWithHooks(entry, item) ? [item.key] : [];
    });
    const edgeInputs = [graph.edges, graph.hooks, ...hookRollout.unfinished];
    if (haveSameItems(edgeInputs, this.#edgeInputs)) return changed;
    this.#edgeInputs = edgeInputs;
    const dependentsWithChangedEdges = this.#context.setEdges(
      findGatedEdges(graph, hookRollout.unfinished),
    );
    for (const key of dependentsWithChangedEdges) this.#context.invalidateObject(key);
    return [...changed, ...dependentsWithChangedEdges, ALL_EDGES];
  }
}

/**
 * Whether two states are equal. Observations and histories are compared by identity, because
 * comparing two versions of a live object would cost more than it can save.
 */
export function isSameState(a: ObjectState | undefined, b: ObjectState): boolean {
  return a?.observation === b.observation && a?.history === b.history && dequal(a, b);
}

function selectNonHookChange(key: ObjectKey, { states, snapshot }: PlanContext): true | undefined {
  const item = states.get(key);
  return item !== undefined && item.manifest.hook === undefined && hasChange(item, snapshot.memos)
    ? true
    : undefined;
}
