import { z } from "zod";
import { takeFitting } from "../model/base/encoding.ts";
import { parseJson } from "../model/object/json.ts";
import { notificationSchema } from "../report/documents/notification.ts";

/**
 * The maximum number of stored findings. A list of this length may be truncated, so after a restart
 * all findings in the stored status count as reported.
 */
export const FINDINGS_MAX = 2_000;
const OUTBOX_BYTES_MAX = 30_000;

/** A period in which a stack cannot deploy. */
const outageSchema = z.object({
  sinceMs: z.number(),
  /** When an obstacle appeared without a `stalled` or `commit-rejected` event to report it. */
  unreportedSinceMs: z.number().optional(),
  /** When an obstacle that waiting cannot cure is to be reported. */
  urgentAtMs: z.number().optional(),
  /**
   * Set once the `blocked` event was sent. `repeat`: that event only repeated a `stalled` or
   * `commit-rejected` event. `new`: it reported another obstacle.
   */
  sent: z.enum(["repeat", "new"]).optional(),
});
export type Outage = Readonly<z.output<typeof outageSchema>>;

const notifiedSchema = z.object({
  /** How many notifications the stack has produced. A record with a higher count is newer. */
  count: z.int().optional(),
  /**
   * The last commit that was reported as rolled out, and the number of the newest rollout at that
   * time. `isPartial`: some children still waited for their own windows.
   */
  rolledOut: z
    .object({ commit: z.string(), rollout: z.int(), isPartial: z.literal(true).optional() })
    .optional(),
  /**
   * Digests of the findings (drift, fights, stalls and validation errors) that were reported and
   * still exist.
   */
  findings: z.array(z.string()).readonly().optional(),
  outage: outageSchema.optional(),
  /** The time of the newest action that was seen. */
  actionAt: z.string().optional(),
  suspension: z.object({ since: z.string(), until: z.string() }).optional(),
  /** `tip` is the source's newest commit that was seen while the rollback was still in effect. */
  rollback: z.object({ since: z.string(), tip: z.string() }).optional(),
  /** Set after an automatic rollback is reported, until its end is reported. */
  isRollingBack: z.literal(true).optional(),
  /** What the last `held` notification was about, for a window and for an approval (`listWaits`). */
  waits: z.record(z.string(), z.string()).optional(),
  /** The URL of the last revert pull request that was reported. */
  revert: z.string().optional(),
  hotfixes: z
    .array(
      z.object({
        id: z.string(),
        since: z.string(),
        until: z.string().optional(),
        reason: z.string().optional(),
        /** The number of its latest pull request, kept after that is merged or closed. */
        pullRequest: z.int().optional(),
      }),
    )
    .readonly()
    .optional(),
  /** The notifications that no receiver has accepted yet, oldest first. */
  outbox: z.array(notificationSchema).readonly().optional(),
});

/** What a stack has reported, so that another process neither repeats nor omits it. */
export type Notified = Readonly<z.output<typeof notifiedSchema>>;

/** `undefined` if nothing is stored, or if the text was edited and is invalid. */
export function parseNotified(text = ""): Notified | undefined {
  return text === "" ? undefined : notifiedSchema.safeParse(parseJson(text)).data;
}

/**
 * Serializes the record, without the oldest notifications if the outbox is too large. Empty if
 * there is nothing to store, as for most children.
 */
export function serializeNotified({ findings = [], outbox = [], ...others }: Notified): string {
  const text = JSON.stringify({
    ...others,
    findings: findings.length === 0 ? undefined : findings.slice(0, FINDINGS_MAX),
    outbox:
      outbox.length === 0
        ? undefined
        : takeFitting(outbox.toReversed(), OUTBOX_BYTES_MAX).toReversed(),
  });
  return text === "{}" ? "" : text;
}
