import { takeFitting } from "../../model/base/encoding.ts";
import { escapeInvisibleInJson } from "../../model/base/text.ts";
import { isDeeperThan } from "../../model/object/json.ts";
import { type DriftReport, driftReportSchema } from "../../report/documents/drift-report.ts";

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
  return escapeInvisibleInJson(JSON.stringify(value, undefined, 2));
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
  if (isDeeperThan(DEPTH_MAX, document)) return undefined;
  const parsed = driftReportSchema.safeParse(document);
  return parsed.success ? parsed.data : undefined;
}

/** The item limit for each list other than `entries`. */
const ITEMS_MAX = 1000;
/**
 * The size limit for each of those lists. It keeps a report below 5 MB; Gitea's API serves no file
 * over 10 MiB.
 */
const LIST_BYTES_MAX = 256 * 1024;

const LISTS = [
  "ignored",
  "held",
  "skipped",
  "overrides",
  "fights",
  "orphans",
  "restarts",
  "tiers",
] as const;

/** Truncates the lists other than `entries`, and records how many items were omitted. */
export function truncateReport(report: DriftReport): DriftReport {
  const truncated = { ...report };
  const omitted = new Map<string, number>();
  for (const name of LISTS) {
    const items: readonly unknown[] = report[name] ?? [];
    const kept = takeFitting(items.slice(0, ITEMS_MAX), LIST_BYTES_MAX, renderReportItem);
    if (kept.length === items.length) continue;
    Object.assign(truncated, { [name]: kept });
    omitted.set(name, items.length - kept.length);
  }
  return omitted.size === 0 ? truncated : { ...truncated, omitted: Object.fromEntries(omitted) };
}
