import { Writable } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { createMemoryBudget, ResponseWriter } from "../../../src/api/http/response-writer.ts";

const MIB = 1024 * 1024;

afterEach(() => {
  vi.useRealTimers();
});

/** A fake client that reads one chunk of the response for each call of `read`. */
function fakeClient(): { connection: Writable; chunks: Buffer[]; read: () => Promise<void> } {
  const chunks: Buffer[] = [];
  let finishWrite: (() => void) | undefined;
  const connection = new Writable({
    write(chunk: Buffer, _, done) {
      chunks.push(chunk);
      finishWrite = done;
    },
  });
  return {
    connection,
    chunks,
    async read() {
      finishWrite?.();
      await new Promise((resolve) => setImmediate(resolve));
    },
  };
}

test("writes chunks in order, each after the client has read the previous one", async () => {
  const { connection, chunks, read } = fakeClient();
  const writer = new ResponseWriter(connection, createMemoryBudget());
  const [first, second] = [Buffer.alloc(150 * 1024, "a"), Buffer.alloc(1024, "b")];
  writer.send(first);
  writer.send(second);
  writer.end();
  expect(chunks.map(({ length }) => length)).toEqual([64 * 1024]);
  expect(writer.unreadBytes).toBe(151 * 1024);
  while (!connection.writableFinished) {
    await read();
  }
  expect(Buffer.concat(chunks).equals(Buffer.concat([first, second]))).toBe(true);
  expect(writer.unreadBytes).toBe(0);
});

test("releases buffers that were read or abandoned", async () => {
  const budget = createMemoryBudget();
  const retainedBuffers = new Set<Buffer>();
  const trackingBudget = {
    ...budget,
    retain: (bytes: Buffer) =>
      retainedBuffers.add(bytes) === retainedBuffers && budget.retain(bytes),
    release(bytes: Buffer) {
      retainedBuffers.delete(bytes);
      budget.release(bytes);
    },
  };
  const [reader, stalled] = [fakeClient(), fakeClient()];
  new ResponseWriter(reader.connection, trackingBudget).send(Buffer.alloc(100 * 1024));
  const writer = new ResponseWriter(stalled.connection, trackingBudget);
  writer.send(Buffer.alloc(100 * 1024));
  writer.send(Buffer.alloc(1024));
  expect(retainedBuffers.size).toBe(3);
  await reader.read();
  expect(retainedBuffers.size).toBe(2);
  writer.disconnect();
  expect(retainedBuffers.size).toBe(0);
});

test("400 slow watches share one copy of the same events", () => {
  const budget = createMemoryBudget();
  const writers = Array.from(
    { length: 400 },
    () => new ResponseWriter(fakeClient().connection, budget),
  );
  for (const writer of writers) writer.markAsWatch();
  for (let event = 0; event < 10; event += 1) {
    const line = Buffer.alloc(MIB);
    for (const writer of writers) writer.send(line);
  }
  expect(budget.evictToFit()).toBe(true);
  expect(new Set(writers.map(({ unreadBytes }) => unreadBytes))).toEqual(new Set([10 * MIB]));
});

test("slow watches are disconnected when their unshared events exceed the limit", () => {
  const budget = createMemoryBudget();
  const listWriter = new ResponseWriter(fakeClient().connection, budget);
  listWriter.send(Buffer.alloc(40 * MIB));
  const watchConnections = Array.from({ length: 10 }, () => fakeClient().connection);
  for (const connection of watchConnections) {
    const writer = new ResponseWriter(connection, budget);
    writer.markAsWatch();
    writer.send(Buffer.alloc(15 * MIB));
  }
  // The limit is 128 MiB, so only five watches of 15 MiB fit beside the list of 40 MiB.
  expect(watchConnections.filter(({ destroyed }) => destroyed).length).toBe(5);
  expect(budget.evictToFit()).toBe(true);
  expect(listWriter.unreadBytes).toBe(40 * MIB);
});

test("a response that is unread for ten seconds is evicted, and one that is being read is not", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const budget = createMemoryBudget();
  const [stalled, slow] = [fakeClient(), fakeClient()];
  for (const { connection } of [stalled, slow]) {
    new ResponseWriter(connection, budget).send(Buffer.alloc(100 * MIB));
  }
  expect(budget.evictToFit()).toBe(false);
  vi.advanceTimersByTime(9000);
  for (let chunk = 0; chunk < 20; chunk += 1) {
    await slow.read();
  }
  vi.advanceTimersByTime(2000);
  expect(budget.evictToFit()).toBe(true);
  expect([stalled.connection.destroyed, slow.connection.destroyed]).toEqual([true, false]);
});

test("a client that reads one chunk every nine seconds becomes evictable", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { connection, read } = fakeClient();
  const writer = new ResponseWriter(connection, createMemoryBudget());
  writer.send(Buffer.alloc(100 * MIB));
  const evictableStates: boolean[] = [];
  for (let chunk = 0; chunk < 2; chunk += 1) {
    vi.advanceTimersByTime(9000);
    evictableStates.push(writer.isEvictable);
    await read();
  }
  expect(evictableStates).toEqual([false, true]);
});

test("time with nothing to send does not count against a client's read rate", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { connection, read } = fakeClient();
  const writer = new ResponseWriter(connection, createMemoryBudget());
  for (let part = 0; part < 5; part += 1) {
    writer.send(Buffer.alloc(MIB / 32));
    await read();
    vi.advanceTimersByTime(9000);
  }
  writer.send(Buffer.alloc(MIB));
  expect([writer.unreadBytes > 0, writer.isEvictable]).toEqual([true, false]);
});
