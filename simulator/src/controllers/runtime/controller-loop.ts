import { StatusError } from "../../base/status-error.ts";
import { locationIn } from "../../kinds/model/collections.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import type { ClusterView, Controller } from "./controller.ts";
import { createEventRecorder, type EventRecorder } from "./event-recorder.ts";
import { type OwnerIndex, objectsOf, openOwnerIndex } from "./ownership.ts";
import type { Timers } from "./timers.ts";
import { backoffDelayMs } from "./timings.ts";
import { type Api, executeWrite, resourceOf } from "./write-executor.ts";
import type { Write } from "./writes.ts";

interface LoopOptions {
  readonly api: Api;
  readonly timers: Timers;
  readonly controllers: readonly Controller[];
  /** Called when a controller throws. The failed reconcile is retried later. */
  readonly onInternalError: (error: unknown) => void;
}

/** The state that all tasks share. */
interface LoopContext extends LoopOptions {
  readonly ownerIndex: OwnerIndex;
  readonly queue: WorkQueue;
  readonly events: EventRecorder;
}

/** The most tasks per turn of the event loop, so that API requests are not starved. */
const TASKS_PER_BATCH = 50;

/** Reconciles every object once, and then each object that a change affects, until stopped. */
export function runControllers(options: LoopOptions): { stop(): void } {
  const { store } = options.api.context;
  const ownerIndex = openOwnerIndex(store);
  let cancelBatch: (() => void) | undefined;
  const queue = createWorkQueue(options.timers, scheduleBatch);
  const loop: LoopContext = {
    ...options,
    ownerIndex,
    queue,
    events: createEventRecorder(options.api),
  };

  function scheduleBatch(): void {
    cancelBatch ??= options.timers.after(0, runBatch);
  }
  function runBatch(): void {
    for (let taskCount = 0; taskCount < TASKS_PER_BATCH; taskCount += 1) {
      const task = queue.take();
      if (task === undefined) break;
      runTask(task, loop);
    }
    cancelBatch = undefined;
    if (queue.size > 0) scheduleBatch();
  }

  const unwatch = store.watch((change) => enqueueAffected(change, loop));
  enqueueAll(loop);
  return {
    stop: () => {
      unwatch();
      ownerIndex.stop();
      cancelBatch?.();
      queue.stop();
    },
  };
}

function enqueueAll(loop: LoopContext): void {
  const { store, servedResources } = loop.api.context;
  const existingObjects = objectsOf(store, servedResources.resources());
  for (const { object } of existingObjects) loop.ownerIndex.add(object);
  for (const { collection, object } of existingObjects) {
    const location = locationIn(collection, object);
    enqueueAffected({ kind: "added", location, object, before: undefined, revision: 0 }, loop);
  }
}

/**
 * Queues the objects that a change affects. It runs inside the store's write, so it must not throw.
 */
function enqueueAffected(change: Change, loop: LoopContext): void {
  const view = viewOf(loop);
  for (const [controllerIndex, { affectedObjects }] of loop.controllers.entries()) {
    try {
      for (const location of affectedObjects(change, view)) {
        loop.queue.add({ controllerIndex, location });
      }
    } catch (error) {
      loop.onInternalError(error);
    }
  }
}

