export const NOTIFICATION_EVENTS = [
  "rolled-out",
  "stalled",
  "commit-rejected",
  "drift",
  "fight",
] as const;

type NotificationEvent = (typeof NOTIFICATION_EVENTS)[number];

/** One change in a stack's state. */
export interface Notification {
  readonly event: NotificationEvent;
  readonly stack: string;
  readonly commit: string;
  /** A one-line summary, without text from the cluster or from manifests. */
  readonly summary: string;
  /** Untrusted text: one line for each object or error. */
  readonly details: readonly string[];
}

/** An entry of `stacks[].notifications`. Exactly one of the URL keys is set. */
export interface ReceiverConfig {
  readonly type: "slack" | "webhook";
  readonly url?: string | undefined;
  readonly urlFile?: string | undefined;
  readonly urlEnv?: string | undefined;
  readonly secretFile?: string | undefined;
  readonly secretEnv?: string | undefined;
  readonly events: readonly NotificationEvent[];
}
