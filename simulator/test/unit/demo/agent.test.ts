import { expect, test } from "vitest";
import { stackStatus } from "../../../../test/support/documents/status-builder.ts";
import { openStatusFeed } from "../../../src/demo/agent.ts";

test("`until` resolves with the current status, or the first later one that matches", async () => {
  const feed = openStatusFeed();
  const later = feed.until(({ writes }) => writes >= 2);
  feed.take(stackStatus({ writes: 1 }));
  feed.take(stackStatus({ writes: 2 }));
  feed.take(stackStatus({ writes: 3 }));
  expect((await later).writes).toBe(2);
  expect((await feed.until(({ writes }) => writes > 0)).writes).toBe(3);
});

test("a listener gets no statuses after it unsubscribes", () => {
  const feed = openStatusFeed();
  const heard: number[] = [];
  const stop = feed.watch(({ writes }) => heard.push(writes));
  feed.take(stackStatus({ writes: 1 }));
  stop();
  feed.take(stackStatus({ writes: 2 }));
  expect([heard, feed.current()?.writes]).toEqual([[1], 2]);
});
