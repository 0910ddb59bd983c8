import type { Notification } from "../../../core/report/documents/notification.ts";
import { mergeNotifications } from "../../../core/report/status/child-notifications.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { NotificationPort } from "../../../ports/notification-port.ts";
import { Timer } from "../../runtime/timers.ts";

/** Notifications are sent when no further one has arrived for this long. */
const QUIET_MS = 5_000;
/** The maximum delay of a notification, and the maximum number of pending ones. */
const WAIT_MS_MAX = 30_000;
const PENDING_MAX = 10_000;

/**
 * Batches the notifications of all children, and sends them in the name of the configured stack.
 */
export class ChildNotifications {
  readonly #root: string;
  readonly #clock: ClockPort;
  readonly #timer: Timer;
  readonly #receivers: () => readonly NotificationPort[];
  #pending: Notification[] = [];
  #sinceMs = 0;

  constructor(root: string, clock: ClockPort, receivers: () => readonly NotificationPort[]) {
    this.#root = root;
    this.#clock = clock;
    this.#timer = new Timer(clock);
    this.#receivers = receivers;
  }

  send(notification: Notification): void {
    const nowMs = this.#clock.now();
    if (this.#pending.length === 0) this.#sinceMs = nowMs;
    this.#pending.push(notification);
    if (this.#pending.length >= PENDING_MAX) return this.flush();
    this.#timer.set(Math.min(QUIET_MS, this.#sinceMs + WAIT_MS_MAX - nowMs), () => this.flush());
  }

  flush(): void {
    this.#timer.stop();
    for (const notification of mergeNotifications(this.#root, this.#pending)) {
      for (const receiver of this.#receivers()) receiver.send(notification);
    }
    this.#pending = [];
  }
}
