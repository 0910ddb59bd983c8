import { expect, test } from "vitest";
import { haveSameShape } from "../../../../src/core/config/environments/pull-request.ts";
import { finish } from "../../../../src/core/manifests/yaml/steps.ts";
import { countPauses, slowList } from "../../../support/manifests/steps.ts";

test("long values are compared to their end, in steps", () => {
  const values = `a: ${slowList(2000)}\nb: `;
  const same = countPauses(haveSameShape({ values: `${values}c` }, { values: `${values}d` }));
  expect(same.result).toBe(true);
  expect(same.pauses).toBeGreaterThan(5);
  expect(finish(haveSameShape({ values: `${values}c` }, { values: `${values}[c]` }))).toBe(false);
});
