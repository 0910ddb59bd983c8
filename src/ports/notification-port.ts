import type { Notification } from "../core/report/documents/notification.ts";

/** One receiver of a stack's notifications. */
export interface NotificationPort {
  /**
   * Queues the notification. Failures are logged.
   * @param isObsolete Asked by a port that batches, before it sends.
   * @returns whether the receiver has accepted it.
   */
  send(notification: Notification, isObsolete?: () => boolean): Promise<boolean>;
  /** Sends the notifications that wait for a batch. */
  hurry?(): void;
  /** Waits briefly for the queue to empty, then drops the rest. */
  close(): Promise<void>;
}
