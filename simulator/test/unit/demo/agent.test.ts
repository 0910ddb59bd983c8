import { expect, test } from "vitest";
import { stackStatus } from "../../../../test/support/documents/status-builder.ts";
import { openStatusFeed } from "../../../src/demo/agent.ts";

test("`until` resolves with the current status, or the first later one that matches", async () => {
  const feed = openStatusFeed();
  const later = feed.until(({ writes }) => writes >= 2);
  feed.publish(stackStatus({ writes: 1 }));
  feed.publish(stackStatus({ writes: 2 }));
  feed.publish(stackStatus({ writes: 3 }));
  expect((await later).writes).toBe(2);
  expect((await feed.until(({ writes }) => writes > 0)).writes).toBe(3);
});

test("a listener gets no statuses after it unsubscribes", () => {
  const feed = openStatusFeed();
  const received: number[] = [];
  const stop = feed.watch(({ writes }) => received.push(writes));
  feed.publish(stackStatus({ writes: 1 }));
  stop();
  feed.publish(stackStatus({ writes: 2 }));
  expect([received, feed.current()?.writes]).toEqual([[1], 2]);
});
