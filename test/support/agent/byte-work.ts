import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import zlib from "node:zlib";
import { vi } from "vitest";

/** Counts the digests and compressions on this thread, of the inputs that have the text. */
export async function countByteWork(text: string, work: () => Promise<unknown>) {
  const digesters = [
    vi.spyOn(crypto.Hash.prototype, "update"),
    vi.spyOn(crypto.Hmac.prototype, "update"),
    vi.spyOn(crypto, "hash"),
  ];
  const compressors = [vi.spyOn(zlib, "gzip"), vi.spyOn(zlib, "gzipSync")];
  function count(spies: readonly { mock: { calls: unknown[][] } }[]): number {
    const calls = spies.flatMap(({ mock }) => mock.calls);
    return calls.filter((args) => args.some((each) => String(each).includes(text))).length;
  }
  syncBuiltinESMExports();
  try {
    await work();
    return { digests: count(digesters), compressions: count(compressors) };
  } finally {
    for (const spy of [...digesters, ...compressors]) spy.mockRestore();
    syncBuiltinESMExports();
  }
}
