import { expect, test } from "vitest";
import {
  type Backlog,
  openBacklog,
  type SlowResponse,
} from "../../../src/api/http/response-writer.ts";

const MIB = 1024 * 1024;

interface Fake extends SlowResponse {
  bufferedBytes: number;
  isCut: boolean;
}

function answer(
  backlog: Backlog,
  { unreadMib, isEvictable: isExpendable = false }: { unreadMib: number; isEvictable?: boolean },
): Fake {
  const bytes = unreadMib * MIB;
  const fake: Fake = {
    bufferedBytes: bytes,
    unreadBytes: bytes,
    isEvictable: isExpendable,
    isCut: false,
    cut() {
      fake.isCut = true;
      backlog.remove(fake);
    },
  };
  backlog.add(fake);
  return fake;
}

test("many clients with small unread responses share one limit", () => {
  const backlog = openBacklog();
  for (let count = 0; count < 8; count += 1) answer(backlog, { unreadMib: 15 });
  expect(backlog.makeRoom()).toBe(true);
  answer(backlog, { unreadMib: 15 });
  expect(backlog.makeRoom()).toBe(false);
});

test("incomplete request bodies count towards the limit", () => {
  const backlog = openBacklog();
  for (let count = 0; count < 50; count += 1) backlog.receive(3 * MIB);
  expect(backlog.makeRoom()).toBe(false);
  backlog.receive(-30 * MIB);
  expect(backlog.makeRoom()).toBe(true);
});

test("bytes that were read, and removed responses, no longer count", () => {
  const backlog = openBacklog();
  const read = answer(backlog, { unreadMib: 100 });
  backlog.remove(answer(backlog, { unreadMib: 100 }));
  expect(backlog.makeRoom()).toBe(true);
  answer(backlog, { unreadMib: 50 });
  expect(backlog.makeRoom()).toBe(false);
  read.bufferedBytes = 0;
  expect(backlog.makeRoom()).toBe(true);
});

test("the largest evictable responses are disconnected when the limit is exceeded", () => {
  const backlog = openBacklog();
  const laggards = [30, 70, 20, 40].map((unreadMib) =>
    answer(backlog, { unreadMib, isEvictable: true }),
  );
  expect(backlog.makeRoom()).toBe(true);
  expect(laggards.map(({ isCut }) => isCut)).toEqual([false, true, false, false]);
});

test("only evictable responses are disconnected, and only when needed", () => {
  const backlog = openBacklog();
  const answers = [
    answer(backlog, { unreadMib: 120 }),
    answer(backlog, { unreadMib: 5, isEvictable: true }),
  ];
  expect(backlog.makeRoom()).toBe(true);
  answers.push(answer(backlog, { unreadMib: 20 }));
  expect(backlog.makeRoom()).toBe(false);
  expect(answers.map(({ isCut }) => isCut)).toEqual([false, true, false]);
});

test("a shared buffer is counted once, until its last holder releases it", () => {
  const backlog = openBacklog();
  const shared = Buffer.alloc(1);
  const [first, second] = [Buffer.alloc(64 * MIB), Buffer.alloc(64 * MIB)];
  for (let count = 0; count < 400; count += 1) backlog.hold(first);
  expect([backlog.hold(second), backlog.hold(second), backlog.makeRoom()]).toEqual([
    true,
    false,
    true,
  ]);
  backlog.hold(shared);
  expect(backlog.makeRoom()).toBe(false);
  backlog.release(second);
  expect(backlog.makeRoom()).toBe(false);
  backlog.release(second);
  expect(backlog.makeRoom()).toBe(true);
});
