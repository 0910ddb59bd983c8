import type { Notification } from "../core/report/documents/notification.ts";

/** One receiver of a stack's notifications. */
export interface NotificationPort {
  /** Queues the notification and returns at once. Failures are logged. */
  send(notification: Notification): void;
  /** Waits briefly for the queue to empty, then drops the rest. */
  close(): Promise<void>;
}
