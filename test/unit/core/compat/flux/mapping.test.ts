import { describe, expect, test } from "vitest";
import { FLUX } from "../../../../../src/core/compat/flux/flux.ts";
import { readToolObject } from "../../../../../src/core/compat/tools/tools.ts";
import { toolChildDefaultsOf } from "../../../../../src/core/config/agent-config.ts";
import { type JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  manifestOf,
  mapToStack,
  mapToStackBelow,
  PARENT,
  PROD_URL,
  parse,
} from "../../../../support/stack/flux-mapping.ts";
import { fluxObject, kustomization } from "../../../../support/stack/flux-objects.ts";

const OTHER_URL = "https://git.example/team/other";
const DIGEST = `sha256:${"a".repeat(64)}`;
const COMMIT = "b".repeat(40);

function kustomizationFrom(kind: string, spec: JsonObject = {}): JsonObject {
  return kustomization("web", { sourceRef: { kind, name: "origin" }, ...spec });
}

describe("a Kustomization", () => {
  test("with only a path reads the configured repository", () => {
    expect(mapToStack(kustomization("web")).spec).toEqual({
      source: { path: "web", conventions: "flux" },
    });
  });

  test.each([
    ["../web", "web"],
    ["./apps/../../../web/", "web"],
    ["apps/old/../web", "apps/web"],
    ["..", "."],
  ])("with the path %s reads %s", (path, folder) => {
    expect(mapToStack(kustomization("web", { path })).spec["source"]).toMatchObject({
      path: folder,
    });
  });

  test("passes on its settings, with references in its own namespace", () => {
    const images = [{ name: "web", newTag: "2" }];
    const result = mapToStack(
      kustomization("team/web", {
        targetNamespace: "shop",
        namePrefix: "a-",
        components: ["../tls"],
        images,
        patches: [{ patch: "[]", target: { group: "", kind: "Service" } }],
        commonMetadata: { labels: { team: "" } },
        postBuild: { substitute: { A: "" }, substituteFrom: [{ kind: "Secret", name: "vars" }] },
        decryption: { provider: "sops", secretRef: { name: "age" } },
        dependsOn: [{ name: "db" }, { name: "infra", namespace: "flux-system" }],
        serviceAccountName: "deployer",
        force: true,
        prune: false,
        suspend: true,
        ignore: [{ paths: ["/spec/replicas", ""], target: { kind: "Deployment" } }],
        healthCheckExprs: [{ apiVersion: "db.example/v1", kind: "Db", current: "status.ok" }],
      }),
    );
    expect(result).toMatchObject({ name: "team-web", findings: [] });
    expect(result.spec).toEqual({
      source: { path: "team/web", conventions: "flux" },
      namespace: "shop",
      kustomize: {
        namespace: "shop",
        namePrefix: "a-",
        components: ["../tls"],
        images,
        patches: [{ patch: "[]", target: { kind: "Service" } }],
      },
      commonMetadata: { labels: { team: "" } },
      substitute: { vars: { A: "" }, from: [{ kind: "Secret", name: "vars", namespace: "team" }] },
      decryption: { secretRef: { name: "age", namespace: "team" } },
      dependsOn: ["team-db", "infra"],
      serviceAccount: "team/deployer",
      apply: { force: true },
      prune: { enabled: false },
      mode: "observe",
      ignore: ["/spec/replicas", ""].map((pointer) => ({
        pointer,
        target: { kind: "Deployment" },
      })),
      health: [{ kind: "Db.db.example", cel: { current: "status.ok" } }],
    });
  });

  test.each([
    ["web", undefined],
    ["team/web", "team/kustomize-controller"],
  ])("%s with the account kustomize-controller has the account %s", (id, account) => {
    const { spec } = mapToStack(kustomization(id, { serviceAccountName: "kustomize-controller" }));
    expect(spec["serviceAccount"]).toBe(account);
  });

  test("accepts the patch fields of older API versions", () => {
    const patch = [{ op: "replace", path: "/a", value: null }];
    const olderFields = {
      patchesJson6902: [{ patch, target: { kind: "A" } }],
      validation: "client",
    };
    expect(mapToStack(kustomization("web", olderFields))).toMatchObject({
      findings: [],
      spec: { kustomize: { patches: [{ patch: JSON.stringify(patch), target: { kind: "A" } }] } },
    });
  });

  test.each<[JsonObject, JsonObject, boolean]>([
    [{}, {}, true],
    [{ prune: false }, {}, false],
    [{ prune: false, deletionPolicy: "WaitForTermination" }, {}, true],
    [{ deletionPolicy: "Orphan" }, {}, false],
    [{ suspend: true, deletionPolicy: "Delete" }, {}, false],
    [{}, { labels: { "kustomize.toolkit.fluxcd.io/prune": "Disabled" } }, false],
    [{}, { annotations: { "kustomize.toolkit.fluxcd.io/reconcile": "disabled" } }, false],
  ])("with spec %j and metadata %j prunes on removal: %s", (spec, metadata, prunesOnRemoval) => {
    expect(mapToStack(kustomization("web", spec, metadata))).toMatchObject({ prunesOnRemoval });
  });

  const database = { apiVersion: "apps/v1", kind: "StatefulSet", namespace: "db", name: "db" };
  const healthChecks = [
    database,
    { apiVersion: "helm.toolkit.fluxcd.io/v2", kind: "HelmRelease", namespace: "db", name: "db" },
    { apiVersion: "source.toolkit.fluxcd.io/v1", kind: "GitRepository", name: "origin" },
  ];

  test.each<[JsonObject, JsonObject | undefined]>([
    [{ timeout: "1m" }, undefined],
    // Flux's default timeout is the interval, here 10m, minus 30s. `wait` overrides `healthChecks`.
    [{ wait: true, healthChecks }, { progressDeadline: "570s" }],
    [{ wait: true, timeout: "1s" }, { progressDeadline: "30s" }],
    [
      { healthChecks, timeout: "1.5m0s" },
      { progressDeadline: "90s", healthChecks: [database, { stack: "db-helm" }] },
    ],
  ])("converts wait, timeout and healthChecks to gates (row %#)", (spec, gates) => {
    expect(mapToStack(kustomization("web", spec)).spec["gates"]).toEqual(gates);
  });

  test("maps a dependency on the root Kustomization to the top-level stack, and drops a dependency on a Kustomization for another cluster", () => {
    const dependsOn = ["flux-system", "cluster", "remote"].map((name) => ({ name }));
    const { spec } = mapToStack(
      kustomization("web", { dependsOn }),
      kustomization("cluster", { path: "./clusters/prod/" }),
      kustomization("remote", { kubeConfig: { secretRef: { name: "edge" } } }),
    );
    expect(spec["dependsOn"]).toEqual(["prod"]);
  });

  test.each([
    [OTHER_URL, "main", "infra"],
    [PROD_URL, "next", "infra"],
    [PROD_URL, "main", "prod"],
  ])(
    "below a child in another repository, maps a dependency on the top-level path in %s at %s to stack %s",
    (url, branch, stack) => {
      const child = parse("team", { source: { url: OTHER_URL, path: "team", branch: "main" } });
      const parent = {
        name: "prod",
        lineage: ["prod"],
        file: "a.yaml",
        sharesCommit: false,
        defaults: toolChildDefaultsOf(PARENT),
      };
      const sourceRef = { kind: "GitRepository", name: "origin" };
      const { spec } = mapToStackBelow({ ...child, parent }, [
        kustomization("apps", { dependsOn: [{ name: "infra" }] }),
        kustomization("infra", { path: "clusters/prod", sourceRef }),
        fluxObject("GitRepository", "origin", { url, ref: { branch } }),
      ]);
      expect(spec["dependsOn"]).toEqual([stack]);
    },
  );

  test.each<JsonObject>([{ path: 5 }, { suspend: "true" }, { dependsOn: "db" }, { timeout: "5" }])(
    "with %j is an error",
    (spec) => {
      expect(mapToStack(kustomization("web", spec)).errors).toEqual([
        `spec.${Object.keys(spec)[0]} of Kustomization flux-system/web is missing or invalid`,
      ]);
    },
  );
});

