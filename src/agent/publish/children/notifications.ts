import type { OutputMask } from "../../../core/model/masking/output-mask.ts";
import type { Notification } from "../../../core/report/documents/notification.ts";
import {
  groupNotifications,
  mergeNotifications,
} from "../../../core/report/notifications/children.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { NotificationPort } from "../../../ports/notification-port.ts";
import { Timer } from "../../runtime/timers.ts";
import { sendToAll } from "../outbox.ts";

/** Notifications are sent when no further one has arrived for this long. */
const QUIET_MS = 5_000;
/** The maximum delay of a notification. */
const WAIT_MS_MAX = 30_000;
/** When this many notifications are pending, they are sent at once. */
const PENDING_MAX = 10_000;

interface Entry {
  readonly notification: Notification;
  readonly isObsolete: (() => boolean) | undefined;
  readonly resolve: (isAccepted: boolean | Promise<boolean>) => void;
}

/**
 * Batches the notifications of all children, and sends them in the name of the top-level stack.
 */
export class ChildNotifications {
  readonly #rootName: string;
  readonly #clock: ClockPort;
  readonly #timer: Timer;
  readonly #mask: OutputMask;
  readonly #receivers: () => readonly NotificationPort[];
  readonly #pending: Entry[] = [];
  #oldestPendingAtMs = 0;

  constructor(
    rootName: string,
    clock: ClockPort,
    mask: OutputMask,
    receivers: () => readonly NotificationPort[],
  ) {
    this.#mask = mask;
    this.#rootName = rootName;
    this.#clock = clock;
    this.#timer = new Timer(clock);
    this.#receivers = receivers;
  }

  async send(notification: Notification, isObsolete?: () => boolean): Promise<boolean> {
    const nowMs = this.#clock.now();
    if (this.#pending.length === 0) this.#oldestPendingAtMs = nowMs;
    return new Promise((resolve) => {
      this.#pending.push({ notification, isObsolete, resolve });
      if (this.#pending.length >= PENDING_MAX) return this.flush();
      this.#timer.set(Math.min(QUIET_MS, this.#oldestPendingAtMs + WAIT_MS_MAX - nowMs), () =>
        this.flush(),
      );
    });
  }

  flush(): void {
    this.#timer.stop();
    const entriesToSend: Entry[] = [];
    for (const entry of this.#pending.splice(0)) {
      if (entry.isObsolete?.() === true) entry.resolve(false);
      else entriesToSend.push(entry);
    }
    for (const group of groupNotifications(entriesToSend)) {
      const notifications = group.map(({ notification }) => notification);
      const last = notifications.at(-1);
      const result =
        last &&
        sendToAll(
          this.#receivers(),
          this.#mask.apply(mergeNotifications(this.#rootName, last, notifications)),
        );
      for (const { resolve } of group) resolve(result ?? false);
    }
  }
}
