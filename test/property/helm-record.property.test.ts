import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatHook } from "../../src/agent/helm-records/content.ts";
import { listDocuments } from "../../src/core/manifests/yaml/parser.ts";
import { textAt } from "../../src/core/model/object/json.ts";

/** What YAML 1.1, YAML 1.2 or kubectl reads as something other than a string. */
const AMBIGUOUS =
  `y N yes Off ~ null 0644 08 0o17 0b101 0x1F 0X1F 1_000 1e3 1E3 1. .5 +1 -0 1:30 .inf .NaN
  2001-12-14 << = --- *a &a !a #a`.split(/\s+/);

const text = fc.oneof(
  fc.constantFrom(...AMBIGUOUS),
  fc.string({ unit: fc.constantFrom(..."018_.eExXob+-: \n\t#\"'\\\u0085\u2028\uFEFF".split("")) }),
  fc.string({ unit: "grapheme" }),
);

test("an object in Helm's record is read back as it was", async () => {
  await fc.assert(
    fc.property(fc.dictionary(text, text, { noNullPrototype: true }), (data) => {
      const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" }, data };
      const manifest = textAt(formatHook({ path: "a.yaml", body }, []), "manifest") ?? "";
      expect(listDocuments(manifest).map(({ value }) => value)).toEqual([body]);
    }),
    { numRuns: 500 },
  );
});
