import { expect, test } from "vitest";
import { selectSource } from "../../../../../src/agent/source/render/files.ts";
import { openSourceCache } from "../../../../../src/agent/source/render/source-cache.ts";
import { type FakeEntry, FakeSource } from "../../../../support/agent/fake-source.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

const CIPHERTEXT = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]";

async function select(files: Readonly<Record<string, FakeEntry>>, path = "app") {
  const source = new FakeSource();
  const chart = { repository: "https://charts.example", name: "web", version: "1.0.0" };
  const valuesFiles = ["./prod.yaml", "/app/prod.enc"];
  const selection = await selectSource(source.commit({ "app/prod.yaml": "", ...files }), {
    source,
    cache: openSourceCache(),
    path,
    reportsPath: "reports",
    renderers: [{ markers: ["Chart.yaml", "kustomization.yaml"] }],
    helm: { chart, releaseName: "web", valuesFiles, values: {} },
  });
  return { ...selection, plain: selection.plain.map((each) => each.path) };
}

test("configured values files are not manifests and hold no pruning, whatever they contain", async () => {
  const files = { "app/prod.yaml": configMapText("a", "1"), "app/prod.enc": `a: ${CIPHERTEXT}` };
  expect(await select(files)).toMatchObject({ plain: [], unread: [], problems: [] });
});

test.each([
  "kind: DaemonSet\n",
  `password: ${CIPHERTEXT}\nsops: { version: 3.9.0 }\n`,
  "extraObjects:\n  - { apiVersion: v1, kind: Secret, metadata: { name: a } }\n",
  '---\n{ "replicas": 2 }\n---\n',
])("the values of another environment are skipped without holding pruning: %j", async (text) => {
  // `fault: null` marks a skipped file that certainly defines no object.
  expect(await select({ "app/staging.yaml": text })).toMatchObject({
    plain: [],
    unread: [{ where: "app/staging.yaml", fault: null }],
  });
});

test.each([
  configMapText("a", "1"),
  '{ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": "a" } }',
  "  apiversion: v1\n  kind: Namespace\n  metadata: { name: a }\n",
  `{ "data": "${CIPHERTEXT}", "sops": {} }`,
  "kind: Kustomization\n",
  "a: 1\n---\nb: 2\n",
  "a: [\n",
])("a file that may define objects is read as a manifest: %j", async (text) => {
  expect((await select({ "app/values.yaml": text })).plain).toEqual(["app/values.yaml"]);
});

test("a path that names a values file selects only the chart", async () => {
  expect(await select({ "app/a.yaml": configMapText("a", "1") }, "app/prod.yaml")).toMatchObject({
    plain: [],
    builds: [{ published: { valuesFolder: "app" } }],
  });
});

test("kustomizations are built beside the chart, and another chart is an error", async () => {
  expect(await select({ "app/a/kustomization.yaml": "", "app/b/Chart.yaml": "" })).toMatchObject({
    builds: [{ path: "app/a/kustomization.yaml" }, { published: {} }],
    problems: [{ where: "app/b/Chart.yaml" }],
  });
});
