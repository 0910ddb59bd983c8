import { describe, expect, test } from "vitest";
import { PROFILES, type Profile } from "../../../../src/core/catalogue/profiles/profiles.ts";
import type { ParsedManifest } from "../../../../src/core/manifests/manifest.ts";
import { assembleManifests } from "../../../../src/core/manifests/parsing/assembly.ts";
import { parseFile } from "../../../../src/core/manifests/parsing/file.ts";
import { type JsonObject, valueAt } from "../../../../src/core/model/object/json.ts";
import { formatEdge, graphOf, manifest } from "../../../support/plan/graph-builders.ts";

const HELM = "helm.sh/hook";
const ARGO = "argocd.argoproj.io/hook";
const WAVE = "argocd.argoproj.io/sync-wave";
const WEIGHT = "helm.sh/hook-weight";
const ROWS = [
  PROFILES.Lockstep,
  PROFILES.Kustomization,
  PROFILES.HelmRelease,
  PROFILES.Application,
];

function read(profile: Profile, text: string, path = "a.yaml") {
  const parsed = parseFile({ path, text, profile });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value;
}

function job(profile: Profile, metadata: JsonObject, path?: string) {
  const body = { apiVersion: "batch/v1", kind: "Job", metadata };
  return read(profile, JSON.stringify(body), path);
}

function assemble(profile: Profile, parsed: readonly ParsedManifest[], isChartLast = false) {
  const options = {
    defaultNamespace: "shop",
    scopeOf: () => undefined,
    ownObjects: new Set<never>(),
  };
  return assembleManifests(parsed, { ...options, profile, isChartLast });
}

function describeJob(profile: Profile, annotations: JsonObject): string {
  const assembly = assemble(profile, job(profile, { name: "a", annotations }).manifests);
  if (!assembly.ok) return "error";
  const [first] = assembly.value.manifests;
  if (first?.hook === undefined) return first === undefined ? "left out" : "ordinary";
  const { phase, operations, weight, deleteWhen } = first.hook;
  const operation = operations.length === 2 ? "always" : operations[0];
  return [phase, operation, weight || "", deleteWhen.complete ? "deleted" : ""]
    .filter(Boolean)
    .join(" ");
}

// The columns after the annotations are Lockstep, Kustomization, HelmRelease and Application.
test.each<[JsonObject, ...string[]]>([
  [{ [HELM]: "post-install" }, "post install", "ordinary", "post install", "post always"],
  [{ [HELM]: "pre-upgrade" }, "pre upgrade", "ordinary", "pre upgrade", "pre always"],
  [{ [HELM]: "pre-delete" }, "left out", "ordinary", "left out", "left out"],
  [{ [HELM]: "crd-install" }, "ordinary", "ordinary", "ordinary", "ordinary"],
  [{ [ARGO]: "PreSync" }, "pre always", "ordinary", "ordinary", "pre always"],
  [{ [ARGO]: "presync" }, "pre always", "ordinary", "ordinary", "left out"],
  [{ [ARGO]: "Skip,Sync" }, "left out", "ordinary", "ordinary", "sync always"],
  [{ [ARGO]: "Later" }, "error", "ordinary", "ordinary", "left out"],
  [{ [HELM]: "pre-install", [ARGO]: "Skip" }, "left out", "ordinary", "pre install", "left out"],
  [{ [HELM]: "pre-install", [ARGO]: "Later" }, "error", "ordinary", "pre install", "pre always"],
  [
    { [HELM]: "pre-install", [ARGO]: "PostSync" },
    "post always",
    "ordinary",
    "pre install",
    "post always",
  ],
  [
    { [HELM]: "pre-install", [WEIGHT]: "1", [WAVE]: "2" },
    "pre install 2",
    "ordinary",
    "pre install 1",
    "pre always 2",
  ],
  [
    { [HELM]: "pre-install", [`${ARGO}-delete-policy`]: "HookSucceeded" },
    "pre install deleted",
    "ordinary",
    "pre install",
    "pre always deleted",
  ],
])("each tool reads the hook annotations %j in its own way", (annotations, ...expected) => {
  expect(ROWS.map((profile) => describeJob(profile, annotations))).toEqual(expected);
});

test.each([
  [WAVE, [1, 0, 0, 1]],
  [WEIGHT, [0, 0, 0, 1]],
])("%s orders ordinary objects only for the tools that read it", (key, counts) => {
  const manifests = [
    manifest("ConfigMap/shop/a"),
    manifest("ConfigMap/shop/b", { annotations: { [key]: "1" } }),
  ];
  expect(
    ROWS.map((profile) => graphOf(manifests, { profile }).edges.map(formatEdge).length),
  ).toEqual(counts);
});

