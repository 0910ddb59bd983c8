import { expect, test } from "vitest";
import {
  countBuildSlots,
  limitsOf,
  MemoryBudget,
} from "../../../../src/adapters/render/process/memory-budget.ts";

const MIB = 2 ** 20;

/** Enforces a budget of 500 MiB once. @returns what happens to each program. */
function enforce(
  programsMib: number[],
  options: { turn?: number; roomMib?: number; mibMax?: number },
): string[] {
  const budget = new MemoryBudget({
    budgetBytes: 500 * MIB,
    readRoomBytes: () => (options.roomMib ?? Infinity) * MIB,
  });
  const outcomes = programsMib.map(() => "runs");
  const unwatchers = programsMib.map((mib, index) =>
    budget.watch({
      hasTurn: index === options.turn,
      bytesMax: (options.mibMax ?? Infinity) * MIB,
      readBytes: () => mib * MIB,
      stop({ kind }) {
        outcomes[index] = kind;
      },
    }),
  );
  budget.enforce();
  for (const unwatch of unwatchers) unwatch();
  return outcomes;
}

test.each<[string, number[], Parameters<typeof enforce>[1], string[]]>([
  ["programs that just fit continue", [470, 30], {}, ["runs", "runs"]],
  ["only the program that is too large fails", [30, 501], {}, ["runs", "over-budget"]],
  ["no more are displaced than needed", [30, 250, 260], {}, ["runs", "displaced", "runs"]],
  ["a program is not displaced twice", [30, 490], { turn: 0 }, ["runs", "displaced"]],
  ["a program that is too large fails in its turn", [501], { turn: 0 }, ["over-budget"]],
  [
    "a program above its own limit is displaced",
    [101, 100],
    { mibMax: 100 },
    ["displaced", "runs"],
  ],
  ["a large agent leaves less room", [30, 201], { roomMib: 200 }, ["runs", "no-room"]],
  ["a small program runs in a full container", [30], { roomMib: 0 }, ["runs"]],
])("%s", (_, programsMib, options, outcomes) => {
  expect(enforce(programsMib, options)).toEqual(outcomes);
});

test.each([
  [undefined, 2000, 1200],
  [undefined, undefined, 614],
  ["100", 2000, 100],
  ["much", 500, 300],
])("the setting %s in a container of %s MiB gives a budget of %s MiB", (setting, limit, mib) => {
  expect(Math.floor(limitsOf(setting, limit && limit * MIB).budgetBytes / MIB)).toBe(mib);
});

test.each([
  [614, 1, 2],
  [614, 3, 3],
  [614, 64, 4],
  [100, 64, 2],
])("a budget of %i MiB and %i cores run %i builds at once", (mib, cores, count) => {
  expect(countBuildSlots(mib * 2 ** 20, cores)).toBe(count);
});
