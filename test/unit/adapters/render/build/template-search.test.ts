import { expect, test } from "vitest";
import { packChart } from "../../../../../src/adapters/render/build/archive.ts";
import { searchTemplates } from "../../../../../src/adapters/render/build/template-search.ts";

async function askedIn(text: string, args: string[] = []) {
  return (await searchTemplates(new Map([["chart/a", Buffer.from(text)]]), args)).askedApis;
}

test.each([
  [
    '{{ if $.Capabilities.APIVersions.Has "b/v1/B" }}{{ .Capabilities.APIVersions.Has `a/v1` }}',
    ["a/v1", "b/v1/B"],
  ],
  ['{{ has "a/v1" .Capabilities.APIVersions }}', ["a/v1"]],
  [String.raw`{"text": "{{ .Capabilities.APIVersions.Has \"a/v1\" }}"}`, ["a/v1"]],
  ["{{ .Capabilities.KubeVersion.Version }} # Override APIVersions and Capabilities", []],
  ['{{ .Capabilities.APIVersions.Has "a/v1" }}{{ .Capabilities.APIVersions.Has $name }}', ["*"]],
  ['{{ .Capabilities.APIVersions.Has (print "a/" .version) }}', ["*"]],
  ['{{ "a/v1" | .Capabilities.APIVersions.Has }}', ["*"]],
  ["{{ range .Capabilities.APIVersions }}", ["*"]],
  ["{{ toJson .Capabilities }}", ["*"]],
  ['{{ index $ "Capabilities" | toJson }}', ["*"]],
  ['{{ index $capabilities "APIVersions" }}', ["*"]],
])("%s may ask for %j", async (text, asked) => {
  expect(await askedIn(text)).toEqual(asked);
});

function has(name: string): string {
  return `{{ .Capabilities.APIVersions.Has "${name}" }}`;
}

test("the search covers arguments and archived dependencies", async () => {
  const dependency = new Map([["Chart.yaml", Buffer.from(has("a/v1"))]]);
  const files = new Map([["chart/charts/db.tgz", await packChart(dependency)]]);
  const { askedApis } = await searchTemplates(files, [`--set=text=${has("b/v1")}`]);
  expect(askedApis).toEqual(["a/v1", "b/v1"]);
});
