import { Writable } from "node:stream";
import { expect, test } from "vitest";
import { type FrameEvents, openEventClient } from "../../../../src/web/events/hub.ts";

/** A client whose stream drains only when the test calls `drain`. */
function slowClient(clientFrameId = ""): {
  readonly reader: ReturnType<typeof openEventClient>;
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
  const reader = openEventClient({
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
  return { reader, chunks, drain, body };
}

/** A frame (a page update) that follows the frame with the id `before`. */
function frame(id: number, before: number): FrameEvents {
  return {
    id: String(id),
    previousFrameId: String(before),
    full: () => `full ${id};`,
    delta: () => `delta ${id};`,
  };
}

const RETRY = "retry: 2000\n\n";

test("a slow client is sent nothing until it drains, and then the newest frame in full", async () => {
  const { reader, chunks, drain } = slowClient("1");
  reader.sendFrame(frame(2, 1));
  reader.sendFrame(frame(3, 2));
  reader.sendHeartbeat("heartbeat;", 0);
  expect(chunks).toEqual([RETRY]);
  await drain();
  expect(chunks).toEqual([RETRY, "full 9;"]);
});

test("a client that keeps up is sent differences", async () => {
  const chunks: string[] = [];
  const body = new Writable({
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      chunks.push(chunk);
      done();
    },
  });
  const reader = openEventClient({
    body,
    endsAtMs: 1000,
    clientFrameId: "1",
    newestFrameEvents: () => frame(9, 8),
  });
  for (const next of [frame(2, 1), frame(2, 1), frame(3, 2), frame(5, 4)]) reader.sendFrame(next);
  reader.sendHeartbeat("heartbeat;", 0);
  expect(chunks).toEqual([RETRY, "delta 2;", "delta 3;", "full 5;", "heartbeat;"]);
});

test("a client that reads nothing for three heartbeats is dropped", () => {
  const { reader, body } = slowClient();
  for (const beat of [1, 2, 3]) reader.sendHeartbeat("heartbeat;", beat);
  expect(body.destroyed).toBe(false);
  reader.sendHeartbeat("heartbeat;", 4);
  expect(body.destroyed).toBe(true);
  reader.sendFrame(frame(2, 1));
  reader.sendHeartbeat("heartbeat;", 5);
});

test("a stream ends when it expires, and nothing is written afterwards", () => {
  const { reader, body } = slowClient();
  reader.sendHeartbeat("heartbeat;", 1000);
  expect(body.writableEnded).toBe(true);
  reader.sendFrame(frame(2, 1));
  reader.end();
});
