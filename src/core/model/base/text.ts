/**
 * Orders text by Unicode code points, which is the order of its UTF-8 bytes and so the order of the API server.
 * JavaScript's own `<` compares UTF-16 units and puts U+FFFD after an emoji.
 */
export function compareText(a: string, b: string): number {
  let at = 0;
  while (at < a.length && at < b.length && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  // `at` may be inside a surrogate pair. The high surrogates are then equal, so the low ones give
  // the order of the code points.
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

/** Orders text by UTF-16 units. Faster than `compareText`, for orders that only need to be stable. */
export function compareUtf16(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** A number with its noun: `1 object`, `2 objects`. */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Lists the first `countMax` items, and counts the rest of `total`: `a, b and 3 more`. */
export function listText(items: readonly string[], countMax: number, total = items.length): string {
  const listed = items.slice(0, countMax);
  return listed.join(", ") + (total > listed.length ? ` and ${total - listed.length} more` : "");
}

const MINUTE_S = 60;
const HOUR_S = 3600;
const DAY_S = 86_400;

/**
 * Formats a duration as `45s`, `3m`, `2h5m` or `3d`. A negative one, caused by clock skew, is `0s`.
 */
export function durationText(durationMs: number): string {
  const seconds = Math.max(0, Math.floor(durationMs / 1000));
  if (seconds < MINUTE_S) return `${seconds}s`;
  if (seconds < HOUR_S) return `${Math.floor(seconds / MINUTE_S)}m`;
  if (seconds >= DAY_S) return `${Math.floor(seconds / DAY_S)}d`;
  const minutes = Math.floor((seconds % HOUR_S) / MINUTE_S);
  return `${Math.floor(seconds / HOUR_S)}h${minutes === 0 ? "" : `${minutes}m`}`;
}

/** Formats a configured duration. Unlike `durationText`, it does not round 90 seconds down to a minute. */
export function settingDurationText(durationMs: number): string {
  return durationMs % 60_000 === 0 ? durationText(durationMs) : `${durationMs / 1_000}s`;
}

/** Matches a commit hash, but not a placeholder such as `working-tree`. */
const COMMIT_HASH = /^[0-9a-f]+$/;

/** Abbreviates a commit hash. */
export function shortCommit(commit: string): string {
  if (commit === "") return "no commit";
  return COMMIT_HASH.test(commit) ? commit.slice(0, 7) : commit;
}

/** The maximum number of characters of user input that a message quotes. */
const QUOTED_LENGTH_MAX = 100;

/** Quotes user input for a message, escaping control characters and shortening long text. */
export function quoted(text: string): string {
  const excerpt = text.length > QUOTED_LENGTH_MAX ? cutAt(text, QUOTED_LENGTH_MAX) : text;
  return JSON.stringify(excerpt).replace(/[\p{Cc}\p{Cf}]/gu, escapeInvisible);
}

/** Formats a path in dotted form: `spec.containers[0].env` or `metadata.labels["a.b/c"]`. */
export function pathText(steps: readonly (string | number)[]): string {
  return steps.map(stepText).join("").replace(/^\./, "");
}

function stepText(step: string | number): string {
  if (typeof step === "number") return `[${String(step)}]`;
  return /^[A-Za-z_][\w-]{0,99}$/.test(step) ? `.${step}` : `[${quoted(step)}]`;
}

/**
 * Escapes the characters in untrusted text that can hide or reorder it: controls, bidirectional
 * overrides, zero-width and tag characters, and line separators.
 * @see https://www.unicode.org/reports/tr36/#Bidirectional_Text_Spoofing
 */
export function escapeInvisibleCharacters(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Co}\p{Cs}\u2028\u2029]/gu, escapeInvisible);
}

function escapeInvisible(character: string): string {
  if (character === "\n") return "\\n";
  if (character === "\t") return "\\t";
  const code = (character.codePointAt(0) ?? 0).toString(16);
  return code.length > 4 ? `\\u{${code}}` : `\\u${code.padStart(4, "0")}`;
}

/**
 * Escapes the same characters in JSON text, so that they stay in the data. JSON has already escaped
 * those below 0x20 in strings, and its line breaks must stay.
 */
export function escapeInvisibleInJson(json: string): string {
  return json.replaceAll(/[\u007f-\u009f\p{Cf}\p{Co}\u2028\u2029]/gu, (character) =>
    character
      .split("")
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
      .join(""),
  );
}

/** Shortens text to at most `lengthMax` UTF-16 units, including the ellipsis. */
export function truncate(text: string, lengthMax: number): string {
  return text.length > lengthMax ? cutAt(text, lengthMax - 1) : text;
}

/** Replaces the text from `index` on with an ellipsis. A surrogate pair that this would split is dropped. */
export function cutAt(text: string, index: number): string {
  return `${text.slice(0, index).replace(/[\uD800-\uDBFF]$/u, "")}…`;
}

/** Trims `characters` from the end. It uses a loop, because `/x+$/` can take quadratic time. */
export function withoutTrailing(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text.charAt(end - 1))) end -= 1;
  return text.slice(0, end);
}

/**
 * Makes equal strings share their memory. V8 keeps one copy of each property name, and the garbage
 * collector points every reference to an equal string that was used as a name at that copy.
 */
export function intern(text: string): string {
  return Object.keys({ __proto__: null, [text]: true })[0] ?? text;
}

/** Shares only a text that is long enough to be worth it, such as a description that CRDs repeat. */
export function internIfLong(text: string): string {
  return text.length > 64 ? intern(text) : text;
}

/** Spreads texts evenly, and must never change: FNV-1a, with the high bits folded into the low ones. */
export function hashOf(text: string): number {
  let hash = 0x81_1c_9d_c5;
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01_00_01_93);
  }
  return hash ^ (hash >>> 16);
}

/** The text of a page's `time` element. @param form Its `data-age`: empty, `left` or `relative`. */
export function ageInForm(ageMs: number, form: string | undefined): string {
  if (form !== "relative") return durationText(form === "left" ? -ageMs : ageMs);
  return ageMs < 0 ? `in ${durationText(-ageMs)}` : `${durationText(ageMs)} ago`;
}
