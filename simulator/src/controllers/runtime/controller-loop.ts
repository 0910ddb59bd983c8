import { StatusError } from "../../base/status-error.ts";
import { placeIn } from "../../kinds/model/collections.ts";
import type { Change, Place } from "../../store/object-store.ts";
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
  readonly onDefect: (error: unknown) => void;
}

/** The state that all tasks share. */
interface Workplace extends ControllerRun {
  readonly index: OwnerIndex;
  readonly queue: WorkQueue;
  readonly events: EventRecorder;
}

/** The most tasks per turn of the event loop, so that API requests are not starved. */
const TASKS_PER_TURN = 50;

/** Reconciles every object once, and then each object that a change affects, until stopped. */
export function runControllers(run: ControllerRun): { stop(): void } {
  const { store } = run.api.world;
  const index = openOwnerIndex(store);
  let cancelTurn: (() => void) | undefined;
  const queue = openWorkQueue(run.timers, wake);
  const workplace: Workplace = { ...run, index, queue, events: openEventRecorder(run.api) };

  function wake(): void {
    cancelTurn ??= run.timers.after(0, takeTurn);
  }
  function takeTurn(): void {
    for (let done = 0; done < TASKS_PER_TURN; done += 1) {
      const task = queue.take();
      if (task === undefined) break;
      runTask(task, workplace);
    }
    cancelTurn = undefined;
    if (queue.size > 0) wake();
  }

  const unfollow = store.follow((change) => spread(change, workplace));
  lookAtAll(workplace);
  return {
    stop: () => {
      unfollow();
      index.stop();
      cancelTurn?.();
      queue.stop();
    },
  };
}

function lookAtAll(workplace: Workplace): void {
  const { store, catalogue } = workplace.api.world;
  const there = objectsOf(store, catalogue.resources());
  for (const { object } of there) workplace.index.add(object);
  for (const { collection, object } of there) {
    const place = placeIn(collection, object);
    spread({ kind: "added", place, object, before: undefined, revision: 0 }, workplace);
  }
}

/**
 * Queues the objects that a change affects. It runs inside the store's write, so it must not throw.
 */
function spread(change: Change, workplace: Workplace): void {
  const view = viewOf(workplace);
  for (const [controller, { concerns }] of workplace.controllers.entries()) {
    try {
      for (const place of concerns(change, view)) workplace.queue.add({ controller, place });
    } catch (error) {
      workplace.onDefect(error);
    }
  }
}

function runTask(task: Task, workplace: Workplace): void {
  const controller = workplace.controllers[task.controller];
  if (controller === undefined) return;
  try {
    const decision = controller.decide(task.place, viewOf(workplace));
    const refusal = carryOut(decision.writes, controller, workplace);
    if (refusal === undefined) {
      workplace.queue.succeeded(task);
      if (decision.againMs !== undefined) workplace.queue.addLater(task, decision.againMs);
      return;
    }
    if (isOwnFault(refusal)) workplace.onDefect(refusal);
    const report = controller.reportRefusal?.(task.place, viewOf(workplace), refusal) ?? [];
    carryOut(report, controller, workplace);
  } catch (error) {
    workplace.onDefect(error);
  }
  workplace.queue.addAfterFailure(task);
}

/** Whether the request itself was invalid, which means that the controller has a bug. */
function isOwnFault({ code }: StatusError): boolean {
  return [400, 405, 415, 422].includes(code);
}

/**
 * Executes writes in order, and stops at the first API error.
 * @returns That error, if any.
 */
function carryOut(
  writes: readonly Write[],
  controller: Controller,
  { api, events }: Workplace,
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

function viewOf({ api, index, timers }: Workplace): ClusterView {
  const { store, catalogue, randomText } = api.world;
  return {
    now: timers.now(),
    get: (place) => store.get(place),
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
  readonly place: Place;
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

function keyOf({ controller, place }: Task): string {
  return `${controller} ${place.group}/${place.plural}/${place.namespace}/${place.name}`;
}
