import { expect, test } from "vitest";
import { CHART } from "../../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

const DECLARATION_PATH = "clusters/prod/far.yaml";
const OTHER_URL = "https://git.example/team/other";

/** The files of the other repository. Each has the word "private", which no preview may show. */
const OTHER_FILES = {
  "plain/x.yaml": configMapText("far", "private"),
  "next/x.yaml": configMapText("far", "private-next"),
  "invalid/x.yaml": "{ apiVersion: private/v1/v1, kind: ConfigMap, metadata: { name: x } }",
  "values/prod.yaml": "x: private\n",
  "parent/below.yaml": stackDocument("below", { helm: { chart: CHART, values: { x: "private" } } }),
  "refused/below.yaml": stackDocument("below", { private: true }),
  "misnamed/below.yaml": stackDocument("Private_Name", {}),
};

function declareInOtherRepository(path: string, spec: object = {}): Record<string, string> {
  return {
    [DECLARATION_PATH]: stackDocument("far", { source: { url: OTHER_URL, path }, ...spec }),
  };
}

const PARENT_SPEC = { children: { from: ["lockstep"] } };
const HELM_WITH_VALUES_FILE = { chart: CHART, valuesFiles: ["prod.yaml"] };
const DECLARED_IN_OWN_REPOSITORY = {
  [DECLARATION_PATH]: stackDocument("far", { source: { path: "home" } }),
  "home/x.yaml": configMapText("far", "public"),
};

// Columns: title, the files of the base commit, the pull request's changes, and the expected text.
test.each([
  ["is added", {}, declareInOtherRepository("plain"), /far` \| create/],
  [
    "has a values file",
    {},
    declareInOtherRepository("values", { helm: HELM_WITH_VALUES_FILE }),
    /far` \| create/,
  ],
  [
    "gets inline values",
    declareInOtherRepository("values", { helm: HELM_WITH_VALUES_FILE }),
    declareInOtherRepository("values", {
      helm: { ...HELM_WITH_VALUES_FILE, values: { x: "private-inline" } },
    }),
    /far` \| change/,
  ],
  [
    "gets another path",
    declareInOtherRepository("plain"),
    declareInOtherRepository("next"),
    /far` \| change/,
  ],
  [
    "moves to the parent's repository",
    declareInOtherRepository("plain"),
    DECLARED_IN_OWN_REPOSITORY,
    /far` \| change/,
  ],
  [
    "is removed",
    declareInOtherRepository("plain"),
    { [DECLARATION_PATH]: null },
    /far` is \*\*pruned/,
  ],
  [
    "declares a child with inline values",
    {},
    declareInOtherRepository("parent", PARENT_SPEC),
    /below` \| create/,
  ],
  ["has an invalid file", {}, declareInOtherRepository("invalid"), /withheld/],
  ["has an invalid declaration", {}, declareInOtherRepository("refused", PARENT_SPEC), /withheld/],
  ["has a rejected declaration", {}, declareInOtherRepository("misnamed", PARENT_SPEC), /withheld/],
])(
  "a child from another repository that %s shows no values",
  async (_, files, changes, expectedText) => {
    const agent = await runPreviewedParent(files, OTHER_FILES);
    const comment = await agent.preview(changes);
    expect(comment).toMatch(expectedText);
    expect(comment + agent.statuses.join()).not.toMatch(/private/i);
  },
);