describe("a source of manifests", () => {
  const secretRef = { name: "login" };
  const namespacedSecretRef = { secretRef: { name: "login", namespace: "flux-system" } };

  test.each<[JsonObject, JsonObject]>([
    [{}, { branch: "master" }],
    [{ branch: "a", semver: "1.x" }, { semver: "1.x" }],
    [{ semver: "1.x", tag: "v1" }, { tag: "v1" }],
    [{ tag: "v1", name: "refs/heads/b" }, { branch: "b" }],
    [{ name: "refs/heads/b", commit: COMMIT }, { commit: COMMIT }],
  ])("in Git with the ref %j follows %j", (ref, expected) => {
    const repository = fluxObject("GitRepository", "origin", { url: OTHER_URL, ref, secretRef });
    expect(mapToStack(kustomizationFrom("GitRepository"), repository).spec).toEqual({
      source: {
        url: OTHER_URL,
        ...expected,
        ...namespacedSecretRef,
        path: "web",
        conventions: "flux",
      },
    });
  });

  test.each<[JsonObject, JsonObject]>([
    [{ branch: "main" }, {}],
    [{ tag: "v1" }, { url: PROD_URL, tag: "v1" }],
  ])("that is the configured repository at %j uses its credentials", (ref, expected) => {
    const spec = { url: "ssh://git@git.example/team/prod.git", ref, secretRef, ignore: "/docs" };
    expect(
      mapToStack(kustomizationFrom("GitRepository"), fluxObject("GitRepository", "origin", spec))
        .spec,
    ).toEqual({
      source: { ...expected, path: "web", conventions: "flux", ignore: "/docs" },
    });
  });

  test.each<[JsonObject, JsonObject]>([
    [{}, { tag: "latest" }],
    [{ tag: "v1", semver: "1.x" }, { semver: "1.x" }],
    [{ semver: "1.x", digest: DIGEST }, { digest: DIGEST }],
    [{ tag: `v1@${DIGEST}` }, { digest: DIGEST }],
  ])("in a registry with the ref %j follows %j", (ref, expected) => {
    const url = "oci://registry.example/web";
    const repository = fluxObject("OCIRepository", "origin", {
      url,
      ref,
      secretRef,
      suspend: true,
    });
    expect(mapToStack(kustomizationFrom("OCIRepository"), repository).spec).toEqual({
      source: {
        artifact: { url, ...expected, ...namespacedSecretRef },
        path: "web",
        conventions: "flux",
      },
      mode: "observe",
    });
  });

  test.each<[string, JsonObject, string]>([
    ["Bucket", {}, "has a source of the kind Bucket"],
    ["ExternalArtifact", {}, "refers to ExternalArtifact flux-system/origin, which no stack"],
    ["GitRepository", { ref: { name: "refs/pull/1/head" } }, "unsupported spec.ref.name"],
    ["GitRepository", { sparseCheckout: ["web/a"] }, "does not check out all of web"],
  ])("of the kind %s with %j gives exactly one error", (kind, spec, error) => {
    const repository = fluxObject("GitRepository", "origin", { url: OTHER_URL, ...spec });
    expect(mapToStack(kustomizationFrom(kind), repository).errors).toEqual([
      expect.stringContaining(error),
    ]);
  });
});

