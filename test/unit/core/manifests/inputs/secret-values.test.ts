import { expect, test } from "vitest";
import { Fragments } from "../../../../../src/core/manifests/inputs/fragments.ts";
import { SecretValues } from "../../../../../src/core/manifests/inputs/secret-values.ts";

const LONG_SECRET = "correct-horse-battery-staple";
const secrets = new SecretValues([LONG_SECRET, "p@ss/1", "x7", ""]);

test.each([
  ["URL-encoded", "pg://app:p%40ss%2F1@db", true],
  ["in base64 with other text", btoa("user:p@ss/1"), true],
  ["truncated and in upper case", "CORRECT-HORSE", true],
  ["a short secret as a whole word", "pin=x7", true],
  ["any checksum, since it may be the hash of a secret", "ab".repeat(32), true],
  ["a short secret inside a longer word", "nginx7", false],
  ["an image digest", `web@sha256:${"ab".repeat(32)}`, false],
])("%s: occursIn(%j) is %s", (_, text, isFound) => {
  expect(secrets.occursIn({ list: [{ text }] })).toBe(isFound);
});

test("masks whole and truncated secrets in messages, and leaves ids unchanged", () => {
  const masked = secrets.maskMessages([
    { id: "p@ss/1", message: `bad "${LONG_SECRET.slice(0, 20)}…" and p@ss/1` },
  ]);
  expect(masked).toEqual([{ id: "p@ss/1", message: 'bad "(secret)…" and (secret)' }]);
});

test("maskMessages returns an item without secrets as it is, and caches its results", () => {
  const values = new SecretValues(["hunter2-hunter2"]);
  const items = [{ message: "ready" }, { message: "bad hunter2-hunter2" }];
  const masked = values.maskMessages(items);
  expect(masked).toEqual([{ message: "ready" }, { message: "bad (secret)" }]);
  expect(masked[0]).toBe(items[0]);
  expect(values.maskMessages(items)).toBe(masked);
  expect(values.maskMessages([...items])[1]).toBe(masked[1]);
});

test("finds every fragment of a long secret, and keeps almost none as a string", () => {
  // Just under a power of two, so that the table is as full as it gets.
  const text = Array.from({ length: 4000 }, (_, index) => (index + 1000).toString()).join("");
  const fragments = new Fragments([text]);
  const lengths = Array.from({ length: text.length - 11 }, (_, index) =>
    fragments.matchLengthAt(text, index),
  );
  expect(new Set(lengths)).toEqual(new Set([12]));
  expect(fragments.stringCount).toBeGreaterThan(0);
  expect(fragments.stringCount).toBeLessThan(100);
});

test.each([
  ["İstanbul-Ankara-Izmir", "İSTANBUL-ANKARA"],
  ["ΚΩΔΙΚΟΣ-ΠΡΟΣΒΑΣΗΣ", "κωδικΟΣ-προΣβαΣηΣ"],
  ["key-🔑-of-the-house", "KEY-🔑-OF-THE"],
  ["it's (a) secret!", "it%27s+%28a%29+secret%21"],
  ["lone-\uD800-surrogate", "lone-%EF%BF%BD-surrogate"],
])("the secret %j is masked in %j", (secret, text) => {
  expect(new SecretValues([secret]).mask(text)).toBe("(secret)");
});
