import { expect, test } from "vitest";
import {
  createMemoryBudget,
  type MemoryBudget,
  type SlowResponse,
} from "../../../src/api/http/response-writer.ts";

// The budget's limit is 128 MiB. `evictToFit` returns whether usage is within the limit afterwards.
const MIB = 1024 * 1024;

interface FakeResponse extends SlowResponse {
  bufferedBytes: number;
  isDisconnected: boolean;
}

function addResponse(
  budget: MemoryBudget,
  { unreadMib, isEvictable = false }: { unreadMib: number; isEvictable?: boolean },
): FakeResponse {
  const bytes = unreadMib * MIB;
  const fake: FakeResponse = {
    bufferedBytes: bytes,
    unreadBytes: bytes,
    isEvictable,
    isDisconnected: false,
    disconnect() {
      fake.isDisconnected = true;
      budget.remove(fake);
    },
  };
  budget.add(fake);
  return fake;
}

test("many clients with small unread responses share one limit", () => {
  const budget = createMemoryBudget();
  for (let count = 0; count < 8; count += 1) addResponse(budget, { unreadMib: 15 });
  expect(budget.evictToFit()).toBe(true);
  addResponse(budget, { unreadMib: 15 });
  expect(budget.evictToFit()).toBe(false);
});

test("incomplete request bodies count towards the limit", () => {
  const budget = createMemoryBudget();
  for (let count = 0; count < 50; count += 1) budget.countRequestBytes(3 * MIB);
  expect(budget.evictToFit()).toBe(false);
  budget.countRequestBytes(-30 * MIB);
  expect(budget.evictToFit()).toBe(true);
});

test("bytes that were read, and removed responses, no longer count", () => {
  const budget = createMemoryBudget();
  const drainedResponse = addResponse(budget, { unreadMib: 100 });
  budget.remove(addResponse(budget, { unreadMib: 100 }));
  expect(budget.evictToFit()).toBe(true);
  addResponse(budget, { unreadMib: 50 });
  expect(budget.evictToFit()).toBe(false);
  drainedResponse.bufferedBytes = 0;
  expect(budget.evictToFit()).toBe(true);
});

test("the largest evictable responses are disconnected when the limit is exceeded", () => {
  const budget = createMemoryBudget();
  const slowResponses = [30, 70, 20, 40].map((unreadMib) =>
    addResponse(budget, { unreadMib, isEvictable: true }),
  );
  expect(budget.evictToFit()).toBe(true);
  expect(slowResponses.map(({ isDisconnected }) => isDisconnected)).toEqual([
    false,
    true,
    false,
    false,
  ]);
});

test("only evictable responses are disconnected, and only when needed", () => {
  const budget = createMemoryBudget();
  const responses = [
    addResponse(budget, { unreadMib: 120 }),
    addResponse(budget, { unreadMib: 5, isEvictable: true }),
  ];
  expect(budget.evictToFit()).toBe(true);
  responses.push(addResponse(budget, { unreadMib: 20 }));
  expect(budget.evictToFit()).toBe(false);
  expect(responses.map(({ isDisconnected }) => isDisconnected)).toEqual([false, true, false]);
});

test("a shared buffer is counted once, until its last holder releases it", () => {
  const budget = createMemoryBudget();
  const oneMoreByte = Buffer.alloc(1);
  const [first, second] = [Buffer.alloc(64 * MIB), Buffer.alloc(64 * MIB)];
  for (let count = 0; count < 400; count += 1) budget.retain(first);
  // `retain` returns true only for the first holder of a buffer.
  expect([budget.retain(second), budget.retain(second), budget.evictToFit()]).toEqual([
    true,
    false,
    true,
  ]);
  budget.retain(oneMoreByte);
  expect(budget.evictToFit()).toBe(false);
  budget.release(second);
  expect(budget.evictToFit()).toBe(false);
  budget.release(second);
  expect(budget.evictToFit()).toBe(true);
});
