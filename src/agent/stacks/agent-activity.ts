import { dequal } from "dequal";
import { type Controller, GITOPS_TOOL_FACTS } from "../../core/catalogue/delivery/agents.ts";
import type { ToolName } from "../../core/catalogue/delivery/tool-names.ts";
import {
  type KindActivity,
  leaseExpiryOf,
  readLiveToolObject,
  runsController,
} from "../../core/compat/tools/activity.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { apiVersionOf, parseKind } from "../../core/model/object/object-id.ts";
import type { ObjectSelection, ResourceWatch, WatchState } from "../../ports/cluster-port.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";

/**
 * How long a pass waits for the watches' first lists. After that, the stack is in observe mode until they
 * arrive.
 */
const FIRST_LIST_WAIT_MS = 10_000;

/** How often a kind that the cluster does not serve is looked up again, while its controller runs. */
const DISCOVERY_RETRY_MS = 10_000;

const STOPPED: KindActivity = { state: "stopped" };

/**
 * Watches whether Flux or Argo CD runs, using the agent's own account. All stacks of the process
 * share one instance per tool. The tool's objects are watched only while their controller runs.
 */
export class AgentActivity {
  readonly #tool: (typeof GITOPS_TOOL_FACTS)[ToolName];
  readonly #ports: Pick<StackPorts, "agentCluster" | "clock">;
  readonly #listeners = new Set<() => void>();
  readonly #loadWaiters = new Set<() => void>();
  readonly #timer: Timer;
  /** The open watches. */
  #watches = new Map<string, ResourceWatch>();
  /** The watches that the current or last `#update` has used. `#update` stops all others. */
  #usedWatches = new Map<string, ResourceWatch>();
  /** By `Kind.group`: the outcome of discovery. */
  readonly #discoveryByKind = new Map<string, DiscoveryResult>();
  #activityByKind: ReadonlyMap<string, KindActivity> = new Map();
  #isLoading = false;
  #updateAtMs = Infinity;

  constructor(tool: ToolName, ports: Pick<StackPorts, "agentCluster" | "clock">) {
    this.#tool = GITOPS_TOOL_FACTS[tool];
    this.#ports = ports;
    this.#timer = new Timer(ports.clock);
  }

  /** By `Kind.group`: whether its controller runs. The same map is returned until something changes. */
  get kinds(): ReadonlyMap<string, KindActivity> {
    return this.#activityByKind;
  }

  get isUsed(): boolean {
    return this.#listeners.size > 0;
  }

