import { expect, test } from "vitest";
import { readContent } from "../../../../../src/agent/source/render/content.ts";
import { openSourceCache } from "../../../../../src/agent/source/render/source-cache.ts";
import { FakeSource } from "../../../../support/agent/fake-source.ts";

function map(name: string, metadata = ""): string {
  return `{ apiVersion: v1, kind: ConfigMap, metadata: { name: "${name}", ${metadata} } }`;
}

const TEXTS = {
  plain: map("plain"),
  variable: map(`with-\${NAME}`),
  hook: map("hook", "annotations: { helm.sh/hook: pre-install }"),
};

function openChart() {
  const source = new FakeSource();
  const commit = source.commit({ "app/Chart.yaml": "" });
  const chart = { runCount: 0, keptTexts: [] };
  async function run() {
    chart.runCount += 1;
    return Object.entries(TEXTS).map(([path, text]) => ({
      path,
      text,
      isBuilt: true,
      isInRelease: true,
    }));
  }
  const options = {
    source,
    cache: openSourceCache(),
    renderers: [{ markers: ["Chart.yaml"], prepare: async () => ({ key: "", chartKey: "", run }) }],
    path: "app",
    reportsPath: "reports",
    helm: { valuesFiles: [], values: {} },
    now: () => 0,
    capabilities: async () => undefined,
    release: async () => ({ revision: 1 }),
    onChart(_, files) {
      chart.keptTexts = files.filter(({ text }) => text !== "").map(({ path }) => path);
    },
  };
  async function read(NAME?: string) {
    const variables = NAME === undefined ? undefined : { values: { NAME }, secretNames: [] };
    return (await readContent(commit, options, variables)).objects.flat().map(({ id }) => id.name);
  }
  return { chart, read };
}

test("a cached build keeps only the text of templates with hooks or variables", async () => {
  const { chart, read } = openChart();
  expect(await read("a")).toEqual(["plain", "with-a", "hook"]);
  expect(await read("b")).toEqual(["plain", "with-b", "hook"]);
  expect(chart).toEqual({ runCount: 1, keptTexts: ["variable", "hook"] });
});

test("a build that was parsed without variables can still get some", async () => {
  const { read } = openChart();
  await read();
  expect(await read("a")).toContain("with-a");
});
