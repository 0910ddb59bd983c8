import { z } from "zod";
import { checkDuration, checkWindowDuration } from "../values/duration.ts";
import { parseWindowSchedule } from "../values/schedule.ts";
import { checkTimeZone } from "../values/time-zone.ts";
import { boundedList, section, text } from "./fields.ts";

/** `stacks[].onFailure`: what happens when a rollout stalls. */
export const onFailureConfig = section({
  pullRequest: z.boolean().optional(),
  rollback: z.boolean().optional(),
  /** How long an object must be stalled before the pull request is opened or the rollback starts. */
  after: text(checkDuration("0s", "24h")).optional(),
});

/** `stacks[].windows`: when rollouts may begin. */
export const windowsConfig = boundedList(
  section({
    kind: z.enum(["allow", "deny"]),
    schedule: text((written) => {
      const parsed = parseWindowSchedule(written);
      return parsed.ok ? { ok: true, value: parsed.value.text } : parsed;
    }),
    duration: text(checkWindowDuration),
    timeZone: text(checkTimeZone).optional(),
    /** Whether a commit trailer may override the window. */
    allowOverride: z.boolean().optional(),
  }),
  50,
  "at most fifty windows",
);
