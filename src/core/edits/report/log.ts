import { isByPeople } from "../../drift/fights/fight.ts";
import { takeFitting } from "../../model/base/encoding.ts";
import { once } from "../../model/base/memoize.ts";
import {
  type DriftReport,
  groupEdits,
  type ReportEntry,
} from "../../report/documents/drift-report.ts";
import { compareNewest, driftIdentity, findDriftTime } from "../../state/status/drift-entries.ts";
import { renderReportItem } from "./json-report.ts";

const DAY_MS = 24 * 60 * 60_000;
/** How often in a day the same change is a new entry. Scripts use people's tools too. */
const REPEATS_MAX = { program: 1, person: 5 };
/** Limits for earlier edits. `perField` keeps one busy client from displacing all others. */
const EARLIER_MAX = { edits: 100, bytes: 512 * 1024, fieldsPerEdit: 20, perField: 10 };

/** What the report at the tip of the branch has told already. */
export class ReportLog {
  readonly #entries: readonly ReportEntry[];
  /** Lazy, because most passes find no drift. The last report's entry comes first in each group. */
  readonly #byIdentity = once(() => Map.groupBy(this.#entries, driftIdentity));

  constructor(previous: DriftReport | undefined) {
    this.#entries = [...(previous?.entries ?? []), ...(previous?.earlier ?? [])];
  }

  /** Whether the entry is a new edit, or a known one with another outcome. */
  isNews(entry: ReportEntry): boolean {
    const known = this.#knownAs(entry);
    const [last] = known;
    if (last === undefined) return true;
    if (last.state === "open" || entry.state === "open") {
      return last.state !== entry.state || last.action !== entry.action;
    }
    if (compareNewest(entry, last) >= 0) return false;
    const repeats = known.filter((each) => timeOf(entry) - timeOf(each) < DAY_MS);
    const isPerson = entry.user !== undefined || isByPeople({ managers: [entry.manager] });
    return repeats.length < REPEATS_MAX[isPerson ? "person" : "program"];
  }

  /** How the same change was last reported. */
  lastOf(entry: ReportEntry): ReportEntry | undefined {
    return this.#knownAs(entry)[0];
  }

  /** The ended entries that a report with these `entries` does not repeat, newest first. */
  listEarlier(entries: readonly ReportEntry[]): readonly ReportEntry[] {
    const repeated = new Set(
      entries.map((each) => (this.isNews(each) ? undefined : this.#knownAs(each)[0])),
    );
    const ended = this.#entries.filter((each) => each.state !== "open" && !repeated.has(each));
    const byField = Map.groupBy(ended.toSorted(compareNewest), ({ id, path, manager }) =>
      JSON.stringify([id, path, manager]),
    );
    const edits = groupEdits(
      [...byField.values()].flatMap((each) => each.slice(0, EARLIER_MAX.perField)),
    )
      .slice(0, EARLIER_MAX.edits)
      .map((edit) => edit.slice(0, EARLIER_MAX.fieldsPerEdit));
    return takeFitting(edits.flat(), EARLIER_MAX.bytes, renderReportItem);
  }

  #knownAs(entry: ReportEntry): readonly ReportEntry[] {
    return this.#byIdentity().get(driftIdentity(entry)) ?? [];
  }
}

function timeOf(entry: ReportEntry): number {
  return Date.parse(findDriftTime(entry)?.time ?? "");
}
