import { StatusError } from "../../base/status-error.ts";
import { locationIn } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import type { ClusterView, Controller } from "./controller.ts";
import { type EventRecorder, openEventRecorder } from "./event-recorder.ts";
import { type OwnerIndex, objectsOf, openOwnerIndex } from "./ownership.ts";
import { backOffAfter } from "./pace.ts";
import type { Timers } from "./timers.ts";
import { type Api, executeWrite, resourceOf } from "./write-executor.ts";
import type { Write } from "./writes.ts";

interface ControllerRun {
  readonly api: Api;
  readonly timers: Timers;
  readonly controllers: readonly Controller[];
  /** Called when a controller throws. The task is retried later. */
  readonly onInternalError: (error: unknown) => void;
}

/** The state that all tasks share. */
interface LoopContext extends ControllerRun {
  readonly index: OwnerIndex;
  readonly queue: WorkQueue;
  readonly events: EventRecorder;
}

/** The most tasks per turn of the event loop, so that API requests are not starved. */
const TASKS_PER_TURN = 50;

/** Reconciles every object once, and then each object that a change affects, until stopped. */
export function runControllers(run: ControllerRun): { stop(): void } {
  const { store } = run.api.context;
  const index = openOwnerIndex(store);
  let cancelTurn: (() => void) | undefined;
  const queue = openWorkQueue(run.timers, wake);
  const loop: LoopContext = { ...run, index, queue, events: openEventRecorder(run.api) };

  function wake(): void {
    cancelTurn ??= run.timers.after(0, takeTurn);
  }
  function takeTurn(): void {
    for (let done = 0; done < TASKS_PER_TURN; done += 1) {
      const task = queue.take();
      if (task === undefined) break;
      runTask(task, loop);
    }
    cancelTurn = undefined;
    if (queue.size > 0) wake();
  }

  const unwatch = store.watch((change) => enqueueAffected(change, loop));
  enqueueAll(loop);
  return {
    stop: () => {
      unwatch();
      index.stop();
      cancelTurn?.();
      queue.stop();
    },
  };
}

function enqueueAll(loop: LoopContext): void {
  const { store, catalogue } = loop.api.context;
  const existing = objectsOf(store, catalogue.resources());
  for (const { object } of existing) loop.index.add(object);
  for (const { collection, object } of existing) {
    const location = locationIn(collection, object);
    enqueueAffected(
      { kind: "added", place: location, object, before: undefined, revision: 0 },
      loop,
    );
  }
}

/**
 * Queues the objects that a change affects. It runs inside the store's write, so it must not throw.
 */
function enqueueAffected(change: Change, loop: LoopContext): void {
  const view = viewOf(loop);
  for (const [controller, { concerns }] of loop.controllers.entries()) {
    try {
      for (const location of concerns(change, view)) {
        loop.queue.add({ controller, place: location });
      }
    } catch (error) {
      loop.onInternalError(error);
    }
  }
}

function runTask(task: Task, loop: LoopContext): void {
  const controller = loop.controllers[task.controller];
  if (controller === undefined) return;
  try {
    const decision = controller.decide(task.place, viewOf(loop));
    const error = executeWrites(decision.writes, controller, loop);
    if (error === undefined) {
      loop.queue.succeeded(task);
      if (decision.requeueAfterMs !== undefined) loop.queue.addLater(task, decision.requeueAfterMs);
      return;
    }
    if (isInvalidRequest(error)) loop.onInternalError(error);
    const report = controller.reportError?.(task.place, viewOf(loop), error) ?? [];
    executeWrites(report, controller, loop);
  } catch (error) {
    loop.onInternalError(error);
  }
  loop.queue.addAfterFailure(task);
}

/** Whether the request itself was invalid, which means that the controller has a bug. */
function isInvalidRequest({ code }: StatusError): boolean {
  return [400, 405, 415, 422].includes(code);
}

/**
 * Executes writes in order, and stops at the first API error.
 * @returns That error, if any.
 */
function executeWrites(
  writes: readonly Write[],
  controller: Controller,
  { api, events }: LoopContext,
): StatusError | undefined {
  try {
    for (const write of writes) {
      if (write.kind === "event") {
        events.record(write.about, write.event, {
          component: controller.name,
          userAgent: controller.userAgent,
        });
      } else {
        executeWrite(write, controller.userAgent, api);
      }
    }
    return undefined;
  } catch (error) {
    if (error instanceof StatusError) return error;
    throw error;
  }
}

function viewOf({ api, index, timers }: LoopContext): ClusterView {
  const { store, catalogue, randomText } = api.context;
  return {
    now: timers.now(),
    get: (location) => store.get(location),
    list: (collection, namespace) => store.list(collection, namespace).items,
    ownedBy: (uid) => index.ownedBy(uid),
    uncontrolled: (kind, namespace) => index.uncontrolled(kind, namespace),
    resourceOf: (of) => resourceOf(catalogue, of),
    resources: () => catalogue.resources(),
    randomText,
  };
}

/** One object for one controller to reconcile. */
interface Task {
  /** Index of the controller. */
  readonly controller: number;
  readonly place: ObjectLocation;
}

/** A FIFO queue without duplicates. Its size is at most objects times controllers. */
interface WorkQueue {
  readonly size: number;
  add(task: Task): void;
  /** Adds a task after a delay, replacing any earlier delay for it. */
  addLater(task: Task, ms: number): void;
  /** Adds a task after an exponential backoff. */
  addAfterFailure(task: Task): void;
  succeeded(task: Task): void;
  /** The next task. One that has run too often in this second is deferred. */
  take(): Task | undefined;
  stop(): void;
}

const FIRST_RETRY_MS = 20;
const RUNS_PER_SECOND_MAX = 200;

/** @param wake Called whenever a task is added. */
function openWorkQueue(timers: Timers, wake: () => void): WorkQueue {
  const waiting = new Map<string, Task>();
  const later = new Map<string, () => void>();
  const failures = new Map<string, number>();
  const runs = openRunCounter(timers);

  function add(task: Task): void {
    waiting.set(keyOf(task), task);
    wake();
  }

  function addLater(task: Task, ms: number): void {
    const key = keyOf(task);
    later.get(key)?.();
    const cancel = timers.after(Math.max(ms, 1), () => {
      later.delete(key);
      add(task);
    });
    later.set(key, cancel);
  }

  return {
    get size() {
      return waiting.size;
    },
    add,
    addLater,
    addAfterFailure: (task) => {
      const count = (failures.get(keyOf(task)) ?? 0) + 1;
      failures.set(keyOf(task), count);
      addLater(task, backOffAfter(count, FIRST_RETRY_MS));
    },
    succeeded: (task) => void failures.delete(keyOf(task)),
    take: () => {
      for (const [key, task] of waiting) {
        waiting.delete(key);
        if (runs.count(key) <= RUNS_PER_SECOND_MAX) return task;
        addLater(task, 1_000);
      }
      return undefined;
    },
    stop: () => {
      for (const cancel of later.values()) cancel();
      later.clear();
      waiting.clear();
    },
  };
}

/** Counts calls per key within the current second. */
function openRunCounter(timers: Timers): { count(key: string): number } {
  const counts = new Map<string, number>();
  let second = 0;
  return {
    count: (key) => {
      const now = Math.floor(timers.now() / 1000);
      if (now !== second) counts.clear();
      second = now;
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      return count;
    },
  };
}

function keyOf({ controller, place: location }: Task): string {
  return `${controller} ${location.group}/${location.plural}/${location.namespace}/${location.name}`;
}