// Columns: the cause, the Kustomization's spec and metadata, and its GitRepository's spec.
test.each<[string, JsonObject, JsonObject, JsonObject]>([
  ["spec.suspend", { suspend: true }, {}, {}],
  ["spec.suspend of its source", {}, {}, { suspend: true }],
  [
    "reconcile: disabled",
    {},
    { labels: { "kustomize.toolkit.fluxcd.io/reconcile": "disabled" } },
    {},
  ],
])("the mapping names %s as the reason for observing", (cause, spec, metadata, source) => {
  const repository = fluxObject("GitRepository", "flux-system", { url: OTHER_URL, ...source });
  expect(mapToStack(kustomization("web", spec, metadata), repository)).toMatchObject({
    spec: { mode: "observe" },
    suspendedBy: expect.stringMatching(`${cause}$`),
  });
});

test("an unknown field gets a note if it resembles a known one", () => {
  const body = fluxObject("HelmRelease", "web", { valeus: { a: 1 }, colour: "red" });
  expect(readToolObject(manifestOf(body), [FLUX], "x")?.findings.map(({ note }) => note)).toEqual([
    "it resembles spec.values",
    undefined,
  ]);
});

/** Maps a Kustomization of `path` in a generated artifact. Each copy is `<Git path> [<artifact path>]`. */
function mapGeneratedArtifact(path: string, copies: readonly string[]) {
  const copy = copies.map((each) => {
    const [source = "", target = ""] = each.split(" ");
    return { from: `@git/${source}`, to: `@artifact/${target}` };
  });
  const generator = fluxObject("ArtifactGenerator", "split", {
    sources: [{ alias: "git", kind: "GitRepository", name: "flux-system" }],
    artifacts: [{ name: "origin", copy }],
  });
  return mapToStack(kustomizationFrom("ExternalArtifact", { path }), generator);
}

