import type { StoredMessage } from "../../../src/core/rollout/messages/arguments.ts";

/**
 * Formats a message without its words, as `<code>(<arguments>, <parts>)`. The arguments are in the order of
 * their names, after `object` and `stack`. Several waits are joined by ` + `.
 */
export function codesOf(why: StoredMessage | undefined): string {
  if (why === undefined) return "";
  const { code, object, stack, parts = [], ...others } = why;
  if (code === "Waits") return parts.map(codesOf).join(" + ");
  const sorted = Object.entries(others).toSorted(([a], [b]) => a.localeCompare(b));
  const values = [object, stack, ...sorted.map(([, value]) => value), ...parts.map(codesOf)];
  const list = values.filter((each) => each !== undefined).join(", ");
  return list === "" ? code : `${code}(${list})`;
}
