import { expect, test } from "vitest";
import { renderRelease } from "../../../../../src/cli/commands/release/command.ts";
import { choosePalette } from "../../../../../src/cli/terminal/palette.ts";
import type { ReleasedObject } from "../../../../../src/core/report/documents/release-document.ts";

const PLAIN = choosePalette({ isTerminal: false, noColor: "", term: "" });

const WEB: ReleasedObject = { id: "Deployment.apps/shop/web", outcome: "released", message: "" };
const GONE: ReleasedObject = {
  id: "ConfigMap/shop/a",
  outcome: "gone",
  message: "it is not there",
};
const REJECTED: ReleasedObject = { id: "Secret/shop/b", outcome: "refused", message: "forbidden" };

test.each([
  {
    document: { stack: "shop", dryRun: false, objects: [WEB, GONE, REJECTED] },
    text: `released Deployment.apps/shop/web
nothing to do ConfigMap/shop/a: it is not there
failed Secret/shop/b: forbidden
shop: 1 object released; field values are unchanged
`,
  },
  {
    document: { stack: "", dryRun: true, objects: [WEB] },
    text: `would be released Deployment.apps/shop/web
1 object would be released; nothing was written
`,
  },
  {
    document: { stack: "", dryRun: false, objects: [GONE] },
    text: `nothing to do ConfigMap/shop/a: it is not there
nothing released
`,
  },
  {
    document: { stack: "shop", dryRun: false, objects: [] },
    text: "shop: no managed objects in the cluster\n",
  },
])("prints $text", ({ document, text }) => {
  expect(renderRelease(document, PLAIN)).toBe(text);
});
