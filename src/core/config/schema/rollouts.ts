import { z } from "zod";
import { checkDuration } from "../../model/values/duration.ts";
import { checkWindowDuration, parseWindowSchedule } from "../values/schedule.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { checkTimeZone } from "../values/time-zone.ts";
import { boundedList, section, text } from "./fields.ts";

/** `stacks[].onFailure`: what happens when a rollout stalls. */
export const onFailureConfig = section({
  pullRequest: z
    .boolean()
    .optional()
    .describe("Open a pull request that reverts a failed rollout. Off unless set or inherited."),
  rollback: z
    .boolean()
    .optional()
    .describe(
      "Roll the cluster back after a failed rollout, unless a new hook or Job has started. Off unless set or inherited.",
    ),
  deletePods: z
    .boolean()
    .optional()
    .describe(
      "Let a rollback delete a StatefulSet's pod of the failed rollout that never became ready. Off unless set or inherited.",
    ),
  after: text(checkDuration("0s", "24h"))
    .optional()
    .describe(
      "How long an object must be down in all before the rollback or pull request, 0s to 24h. 2m unless set or inherited.",
    ),
  within: text(checkDuration("0s", "24h"))
    .optional()
    .describe(
      "How long after its end failing pods or a metric check can still fail a rollout, 0s (never) to 24h. 10m unless set or inherited.",
    ),
});

/** `stacks[].windows`: when rollouts may begin. */
export const windowsConfig = boundedList(
  section({
    kind: z
      .enum(["allow", "deny"])
      .describe(
        "`allow` or `deny`: whether rollouts may begin during this window. A stack may have 50 windows.",
      ),
    schedule: text((written) => {
      const parsed = parseWindowSchedule(written);
      return parsed.ok ? { ok: true, value: parsed.value.text } : parsed;
    }).describe("The window's start, as five cron fields."),
    duration: text(checkWindowDuration).describe(
      "The window's length on the local clock, 1s to 366d.",
    ),
    timeZone: text(checkTimeZone)
      .optional()
      .describe("An IANA name, such as `Europe/Berlin`. UTC if not set."),
    allowOverride: z
      .boolean()
      .optional()
      .describe(
        "Let a commit with the trailer `Lockstep-Override-Window` begin anyway. Off if not set.",
      ),
    group: text(STRING_CHECKS.plain)
      .optional()
      .describe("Name of the window's group. Each group of allow windows must have an active one."),
  }),
  50,
  "at most fifty windows",
);
