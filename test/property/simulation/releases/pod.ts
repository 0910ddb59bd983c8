import { formatTime } from "../../../../src/core/model/base/time.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { ClockPort } from "../../../../src/ports/clock-port.ts";

/** How the containers of an image behave. */
export interface Behavior {
  /** The number of starts in each pod that exit at once. */
  readonly failedStarts?: number;
  readonly isNeverReady?: boolean;
  readonly crash?: { readonly kind: keyof typeof EXITS; readonly afterMs: number };
  readonly servesErrors?: boolean;
  /** It cannot be created for this long, because a Secret is missing. */
  readonly lacksSecretForMs?: number;
  /** The same, because its image cannot be pulled. */
  readonly lacksImageForMs?: number;
  /** It fails its readiness probe after this long, for `unreadyForMs` or for good. */
  readonly readyForMs?: number;
  readonly unreadyForMs?: number;
}

const EXITS = {
  "late-crash": { exitCode: 1, reason: "Error" },
  "out-of-memory": { exitCode: 137, reason: "OOMKilled" },
  "liveness-kill": { exitCode: 0, reason: "Completed" },
} as const;

const DELAY_MS = { probe: 60, sync: 1_000, firstBackOff: 10_000, longestBackOff: 300_000 } as const;

/** A pod with one container, as the kubelet reports it. `pod.test.ts` compares it with the recordings. */
export class KubeletPod {
  isReady = false;
  /** The runs that have ended. */
  exits = 0;
  readonly behavior: Behavior;
  /** While this holds, it exits as soon as it starts. */
  isBroken: () => boolean = () => false;
  readonly #hasRoom: boolean;
  readonly #clock: ClockPort;
  readonly #onChange: () => void;
  #state: JsonObject = { waiting: { reason: "ContainerCreating" } };
  #lastState: JsonObject = {};
  #starts = 0;
  #startedAtMs = 0;
  #exitedAtMs = 0;
  #readinessChangedAtMs: number;
  #cancel: () => void = () => undefined;

  /** @param startMs Infinite for a pod that cannot be scheduled. */
  constructor(behavior: Behavior, clock: ClockPort, startMs: number, onChange: () => void) {
    this.behavior = behavior;
    this.#clock = clock;
    this.#onChange = onChange;
    this.#readinessChangedAtMs = clock.now();
    this.#hasRoom = startMs < Infinity;
    const { lacksImageForMs = 0, lacksSecretForMs = 0 } = behavior;
    const missing = { reason: "CreateContainerConfigError", message: 'secret "db" not found' };
    if (lacksSecretForMs > 0) this.#state = { waiting: missing };
    if (lacksImageForMs > 0) this.#state = { waiting: { reason: "ImagePullBackOff" } };
    const lacksForMs = lacksSecretForMs + lacksImageForMs;
    if (this.#hasRoom) this.#after(startMs + lacksForMs, () => this.#start());
  }

  get status(): JsonObject {
    if (!this.#hasRoom) {
      const unschedulable = { type: "PodScheduled", status: "False", reason: "Unschedulable" };
      return { phase: "Pending", conditions: [unschedulable] };
    }
    const container = {
      name: "main",
      ready: this.isReady,
      restartCount: Math.max(0, this.#starts - 1),
      state: this.#state,
      lastState: this.#lastState,
    };
    const ready = {
      type: "Ready",
      status: this.isReady ? "True" : "False",
      lastTransitionTime: formatTime(this.#readinessChangedAtMs),
    };
    const phase = this.#starts === 0 ? "Pending" : "Running";
    return { phase, conditions: [ready], containerStatuses: [container] };
  }

  get isAboutToBeReady(): boolean {
    const isNewRun = this.#startedAtMs === this.#clock.now();
    return this.isRunning && isNewRun && !this.isReady && this.behavior.isNeverReady !== true;
  }

  get isRunning(): boolean {
    return "running" in this.#state;
  }

  crash(): void {
    this.#after(0, () => this.#exit("late-crash"));
  }

  stop(): void {
    this.#cancel();
  }

  #after(delayMs: number, step: () => void): void {
    this.#cancel();
    this.#cancel = this.#clock.after(delayMs, () => {
      step();
      this.#onChange();
    });
  }

  #start(): void {
    const { failedStarts = 0, isNeverReady } = this.behavior;
    if ("terminated" in this.#state) this.#lastState = this.#state;
    this.#starts += 1;
    this.#startedAtMs = this.#clock.now();
    if (this.#starts <= failedStarts || this.isBroken()) return this.#exit("late-crash");
    this.#state = { running: { startedAt: formatTime(this.#startedAtMs) } };
    if (isNeverReady === true) return;
    this.#after(DELAY_MS.probe, () => this.#serve());
  }

  #serve(): void {
    const { crash, readyForMs, unreadyForMs } = this.behavior;
    this.#setReady(true);
    if (crash !== undefined) this.#after(crash.afterMs, () => this.#exit(crash.kind));
    if (readyForMs === undefined) return;
    this.#after(readyForMs, () => {
      this.#setReady(false);
      if (unreadyForMs !== undefined) this.#after(unreadyForMs, () => this.#serve());
    });
  }

  #exit(kind: keyof typeof EXITS): void {
    const [startedAt, finishedAt] = [formatTime(this.#startedAtMs), formatTime(this.#clock.now())];
    this.#state = { terminated: { ...EXITS[kind], startedAt, finishedAt } };
    this.exits += 1;
    this.#setReady(false);
    const sinceLastExitMs = this.#clock.now() - this.#exitedAtMs;
    this.#exitedAtMs = this.#clock.now();
    if (kind !== "liveness-kill") {
      return this.#after(DELAY_MS.sync, () => this.#restart(backOffMs(this.exits)));
    }
    // The kubelet stops and starts the container in one step, so it still goes by the exit before.
    const dueMs = backOffMs(this.exits - 1);
    this.#restart(sinceLastExitMs >= dueMs ? 0 : dueMs);
  }

  #restart(delayMs: number): void {
    if (delayMs === 0) return this.#start();
    this.#lastState = this.#state;
    this.#state = { waiting: { reason: "CrashLoopBackOff", message: "back-off restarting" } };
    this.#after(delayMs, () => this.#start());
  }

  #setReady(isReady: boolean): void {
    if (isReady !== this.isReady) this.#readinessChangedAtMs = this.#clock.now();
    this.isReady = isReady;
  }
}

function backOffMs(exits: number): number {
  const { firstBackOff, longestBackOff } = DELAY_MS;
  return exits < 2 ? 0 : Math.min(firstBackOff * 2 ** (exits - 2), longestBackOff);
}
