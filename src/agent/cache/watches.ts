import { Index } from "../../core/model/base/collections.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { isJsonEqual, type JsonObject, listAt, textAt } from "../../core/model/object/json.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import { idOfSelection, type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { hasEndedByItself } from "../../core/rollout/crashes/ended-pods.ts";
import { isStatusWrite } from "../../core/rollout/gates/status-update.ts";
import { controllerUidOf } from "../../core/rollout/pods/owned-pods.ts";
import type {
  ClusterPort,
  ObjectSelection,
  ResourceWatch,
  WatchState,
} from "../../ports/cluster-port.ts";
import { kindAndNamespaceOf, scopeKey, selectionKey } from "../runtime/selections.ts";
import type { StackPorts } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import { Trigger } from "../runtime/trigger.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";

/** How long a pass waits for the initial list of a new watch before it treats the objects as unreadable. */
const INITIAL_LIST_WAIT_MS = 20_000;

const ENDED_PODS_MAX = 100;

interface Ports extends Pick<StackPorts, "clock"> {
  readonly cluster: ClusterPort;
}

/** The watches of one stack. Their events enqueue object keys. */
export class Watches {
  /** By the uid of its controller: the last pod that has ended by itself, which may be gone before the next pass. */
  readonly endedPods = new Map<string, JsonObject>();
  readonly #ports: Ports;
  readonly #queue: Pick<WorkQueue, "add" | "requestPass">;
  readonly #manager: string | undefined;
  readonly #watches = new Map<string, ResourceWatch>();
  /** Keyed by `coverageKey`. */
  readonly #byScope = new Index<ResourceWatch>();
  readonly #listTrigger = new Trigger();
  #needsResync = false;
  #isDetached = false;
  #onObject: ((object: JsonObject) => void) | undefined;

  /** @param manager The stack's field manager. Without it, no change is queued as an edit. */
  constructor(ports: Ports, queue: Pick<WorkQueue, "add" | "requestPass">, manager?: string) {
    this.#manager = manager;
    this.#ports = ports;
    this.#queue = queue;
  }

  get all(): readonly ResourceWatch[] {
    return [...this.#watches.values()];
  }

  /**
   * Calls the listener with every watched version of an object, even one that is replaced before the next
   * pass.
   */
  listen(onObject: (object: JsonObject) => void): void {
    this.#onObject = onObject;
  }

  stateOf(selection: ObjectSelection): WatchState | undefined {
    return this.#watches.get(selectionKey(selection))?.state();
  }

  /** The watches that could contain an object, at any API version. */
  covering(key: ObjectKey): readonly ResourceWatch[] {
    const { kind, namespace } = kindAndNamespaceOf(key);
    const inNamespace = namespace === "" ? [] : this.#byScope.get(`${kind} ${namespace}`);
    return [...this.#byScope.get(`${kind} `), ...inNamespace, ...this.#byScope.get(key)];
  }

  /** Starts and stops watches so that exactly these run. */
  set(selections: readonly ObjectSelection[]): void {
    const wantedSelections = new Map(selections.map((each) => [selectionKey(each), each]));
    for (const [key, watch] of this.#watches) {
      if (wantedSelections.delete(key)) continue;
      watch.stop();
      this.#watches.delete(key);
      this.#byScope.delete(coverageKey(watch.selection), watch);
      this.#needsResync = true;
    }
    for (const [key, selection] of wantedSelections) {
      const watch = this.#ports.cluster.watch(selection, (changedKey, previous) => {
        if (this.#isDetached) return;
        if (changedKey === undefined) this.#onListChange(selection);
        else this.#onObjectChange(selection, changedKey, previous);
      });
      this.#watches.set(key, watch);
      this.#byScope.add(coverageKey(selection), watch);
      this.#needsResync = true;
    }
  }

  /** Ignores all further events, and gives up the watches that hold just what a new list would. */
  detach(): readonly ResourceWatch[] {
    this.#isDetached = true;
    return [...this.#watches].flatMap(([key, watch]) => {
      const { kind, deletedJobs, edits } = watch.state();
      if (kind !== "synced" || deletedJobs.size + (edits?.size ?? 0) > 0) return [];
      this.#watches.delete(key);
      return watch;
    });
  }

  async waitForInitialLists(waitMs = INITIAL_LIST_WAIT_MS): Promise<void> {
    const { clock } = this.#ports;
    const deadlineMs = clock.now() + waitMs;
    while (
      this.#needsResync &&
      this.all.some((each) => each.state().kind === "syncing") &&
      clock.now() < deadlineMs
    ) {
      await Promise.race([this.#listTrigger.wait(), pause(clock, 250)]);
    }
  }

  /**
   * Whether any object may have changed, because a watch started, stopped, listed or failed. A
   * watch by name that lists or fails only enqueues its key.
   */
  get needsResync(): boolean {
    return this.#needsResync;
  }

  /** Returns `needsResync`, and resets it. */
  takeResync(): boolean {
    const needsResync = this.#needsResync;
    this.#needsResync = false;
    return needsResync;
  }

  /** The watch as a whole has listed or failed. */
  #onListChange(selection: ObjectSelection): void {
    this.#listTrigger.fire();
    if (selection.name !== "") return this.#queue.add(objectKey(idOfSelection(selection)));
    this.#needsResync = true;
    this.#queue.requestPass();
  }

  #onObjectChange(selection: ObjectSelection, key: ObjectKey, previous?: JsonObject): void {
    const object = this.stateOf(selection)?.objects.get(key);
    if (object !== undefined) this.#onObject?.(object);
    if (object?.["kind"] === "Pod" && hasEndedByItself(object)) this.#keepEndedPod(object);
    const isStatusOnly = object && previous && isStatusWrite(previous, object);
    if (isStatusOnly === true) return this.#queue.add(key, "status");
    const manager = this.#manager;
    const isEdited =
      previous !== undefined && manager !== undefined && isEdit(previous, object, manager);
    this.#queue.add(key, isEdited ? "edit" : "object");
  }

  #keepEndedPod(pod: JsonObject): void {
    const [oldest] = this.endedPods.keys();
    if (oldest !== undefined && this.endedPods.size >= ENDED_PODS_MAX) {
      this.endedPods.delete(oldest);
    }
    this.endedPods.set(controllerUidOf(pod), pod);
  }
}

/** Whether an object of a stack was deleted, or another manager has set some of its fields. */
function isEdit(before: JsonObject, after: JsonObject | undefined, ownManager: string): boolean {
  if (labelOf(before, CONTROL_KEYS.partOf) === undefined) return false;
  const earlierEntries = listAt(before, "metadata", "managedFields");
  return (
    after === undefined ||
    listAt(after, "metadata", "managedFields").some(
      (entry) =>
        textAt(entry, "manager") !== ownManager &&
        textAt(entry, "subresource") !== "status" &&
        !earlierEntries.some((each) => isJsonEqual(each, entry)),
    )
  );
}

/** The key of the object that a selection names, or else its kind and namespace. */
function coverageKey(selection: ObjectSelection): string {
  return selection.name === "" ? scopeKey(selection) : objectKey(idOfSelection(selection));
}
