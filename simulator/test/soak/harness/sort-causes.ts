import {
  canonicalText,
  isJsonList,
  isJsonObject,
  type Json,
} from "../../../../src/core/model/object/json.ts";

/**
 * Matches the positions at which a `Status` message is split into its causes: before each manager of an
 * apply conflict, and before each error of a list of field errors.
 */
const NEXT_CAUSE =
  /(?=conflicts? with ")|(?<=\[|, )(?=[^\s,]+: (?:Invalid|Required|Unsupported|Forbidden|Duplicate|Too|Not) )/;

/** Sorts the causes of a `Status`. A real server lists managers and properties in random order. */
export function sortCauses(body: Json): Json {
  if (!isJsonObject(body) || body["kind"] !== "Status") return body;
  const { message, details } = body;
  const causes = isJsonObject(details) ? details["causes"] : undefined;
  if (typeof message !== "string" || !isJsonObject(details) || !isJsonList(causes)) return body;
  const parts = message.split(NEXT_CAUSE).map((part) => part.replace(/(\n|, |\])$/, ""));
  return {
    ...body,
    message: parts.toSorted(compareJson),
    details: { ...details, causes: causes.toSorted(compareJson) },
  };
}

export function compareJson(a: Json, b: Json): number {
  return canonicalText(a) < canonicalText(b) ? -1 : 1;
}
