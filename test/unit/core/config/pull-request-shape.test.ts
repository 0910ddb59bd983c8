import { expect, test } from "vitest";
import { haveSameShape } from "../../../../src/core/config/environments/pull-request.ts";
import { slowList } from "../../../support/manifests/slow-list.ts";

test("long values are compared to their end", () => {
  const values = `a: ${slowList(2000)}\nb: `;
  expect(haveSameShape({ values: `${values}c` }, { values: `${values}d` })).toBe(true);
  expect(haveSameShape({ values: `${values}c` }, { values: `${values}[c]` })).toBe(false);
});
