import { expect, test } from "vitest";
import { RecentPlans } from "../../../../src/agent/stacks/recent-plans.ts";

test("beyond 250 small children, the one that ran longest ago releases its plan", () => {
  const plans = new RecentPlans();
  const released: string[] = [];
  function endPass(name: string, objectCount = 100): void {
    plans.add(name, { releasePlan: () => released.push(name) }, objectCount);
  }
  endPass("large", 101);
  for (const name of ["in-a-pass", "ran-again", "oldest", "ran-again"]) endPass(name);
  plans.delete("in-a-pass");
  for (let index = 0; index < 248; index += 1) endPass(`app${index}`);
  expect(released).toEqual([]);
  endPass("one-more");
  expect(released).toEqual(["oldest"]);
});
