// The format is that of https://github.com/prometheus/prometheus/blob/main/docs/querying/api.md.

import { type Json, listAt, parseJson, textAt, valueAt } from "../../model/object/json.ts";
import type { CheckResult } from "../judgement/check-result.ts";

type Verdict = Pick<CheckResult, "outcome" | "message">;

interface Bounds {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

interface Settings extends Bounds {
  readonly ignoreWarnings?: boolean | undefined;
}

/** Prometheus's own text is not shown, because it may quote the labels of any series. */
const HINTS_BY_STATUS: ReadonlyMap<number, string> = new Map([
  [400, "the query is invalid"],
  [401, "it needs valid credentials"],
  [403, "it denies the query"],
  [404, "check the URL"],
  [422, "the query cannot be executed"],
  [503, "it is not ready, or the query timed out"],
]);

/** Judges the response to an instant query. One series out of bounds fails it, even if others are NaN. */
export function judgePrometheusResponse(settings: Settings, status: number, body: string): Verdict {
  if (status < 200 || status >= 300) {
    const hint = findHint(status, body);
    return unknown(`Prometheus answered HTTP ${status}${hint === undefined ? "" : `: ${hint}`}`);
  }
  const json = parseJson(body);
  if (textAt(json, "status") !== "success") return unknown("the response is not a query's result");
  const gap = explainPartialAnswer(json, settings);
  if (gap !== undefined) return unknown(gap);
  const values = readValues(json);
  if (values === undefined) return unknown("the query must return an instant vector or a scalar");
  if (values.length === 0) return unknown("the query returned no data");
  const numbers = values.filter((value) => !Number.isNaN(value));
  const failure = findFailure(numbers, settings, values.length);
  if (failure !== undefined) return { outcome: "failed", message: failure };
  if (numbers.length < values.length) {
    return unknown(`the query returned NaN${share(values.length - numbers.length, values.length)}`);
  }
  return { outcome: "passed", message: describePass(numbers, settings) };
}

function findHint(status: number, body: string): string | undefined {
  // The text is `ErrNoOrgID` of github.com/grafana/dskit/user, which Mimir uses.
  return status === 401 && body.includes("no org id")
    ? "it needs a tenant; add X-Scope-OrgID to the check's headers"
    : HINTS_BY_STATUS.get(status);
}

/**
 * Missing series can move a value to either side of its bound, so a partial answer neither passes nor
 * fails. VictoriaMetrics marks one with `isPartial`. Prometheus and Thanos only add `warnings`.
 * Thanos has no `infos`, and tells such notes by their prefix (`pkg/extannotations/annotations.go`).
 */
function explainPartialAnswer(json: Json | undefined, settings: Settings): string | undefined {
  if (valueAt(json, "isPartial") === true) return "the answer is partial";
  const isWarned = listAt(json, "warnings").some(
    (each) => textAt(each)?.startsWith("PromQL info:") !== true,
  );
  return isWarned && settings.ignoreWarnings !== true
    ? "the answer has warnings, so it may be partial; run the query to read them"
    : undefined;
}

function unknown(message: string): Verdict {
  return { outcome: "unknown", message };
}

function readValues(json: Json | undefined): readonly number[] | undefined {
  const type = textAt(json, "data", "resultType");
  if (type === "scalar") return [parseSample(textAt(json, "data", "result", 1))];
  if (type !== "vector") return undefined;
  return listAt(json, "data", "result").map((series) => parseSample(textAt(series, "value", 1)));
}

/** A series of native histograms has no `value`, and counts as NaN. */
function parseSample(text = ""): number {
  return text.trim() === "" ? Number.NaN : Number(text.replace(/Inf$/, "Infinity"));
}

function findFailure(
  numbers: readonly number[],
  { min = -Infinity, max = Infinity }: Bounds,
  seriesCount: number,
): string | undefined {
  const outside = numbers.filter((value) => value < min || value > max).toSorted((a, b) => a - b);
  const [lowest, highest] = [outside[0], outside.at(-1)];
  if (lowest === undefined || highest === undefined) return undefined;
  const violation =
    highest > max
      ? `${format(highest, max)} is above the maximum of ${max}`
      : `${format(lowest, min)} is below the minimum of ${min}`;
  return violation + share(outside.length, seriesCount);
}

/** Shows the value that is nearest to the maximum, or else to the minimum. */
function describePass(numbers: readonly number[], { min, max }: Bounds): string {
  const value = numbers.reduce((a, b) => (max === undefined ? Math.min(a, b) : Math.max(a, b)));
  const limits = [min !== undefined && `at least ${min}`, max !== undefined && `at most ${max}`];
  const series = numbers.length > 1 ? ` (all ${numbers.length} series)` : "";
  return `${format(value, max ?? min ?? 0)} is ${limits.filter(Boolean).join(" and ")}${series}`;
}

function share(count: number, seriesCount: number): string {
  return seriesCount > 1 ? ` (${count} of ${seriesCount} series)` : "";
}

/** Three significant digits, unless that would move the value to another side of its bound. */
function format(value: number, bound: number): string {
  const rounded = Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(3));
  return String(Math.sign(rounded - bound) === Math.sign(value - bound) ? rounded : value);
}