describe("a generated artifact", () => {
  test.each([
    ["./db", ["infra/**"], "infra/db"],
    [".", ["infra/**"], "infra"],
    ["db", ["**"], "db"],
    ["prod/db", ["apps/base/** base/", "apps/prod/** prod/"], "apps/prod/db"],
    ["prod", ["apps/base/", "apps/prod/"], "apps/prod"],
    ["apps/web", ["apps/web/ apps/web/"], "apps/web"],
    ["app/db", ["teams/a/** app/"], "teams/a/db"],
  ])("maps the path %s, with the copies %j, to %s in Git", (path, copies, expected) => {
    expect(mapGeneratedArtifact(path, copies).spec).toEqual({
      source: { path: expected, conventions: "flux" },
    });
  });

  test.each([
    ["prod", ["apps/base/** base/", "envs/prod/** prod/"]],
    [".", ["base/**", "prod/**"]],
    [".", ["apps/base/** base/", "apps/prod/** prod/"]],
    [".", ["apps/*.yaml"]],
    ["app", ["apps/web app"]],
  ])("is rejected for the path %s with the copies %j", (path, copies) => {
    expect(mapGeneratedArtifact(path, copies).errors).toEqual([
      expect.stringContaining("ArtifactGenerator flux-system/split"),
    ]);
  });
});

function mapChartRef(name: string, ref: JsonObject) {
  return mapToStack(
    fluxObject("HelmRelease", "web", { chartRef: { kind: "OCIRepository", name: "web" } }),
    fluxObject("OCIRepository", "web", { url: `oci://registry.example/charts/${name}`, ref }),
  );
}

