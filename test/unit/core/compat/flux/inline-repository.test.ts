import { expect, test } from "vitest";
import { findMissingLogin } from "../../../../../src/core/compat/flux/cloud-login.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { sourceKeysOf } from "../../../../../src/core/switch/tool-objects.ts";
import { mapToStack, PARENT } from "../../../../support/stack/flux-mapping.ts";
import { fluxObject, kustomization } from "../../../../support/stack/flux-objects.ts";

const SOURCE = {
  url: "oci://registry.example/charts/web",
  ref: { semver: "1.x" },
  secretRef: { name: "login" },
  verify: { provider: "cosign", secretRef: { name: "key" } },
};
const TEMPLATE = { chart: "web", sourceRef: { kind: "HelmRepository", name: "charts" } };
const REPOSITORY = fluxObject("HelmRepository", "shop/charts", { url: "https://charts.example" });

function release(chart: JsonObject): JsonObject {
  return fluxObject("HelmRelease", "shop/web", { chart });
}

test.each([SOURCE, { ...SOURCE, suspend: true }])(
  "an inline OCIRepository equals a chartRef to it (%#)",
  (spec) => {
    const referring = mapToStack(
      fluxObject("HelmRelease", "shop/web", { chartRef: { kind: "OCIRepository", name: "web" } }),
      fluxObject("OCIRepository", "shop/web", spec),
    );
    expect(referring).toMatchObject({ type: "stack", findings: [] });
    expect(mapToStack(release({ kind: "OCIRepository", spec }))).toEqual(referring);
  },
);

test("the kind HelmChart is the default", () => {
  expect(mapToStack(release({ kind: "HelmChart", spec: TEMPLATE }), REPOSITORY)).toEqual(
    mapToStack(release({ spec: TEMPLATE }), REPOSITORY),
  );
});

test.each<[JsonObject, string]>([
  [{ kind: "Bucket", spec: SOURCE }, "spec.chart.kind"],
  [{ spec: { ...TEMPLATE, url: SOURCE.url } }, "spec.chart.spec.url"],
  [{ kind: "OCIRepository", spec: { ...SOURCE, version: "1.0.0" } }, "spec.chart.spec.version"],
  [
    { kind: "OCIRepository", spec: { ...SOURCE, valuesFiles: ["a"] } },
    "spec.chart.spec.valuesFiles",
  ],
])("a chart that the API server would refuse is an error (%#)", (chart, field) => {
  expect(mapToStack(release(chart), REPOSITORY).errors).toEqual([expect.stringContaining(field)]);
});

test.each<[JsonObject, string]>([
  [
    { verify: { ...SOURCE.verify, future: "x" } },
    "unknown HelmRelease.spec.chart.spec.verify.future",
  ],
  [{ future: false }, "warns HelmRelease.spec.chart.spec.future"],
  [{ future: {} }, "warns HelmRelease.spec.chart.spec.future"],
])("the unknown field in %j is named", (fields, finding) => {
  const spec = { ...SOURCE, ...fields };
  expect(mapToStack(release({ kind: "OCIRepository", spec })).findings).toEqual([finding]);
});

test("a release that installs Flux is left out", () => {
  const spec = { url: "oci://registry.example/charts/flux-operator" };
  expect(mapToStack(release({ kind: "OCIRepository", spec })).type).toBe("left-out");
});

test("a cloud's registry needs a login", () => {
  const body = release({
    kind: "OCIRepository",
    spec: { url: "oci://a.azurecr.io/web", provider: "azure" },
  });
  expect(findMissingLogin({ tool: "flux", body }, PARENT)).toEqual({
    host: "a.azurecr.io",
    helper: "acr-env",
  });
});

test.each([
  ["shop/shop-web", "HelmChart"],
  ["OCIRepository/shop/shop-web", "OCIRepository"],
])("status.helmChart %s names a source of the kind %s", (helmChart, kind) => {
  expect(sourceKeysOf({ ...release({}), status: { helmChart } })).toEqual([
    `${kind}.source.toolkit.fluxcd.io/shop/shop-web`,
  ]);
});

test("an ArtifactGenerator's artifact is found in its own namespace", () => {
  const artifacts = ["a", "b"].map((namespace) => ({
    name: "web",
    namespace,
    copy: [{ from: `@git/${namespace}/**`, to: "@artifact/", optional: true }],
  }));
  const sources = [{ alias: "git", kind: "GitRepository", name: "flux-system" }];
  const result = mapToStack(
    kustomization("b/web", { path: ".", sourceRef: { kind: "ExternalArtifact", name: "web" } }),
    fluxObject("ArtifactGenerator", "all", { sources, artifacts, serviceAccountName: "x" }),
  );
  expect(result).toMatchObject({ spec: { source: { path: "b" } }, findings: [] });
});
