import { z } from "zod";
import { checkReceiverUrl } from "../values/network.ts";
import { checkNamePattern } from "../values/rules.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text } from "./fields.ts";

export const NOTIFICATION_EVENTS = [
  "rolled-out",
  "stalled",
  "commit-rejected",
  "drift",
  "fight",
  "blocked",
  "recovered",
  "suspended",
  "resumed",
  "hotfix",
  "hotfix-ended",
  "rollback",
  "revert-proposed",
  "action",
  "held",
  "promotion-proposed",
  "promoted",
  "promotion-failed",
] as const;

export type NotificationEvent = (typeof NOTIFICATION_EVENTS)[number];

const optionalString = text(STRING_CHECKS.plain).optional();

/** An entry of `stacks[].notifications`. */
export const receiverConfig = section({
  type: z.enum(["slack", "teams", "webhook"]).describe("`slack`, `teams` or `webhook`."),
  url: text(checkReceiverUrl)
    .optional()
    .describe("The receiver's URL. Set exactly one of the three URL keys."),
  urlFile: optionalString.describe("File that holds the URL."),
  urlEnv: optionalString.describe("Environment variable that holds the URL."),
  secretFile: optionalString.describe("File with the signing secret of a `webhook`."),
  secretEnv: optionalString.describe("Environment variable with the signing secret."),
  events: z
    .array(z.enum(NOTIFICATION_EVENTS))
    .default([...NOTIFICATION_EVENTS])
    .describe("The events to send."),
  stacks: z
    .array(text(checkNamePattern))
    .min(1)
    .optional()
    .describe("Names of the stacks to report on, with `*` as a wildcard. If unset, all."),
})
  .refine(({ url, urlFile, urlEnv }) => countSet(url, urlFile, urlEnv) === 1, {
    message: "needs one URL",
    params: { expected: "exactly one of url, urlFile and urlEnv" },
  })
  .refine((each) => each.type !== "webhook" || countSet(each.secretFile, each.secretEnv) === 1, {
    message: "needs one signing secret",
    params: { expected: "exactly one of secretFile and secretEnv" },
  })
  .refine((each) => each.type === "webhook" || countSet(each.secretFile, each.secretEnv) === 0, {
    message: "has a signing secret, but Slack and Teams messages are not signed",
    params: { expected: "type: webhook, or no secretFile and secretEnv" },
  });

function countSet(...values: readonly unknown[]): number {
  return values.filter((value) => value !== undefined).length;
}
