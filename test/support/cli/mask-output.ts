/** The alphabet of generated names, which has no vowels and no digits that look like letters. */
const NAME_CHARACTER = "[bcdfghjklmnpqrstvwxz2456789]";

/** kubectl's own log lines, which contain its process id. */
const LOG_LINES = /^[EIW]\d{4} \d\d:.*\n/gm;

/**
 * Patterns and their replacements. They apply in order, so later masks do not see what earlier ones
 * replaced.
 */
const MASKS: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z| [+-]\d{4})/g, "TIME"],
  [/[A-Z][a-z]{2}, \d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d [+-]\d{4}/g, "TIME"],
  [/[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g, "UID"],
  [/(?<name>resource ?version\\?"?: *\\?"?)\d+/gi, "$<name>VERSION"],
  [/(?<=resource version to be \d+, was )\d+/g, "VERSION"],
  [/(?<name>kubectl-edit-|LIVE-|MERGED-)\d+/g, "$<name>RANDOM"],
  [/(?<name>(?:template|revision)-hash"?[=:] ?"?)[\w-]+/g, "$<name>HASH"],
  [new RegExp(`-${NAME_CHARACTER}{8,10}-${NAME_CHARACTER}{5}(?![\\w-])`, "g"), "-HASH-RANDOM"],
  [new RegExp(`-${NAME_CHARACTER}{8,10}(?![\\w-])`, "g"), "-HASH"],
  [new RegExp(`-${NAME_CHARACTER}{5}(?![\\w-])`, "g"), "-RANDOM"],
  [/(?<=https:\/\/)(?:\d+\.){3}\d+:\d+/g, "ADDRESS"],
  [/(?<![\d.])(?:\d+\.){3}\d+(?![\d.])/g, "IP"],
  // Node ports.
  [/(?<=\d:)3[0-2]\d{3}(?=\/)/g, "PORT"],
  // Ages, including those of repeated events.
  [
    /(?<=^|[\s(])(?:\d{1,2}s|\d{1,2}m(?:\d{1,2}s)?|\d{1,2}h(?:\d{1,2}m)?)(?: \(x\d+ over [\dsmh]+\))?(?=$|[\s)])/gm,
    "AGE",
  ],
  // Column padding, which depends on the widest cell.
  [/(?<=\S) {2,}/g, "  "],
  [/[ \t]+$/gm, ""],
];

/**
 * Hides what differs from run to run: ages, times, uids, versions, random names, addresses and the
 * width of columns. Each name in `placeholdersByName` is also replaced.
 */
export function maskOutput(text: string, placeholdersByName: ReadonlyMap<string, string>): string {
  const masked = MASKS.reduce(
    (result, [pattern, mask]) => result.replace(pattern, mask),
    text.replace(LOG_LINES, ""),
  );
  return [...placeholdersByName].reduce((result, [name, placeholder]) => {
    // Skips the name where it is an ordinary word, as in "the embedded cluster".
    return result.replaceAll(
      new RegExp(`(?<![\\w.-])${name}(?![\\w.-]| in | cluster )`, "g"),
      placeholder,
    );
  }, masked);
}
