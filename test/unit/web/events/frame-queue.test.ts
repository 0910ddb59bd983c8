import { afterEach, expect, test, vi } from "vitest";
import { FrameQueue } from "../../../../src/web/events/frame-queue.ts";

afterEach(() => {
  vi.useRealTimers();
});

/** When each of several pages starts to render, not counting the time of the renders. */
function startTimes(pageCount: number, renderMs: number): number[] {
  vi.useFakeTimers({ now: 0 });
  const times: number[] = [];
  const queue = new FrameQueue(() => Date.now() + times.length * renderMs);
  const pages = Array.from({ length: pageCount }, () => () => times.push(Date.now()));
  for (const page of [...pages, ...pages.slice(1)]) queue.add(page);
  vi.runAllTimers();
  return times;
}

test("pages render in turn, once each, with pauses nine times as long", () => {
  expect(startTimes(3, 10)).toEqual([0, 90, 180]);
});

test("with many slow pages, the pauses become shorter", () => {
  expect(startTimes(101, 100).slice(1, 4)).toEqual([900, 950, 1000]);
});
