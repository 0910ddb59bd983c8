import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  CHART,
  CHART_RENDERER,
  SOURCE_WITH_CHARTS,
} from "../../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";
import { REPORT_INTERVAL_MS } from "../../../../support/agent/proposal-fixture.ts";
import { runReportingParent } from "../../../../support/agent/reporting-parent.ts";

const VALUES = { "values/db/prod.yaml": "# Production\nx: old\n" };
const SPEC_WITH_VALUES_FILE = {
  source: { path: "values/db" },
  helm: { chart: CHART, valuesFiles: ["prod.yaml"] },
};

/** Declares the children, and edits the ConfigMap that the chart of `db` renders. */
async function runAndEditDb(specs: Readonly<Record<string, JsonObject>>) {
  const documents = Object.entries(specs).map(([name, spec]) => [
    `clusters/prod/${name}.yaml`,
    stackDocument(name, spec),
  ]);
  const agent = await runReportingParent(
    { ...VALUES, ...Object.fromEntries(documents) },
    { source: SOURCE_WITH_CHARTS },
    ({ hooks, repository }) => {
      hooks.renderers = [CHART_RENDERER, ...PLAIN_RENDERERS];
      repository("other").commit(VALUES);
    },
  );
  agent.edit("shop/db", "edited");
  await agent.clock.advance(REPORT_INTERVAL_MS + 10_000);
  const files = [...(agent.forge.branchTip?.files ?? [])];
  return { ...agent, edits: files.filter(([path]) => path.endsWith(".yaml")) };
}

test("a change to a child's chart is proposed as an edit of that child's values file", async () => {
  const { edits, forge } = await runAndEditDb({ db: SPEC_WITH_VALUES_FILE });
  expect(edits).toEqual([["values/db/prod.yaml", "# Production\nx: edited\n"]]);
  expect(forge.pulls[0]?.body).toContain("In Git: `values/db/prod.yaml:2`");
});

test("a values file that another child reads too is not edited", async () => {
  const { edits, forge } = await runAndEditDb({
    db: SPEC_WITH_VALUES_FILE,
    cache: SPEC_WITH_VALUES_FILE,
  });
  expect([edits, forge.pulls[0]?.title]).toEqual([[], expect.stringMatching(/^Report /)]);
});

test.each([
  ["without a values file", { helm: { chart: CHART, values: { x: "inline" } } }],
  [
    "overriding a values file",
    { ...SPEC_WITH_VALUES_FILE, helm: { ...SPEC_WITH_VALUES_FILE.helm, values: { x: "inline" } } },
  ],
])(
  "drift of an inline value, %s, is only reported, with the path of the declaration",
  async (_, db) => {
    const { edits, forge } = await runAndEditDb({ db });
    expect(edits).toEqual([]);
    expect(forge.pulls[0]?.body).toMatch(/declaration are never edited.*`clusters\/prod\/db.yaml`/);
  },
);

test.each([
  ["a file", {}],
  ["the declaration", { x: "inline" }],
])("a chart of another repository publishes no value from %s", async (_, values) => {
  const source = { url: "https://git.example/team/other", path: "values/db" };
  const { forge, notifications, reportBranch } = await runAndEditDb({
    db: { source, helm: { ...SPEC_WITH_VALUES_FILE.helm, values } },
  });
  const text = JSON.stringify([...reportBranch.files, notifications, forge.statuses]);
  expect(text).toContain("ConfigMap/shop/db");
  expect(text).not.toMatch(/\b(?:old|inline|edited)\b/);
  expect(forge.writes).toEqual([]);
});
