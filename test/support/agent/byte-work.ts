import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import zlib from "node:zlib";
import { vi } from "vitest";

/** The objects within a value that have the text as a field. */
function findHolders(value: unknown, text: string): object[] {
  if (typeof value !== "object" || value === null) return [];
  const fields = Object.values(value);
  return [
    ...(fields.includes(text) ? [value] : []),
    ...fields.flatMap((each) => findHolders(each, text)),
  ];
}

/**
 * Counts the work on this thread with inputs that have the text. `copies` are the distinct objects with it as a
 * field, among all that is parsed from JSON or serialized to it.
 */
export async function countByteWork(text: string, work: () => Promise<unknown>) {
  const digesters = [
    vi.spyOn(crypto.Hash.prototype, "update"),
    vi.spyOn(crypto.Hmac.prototype, "update"),
    vi.spyOn(crypto, "hash"),
  ];
  const compressors = [vi.spyOn(zlib, "gzip"), vi.spyOn(zlib, "gzipSync")];
  const [parse, stringify] = [vi.spyOn(JSON, "parse"), vi.spyOn(JSON, "stringify")];
  function count(spies: readonly { mock: { calls: unknown[][] } }[]): number {
    const calls = spies.flatMap(({ mock }) => mock.calls);
    return calls.filter((args) => args.some((each) => String(each).includes(text))).length;
  }
  syncBuiltinESMExports();
  try {
    await work();
    const [parsed, serialized] = [
      parse.mock.results.map(({ value }) => value),
      stringify.mock.calls.map(([value]) => value),
    ].map((values) => values.map((each) => findHolders(each, text)).filter(({ length }) => length));
    return {
      parses: parsed.length,
      serializations: serialized.length,
      copies: new Set([...parsed, ...serialized].flat()).size,
      digests: count(digesters),
      compressions: count(compressors),
    };
  } finally {
    for (const spy of [...digesters, ...compressors, parse, stringify]) spy.mockRestore();
    syncBuiltinESMExports();
  }
}
