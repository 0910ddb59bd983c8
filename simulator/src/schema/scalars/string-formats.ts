import { isIP, isIPv6 } from "node:net";
import { LRUCache } from "lru-cache";
import { RE2JS, RE2JSException } from "re2js";
import { parseTime } from "./time.ts";

const UUID = /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i;
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=|[A-Za-z0-9+/]{4})$/;
const HOSTNAME =
  /^(?:[\p{L}\p{S}\d](?:[-\p{L}\p{S}\d]{0,62}[\p{L}\p{S}\d])?|(?:[\p{L}\p{S}\d](?:[-\p{L}\p{S}\d]{0,61}[\p{L}\p{S}\d])?\.)+[A-Za-z\p{L}]{2,63})$/u;
const DURATION = /^[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|ms|s|m|h))+$/;
const DURATION_WITH_UNIT_WORD =
  /^\d+ *(?:n|ns|nano|u|us|µ|µs|micro|ms|milli|s|sec|m|min|h|hr|hour|d|day|w|wk|week)s?$/;
const EMAIL = /^(?:[^<>]*<)?[^\s@<>]+@[^\s@<>]+>?$/;
const URI = /^(?:\/|[A-Za-z][-+.A-Za-z0-9]*:)[^\s]*$/;
const MAC =
  /^(?:[0-9a-f]{2}[:-]){5}(?:[0-9a-f]{2})(?:(?:[:-][0-9a-f]{2}){2}|(?:[:-][0-9a-f]{2}){14})?$|^(?:[0-9a-f]{4}\.){2,}[0-9a-f]{4}$/i;
const DATE = /^\d{4}-\d{2}-\d{2}$/;

/** The string formats that the real server validates in CRDs. It ignores all others. */
const FORMAT_CHECKS: ReadonlyMap<string, (text: string) => boolean> = new Map([
  ["date-time", isDateTime],
  ["datetime", isDateTime],
  ["date", (text: string) => DATE.test(text) && isDateTime(`${text}T00:00:00Z`)],
  [
    "duration",
    (text: string) => text === "0" || DURATION.test(text) || DURATION_WITH_UNIT_WORD.test(text),
  ],
  ["byte", (text: string) => BASE64.test(text)],
  ["email", (text: string) => EMAIL.test(text)],
  ["hostname", (text: string) => HOSTNAME.test(text)],
  ["uri", (text: string) => URI.test(text)],
  ["ipv4", (text: string) => isIP(withoutLeadingZeros(text)) === 4],
  ["ipv6", (text: string) => isIPv6(text)],
  ["cidr", isCidr],
  ["mac", (text: string) => MAC.test(text)],
  ["uuid", (text: string) => UUID.test(text)],
  // The digit at index 12 is the UUID's version.
  ["uuid3", (text: string) => UUID.test(text) && text.replaceAll("-", "")[12] === "3"],
  ["uuid4", (text: string) => UUID.test(text) && text.replaceAll("-", "")[12] === "4"],
  ["uuid5", (text: string) => UUID.test(text) && text.replaceAll("-", "")[12] === "5"],
  ["password", () => true],
  ["hexcolor", (text: string) => /^#?(?:[0-9a-fA-F]{3}|[0-9a-fA-F]{6})$/.test(text)],
]);

/**
 * Whether the server validates strings that have this `format` in a CRD's schema.
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#validation
 */
export function isCheckedFormat(format: string): boolean {
  return FORMAT_CHECKS.has(format);
}

export function matchesFormat(text: string, format: string): boolean {
  return FORMAT_CHECKS.get(format)?.(text) ?? true;
}

/** Whether the text is an RFC 3339 time. A lower-case `t` or `z` is allowed. */
function isDateTime(text: string): boolean {
  return parseTime(text.toUpperCase(), "seconds").kind === "parsed";
}

function isCidr(text: string): boolean {
  const [address = "", prefixLength = "", ...extra] = text.split("/");
  const version = isIP(withoutLeadingZeros(address));
  const prefixLengthMax = version === 4 ? 32 : 128;
  return (
    version !== 0 &&
    extra.length === 0 &&
    /^\d+$/.test(prefixLength) &&
    Number(prefixLength) <= prefixLengthMax
  );
}

/** Strips leading zeros, because the real server reads `1.2.3.04` as `1.2.3.4`. */
function withoutLeadingZeros(text: string): string {
  return text.replaceAll(/(^|\.)0+(?=\d)/g, "$1");
}

/** Compiling costs far more than matching, and a pattern is matched against every write of its kind. */
const compiledPatterns = new LRUCache<string, RE2JS>({ max: 500 });

/** Compiles a CRD's pattern with RE2, like the real server. A string is the error of an invalid one. */
export function compilePattern(pattern: string): RE2JS | string {
  try {
    const compiled = compiledPatterns.get(pattern) ?? RE2JS.compile(pattern);
    compiledPatterns.set(pattern, compiled);
    return compiled;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    return error.message;
  }
}
