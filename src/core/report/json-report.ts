import { takeFitting } from "../model/base/encoding.ts";
import { isJsonList, isJsonObject } from "../model/object/json.ts";
import { type DriftReport, driftReportSchema } from "./documents/drift-report.ts";

/**
 * Renders the JSON report. Equal reports give equal bytes. Invisible and bidirectional characters
 * are escaped, because people read this file too.
 */
export function renderReportJson(report: DriftReport): string {
  return `${prettyJson(report)}\n`;
}

/**
 * Renders one list item, to measure it. The result is a few bytes longer than the item is in the
 * report.
 */
export function renderReportItem(item: unknown): string {
  return prettyJson({ list: [item] });
}

function prettyJson(value: unknown): string {
  const text = JSON.stringify(value, undefined, 2);
  return text.replaceAll(/[\p{Cf}\p{Co}\u007f-\u009f\u2028\u2029]/gu, escapeUnits);
}

function escapeUnits(character: string): string {
  return Array.from(
    { length: character.length },
    (_, index) => `\\u${character.charCodeAt(index).toString(16).padStart(4, "0")}`,
  ).join("");
}

const DEPTH_MAX = 64;

/**
 * Parses a report from the report branch.
 *
 * @param document Untrusted JSON: any user who can push to the branch may have written it.
 * @returns `undefined` if it is not a valid report.
 */
export function parseReport(document: unknown): DriftReport | undefined {
  // The schema recurses into values, and a stack overflow would be reported as an internal error.
  if (isDeep(document)) return undefined;
  const parsed = driftReportSchema.safeParse(document);
  return parsed.success ? parsed.data : undefined;
}

function isDeep(document: unknown): boolean {
  let level: readonly unknown[] = [document];
  for (let depth = 0; depth < DEPTH_MAX && level.length > 0; depth += 1) {
    level = level.flatMap(membersOf);
  }
  return level.length > 0;
}

function membersOf(value: unknown): readonly unknown[] {
  if (isJsonList(value)) return value;
  return isJsonObject(value) ? Object.values(value) : [];
}

/** The item limit for each list other than `entries`. */
const ITEMS_MAX = 1000;
/**
 * The size limit for each of those lists. It keeps a report below 4 MiB; Gitea's API serves no file
 * over 10 MiB.
 */
const LIST_BYTES_MAX = 256 * 1024;

/** Truncates the lists other than `entries`, and records how many items were omitted. */
export function fitReport(report: DriftReport): DriftReport {
  const omitted = new Map<string, number>();
  function fit<Item>(name: string, items: readonly Item[]): readonly Item[] {
    const kept = takeFitting(items.slice(0, ITEMS_MAX), LIST_BYTES_MAX, renderReportItem);
    if (kept.length < items.length) omitted.set(name, items.length - kept.length);
    return kept;
  }
  const { skipped, overrides, orphans, restarts } = report;
  const fitted: DriftReport = {
    ...report,
    ignored: fit("ignored", report.ignored),
    held: fit("held", report.held),
    ...(skipped === undefined ? {} : { skipped: fit("skipped", skipped) }),
    ...(overrides === undefined ? {} : { overrides: fit("overrides", overrides) }),
    fights: fit("fights", report.fights),
    ...(orphans === undefined ? {} : { orphans: fit("orphans", orphans) }),
    ...(restarts === undefined ? {} : { restarts: fit("restarts", restarts) }),
    tiers: fit("tiers", report.tiers),
  };
  return omitted.size === 0 ? fitted : { ...fitted, omitted: Object.fromEntries(omitted) };
}
