import type { OutputMask } from "../../../core/model/masking/output-mask.ts";
import { groupNotifications, mergeNotifications } from "../../../core/notifications/children.ts";
import { type Notification, selectsStack } from "../../../core/report/documents/notification.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { NotificationPort } from "../../../ports/notification-port.ts";
import { Timer } from "../../runtime/timers.ts";
import { isAcceptedByAny } from "../outbox.ts";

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
    const results = new Map(entriesToSend.map((each) => [each, new Array<Promise<boolean>>()]));
    for (const receiver of this.#receivers()) {
      const hasRoot = selectsStack(receiver, this.#rootName);
      const selected = entriesToSend.filter(
        ({ notification: { stack, inherited } }) =>
          selectsStack(receiver, stack) && !(hasRoot && inherited),
      );
      for (const group of groupNotifications(selected)) {
        const notifications = group.map(({ notification }) => notification);
        const last = notifications.at(-1);
        if (last === undefined) continue;
        const merged = mergeNotifications(this.#rootName, last, notifications);
        // A team's receiver gets the news of a single child under that child's name.
        const isOneChild = notifications.every(({ stack }) => stack === last.stack);
        const own = { ...merged, stack: last.stack, summary: last.summary };
        const result = receiver.send(this.#mask.apply(isOneChild && !hasRoot ? own : merged));
        for (const entry of group) results.get(entry)?.push(result);
      }
    }
    for (const [{ resolve }, sent] of results) resolve(isAcceptedByAny(sent));
  }
}
