import { truncate } from "../../core/model/base/text.ts";
import { listVersions, type StackVersion } from "../../core/report/status/versions.ts";
import { nameChange } from "../../core/state/status/named-commit.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { findState, STATE_NAMES } from "../../core/state/wording/state-names.ts";
import { maxTextWidth, padText } from "../terminal/fit.ts";
import type { Line } from "../terminal/line.ts";
import type { Tone } from "../terminal/palette.ts";

const VERSIONS_MAX = 3;
const VERSION_LENGTH_MAX = 50;
/** Every state and a short commit fit below their headings, so the lines of a watch stay aligned. */
const STATE_COLUMNS = maxTextWidth(Object.values(STATE_NAMES));
const HEADINGS = {
  name: "STACK",
  state: "STATE".padEnd(STATE_COLUMNS),
  commit: "COMMIT ",
} as const;

/** A stack's line in `status --list`, with the state and the versions of the status page. */
export interface ListRow {
  readonly name: string;
  readonly state: string;
  readonly tone: Tone;
  readonly commit: string;
  readonly versions: readonly StackVersion[];
}

/** @param report `offNames` are the stacks whose mode is `off`. */
export function listRows(report: {
  readonly stacks: readonly StackStatus[];
  readonly offNames: readonly string[];
}): readonly ListRow[] {
  return report.stacks.map((status) => {
    const { name } = status;
    const mode = report.offNames.includes(name) ? "off" : undefined;
    const verdict = assess(status, mode);
    const state = STATE_NAMES[findState({ status }, verdict)];
    const versions = listVersions({ status });
    const commit = status.revision === "" ? "" : nameChange(status);
    return { name, state, tone: verdict.tone, commit, versions };
  });
}

/**
 * The headings, and then a line for each row.
 * @param neighbours Other rows that the columns must be wide enough for.
 */
export function tabulate(
  rows: readonly ListRow[],
  neighbours: readonly ListRow[] = [],
): readonly Line[] {
  function openColumn(key: keyof typeof HEADINGS): (text?: string) => string {
    const width = maxTextWidth([HEADINGS, ...rows, ...neighbours].map((each) => each[key]));
    return (text = HEADINGS[key]) => padText(text || "-", width + 2);
  }
  const [name, state, commit] = [openColumn("name"), openColumn("state"), openColumn("commit")];
  return [
    [{ text: `${name()}${state()}${commit()}VERSIONS`, tone: "strong" }],
    ...rows.map(
      (row): Line => [
        name(row.name),
        { text: state(row.state), tone: row.tone },
        commit(row.commit),
        describeVersions(row.versions) || "-",
      ],
    ),
  ];
}

/** `1.4.0 → 1.5.0 (api), 2.1.0 (web +2), 7.4 (cache) and 2 more`. */
function describeVersions(versions: readonly StackVersion[]): string {
  const texts = versions.slice(0, VERSIONS_MAX).map(({ text, names: [first, ...others] }) => {
    const version = truncate(text, VERSION_LENGTH_MAX);
    const count = others.length === 0 ? "" : ` +${others.length}`;
    return first === undefined ? version : `${version} (${first}${count})`;
  });
  const omittedCount = versions.length - texts.length;
  return texts.join(", ") + (omittedCount === 0 ? "" : ` and ${omittedCount} more`);
}
