import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isStale, parseStatusFile } from "../../../src/core/report/fleet/status-file.ts";

const LOCATION = { cluster: "west", stack: "apps" };
const VALID = {
  version: 1,
  ...LOCATION,
  labels: {},
  writtenAt: "2026-01-01T00:00:00Z",
  nextWriteSeconds: 60,
  stacks: [{ name: "apps", commit: "", verdict: "in-sync", versions: [], drifted: 0 }],
  commits: [],
};

test("whatever a field of a status file holds, the file is refused or becomes stale in the end", async () => {
  const change = fc.tuple(fc.constantFrom(...Object.keys(VALID)), fc.jsonValue());
  await fc.assert(
    fc.property(change, ([key, value]) => {
      const bytes = Buffer.from(JSON.stringify({ ...VALID, [key]: value }));
      const parsed = parseStatusFile(bytes, LOCATION);
      expect(parsed.kind !== "valid" || isStale(parsed.file, Date.parse("2026-02-01"))).toBe(true);
    }),
  );
});

test("any bytes are a result, not an exception", async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(parseStatusFile(bytes, LOCATION).kind).toBe("malformed");
    }),
  );
});
