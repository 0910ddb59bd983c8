// The property of every parser: any input gives a result or a clear error, in bounded time and memory.

import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { isJsonObject, type JsonObject, parseJson } from "../../../src/core/model/object/json.ts";
import { propertyRuns } from "../../support/runner/property-runs.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";
import { damagedInputs, expandRepetition, type Repetition, repetitions } from "./inputs.ts";

export const KIB = 1024;
export const MIB = 1024 * KIB;

interface Parser<Value> {
  /** Rejects an input by returning `undefined` or `{ ok: false }`, or by throwing one of `errors`. */
  readonly parse: (text: string) => Value;
  /** Valid inputs. */
  readonly samples: readonly string[];
  readonly errors?: readonly (abstract new (...args: never[]) => Error)[];
  /** Recognizes another form of rejection. */
  readonly isRejection?: (value: NoInfer<Awaited<Value>>) => boolean;
  /** The parser has a result for every input. */
  readonly acceptsAll?: true;
  /** The inverse of `parse`. */
  readonly write?: (value: NoInfer<NonNullable<Awaited<Value>>>) => string | Promise<string>;
  /**
   * The length to which a `Repetition` is expanded. The default is 1 MiB, the limit of a ConfigMap,
   * Secret or configuration.
   */
  readonly length?: number;
  /** Inputs that are likely to make the parser slow or crash it. */
  readonly worstCases?: readonly (Repetition | string | (() => string | Promise<string>))[];
  /** Worst cases that take a second or more even in linear time, and so run only under `test:full`. */
  readonly soakCases?: Parser<Value>["worstCases"];
}

/** Vitest's timeout cannot interrupt synchronous code, and would not name the input. */
const TIMEOUT_MS = 60_000;

/** Text in a message that shows an internal value or error, and so makes the message unclear. */
const LEAKED_VALUE = /undefined|\[object Object\]|native code|call stack|Invalid string length/;
const MESSAGE_KEYS: ReadonlySet<string> = new Set(["where", "what", "expected", "error"]);

function checkMessage(message: string, input: string): void {
  const [leak] = LEAKED_VALUE.exec(message) ?? [];
  if (leak !== undefined && !input.includes(leak)) throw new Error(`unclear message: ${message}`);
}

/** Looks for unclear messages, and for what a key such as `__proto__` or `constructor` leaves behind. */
function checkResult(result: unknown, input: string): void {
  const values = new Set([result]);
  for (const value of values) {
    if (value === Object || value === Object.prototype) throw new Error("an inherited value");
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) continue;
    if (!Object.hasOwn(Object.getPrototypeOf(value) ?? Object.prototype, "constructor")) {
      throw new Error("the input replaced a prototype");
    }
    for (const [key, member] of value instanceof Map ? value : Object.entries(value)) {
      if (typeof member !== "string") values.add(member);
      else if (MESSAGE_KEYS.has(key)) checkMessage(member, input);
    }
  }
  if (Object.keys(Object.prototype).length > 0) throw new Error("Object.prototype was changed");
}

/** Returns the parser's result, or `undefined` for a clear rejection. Throws on anything else. */
async function run<Value>(
  parser: Parser<Value>,
  input: string,
  call = (): Value | Promise<Awaited<Value>> => parser.parse(input),
): Promise<NonNullable<Awaited<Value>> | undefined> {
  let value: Awaited<Value>;
  try {
    value = await call();
  } catch (error) {
    if (!(error instanceof Error && parser.errors?.some((type) => error instanceof type))) {
      throw error;
    }
    checkMessage(error.message, input);
    return undefined;
  }
  checkResult(value, input);
  const isRejected = (isJsonObject(value) && value["ok"] === false) || parser.isRejection?.(value);
  return isRejected ? undefined : (value ?? undefined);
}

/** Runs the parser on a long input, under a timeout. */
async function runLong<Value>(parser: Parser<Value>, shape: Repetition | string): Promise<void> {
  // Outside a soak run, half the length is enough, because quadratic work still times out.
  const { length = IS_SOAK ? MIB : MIB / 2 } = parser;
  const input = typeof shape === "string" ? shape : expandRepetition(shape, length);
  await run(parser, input, async () =>
    runInNewContext("parse(input)", { parse: parser.parse, input }, { timeout: TIMEOUT_MS }),
  );
}

/** Defines the tests of one parser: its samples, damaged copies of them, and its worst cases. */
export function describeParser<Value>(name: string, parser: Parser<Value>): void {
  const { samples, write, worstCases = [], soakCases = [] } = parser;
  describe(`parsing ${name}`, () => {
    test("gives a result or a clear error for any input", async () => {
      const outcomes = new Set<string>();
      async function check(input: string): Promise<void> {
        const value = await run(parser, input);
        outcomes.add(value === undefined ? "rejected" : "accepted");
        if (value === undefined || write === undefined) return;
        expect(await parser.parse(await write(value))).toEqual(value);
      }
      for (const sample of samples) {
        await check(sample);
        expect(outcomes.has("rejected") ? sample : "valid").toBe("valid");
      }
      // The check below needs an accepted input. In a soak run, that must be a generated one. Other
      // runs generate so few that a strict parser may reject them all, so the samples count too.
      if (IS_SOAK) outcomes.clear();
      await fc.assert(
        fc.property(damagedInputs(samples), check),
        propertyRuns(2_000, { sample: 40 }),
      );
      expect([...outcomes].toSorted()).toEqual(
        parser.acceptsAll ? ["accepted"] : ["accepted", "rejected"],
      );
    });

    test.each([...worstCases, ...(IS_SOAK ? soakCases : [])].map((shape) => ({ shape })))(
      "finishes worst case %#",
      async ({ shape }) => {
        await expect(
          runLong(parser, typeof shape === "function" ? await shape() : shape),
        ).resolves.toBeUndefined();
      },
    );

    if (!IS_SOAK) return;
    test("finishes when a piece of a valid input is repeated", async () => {
      await fc.assert(
        fc.property(repetitions(samples), async (shape) => runLong(parser, shape)),
        { ...propertyRuns(10), endOnFailure: true },
      );
    });
  });
}

/** Adapts a parser of bytes. Each character of the input stands for one byte. */
export function fromBytes<Value>(parse: (bytes: Buffer) => Value): (text: string) => Value {
  return (text) => parse(Buffer.from(text, "latin1"));
}

/** Adapts a parser of JSON objects. */
export function fromJson<Value>(
  parse: (object: JsonObject) => Value,
): (text: string) => Value | undefined {
  return (text) => {
    const json = parseJson(text);
    return isJsonObject(json) ? parse(json) : undefined;
  };
}

export function jsonSamples(...values: readonly unknown[]): readonly string[] {
  return values.map((value) => JSON.stringify(value));
}
