// Source: SyncWindows in pkg/apis/application/v1alpha1/types.go in github.com/argoproj/argo-cd.

import { checkWindowDuration, parseWindowSchedule } from "../../config/values/schedule.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import { checkTimeZone } from "../../config/values/time-zone.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  textAt,
  textsAt,
  valueAt,
} from "../../model/object/json.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { secondsOf } from "../durations.ts";
import { describeToolObject, type ToolObject } from "../tool.ts";
import type { Diagnostics } from "./diagnostics.ts";
import type { Project } from "./project.ts";
import { nonEmptyAt } from "./values.ts";

/** The project's sync windows that select the Application, as `windows`. */
export function mapSyncWindows(
  application: ToolObject,
  project: Project,
  diagnostics: Diagnostics,
): readonly JsonObject[] {
  return listAt(project.body, "spec", "syncWindows").flatMap((window, index) => {
    if (!selects(window, application)) return [];
    const kind = textAt(window, "kind") ?? "";
    const schedule = toSchedule(textAt(window, "schedule") ?? "");
    const duration = toDuration(textAt(window, "duration") ?? "");
    const timeZone = nonEmptyAt(window, "timeZone");
    const checks: Readonly<Record<string, Checked<unknown>>> = {
      kind: ["allow", "deny"].includes(kind) ? VALID : invalid("is not valid", "allow or deny"),
      schedule: parseWindowSchedule(schedule),
      duration: checkWindowDuration(duration),
      timeZone: checkTimeZone(timeZone ?? "UTC"),
    };
    for (const [key, checked] of Object.entries(checks)) {
      if (checked.ok) continue;
      const what = `spec.syncWindows[${index}].${key} of ${describeToolObject(project.id)} ${checked.what}`;
      diagnostics.problems.push({ where: project.where, what, expected: checked.expected });
    }
    const allowOverride = valueAt(window, "manualSync") === true || undefined;
    return [withoutUnset({ kind, schedule, duration, timeZone, allowOverride })];
  });
}

const VALID: Checked<true> = { ok: true, value: true };

/**
 * Whether a sync window applies to the Application. One of `applications`, `clusters` and `namespaces`
 * must match, or with `andOperator` all that are set. A window that sets none applies to nothing.
 */
function selects(window: Json, { id, body }: ToolObject): boolean {
  const destination = valueAt(body, "spec", "destination");
  const valuesBySelector = {
    applications: [id.name],
    clusters: ["name", "server"].flatMap((key) => nonEmptyAt(destination, key) ?? []),
    namespaces: [textAt(destination, "namespace") ?? ""],
  };
  const matches = Object.entries(valuesBySelector).flatMap(([key, values]) => {
    const patterns = textsAt(window, key);
    if (patterns.length === 0) return [];
    return [patterns.some((pattern) => values.some((each) => matchesGlob(pattern, each)))];
  });
  const needsAll = valueAt(window, "andOperator") === true;
  return matches.includes(true) && !(needsAll && matches.includes(false));
}

/** The highest minute, hour, day of month, month and day of week in a cron expression. */
const FIELD_MAXIMUMS = [59, 23, 31, 12, 6];

/** Converts to Lockstep's cron syntax. Argo CD also accepts `?` for `*`, and `5/10` for `5-<max>/10`. */
function toSchedule(text: string): string {
  return text
    .trim()
    .split(/\s+/)
    .map((field, index) =>
      field
        .replaceAll("?", "*")
        .replaceAll(/(?<=^|,)(\w+)\//g, `$1-${FIELD_MAXIMUMS[index] ?? ""}/`),
    )
    .join(" ");
}

/**
 * Converts a Go duration, which may have fractions and units in any order, to Lockstep's. Empty if
 * invalid.
 */
function toDuration(text: string): string {
  if (text.length > 100 || !/^(?:\d+(?:\.\d+)?[hms])+$/.test(text)) return "";
  if (/^(?:\d+h)?(?:\d+m)?(?:\d+s)?$/.test(text)) return text;
  return `${Math.round(secondsOf(text))}s`;
}
