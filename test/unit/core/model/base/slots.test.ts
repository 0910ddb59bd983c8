import { expect, test } from "vitest";
import { Slots } from "../../../../../src/core/model/base/slots.ts";
import { FakeClock } from "../../../../support/time/fake-clock.ts";

/**
 * Submits tasks that run until the test fails them. There are two slots, and one task that has run
 * for a second may continue without its slot.
 */
function submitTasks(count: number) {
  const clock = new FakeClock();
  const slots = new Slots({ count: 2, slowMs: 1_000, slowMax: 1 }, (...timer) =>
    clock.after(...timer),
  );
  const started: { readonly index: number; readonly fail: (error: Error) => void }[] = [];
  const results = Array.from({ length: count }, async (_, index) =>
    slots
      .run(async () => new Promise((_resolve, fail) => started.push({ index, fail })))
      .catch(() => "failed"),
  );
  return { clock, started, results };
}

test("work starts in order of arrival when a slot is free, even after a failure", async () => {
  const { clock, started, results } = submitTasks(4);
  await clock.advance(1);
  expect(started.map(({ index }) => index)).toEqual([0, 1]);
  started[1].fail(new Error("no"));
  await clock.advance(1);
  expect([await results[1], started.map(({ index }) => index)]).toEqual(["failed", [0, 1, 2]]);
});

test("a slow task frees its slot for the next one, but at most slowMax tasks run without a slot", async () => {
  const { clock, started } = submitTasks(5);
  await clock.advance(999);
  expect(started).toHaveLength(2);
  await clock.advance(10_000);
  expect(started).toHaveLength(3);
});

test("a deferrable task lets ten later tasks go first, and no more", async () => {
  const clock = new FakeClock();
  const slots = new Slots({ count: 1, slowMs: 1_000, slowMax: 0 }, (...timer) =>
    clock.after(...timer),
  );
  const started: number[] = [];
  const indexes = Array.from({ length: 14 }, (_, index) => index);
  await Promise.all(
    indexes.map(async (index) =>
      slots.run(async () => started.push(index), index === 1 ? "deferrable" : "normal"),
    ),
  );
  expect(started).toEqual([0, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 1, 12, 13]);
});

test.each([
  ["until it is released", 10],
  ["for at most a second", undefined],
])("an urgent task goes first, and keeps free slots empty %s", async (_, releaseAfterMs) => {
  const clock = new FakeClock();
  const slots = new Slots({ count: 2, slowMs: 5_000, slowMax: 0 }, (...timer) =>
    clock.after(...timer),
  );
  const running = [await slots.acquire(), await slots.acquire()];
  const started: string[] = [];
  void slots.run(async () => started.push("normal"));
  const urgent = slots.acquire("urgent");
  for (const release of running) release();
  const releaseUrgent = await urgent;
  if (releaseAfterMs !== undefined) clock.after(releaseAfterMs, releaseUrgent);
  await clock.advance((releaseAfterMs ?? 1_000) - 1);
  expect(started).toEqual([]);
  await clock.advance(1);
  expect(started).toEqual(["normal"]);
});

test("a slot that is released twice is freed once", async () => {
  const clock = new FakeClock();
  const slots = new Slots({ count: 1, slowMs: 1_000, slowMax: 0 }, (...timer) =>
    clock.after(...timer),
  );
  const release = await slots.acquire();
  release();
  release();
  const started: number[] = [];
  for (const index of [0, 1]) void slots.acquire().then(() => started.push(index));
  await clock.advance(1);
  expect(started).toEqual([0]);
});
