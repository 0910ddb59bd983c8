import { Writable } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { openBacklog, ResponseWriter } from "../../../src/api/http/response-writer.ts";

const MIB = 1024 * 1024;

afterEach(() => {
  vi.useRealTimers();
});

/** A client that reads one chunk for each call of `read`. */
function client(): { connection: Writable; pieces: Buffer[]; read: () => Promise<void> } {
  const pieces: Buffer[] = [];
  let taken: (() => void) | undefined;
  const connection = new Writable({
    write(piece: Buffer, _, done) {
      pieces.push(piece);
      taken = done;
    },
  });
  return {
    connection,
    pieces,
    async read() {
      taken?.();
      await new Promise((resolve) => setImmediate(resolve));
    },
  };
}

test("writes chunks in order, each after the client has read the previous one", async () => {
  const { connection, pieces, read } = client();
  const outlet = new ResponseWriter(connection, openBacklog());
  const [first, second] = [Buffer.alloc(150 * 1024, "a"), Buffer.alloc(1024, "b")];
  outlet.send(first);
  outlet.send(second);
  outlet.end();
  expect(pieces.map(({ length }) => length)).toEqual([64 * 1024]);
  expect(outlet.unreadBytes).toBe(151 * 1024);
  while (!connection.writableFinished) {
    await read();
  }
  expect(Buffer.concat(pieces).equals(Buffer.concat([first, second]))).toBe(true);
  expect(outlet.unreadBytes).toBe(0);
});

test("releases buffers that were read or abandoned", async () => {
  const backlog = openBacklog();
  const held = new Set<Buffer>();
  const watched = {
    ...backlog,
    hold: (bytes: Buffer) => held.add(bytes) === held && backlog.hold(bytes),
    release(bytes: Buffer) {
      held.delete(bytes);
      backlog.release(bytes);
    },
  };
  const [reader, other] = [client(), client()];
  new ResponseWriter(reader.connection, watched).send(Buffer.alloc(100 * 1024));
  const outlet = new ResponseWriter(other.connection, watched);
  outlet.send(Buffer.alloc(100 * 1024));
  outlet.send(Buffer.alloc(1024));
  expect(held.size).toBe(3);
  await reader.read();
  expect(held.size).toBe(2);
  outlet.cut();
  expect(held.size).toBe(0);
});

test("400 slow watches share one copy of the same events", () => {
  const backlog = openBacklog();
  const outlets = Array.from(
    { length: 400 },
    () => new ResponseWriter(client().connection, backlog),
  );
  for (const outlet of outlets) outlet.markAsWatch();
  for (let event = 0; event < 10; event += 1) {
    const line = Buffer.alloc(MIB);
    for (const outlet of outlets) outlet.send(line);
  }
  expect(backlog.makeRoom()).toBe(true);
  expect(new Set(outlets.map(({ unreadBytes }) => unreadBytes))).toEqual(new Set([10 * MIB]));
});

test("slow watches are disconnected when their unshared events exceed the limit", () => {
  const backlog = openBacklog();
  const lists = new ResponseWriter(client().connection, backlog);
  lists.send(Buffer.alloc(40 * MIB));
  const watches = Array.from({ length: 10 }, () => client().connection);
  for (const connection of watches) {
    const outlet = new ResponseWriter(connection, backlog);
    outlet.markAsWatch();
    outlet.send(Buffer.alloc(15 * MIB));
  }
  expect(watches.filter(({ destroyed }) => destroyed).length).toBe(5);
  expect(backlog.makeRoom()).toBe(true);
  expect(lists.unreadBytes).toBe(40 * MIB);
});

test("a response that is unread for ten seconds is evicted, and one that is being read is not", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const backlog = openBacklog();
  const [gone, slow] = [client(), client()];
  for (const { connection } of [gone, slow]) {
    new ResponseWriter(connection, backlog).send(Buffer.alloc(100 * MIB));
  }
  expect(backlog.makeRoom()).toBe(false);
  vi.advanceTimersByTime(9000);
  for (let piece = 0; piece < 20; piece += 1) {
    await slow.read();
  }
  vi.advanceTimersByTime(2000);
  expect(backlog.makeRoom()).toBe(true);
  expect([gone.connection.destroyed, slow.connection.destroyed]).toEqual([true, false]);
});

test("a client that reads one chunk every nine seconds becomes evictable", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { connection, read } = client();
  const outlet = new ResponseWriter(connection, openBacklog());
  outlet.send(Buffer.alloc(100 * MIB));
  const seen: boolean[] = [];
  for (let piece = 0; piece < 2; piece += 1) {
    vi.advanceTimersByTime(9000);
    seen.push(outlet.isEvictable);
    await read();
  }
  expect(seen).toEqual([false, true]);
});

test("time with nothing to send does not count against a client's read rate", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { connection, read } = client();
  const outlet = new ResponseWriter(connection, openBacklog());
  for (let part = 0; part < 5; part += 1) {
    outlet.send(Buffer.alloc(MIB / 32));
    await read();
    vi.advanceTimersByTime(9000);
  }
  outlet.send(Buffer.alloc(MIB));
  expect([outlet.unreadBytes > 0, outlet.isEvictable]).toEqual([true, false]);
});
