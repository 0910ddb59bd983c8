/** The latest time that RFC 3339 can represent. */
const MAX_TIME_MS = Date.parse("9999-12-31T23:59:59Z");

/** Formats epoch milliseconds as RFC 3339 in whole seconds, clamped to the year 9999. */
export function formatTimestamp(atMs: number): string {
  return `${new Date(Math.min(atMs, MAX_TIME_MS)).toISOString().slice(0, 19)}Z`;
}

/** Parses a timestamp to epoch milliseconds. Returns `undefined` if it is missing or invalid. */
export function parseTimestamp(text: string | undefined): number | undefined {
  const ms = Date.parse(text ?? "");
  return Number.isNaN(ms) ? undefined : ms;
}