  /** Adds a listener, and returns a function that removes it. Watches run only while one exists. */
  listen(onChange: () => void): () => void {
    this.#listeners.add(onChange);
    if (this.#listeners.size === 1) this.#update();
    return () => {
      this.#listeners.delete(onChange);
      if (this.isUsed) return;
      this.#timer.stop();
      for (const watch of this.#watches.values()) watch.stop();
      this.#watches.clear();
      for (const finish of this.#loadWaiters) finish();
    };
  }

  /** Waits until the watches have their first lists, for at most `FIRST_LIST_WAIT_MS`. */
  async waitUntilLoaded(): Promise<void> {
    if (!this.#isLoading) return;
    await new Promise<void>((resolve) => {
      const finish = (): void => {
        cancel();
        this.#loadWaiters.delete(finish);
        resolve();
      };
      const cancel = this.#ports.clock.after(FIRST_LIST_WAIT_MS, finish);
      this.#loadWaiters.add(finish);
    });
  }

  readonly #update = (): void => {
    if (!this.isUsed) return;
    this.#usedWatches = new Map();
    this.#isLoading = false;
    this.#updateAtMs = Infinity;
    const kinds = new Map(this.#tool.controllers.flatMap((each) => this.#readKinds(each)));
    for (const [key, watch] of this.#watches) if (!this.#usedWatches.has(key)) watch.stop();
    this.#watches = this.#usedWatches;
    if (this.#updateAtMs === Infinity) this.#timer.stop();
    else this.#timer.set(this.#updateAtMs - this.#ports.clock.now(), this.#update);
    if (!dequal(kinds, this.#activityByKind)) {
      this.#activityByKind = kinds;
      for (const onChange of this.#listeners) onChange();
    }
    if (!this.#isLoading) for (const finish of this.#loadWaiters) finish();
  };

  #readKinds(controller: Controller): readonly (readonly [string, KindActivity])[] {
    const { labelSelector = `app.kubernetes.io/part-of=${this.#tool.partOf}` } = controller;
    const workloads = this.#tool.workloadKinds.map((kind) =>
      this.#watch({ apiVersion: "apps/v1", kind, labelSelector }),
    );
    // Check the Lease too: it reveals a controller that lacks the usual labels, or is still shutting down.
    const { lease: name } = controller;
    const leases =
      name === undefined
        ? []
        : [this.#watch({ apiVersion: "coordination.k8s.io/v1", kind: "Lease", name })];
    const isRunning =
      workloads.some(({ objects }) =>
        [...objects.values()].some((each) => runsController(each, controller)),
      ) || this.#isLeaseHeld(leases);
    const unknownActivity = this.#unknownUnlessSynced([...workloads, ...leases]);
    return controller.kinds.map((kind) => [
      kind,
      isRunning ? this.#readActivity(kind) : (unknownActivity ?? STOPPED),
    ]);
  }

  #isLeaseHeld(states: readonly WatchState[]): boolean {
    const lease = states
      .flatMap(({ objects }) => [...objects.values()])
      .find((each) => leaseExpiryOf(each) > this.#ports.clock.now());
    if (lease === undefined) return false;
    this.#updateAtMs = Math.min(this.#updateAtMs, leaseExpiryOf(lease));
    return true;
  }

  #readActivity(kind: string): KindActivity {
    const { title } = this.#tool;
    const { apiVersion, failure } = this.#discover(kind);
    if (failure !== undefined) return { state: "unknown", title, reason: failure };
    const states =
      apiVersion === undefined ? [] : [this.#watch({ apiVersion, kind: parseKind(kind).kind })];
    const objects = new Map(
      states
        .flatMap((each) => [...each.objects])
        .map(([key, live]) => [key, readLiveToolObject(live)]),
    );
    return this.#unknownUnlessSynced(states) ?? { state: "running", title, objects };
  }

  #discover(kind: string): DiscoveryResult {
    const lastResult = this.#discoveryByKind.get(kind);
    if (lastResult !== undefined && lastResult.retryAtMs > this.#ports.clock.now()) {
      this.#isLoading ||= lastResult === LOOKING_UP;
      this.#updateAtMs = Math.min(this.#updateAtMs, lastResult.retryAtMs);
      return lastResult;
    }
    this.#discoveryByKind.set(
      kind,
      lastResult === undefined ? LOOKING_UP : { ...lastResult, retryAtMs: Infinity },
    );
    void this.#lookUp(kind).then((found) => {
      this.#discoveryByKind.set(kind, found);
      return this.#update();
    });
    return this.#discover(kind);
  }

  async #lookUp(kind: string): Promise<DiscoveryResult> {
    const retryAtMs = this.#ports.clock.now() + DISCOVERY_RETRY_MS;
    try {
      const served = await this.#ports.agentCluster.findKind({
        ...parseKind(kind),
        isRarelyServed: true,
      });
      return served ? { apiVersion: apiVersionOf(served), retryAtMs: Infinity } : { retryAtMs };
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      return { failure: error.message, retryAtMs };
    }
  }

  #unknownUnlessSynced(states: readonly WatchState[]): KindActivity | undefined {
    const state = states.find(({ kind }) => kind === "syncing" || kind === "unreadable");
    if (state === undefined) return undefined;
    const advice = state.code === "forbidden" ? "; apply the output of lockstep install again" : "";
    return { state: "unknown", title: this.#tool.title, reason: state.reason + advice };
  }

  #watch(
    partialSelection: Pick<ObjectSelection, "apiVersion" | "kind"> & Partial<ObjectSelection>,
  ): WatchState {
    const key = JSON.stringify(partialSelection);
    const selection = { namespace: "", name: "", labelSelector: "", ...partialSelection };
    const watch =
      this.#usedWatches.get(key) ??
      this.#watches.get(key) ??
      this.#ports.agentCluster.watch(selection, this.#update);
    this.#usedWatches.set(key, watch);
    const state = watch.state();
    this.#isLoading ||= state.kind === "syncing";
    return state;
  }
}

/** If neither `apiVersion` nor `failure` is set, the cluster does not serve the kind. */
interface DiscoveryResult {
  readonly apiVersion?: string;
  readonly failure?: string;
  readonly retryAtMs: number;
}

const LOOKING_UP: DiscoveryResult = { failure: "its API is being looked up", retryAtMs: Infinity };
