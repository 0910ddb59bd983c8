// Matchers that avoid backtracking must agree with the plain regular expression.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { maskCredentials as maskHttpCredentials } from "../../../src/adapters/http/credential-mask.ts";
import { Templates } from "../../../src/core/compat/argocd/application-set/templates.ts";
import { expand } from "../../../src/core/manifests/inputs/variables/expansion.ts";
import { joinWithStars } from "../../../src/core/model/base/glob.ts";
import { maskCredentials } from "../../../src/core/model/base/masking.ts";
import { propertyRuns } from "../../support/runner/property-runs.ts";

const unit = fc.constantFrom("a", "a", "b", "/");
const chunk = fc.string({ unit, maxLength: 2 });
const text = fc.string({ unit, maxLength: 7 });

test("a glob matches what its regular expression matches", async () => {
  await fc.assert(
    fc.property(fc.array(chunk, { minLength: 1, maxLength: 4 }), text, (chunks, path) => {
      expect(new RegExp(`^${joinWithStars(chunks, "[^/]")}$`).test(path)).toBe(
        new RegExp(`^${chunks.join("[^/]*")}$`).test(path),
      );
    }),
    propertyRuns(20_000, { sample: 500 }),
  );
});

test("variable expansion removes the shortest or longest matching prefix or suffix", async () => {
  const chunks = fc
    .array(chunk, { minLength: 1, maxLength: 2 })
    .filter((each) => each.join("") !== "");
  await fc.assert(
    fc.property(fc.constantFrom("#", "##", "%", "%%"), chunks, text, (operator, parts, value) => {
      const pattern = new RegExp(`^${parts.join(".*")}$`);
      // What remains after each possible removal, from the shortest removal to the longest.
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

test("a tag of an ApplicationSet ends at the next closing braces, however far away", async () => {
  const long = "a".repeat(300);
  const template = fc.string({ unit: fc.constantFrom("{{", "}}", "{", "a", long), maxLength: 7 });
  await fc.assert(
    fc.property(template, async (input) => {
      expect(await new Templates(undefined).fillText(input, { a: "b", [long]: "b" })).toBe(
        input.replaceAll(/\{\{(.*?)\}\}/g, (tag, name) =>
          name === "a" || name === long ? "b" : tag,
        ),
      );
    }),
    { ...propertyRuns(5_000, { sample: 100 }), examples: [[`{{${long}}}`], [`{{${long}{{a}}`]] },
  );
});

test.each(["eyJ", "eyJabcdefgh.", "ghs_", "glpat-", "basic 1", "token "])(
  "masking credentials does not throw on a word of 8 MiB that starts with %s",
  (start) => {
    const long = ` ${start}`.padEnd(8 * 2 ** 20, "a");
    expect(() => [maskCredentials(long), maskHttpCredentials(long)]).not.toThrow();
  },
);
