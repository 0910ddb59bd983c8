import { z } from "zod";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkDottedPath, checkExpression, checkFieldPath } from "../values/rules.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { dnsLabel, kindName, plainString, section, text } from "./fields.ts";

/**
 * Wraps a check so that it returns the original string instead of the parsed value. A configured
 * entry then has the same type as a built-in catalogue entry.
 */
function keepOriginalString(
  check: (text: string) => Checked<unknown>,
): (text: string) => Checked<string> {
  return (value) => {
    const checked = check(value);
    return checked.ok ? { ok: true, value } : checked;
  };
}

function checkUrlPath(value: string): Checked<string> {
  return /^\/[\w./~-]{0,255}$/.test(value)
    ? { ok: true, value }
    : invalid("is not a valid URL path", "a path such as /api/status");
}

const field = text(keepOriginalString(checkFieldPath));
const expression = text(keepOriginalString(checkExpression));

/** An entry of `ownership.autoscalers`: a kind of autoscaler, and the fields that it manages. */
export const autoscalerConfig = section({
  kind: kindName.describe("Kind of an autoscaler. Replaces the built-in entry for it."),
  version: dnsLabel.describe("The autoscaler's API version, without the group."),
  target: kindName.describe("Kind that the autoscaler scales, in its own namespace."),
  targetName: field.describe("The autoscaler's field that names the target."),
  policies: field
    .optional()
    .describe("The autoscaler's list of policies. If unset, the autoscaler is the policy."),
  items: text(keepOriginalString(checkDottedPath))
    .optional()
    .describe("The target's list of named items. If unset, the target is the item."),
  match: section({
    policy: field.describe("Field of a policy that selects the items with the same set of values."),
    item: z
      .array(field)
      .describe("Fields of an item; the first that is set counts. With none, it matches."),
  }).optional(),
  fields: z.array(
    section({
      paths: z
        .array(text(STRING_CHECKS.pathPattern))
        .describe("Paths that a policy scales, starting at the item."),
      when: expression.optional().describe("Expression about the policy that must be true."),
    }),
  ),
});

/** An entry of `apply.neverRecreate`. */
export const recreateConfig = section({
  kind: kindName.describe(
    "Kind that holds data: it is never recreated, and its prune needs a confirmation. Replaces the built-in entry for it.",
  ),
  unless: expression
    .optional()
    .describe("Expression that is true when the live object is safe to delete."),
  reason: plainString
    .default("apply.neverRecreate lists its kind")
    .describe("Why the kind is not recreated, for the status."),
});

/** An entry of `external.endpoints`: where a service outside the cluster reports its version. */
export const endpointConfig = section({
  kind: kindName.describe(
    "Target kind of an association. Replaces the built-in entry for that kind.",
  ),
  path: text(checkUrlPath).describe(
    "Path that reports the version. It is appended to the URL in the Secret.",
  ),
  version: field.describe("Field of the JSON response that holds the version, as in `1.2.3`."),
  serverless: expression
    .optional()
    .describe("Expression that is true for the response of a target that is always up to date."),
});
