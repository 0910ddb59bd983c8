import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { checkDottedPath, checkExpression, checkFieldPath } from "../values/rules.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text } from "./fields.ts";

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

const kind = text(STRING_CHECKS.kind);
const field = text(keepOriginalString(checkFieldPath));
const expression = text(keepOriginalString(checkExpression));

/** An entry of `ownership.autoscalers`: a kind of autoscaler, and the fields that it manages. */
export const autoscalerConfig = section({
  kind,
  version: text(STRING_CHECKS.label),
  target: kind,
  targetName: field,
  policies: field.optional(),
  items: text(keepOriginalString(checkDottedPath)).optional(),
  match: section({ policy: field, item: z.array(field) }).optional(),
  fields: z.array(
    section({ paths: z.array(text(STRING_CHECKS.pathPattern)), when: expression.optional() }),
  ),
});

/** An entry of `apply.neverRecreate`. */
export const recreateConfig = section({
  kind,
  unless: expression.optional(),
  reason: text(STRING_CHECKS.plain).default("apply.neverRecreate lists its kind"),
});

/** An entry of `external.endpoints`: where a service outside the cluster reports its version. */
export const endpointConfig = section({
  kind,
  path: text(checkUrlPath),
  version: field,
  serverless: expression.optional(),
});
