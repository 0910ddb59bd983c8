import { expect, test } from "vitest";
import { fitIntoBudget } from "../../../../../src/core/state/objects/state-budget.ts";
import {
  readStatus,
  renderStatusText,
} from "../../../../../src/core/state/records/stored-status.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

const STALLED = objectStatus("Deployment.apps/shop/web", { phase: "Stalled" });
const READY = Array.from({ length: 2_300 }, (_, index) => objectStatus(`ConfigMap/shop/c${index}`));
const STATUS = renderStatusText(stackStatus({ inSync: false, objects: [...READY, STALLED] }));

/** The size of each key in kB, after a large rollout, a storm of drift and many restarts. */
const BUSY = {
  rollouts: 150,
  edits: 160,
  announced: 64,
  fights: 60,
  restarts: 60,
  receipts: 23,
  reads: 100,
  images: 90,
};

function keysOf(kilobytes: Record<string, number>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(kilobytes).map(([key, size]) => [key, "x".repeat(size * 1_000)]),
  );
}

function sizeOf(data: object): number {
  return Buffer.byteLength(Object.values(data).join(""));
}

test("a state that fills the budget exactly is stored whole", () => {
  const data = { "status.json": STATUS, hooks: "x".repeat(1_000_000 - STATUS.length) };
  expect(sizeOf(fitIntoBudget(data))).toBe(1_000_000);
});

test("the status gives way first, and keeps the objects that are not ready", () => {
  const { "status.json": status, ...others } = fitIntoBudget({
    "status.json": STATUS,
    ...keysOf(BUSY),
  });
  expect(sizeOf(others)).toBe(sizeOf(keysOf(BUSY)));
  expect(readStatus(status)?.objects).toEqual([STALLED]);
});

test("other keys give way only as far as needed, and the verdict stays", () => {
  const fitted = fitIntoBudget({ "status.json": STATUS, ...keysOf({ ...BUSY, hooks: 420 }) });
  expect(sizeOf(fitted)).toBeLessThanOrEqual(1_000_000);
  expect(Object.keys(BUSY).filter((key) => !(key in fitted))).toEqual([
    "fights",
    "receipts",
    "images",
  ]);
  expect(readStatus(fitted["status.json"])?.inSync).toBe(false);
});

test("what safety needs never gives way, even above the budget", () => {
  const needed = keysOf({ rollouts: 150, announced: 64, hooks: 500, endedJobs: 400, rollback: 1 });
  expect(Object.keys(fitIntoBudget({ ...keysOf(BUSY), ...needed })).toSorted()).toEqual(
    Object.keys(needed).toSorted(),
  );
});
