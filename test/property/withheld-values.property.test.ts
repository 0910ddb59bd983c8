import * as fc from "fast-check";
import { expect, test } from "vitest";
import { renderFiles } from "../../src/cli/commands/setup/init/drafting/files.ts";
import { parseConfigWith } from "../../src/core/config/withheld/parser.ts";
import { propertyRuns } from "../support/runner/property-runs.ts";

/** Keys with dots and digits make different paths read alike. */
const key = fc.constantFrom("a", "b", "a.b", "0", "a.0", "name", "values", "patch");
const { values } = fc.letrec((tie) => ({
  values: fc.dictionary(key, tie("value"), { maxKeys: 4, noNullPrototype: true }),
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(fc.string(), fc.integer(), fc.boolean(), fc.constant("withheld(shop:helm.values.a)")),
    fc.array(tie("value"), { maxLength: 3 }),
    tie("values"),
  ),
}));

test("any Helm values come back from the files of init as they were", async () => {
  const property = fc.property(values, (each) => {
    const settings = { name: "shop", source: { url: "." }, helm: { values: each } };
    const { text, withheld } = renderFiles("a.yaml", {}, { stacks: [{ settings, notes: [] }] });
    const file = withheld && { path: withheld.path, text: { ok: true, value: withheld.text } };
    expect(parseConfigWith(file, text, "a.yaml").value?.config.stacks[0].helm.values).toEqual(each);
  });
  await fc.assert(property, propertyRuns(1_000, { sample: 50 }));
});
