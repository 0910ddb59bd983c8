import type { Masked } from "../core/model/masking/output-mask.ts";
import type { Notification } from "../core/report/documents/notification.ts";

/** One receiver of a stack's notifications. */
export interface NotificationPort {
  /** Patterns for the stacks whose notifications it gets. The sender checks them. */
  readonly stacks?: readonly string[] | undefined;
  /**
   * Queues the notification. Failures are logged.
   *
   * @param isObsolete A port that batches notifications calls this before sending, and skips the
   * notification if it returns true.
   * @returns whether the receiver has accepted the notification.
   */
  send(notification: Masked<Notification>, isObsolete?: () => boolean): Promise<boolean>;
  /** Sends the current batch now, in a port that batches notifications. */
  flushBatch?(): void;
  /** Waits briefly for the queue to empty, then drops the rest. */
  close(): Promise<void>;
}
