import * as fc from "fast-check";
import ignore from "ignore";
import { expect, test } from "vitest";
import { findFluxExclusions } from "../../../src/core/manifests/files/flux-exclusions.ts";
import { buildIgnoreMatcher } from "../../../src/core/manifests/files/selection.ts";
import { propertyRuns } from "../../support/runner/property-runs.ts";

const namePattern = fc.constantFrom(..."a b ab * ** a* *b ? [ab] [!a] [a-b]b \\a *a*".split(" "));
const rule = fc
  .tuple(
    fc.constantFrom("", "", "!", "/", "!/"),
    fc.array(namePattern, { minLength: 1, maxLength: 4 }),
    fc.constantFrom("", "", "/", " "),
  )
  .map(([prefix, names, suffix]) => prefix + names.join("/") + suffix);
const path = fc
  .array(fc.constantFrom("a", "b", "ab", "c"), { minLength: 1, maxLength: 5 })
  .map((names) => names.join("/"));

test("an ignore file matches what the `ignore` package matches", async () => {
  await fc.assert(
    fc.property(fc.array(rule, { maxLength: 3 }), path, fc.boolean(), (rules, name, isFolder) => {
      const text = rules.join("\n");
      const expected = ignore({ ignorecase: false })
        .add(text)
        .ignores(isFolder ? `${name}/` : name);
      expect(buildIgnoreMatcher(new Map([[".", text]]))(name, isFolder)).toBe(expected);
    }),
    propertyRuns(50_000, { sample: 1_000 }),
  );
});

test("each of two nested ignore files judges a path as the `ignore` package does", async () => {
  const text = fc.array(rule, { maxLength: 3 }).map((rules) => rules.join("\n"));
  await fc.assert(
    fc.property(text, text, path, (outer, inner, name) => {
      const expected = ["", ...name.split("/")].some((_, depth, names) => {
        const below = names.slice(1, depth + 1).join("/") + (depth < names.length - 1 ? "/" : "");
        const deeper =
          depth === 0 ? undefined : ignore({ ignorecase: false }).add(inner).test(below);
        if (deeper?.ignored === true || deeper?.unignored === true) return deeper.ignored;
        return ignore({ ignorecase: false })
          .add(outer)
          .ignores(depth === 0 ? "a/" : `a/${below}`);
      });
      const files = new Map(Object.entries({ ".": outer, a: inner }));
      expect(buildIgnoreMatcher(files)(`a/${name}`, false)).toBe(expected);
    }),
    propertyRuns(50_000, { sample: 1_000 }),
  );
});

test("a rule with many `**` does not stall on a deep path", () => {
  const text = `${"**/a/".repeat(40)}b`;
  const [other, matched] = [`${"a/".repeat(120)}bc`, `${"a/".repeat(120)}b`];
  const isIgnored = buildIgnoreMatcher(new Map([[".", text]]));
  expect([isIgnored(other, false), isIgnored(matched, false)]).toEqual([false, true]);
  const excluded = findFluxExclusions([other, matched], new Map([[".sourceignore", text]]));
  expect([...excluded.keys()]).toEqual([matched]);
});