describe("a HelmRelease", () => {
  const repository = fluxObject("HelmRepository", "charts", {
    url: "https://charts.example/stable/",
    secretRef: { name: "login" },
  });
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };

  function release(spec: JsonObject = {}, chart: JsonObject = {}): JsonObject {
    const template = { spec: { chart: "web", sourceRef, ...chart } };
    return fluxObject("HelmRelease", "team/web", { chart: template, ...spec });
  }

  test("has Flux's defaults", () => {
    const result = mapToStack(release({ install: { createNamespace: true } }), repository);
    expect(result).toMatchObject({ name: "team-web-helm", prunesOnRemoval: true });
    expect(result.spec).toEqual({
      namespace: "team",
      helm: {
        chart: {
          repository: "https://charts.example/stable",
          name: "web",
          version: "*",
          secretRef: { name: "login", namespace: "flux-system" },
        },
        releaseName: "web",
        crds: { skipOtherKinds: true },
      },
      gates: { progressDeadline: "300s" },
    });
  });

  test.each<[JsonObject, JsonObject]>([
    [{ upgrade: { disableHooks: true } }, { disableHooks: ["upgrade"] }],
    [{ uninstall: { disableHooks: true } }, { disableHooks: ["delete"] }],
    [{ install: { remediation: { retries: 3 } } }, { installRetries: 3 }],
    [{ install: { strategy: { name: "RetryOnFailure" } } }, { installRetries: -1 }],
  ])("with %j has the hook settings %j", (spec, helm) => {
    expect(mapToStack(release(spec), repository)).toMatchObject({ findings: [], spec: { helm } });
  });

  test("passes on its settings, with references in its own namespace", () => {
    const spec = {
      targetNamespace: "shop",
      install: { createNamespace: true, crds: "Skip", disableWait: true, disableHooks: true },
      upgrade: { crds: "CreateReplace", timeout: "1h", disableHooks: true },
      uninstall: { deletionPropagation: "orphan" },
      values: { removed: null, empty: "" },
      valuesFrom: [{ kind: "Secret", name: "db", targetPath: "password" }],
      postRenderers: [{ kustomize: { patchesStrategicMerge: [{ kind: "Service" }] } }],
      dependsOn: [{ name: "db" }],
      driftDetection: { mode: "warn", ignore: [{ paths: ["/spec/replicas"] }] },
    };
    expect(mapToStack(release(spec, { valuesFiles: ["./prod.yaml"] }), repository)).toMatchObject({
      findings: [],
      prunesOnRemoval: false,
      spec: {
        namespace: "shop",
        createNamespace: true,
        helm: {
          releaseName: "shop-web",
          versionCounter: true,
          storageNamespace: "team",
          crds: { install: "skip", upgrade: "replace" },
          wait: false,
          skipHooks: true,
          values: spec.values,
          valuesFiles: ["chart:prod.yaml"],
          replacesDefaultValues: true,
          valuesFrom: [{ name: "db", namespace: "team", targetPath: "password" }],
          postRenderers: [{ patches: [{ patch: '{"kind":"Service"}' }] }],
        },
        dependsOn: ["team-db-helm"],
        apply: { selfHeal: false },
        gates: { progressDeadline: "3600s" },
        ignore: [{ pointer: "/spec/replicas" }],
      },
    });
  });

  test("reads a chart and its values files from Git", () => {
    const chart = {
      chart: "./charts/web",
      sourceRef: { ...sourceRef, kind: "GitRepository", name: "flux-system" },
      valuesFiles: ["charts/web/prod.yaml"],
      reconcileStrategy: "Revision",
    };
    expect(mapToStack(release({}, chart)).spec).toMatchObject({
      source: { path: "charts/web/Chart.yaml" },
      helm: { valuesFiles: ["/charts/web/prod.yaml"], versionSuffix: "commit" },
    });
  });

  test.each<[JsonObject, JsonObject]>([
    [{}, { version: "latest" }],
    [
      { tag: "1.0.0", semver: "2.x" },
      { version: "2.x", followTag: true },
    ],
    [{ tag: "1.0.0" }, { version: "1.0.0", followTag: true }],
    [{ semver: "1.2" }, { version: "=1.2" }],
    [{ digest: DIGEST }, { digest: DIGEST }],
    [
      { tag: "1.0.0", digest: DIGEST },
      { version: "1.0.0", digest: DIGEST },
    ],
    [{ tag: `1.0.0@${DIGEST}` }, { digest: DIGEST }],
  ])("takes the chart of an OCIRepository at %j", (ref, expected) => {
    expect(mapChartRef("web", ref).spec["helm"]).toMatchObject({
      chart: { repository: "oci://registry.example/charts", name: "web", ...expected },
      versionSuffix: "digest",
    });
  });

  test("is left out if it installs Flux", () => {
    const leftOut = { type: "left-out", reason: "it installs Flux" };
    expect(mapChartRef("flux-operator", {})).toMatchObject(leftOut);
    expect(mapToStack(release({}, { chart: "flux2" }))).toMatchObject(leftOut);
  });

  test.each<[JsonObject, JsonObject, string]>([
    [{}, { verify: { provider: "notation" } }, "unsupported HelmRelease.spec.chart.spec.verify"],
    [
      { upgrade: { remediation: { retries: 3, strategy: "uninstall" } } },
      {},
      "warns HelmRelease.spec.upgrade.remediation.strategy",
    ],
    [{ install: { crd: "Skip" } }, {}, "unknown HelmRelease.spec.install.crd"],
  ])("with the spec %j and the chart settings %j has the finding %s", (spec, chart, finding) => {
    expect(mapToStack(release(spec, chart), repository).findings).toEqual([finding]);
  });

  test.each<[JsonObject, string | undefined]>([
    [{}, undefined],
    [{ remediation: { retries: 0 } }, undefined],
    [{ remediation: { retries: 1 } }, "300s"],
    [{ remediation: { remediateLastFailure: true }, timeout: "10m" }, "600s"],
    [{ remediation: { retries: 1 }, timeout: "48h" }, "86400s"],
    [{ remediation: { retries: 3, remediateLastFailure: false } }, undefined],
    [{ remediation: { retries: -1, remediateLastFailure: false } }, "300s"],
    [{ remediation: { retries: 3, strategy: "uninstall" } }, undefined],
    [{ remediation: { retries: 3 }, strategy: { name: "RetryOnFailure" } }, undefined],
    [{ remediation: { retries: 3 }, strategy: { name: "RemediateOnFailure" } }, "300s"],
    [{ remediation: { retries: 3 }, disableWait: true }, undefined],
  ])("with the upgrade settings %j rolls back after %s", (upgrade, after) => {
    const { spec } = mapToStack(release({ upgrade }), repository);
    expect(spec["onFailure"]).toEqual(after && { rollback: true, after });
  });

  const IGNORES = { remediation: { ignoreTestFailures: true } };
  const COUNTS = { remediation: { ignoreTestFailures: false } };
  test.each<[JsonObject, JsonObject, JsonObject]>([
    [{}, {}, { timeout: "300s", include: [], exclude: [], ignoreFailures: [] }],
    [{}, { timeout: "2m", upgrade: { timeout: "1h" } }, { timeout: "120s" }],
    [{ timeout: "1m" }, { timeout: "2m" }, { timeout: "60s" }],
    [
      { filters: [{ name: "a" }, { name: "b", exclude: true }] },
      {},
      { include: ["a"], exclude: ["b"] },
    ],
    [{ ignoreFailures: true }, {}, { ignoreFailures: ["install", "upgrade"] }],
    [{ ignoreFailures: true }, { upgrade: COUNTS }, { ignoreFailures: ["install"] }],
    [{}, { install: IGNORES }, { ignoreFailures: ["install"] }],
  ])("with the tests %j and %j has the options %j", (tests, spec, testOptions) => {
    const result = mapToStack(release({ ...spec, test: { enable: true, ...tests } }), repository);
    expect(result).toMatchObject({ findings: [], spec: { helm: { test: true, testOptions } } });
  });

  test.each([false, true])(
    "without waiting and with ignoreFailures: %s, a test decides on a rollback",
    (ignoreFailures) => {
      const upgrade = { remediation: { retries: 1 }, disableWait: true };
      const { spec } = mapToStack(
        release({ upgrade, test: { enable: true, ignoreFailures } }),
        repository,
      );
      expect(spec["onFailure"] === undefined).toBe(ignoreFailures);
    },
  );
});

test.each([
  ["apps/v1", "Deployment", "flux", true],
  ["apps/v1", "Deployment", "shop", false],
  ["v1", "Namespace", "flux", false],
  ["v1", "ConfigMap", "flux", false],
  ["notification.toolkit.fluxcd.io/v1", "Receiver", "shop", true],
  ["fluxcd.controlplane.io/v1", "FluxInstance", "shop", true],
])("%s %s, part of %s, belongs to Flux's installation: %s", (apiVersion, kind, partOf, result) => {
  const metadata = { name: "a", labels: { "app.kubernetes.io/part-of": partOf } };
  expect(FLUX.isInstallation(manifestOf({ apiVersion, kind, metadata }))).toBe(result);
});
