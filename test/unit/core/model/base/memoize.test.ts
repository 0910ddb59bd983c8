import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  Memos,
  memoizeByString,
  memoizeLast,
  memoizeScan,
} from "../../../../../src/core/model/base/memoize.ts";

function makeItems(length: number) {
  return Array.from({ length }, (_, value) => ({ value }));
}

test("a memoized scan equals a plain one after any replacements, insertions and removals", async () => {
  // An edit is a splice: its start, and the numbers of removed and added items. `memoizeScan`
  // caches its results in slices of 32 items, for lists of more than 256.
  const edit = fc.tuple(fc.nat(800), fc.constantFrom(0, 1, 256, 800), fc.constantFrom(0, 1, 256));
  await fc.assert(
    fc.property(fc.array(edit), (edits) => {
      const scan = memoizeScan((slice) => slice.map(({ value }) => value));
      let items = makeItems(768);
      for (const [start, removedCount, addedCount] of edits) {
        items = items.toSpliced(start, removedCount, ...makeItems(addedCount));
        expect(scan(items).join()).toBe(items.map(({ value }) => value).join());
      }
    }),
  );
});

test("replacing one item scans only its slice again", () => {
  let scannedCount = 0;
  const scan = memoizeScan((slice) => {
    scannedCount += slice.length;
    return [];
  });
  const items = makeItems(10_000);
  scan(items);
  scan(items.with(5_000, { value: -1 }));
  // All 10,000 items once, then one slice of 32.
  expect(scannedCount).toBe(10_032);
});

function extend(subject: object, extra: number) {
  return { ...subject, extra };
}

test("Memos keeps results apart by function, arguments and Memos instance", () => {
  const [memos, subject] = [new Memos(), { value: 1 }];
  const first = memos.call(extend, subject, 1);
  expect(memos.call(Object.keys, subject)).toEqual(["value"]);
  expect(memos.call(extend, subject, 1)).toBe(first);
  expect(new Memos().call(extend, subject, 1)).not.toBe(first);
  expect(memos.call(extend, subject, 2)).toEqual({ value: 1, extra: 2 });
});

test("memoizeLast keeps the result for the latest argument only", () => {
  const copy = memoizeLast((input: object) => ({ ...input }));
  const [subject, otherSubject] = [{ value: 1 }, { value: 2 }];
  const first = copy(subject);
  expect(copy(subject)).toBe(first);
  expect(copy(otherSubject)).toEqual(otherSubject);
  expect(copy(subject)).not.toBe(first);
});

test("memoizeByString keeps neither long strings nor more results than its limit", () => {
  const wrap = memoizeByString((text) => ({ text }), { countMax: 2, lengthMax: 3 });
  expect(wrap("long")).not.toBe(wrap("long"));
  const first = wrap("one");
  wrap("two");
  expect(wrap("one")).toBe(first);
  wrap("six");
  expect(wrap("one")).not.toBe(first);
});
