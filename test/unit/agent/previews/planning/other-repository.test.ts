import { expect, test } from "vitest";
import { CHART } from "../../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

const FAR = "clusters/prod/far.yaml";
const URL = "https://git.example/team/other";

const OTHER_FILES = {
  "plain/x.yaml": configMapText("far", "private"),
  "next/x.yaml": configMapText("far", "private-next"),
  "invalid/x.yaml": "{ apiVersion: private/v1/v1, kind: ConfigMap, metadata: { name: x } }",
  "values/prod.yaml": "x: private\n",
  "parent/below.yaml": stackDocument("below", { helm: { chart: CHART, values: { x: "private" } } }),
  "refused/below.yaml": stackDocument("below", { private: true }),
  "misnamed/below.yaml": stackDocument("Private_Name", {}),
};

function far(path: string, spec: object = {}): Record<string, string> {
  return { [FAR]: stackDocument("far", { source: { url: URL, path }, ...spec }) };
}

const PARENT = { children: { from: ["lockstep"] } };
const FROM_FILE = { chart: CHART, valuesFiles: ["prod.yaml"] };
const AT_HOME = {
  [FAR]: stackDocument("far", { source: { path: "home" } }),
  "home/x.yaml": configMapText("far", "public"),
};

test.each([
  ["is added", {}, far("plain"), /far` \| create/],
  ["has a values file", {}, far("values", { helm: FROM_FILE }), /far` \| create/],
  [
    "gets inline values",
    far("values", { helm: FROM_FILE }),
    far("values", { helm: { ...FROM_FILE, values: { x: "private-inline" } } }),
    /far` \| change/,
  ],
  ["gets another path", far("plain"), far("next"), /far` \| change/],
  ["moves to the parent's repository", far("plain"), AT_HOME, /far` \| change/],
  ["is removed", far("plain"), { [FAR]: null }, /far` is \*\*pruned/],
  ["declares a child with inline values", {}, far("parent", PARENT), /below` \| create/],
  ["has an invalid file", {}, far("invalid"), /withheld/],
  ["has an invalid declaration", {}, far("refused", PARENT), /withheld/],
  ["has a rejected declaration", {}, far("misnamed", PARENT), /withheld/],
])("a child from another repository that %s shows no values", async (_, files, changes, shown) => {
  const agent = await runPreviewedParent(files, OTHER_FILES);
  const comment = await agent.preview(changes);
  expect(comment).toMatch(shown);
  expect(comment + agent.statuses.join()).not.toMatch(/private/i);
});
