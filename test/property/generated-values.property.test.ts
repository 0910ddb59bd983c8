import { createHash } from "node:crypto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodeValue,
  encodeValue,
} from "../../src/core/manifests/inputs/generated/generated-fields.ts";
import {
  findPinnedLetter,
  GeneratedRelease,
  UNCHANGED,
} from "../support/manifests/generated-release.ts";
import { suiteSize } from "../support/runner/soak.ts";

/** A call of a random function: what it prints for a source of randomness, a pinned letter and the value `V`. */
const CALLS = {
  password: (random: string) => random.slice(0, 16),
  short: (random: string) => random.slice(0, 8),
  integer: (random: string) =>
    String({ q: 0, z: 59 }[random.charAt(0)] ?? Number.parseInt(random.slice(0, 4), 16) % 60),
  basicAuth: (random: string, value: string) => btoa(`${value}:${random.slice(0, 16)}`),
  saltedHash: (random: string, value: string) => sha256(random + value),
};

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

/** One part of a template, after its separator. A part with a `key` prints as `key=…`. */
interface Part {
  readonly separator: string;
  readonly key: string;
  readonly content:
    | { readonly value: string }
    | { readonly call: keyof typeof CALLS; readonly id: number; readonly value: string };
}

const word = fc.constantFrom(
  "db",
  "old.example",
  "new.example",
  "v1",
  "a-b",
  "sixteenletterwor",
  "5432",
  "q",
);
const separator = fc.constantFrom("/", ":", "@", "-", ".", " ", ",", "&", "\n", '":"', "");
const call = fc.constantFrom(
  "password",
  "password",
  "password",
  "short",
  "integer",
  "basicAuth",
  "saltedHash",
);
const part = fc.record({
  separator,
  hasKey: fc.boolean(),
  call: fc.option(call, { freq: 2 }),
  value: word,
});

const commit = fc.oneof(
  { weight: 4, arbitrary: fc.record({ type: fc.constant("value"), at: fc.nat(), value: word }) },
  fc.record({ type: fc.constant("add"), at: fc.nat(), part }),
  fc.record({ type: fc.constant("remove"), at: fc.nat() }),
);

const step = fc.record({ commit, event: fc.constantFrom("none", "none", "delete", "forget") });

function toPart({ separator: before, hasKey, call: name, value }, id: number): Part {
  const content = name === null ? { value } : { call: name, id, value };
  // A call that follows another without a separator would be one word with it.
  return {
    separator: before === "" && name !== null ? " " : before,
    key: hasKey ? `key${id}=` : "",
    content,
  };
}

function print(parts: readonly Part[], randomOf: (id: number) => string): string {
  const texts = parts.map(({ separator: before, key, content }) => {
    return (
      before +
      key +
      ("call" in content ? CALLS[content.call](randomOf(content.id), content.value) : content.value)
    );
  });
  return `x${texts.join("")}`;
}

function applyCommit(parts: readonly Part[], change, id: number): readonly Part[] {
  const at = change.at % Math.max(1, parts.length);
  // Parting joined text from a call gives the same template as moving the call with it.
  if (change.type !== "value" && [at, at + 1].some((each) => parts[each]?.separator === "")) {
    return parts;
  }
  // Only a key tells a call from its neighbours. Without it, adding one before or after another is the same commit.
  if (change.type === "add") {
    return parts.toSpliced(at, 0, toPart({ ...change.part, hasKey: true, separator: "\n" }, id));
  }
  if (change.type === "remove") return parts.toSpliced(at, 1);
  return parts.map((each, index) =>
    index === at ? { ...each, content: { ...each.content, value: change.value } } : each,
  );
}

/** Plays commits, and compares the cluster with the text that each call's first result gives. */
async function play(first, steps, counts: Record<string, number>): Promise<void> {
  const release = new GeneratedRelease({ storesValues: true });
  const firstResults = new Map<number, string>();
  let renderCount = 0;
  async function sync(parts: readonly Part[], lacksApplied = false) {
    renderCount += 1;
    function randomOf(id: number): string {
      return findPinnedLetter()?.repeat(64) ?? sha256(`${renderCount} ${id}`);
    }
    const result = await release.sync(() => ({ app: { text: print(parts, randomOf) } }), {
      lacksApplied,
    });
    const ids = parts.flatMap(({ content }) => ("id" in content ? content.id : []));
    if (result.held["app"] === undefined) {
      for (const id of ids.filter((each) => !firstResults.has(each))) {
        firstResults.set(id, randomOf(id));
      }
    }
    return result;
  }
  async function expectHoldUntilRevert(message: string, liveText: string): Promise<void> {
    expect(message).toContain("data.text");
    expect(release.read("app", "text")).toBe(liveText);
    expect((await sync(parts)).held).toEqual({});
  }
  let parts = first.map(toPart);
  expect((await sync(parts)).held).toEqual({});
  for (const [index, { commit: change, event }] of steps.entries()) {
    const before = release.read("app", "text");
    expect(await sync(parts)).toEqual(UNCHANGED);
    if (event === "delete") release.delete("app");
    const next = applyCommit(parts, change, 100 + index);
    const { held } = await sync(next, event === "forget");
    const isPlainValue =
      change.type === "value" && !("call" in (parts[change.at % parts.length]?.content ?? {}));
    const outcome = `${isPlainValue ? "value" : "other"} ${held["app"] === undefined ? "followed" : "held"}`;
    counts[outcome] = (counts[outcome] ?? 0) + 1;
    if (held["app"] === undefined) parts = next;
    else await expectHoldUntilRevert(held["app"], event === "delete" ? "" : before);
    expect(release.read("app", "text")).toBe(print(parts, (id) => firstResults.get(id) ?? ""));
  }
}

test("after a commit, a field has Git's text with its first random values, or is held; an unrelated commit does neither", async () => {
  const counts: Record<string, number> = {};
  await fc.assert(
    fc.property(
      fc
        .array(part, { minLength: 2, maxLength: 6 })
        .filter((parts) => parts.some((each) => each.call !== null)),
      fc.array(step, { minLength: 1, maxLength: 3 }),
      async (first, steps) => play(first, steps, counts),
    ),
    { numRuns: suiteSize({ sample: 200, soak: 5000 }) },
  );
  // Holding everything would satisfy the property.
  expect(counts["value followed"]).toBeGreaterThan(4 * (counts["value held"] ?? 0));
  expect(counts["other followed"]).toBeGreaterThan(counts["other held"] ?? 0);
  expect(counts["other held"]).toBeGreaterThan(10);
});

test.each([
  [undefined, fc.string({ unit: "binary" })],
  ["base64", fc.uint8Array().map((bytes) => Buffer.from(bytes).toString("base64"))],
  ["json", fc.oneof(fc.integer(), fc.boolean(), fc.string())],
])(
  "a value with the encoding %s is the same after it is decoded and encoded",
  async (encoding, values) => {
    const field = { path: [], encoding };
    await fc.assert(
      fc.property(values, (value) => {
        expect(encodeValue(field, decodeValue(field, value))).toBe(value);
      }),
    );
  },
);
