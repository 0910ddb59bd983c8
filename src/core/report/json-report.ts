import { takeFitting } from "../base/encoding.ts";
import { type DriftReport, driftReportSchema } from "../documents/drift-report.ts";
import { isJsonList, isJsonObject } from "../object/json.ts";

/**
 * The report for programs, as `drift-report.schema.json` describes it. Equal reports give equal bytes. Characters that
 * hide or move text are escaped, because people read this file too.
 */
export function renderReportJson(report: DriftReport): string {
  return `${spaciousText(report)}\n`;
}

/** An item of one of a report's lists as it stands there, with a few bytes more. */
export function renderReportItem(item: unknown): string {
  return spaciousText({ list: [item] });
}

function spaciousText(value: unknown): string {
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
 * The report in a ledger's JSON file.
 *
 * @param document The parsed file. Whoever may push to the ledger wrote it.
 * @returns `undefined` for what is no report.
 */
export function parseReport(document: unknown): DriftReport | undefined {
  // The schema recurses over values, and a stack overflow would look like a defect of ours.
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

/** Of each list beside the entries. */
const ITEMS_MAX = 1000;
/** Of each of these lists, so that all of a report is less than 4 MiB: Gitea's API gives no file over 10 MiB. */
const LIST_BYTES_MAX = 256 * 1024;

/** The report with lists that end where there is no room, and with how much that left out. Its entries were chosen before. */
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
