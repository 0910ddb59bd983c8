import { expect, test } from "vitest";
import { readWatchOptions } from "../../../src/api/watch/watch-options.ts";
import { StatusError } from "../../../src/base/status-error.ts";

const WITH_INITIAL_EVENTS = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan";
const WITHOUT_INITIAL_EVENTS = "sendInitialEvents=false&resourceVersionMatch=NotOlderThan";

// Columns: the query, and the parsed options or the HTTP status and abbreviated error.
test.each([
  ["", "initial events, after version 0"],
  ["resourceVersion=0", "initial events, after version 0"],
  ["resourceVersion=7", "after version 7"],
  ["allowWatchBookmarks=true", "initial events, end bookmark, bookmarks, after version 0"],
  ["allowWatchBookmarks=true&resourceVersion=7", "bookmarks, after version 7"],
  [WITH_INITIAL_EVENTS, "initial events, after version 0"],
  [
    `${WITH_INITIAL_EVENTS}&allowWatchBookmarks=1&resourceVersion=7`,
    "initial events, end bookmark, bookmarks, after version 7",
  ],
  [WITHOUT_INITIAL_EVENTS, "after version 0"],
  ["timeoutSeconds=5", "initial events, after version 0, 5 s"],
  ["timeoutSeconds=0", "initial events, after version 0"],
  ["timeoutSeconds=x", '400 strconv.ParseInt: parsing "x": invalid syntax'],
  ["limit=x", '400 strconv.ParseInt: parsing "x": invalid syntax'],
  [
    "resourceVersion=x",
    '500 resourceVersion: Invalid value: "x": strconv.ParseUint: parsing "x": invalid syntax',
  ],
  ["sendInitialEvents=true", "422 requires NotOlderThan"],
  ["sendInitialEvents=x", "422 requires NotOlderThan"],
  ["resourceVersionMatch=NotOlderThan", "422 unless sendInitialEvents"],
  ["resourceVersionMatch=Exact&resourceVersion=1", "422 unless sendInitialEvents, unsupported"],
  ["sendInitialEvents=1&resourceVersionMatch=Exact", "422 requires NotOlderThan, unsupported"],
  ["continue=abc", "422 forbidden with continue"],
])("parses the query ?%s", (query, expected) => {
  expect(outcome(query)).toBe(expected);
});

function outcome(query: string): string {
  try {
    const options = readWatchOptions(new URLSearchParams(query));
    return [
      ...(options.sendsInitialEvents ? ["initial events"] : []),
      ...(options.sendsInitialEndBookmark ? ["end bookmark"] : []),
      ...(options.sendsBookmarks ? ["bookmarks"] : []),
      `after version ${options.afterRevision}`,
      ...(options.timeoutSeconds === undefined ? [] : [`${options.timeoutSeconds} s`]),
    ].join(", ");
  } catch (error) {
    return error instanceof StatusError
      ? `${error.code} ${shortened(error.message)}`
      : "internal error";
  }
}

/** Abbreviates the causes of a 422. */
function shortened(message: string): string {
  const shortForms = [
    ["sendInitialEvents requires setting resourceVersionMatch", "requires NotOlderThan"],
    ["unless sendInitialEvents is provided", "unless sendInitialEvents"],
    ["Unsupported value", "unsupported"],
    ["forbidden when continue", "forbidden with continue"],
  ] as const;
  const abbreviations = shortForms
    .filter(([text]) => message.includes(text))
    .map(([, short]) => short);
  return abbreviations.length === 0 ? message : abbreviations.join(", ");
}
