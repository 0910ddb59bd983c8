import { z } from "zod";
import { checkDuration } from "../values/duration.ts";
import { checkSchedule } from "../values/schedule.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text } from "./fields.ts";

/** `stacks[].onFailure`: what happens when a rollout stalls. */
export const onFailureConfig = section({
  pullRequest: z.boolean().optional(),
  rollback: z.boolean().optional(),
});

/** `stacks[].windows`: when rollouts may begin. */
export const windowsConfig = boundedList(
  section({
    kind: z.enum(["allow", "deny"]),
    schedule: text(checkSchedule),
    duration: text(checkDuration("1s", "576h")),
    timeZone: text(STRING_CHECKS.plain).optional(),
    /** Whether a commit trailer may override the window. */
    allowOverride: z.boolean().optional(),
  }),
  50,
  "at most fifty windows",
);
