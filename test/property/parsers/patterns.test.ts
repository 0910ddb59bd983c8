// Matchers that avoid backtracking must agree with the plain regular expression.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { expand } from "../../../src/core/manifests/inputs/variables/expansion.ts";
import { joinWithStars } from "../../../src/core/model/base/glob.ts";
import { propertyRuns } from "../../support/runner/property-runs.ts";

const unit = fc.constantFrom("a", "a", "b", "/");
const chunk = fc.string({ unit, maxLength: 2 });
const text = fc.string({ unit, maxLength: 7 });

test("a glob matches what its regular expression matches", () => {
  fc.assert(
    fc.property(fc.array(chunk, { minLength: 1, maxLength: 4 }), text, (chunks, path) => {
      expect(new RegExp(`^${joinWithStars(chunks, "[^/]")}$`).test(path)).toBe(
        new RegExp(`^${chunks.join("[^/]*")}$`).test(path),
      );
    }),
    propertyRuns(20_000, { sample: 500 }),
  );
});

test("a variable loses its shortest or longest matching prefix or suffix", () => {
  const chunks = fc
    .array(chunk, { minLength: 1, maxLength: 2 })
    .filter((each) => each.join("") !== "");
  fc.assert(
    fc.property(fc.constantFrom("#", "##", "%", "%%"), chunks, text, (operator, parts, value) => {
      const pattern = new RegExp(`^${parts.join(".*")}$`);
      const rests = Array.from({ length: value.length + 1 }, (_, length) => {
        const cut = operator.startsWith("#") ? length : value.length - length;
        const [head, tail] = [value.slice(0, cut), value.slice(cut)];
        const [removed, rest] = operator.startsWith("#") ? [head, tail] : [tail, head];
        return pattern.test(removed) ? [rest] : [];
      }).flat();
      expect(expand(`\${A${operator}${parts.join("*")}}`, () => value).text).toBe(
        rests.at(operator.length === 1 ? 0 : -1) ?? value,
      );
    }),
    propertyRuns(20_000, { sample: 500 }),
  );
});