test.each([
  ["annotations", "kustomize.toolkit.fluxcd.io/force", "enabled", "Kustomization"],
  ["labels", "kustomize.toolkit.fluxcd.io/force", "Enabled", "Kustomization"],
  ["annotations", "argocd.argoproj.io/sync-options", "Force=true, Replace=true", "Application"],
  ["annotations", "argocd.argoproj.io/sync-options", "Replace=true", undefined],
])("in %s, %s: %s gets a warning except under %s", (...[field, key, value, name]) => {
  const silent = ROWS.filter(
    (each) => job(each, { name: "a", [field]: { [key]: value } }).warnings.length === 0,
  );
  expect(silent.map((each) => each.name)).toEqual(name === undefined ? [] : [name]);
});

describe("an object that is defined twice", () => {
  const { Application } = PROFILES;
  function define(path: string, annotations: JsonObject = {}): readonly ParsedManifest[] {
    const rendering = { generated: [], isSensitive: false, isInRelease: true };
    const { manifests } = job(Application, { name: "a", annotations }, path);
    return manifests.map((each) => (path.startsWith("chart/") ? { ...each, rendering } : each));
  }

  test("is an error, except under an Application", () => {
    const definitions = [...define("a.yaml"), ...define("b.yaml")];
    expect(ROWS.map((profile) => assemble(profile, definitions).ok)).toEqual([
      false,
      false,
      false,
      true,
    ]);
  });

  test.each([
    ["the later file", define("a.yaml"), define("b.yaml"), false],
    ["a file over the folder of the same name", define("a/z.yaml"), define("a.yaml"), false],
    [
      "a chart's hook",
      define("chart/z.yaml"),
      define("chart/a.yaml", { [HELM]: "pre-install" }),
      false,
    ],
    [
      "the later hook",
      define("chart/a.yaml", { [HELM]: "pre-install" }),
      define("chart/b.yaml", { [HELM]: "pre-upgrade" }),
      false,
    ],
    ["a folder after the chart", define("chart/a.yaml"), define("a.yaml"), false],
    ["a chart after the folder", define("z.yaml"), define("chart/a.yaml"), true],
  ])("is taken from %s, with a warning", (...[, loser, winner, isChartLast]) => {
    expect(assemble(Application, [...winner, ...loser], isChartLast)).toMatchObject({
      value: {
        manifests: [{ location: winner[0]?.location }],
        warnings: [
          { what: expect.stringContaining(`defined again at ${winner[0]?.location.file}`) },
        ],
      },
    });
  });

  test("does not include hooks with the same generateName", () => {
    const { manifests } = job(Application, { generateName: "a-", annotations: { [ARGO]: "Sync" } });
    expect(assemble(Application, [...manifests, ...manifests])).toMatchObject({
      value: { manifests: [{}, {}], warnings: [] },
    });
  });
});

describe("a Kustomization's files are read as kustomize reads them", () => {
  const HEAD = "apiVersion: example.org/v1\nkind: Cache\nmetadata:\n  name: a\n";

  test.each([
    ["off", "off", false],
    ["Y", "Y", true],
    ["True", true, true],
    ["{on: yes}", { on: "yes" }, { true: true }],
    ["2024-1-2", "2024-01-02T00:00:00Z", "2024-1-2"],
    ["2024-01-02 03:04:05.50", "2024-01-02T03:04:05.5Z", "2024-01-02 03:04:05.50"],
    ["2023-02-29", "2023-02-29", "2023-02-29"],
    ['"2024-01-02"', "2024-01-02", "2024-01-02"],
    ["{a: }", { a: "" }, { a: null }],
  ])("%s is %j, and %j for kubectl", (text, ...expected) => {
    // An anchor sends the document to the full parser.
    for (const suffix of ["", "other: &a 1\n"]) {
      const values = [PROFILES.Kustomization, PROFILES.Application].map(
        (profile) => read(profile, `${HEAD}spec: ${text}\n${suffix}`).manifests[0]?.body["spec"],
      );
      expect(values).toEqual(expected);
    }
  });

  test("an annotation keeps its text", () => {
    const text = `${HEAD}  annotations:\n    scrape: true\n    version: 1.10\n`;
    const [first] = read(PROFILES.Kustomization, text).manifests;
    expect(valueAt(first?.body, "metadata", "annotations")).toEqual({
      scrape: "true",
      version: "1.10",
    });
  });
});
