import { z } from "zod";
import { NOTIFICATION_EVENTS, type NotificationEvent } from "../../config/schema/notifications.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import { commitSummarySchema } from "../../state/status/stack-change.ts";

/** The events whose message names the commit's subject. */
export const EVENTS_WITH_SUBJECT: readonly NotificationEvent[] = [
  "rolled-out",
  "stalled",
  "commit-rejected",
  "blocked",
  "recovered",
  "rollback",
  "promotion-proposed",
  "promoted",
];

export const notificationSchema = z.object({
  /** RFC 3339: when the change was seen. */
  time: z.string().optional(),
  event: z.enum(NOTIFICATION_EVENTS),
  stack: z.string(),
  commit: z.string(),
  /** A one-line summary, without text from the cluster or from manifests. */
  summary: z.string(),
  /** Untrusted text: one line for each object or error. */
  details: z.array(z.string()).readonly(),
  /** Untrusted text: the commit's subject. */
  subject: z.string().optional(),
  /** Untrusted text: the commit that changed the stack, if that is not `commit`. */
  change: commitSummarySchema.optional(),
  /** The id of the object that a hot-fix is for. */
  object: z.string().optional(),
  /** The suggested next step for the reader. */
  next: z.string().optional(),
  /** The web page of the event's pull request. */
  url: z.string().optional(),
  /** The stack's status page, if `agent.pageUrl` is set. */
  pageUrl: z.string().optional(),
  /** With `held`: the stack whose sync the change waits for. `pageUrl` is then its plan. */
  approval: z.string().optional(),
  /** The page of `change` or else of `commit`, if `agent.pageUrl` is set. */
  commitPageUrl: z.string().optional(),
  /** A child's share of what an ancestor reports. Only receivers that leave out the top-level stack get it. */
  inherited: z.literal(true).optional(),
  /** With `rolled-out`: the commit changed nothing in the stack or its children. */
  unchanged: z.literal(true).optional(),
  /**
   * Earlier events that reported the same thing. A receiver that subscribes to all of them does not
   * get this notification.
   */
  repeats: z.array(z.enum(NOTIFICATION_EVENTS)).readonly().optional(),
});

/** One change in a stack's state. */
export type Notification = Readonly<z.output<typeof notificationSchema>>;

/** A notification without the fields that the notifier fills in. `commit` defaults to the active revision. */
export type Change = Omit<Notification, "time" | "stack" | "commit" | "subject"> & {
  readonly commit?: string;
};

/** An entry of `stacks[].notifications`. Exactly one of the URL keys is set. */
export interface ReceiverConfig {
  readonly type: "slack" | "teams" | "webhook";
  readonly url?: string | undefined;
  readonly urlFile?: string | undefined;
  readonly urlEnv?: string | undefined;
  readonly secretFile?: string | undefined;
  readonly secretEnv?: string | undefined;
  readonly events: readonly NotificationEvent[];
  readonly stacks?: readonly string[] | undefined;
}

/** Whether a receiver gets the notifications of a stack. */
export function selectsStack({ stacks }: Pick<ReceiverConfig, "stacks">, name: string): boolean {
  return stacks?.some((pattern) => matchesGlob(pattern, name)) ?? true;
}

/** Whether a receiver gets a notification. */
export function isWanted(
  { event, repeats = [], unchanged }: Notification,
  { type, events }: ReceiverConfig,
): boolean {
  if (!events.includes(event)) return false;
  // A webhook gets every `rolled-out`, even an unchanged or repeated one, because a program may act on each
  // commit.
  if (event === "rolled-out" && type === "webhook") return true;
  const isRepeat = repeats.length > 0 && repeats.every((each) => events.includes(each));
  return unchanged !== true && !isRepeat;
}
