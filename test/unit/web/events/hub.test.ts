import { Writable } from "node:stream";
import { expect, test } from "vitest";
import { type FrameEvents, openEventClient } from "../../../../src/web/events/hub.ts";

/** A client whose stream drains only when the test calls `drain`. */
function slowClient(clientFrameId = ""): {
  readonly client: ReturnType<typeof openEventClient>;
  readonly chunks: readonly string[];
  /** Drains what was sent so far. */
  readonly drain: () => Promise<void>;
  readonly body: Writable;
} {
  const chunks: string[] = [];
  let finishWrite: (() => void) | undefined;
  const body = new Writable({
    highWaterMark: 1,
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      chunks.push(chunk);
      finishWrite = done;
    },
  });
  const client = openEventClient({
    body,
    endsAtMs: 1000,
    clientFrameId,
    newestFrameEvents: () => frame(9, 8),
  });
  async function drain(): Promise<void> {
    while (finishWrite !== undefined) {
      const done = finishWrite;
      finishWrite = undefined;
      done();
      await new Promise((resolve) => {
        setImmediate(resolve);
      });
    }
  }
  return { client, chunks, drain, body };
}

/** A frame (a page update) that follows the frame with the id `previousId`. */
function frame(id: number, previousId: number): FrameEvents {
  return {
    id: String(id),
    previousFrameId: String(previousId),
    full: () => `full ${id};`,
    delta: () => `delta ${id};`,
  };
}

const RETRY = "retry: 2000\n\n";

test("a slow client is sent nothing until it drains, and then the newest frame in full", async () => {
  const { client, chunks, drain } = slowClient("1");
  client.sendFrame(frame(2, 1));
  client.sendFrame(frame(3, 2));
  client.sendHeartbeat("heartbeat;", 0);
  expect(chunks).toEqual([RETRY]);
  await drain();
  expect(chunks).toEqual([RETRY, "full 9;"]);
});

test("a client that keeps up is sent deltas, or a full frame after a gap", async () => {
  const chunks: string[] = [];
  const body = new Writable({
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      chunks.push(chunk);
      done();
    },
  });
  const client = openEventClient({
    body,
    endsAtMs: 1000,
    clientFrameId: "1",
    newestFrameEvents: () => frame(9, 8),
  });
  for (const next of [frame(2, 1), frame(2, 1), frame(3, 2), frame(5, 4)]) client.sendFrame(next);
  client.sendHeartbeat("heartbeat;", 0);
  expect(chunks).toEqual([RETRY, "delta 2;", "delta 3;", "full 5;", "heartbeat;"]);
});

test("a client that reads nothing for more than three heartbeats is dropped", () => {
  const { client, body } = slowClient();
  for (const nowMs of [1, 2, 3]) client.sendHeartbeat("heartbeat;", nowMs);
  expect(body.destroyed).toBe(false);
  client.sendHeartbeat("heartbeat;", 4);
  expect(body.destroyed).toBe(true);
  // Sending to a dropped client must not throw.
  client.sendFrame(frame(2, 1));
  client.sendHeartbeat("heartbeat;", 5);
});

test("a stream ends when it expires, and nothing is written afterwards", () => {
  const { client, body } = slowClient();
  client.sendHeartbeat("heartbeat;", 1000);
  expect(body.writableEnded).toBe(true);
  client.sendFrame(frame(2, 1));
  client.end();
});