function runTask(task: Task, loop: LoopContext): void {
  const controller = loop.controllers[task.controllerIndex];
  if (controller === undefined) return;
  try {
    const result = controller.reconcile(task.location, viewOf(loop));
    const error = executeWrites(result.writes, controller, loop);
    if (error === undefined) {
      loop.queue.forget(task);
      if (result.requeueAfterMs !== undefined) loop.queue.addAfter(task, result.requeueAfterMs);
      return;
    }
    if (isInvalidRequest(error)) loop.onInternalError(error);
    const errorWrites = controller.reportError?.(task.location, viewOf(loop), error) ?? [];
    executeWrites(errorWrites, controller, loop);
  } catch (error) {
    loop.onInternalError(error);
  }
  loop.queue.addRateLimited(task);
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
        events.record(write.involvedObject, write.event, {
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

function viewOf({ api, ownerIndex, timers }: LoopContext): ClusterView {
  const { store, servedResources, randomString } = api.context;
  return {
    now: timers.now(),
    get: (location) => store.get(location),
    list: (collection, namespace) => store.list(collection, namespace).items,
    ownedBy: (uid) => ownerIndex.ownedBy(uid),
    withoutController: (kind, namespace) => ownerIndex.withoutController(kind, namespace),
    resourceOf: (typeMeta) => resourceOf(servedResources, typeMeta),
    resources: () => servedResources.resources(),
    randomString,
  };
}

/** One object for one controller to reconcile. */
interface Task {
  /** The controller's index in `LoopOptions.controllers`. */
  readonly controllerIndex: number;
  readonly location: ObjectLocation;
}

/** A FIFO queue that holds at most one task per object and controller. */
interface WorkQueue {
  readonly size: number;
  add(task: Task): void;
  /** Adds a task after a delay, replacing any earlier delay for it. */
  addAfter(task: Task, ms: number): void;
  /** Adds a task after an exponential backoff. */
  addRateLimited(task: Task): void;
  /** Resets a task's backoff. */
  forget(task: Task): void;
  /**
   * Removes and returns the next task. A task that has already run `RUNS_PER_SECOND_MAX` times in this
   * second is deferred by a second, which stops a busy loop.
   */
  take(): Task | undefined;
  stop(): void;
}

const FIRST_RETRY_MS = 20;
const RUNS_PER_SECOND_MAX = 200;

/** @param scheduleBatch Called whenever a task is added. */
function createWorkQueue(timers: Timers, scheduleBatch: () => void): WorkQueue {
  const readyTasks = new Map<string, Task>();
  const timerCancelByTask = new Map<string, () => void>();
  const failureCountByTask = new Map<string, number>();
  const runCounter = createRunCounter(timers);

  function add(task: Task): void {
    readyTasks.set(keyOf(task), task);
    scheduleBatch();
  }

  function addAfter(task: Task, ms: number): void {
    const key = keyOf(task);
    timerCancelByTask.get(key)?.();
    const cancel = timers.after(Math.max(ms, 1), () => {
      timerCancelByTask.delete(key);
      add(task);
    });
    timerCancelByTask.set(key, cancel);
  }

  return {
    get size() {
      return readyTasks.size;
    },
    add,
    addAfter,
    addRateLimited: (task) => {
      const count = (failureCountByTask.get(keyOf(task)) ?? 0) + 1;
      failureCountByTask.set(keyOf(task), count);
      addAfter(task, backoffDelayMs(count, FIRST_RETRY_MS));
    },
    forget: (task) => void failureCountByTask.delete(keyOf(task)),
    take: () => {
      for (const [key, task] of readyTasks) {
        readyTasks.delete(key);
        if (runCounter.increment(key) <= RUNS_PER_SECOND_MAX) return task;
        addAfter(task, 1_000);
      }
      return undefined;
    },
    stop: () => {
      for (const cancel of timerCancelByTask.values()) cancel();
      timerCancelByTask.clear();
      readyTasks.clear();
    },
  };
}

/** Counts calls per key within the current second. */
function createRunCounter(timers: Timers): { increment(key: string): number } {
  const counts = new Map<string, number>();
  let countedSecond = 0;
  return {
    increment: (key) => {
      const currentSecond = Math.floor(timers.now() / 1000);
      if (currentSecond !== countedSecond) counts.clear();
      countedSecond = currentSecond;
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      return count;
    },
  };
}

function keyOf({ controllerIndex, location }: Task): string {
  return `${controllerIndex} ${location.group}/${location.plural}/${location.namespace}/${location.name}`;
}
