import { join } from "node:path";
import { expect, test } from "vitest";
import { DIFFERENCES } from "../../../src/cli/commands/switch/differences.ts";
import { table, withGeneratedParts } from "./generated-parts.ts";
import { ROOT } from "./manual.ts";

const PAGE = "docs/reference/flux-and-argo-cd.md";

test("the differences from Flux and Argo CD are up to date (npm run docs)", async () => {
  const differences = table(
    ["Code", "Lockstep", "Before", "Key that keeps the old behaviour"],
    DIFFERENCES.map(({ code, what, before, keep, instead }) => [
      `\`${code}\``,
      what,
      before,
      keep ?? `None: ${instead}`,
    ]),
  );
  await expect(withGeneratedParts(PAGE, { differences })).toMatchFileSnapshot(join(ROOT, PAGE));
});
