import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { ARGO_CD_IMPORTER } from "../../../../../src/core/config/init/argocd.ts";
import { renderDraft } from "../../../../../src/core/config/init/draft.ts";
import { FLUX_IMPORTER } from "../../../../../src/core/config/init/flux.ts";
import { importStacks } from "../../../../../src/core/config/init/import.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";

const url = "https://git.example/team/fleet.git";

/**
 * Imports the objects, checks that the generated file is a valid configuration, and returns its
 * stacks and the notes.
 */
function importAndRender(importer, ...objects) {
  const { stacks, unmapped } = importStacks(importer, objects);
  const text = renderDraft({ context: "prod", kubeconfig: undefined }, stacks);
  expect(parseConfig(text, "config").ok).toBe(stacks.length > 0);
  return { stacks: parse(text).stacks ?? [], notes: unmapped.map(({ what }) => what) };
}

function repository(spec = {}) {
  const metadata = { name: "fleet", namespace: "flux-system" };
  return {
    apiVersion: "source.toolkit.fluxcd.io/v1",
    kind: "GitRepository",
    metadata,
    spec: { url, interval: "1m", ...spec },
  };
}

function kustomization(spec = {}, metadata = {}) {
  const sourceRef = { kind: "GitRepository", name: "fleet", namespace: "flux-system" };
  return {
    apiVersion: "kustomize.toolkit.fluxcd.io/v1",
    kind: "Kustomization",
    metadata: { name: "apps", namespace: "team", ...metadata },
    spec: { sourceRef, force: false, ...spec },
  };
}

function application(source = {}, spec = {}) {
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "Application",
    metadata: { name: "shop", namespace: "argocd" },
    spec: {
      project: "default",
      source: { repoURL: url, targetRevision: "main", path: "shop", ...source },
      destination: { server: "https://kubernetes.default.svc", namespace: "shop" },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
      ...spec,
    },
    status: { sourceType: "Helm" },
  };
}

describe("from Flux", () => {
  test("a Kustomization becomes an observed stack with the same account, variables and pruning", () => {
    const postBuild = {
      substitute: { tier: "no" },
      substituteFrom: [{ kind: "Secret", name: "vars" }],
    };
    const object = kustomization({
      path: "./apps/prod/",
      serviceAccountName: "deployer",
      postBuild,
    });
    expect(importAndRender(FLUX_IMPORTER, object, repository())).toEqual({
      notes: [],
      stacks: [
        {
          name: "apps",
          mode: "observe",
          source: { url, branch: "master", path: "apps/prod", conventions: "flux" },
          serviceAccount: "team/deployer",
          prune: { enabled: false },
          substitute: {
            vars: { tier: "no" },
            from: [{ kind: "Secret", name: "vars", namespace: "team" }],
          },
        },
      ],
    });
  });

  test.each([
    [{ branch: "a", tag: "v1" }, { tag: "v1" }],
    [{ semver: "1.x", tag: "v1" }, { semver: "1.x" }],
    [{ name: "refs/heads/a/b", semver: "1.x" }, { branch: "a/b" }],
  ])("the ref %j selects %j", (ref, selected) => {
    expect(
      importAndRender(FLUX_IMPORTER, kustomization(), repository({ ref })).stacks[0].source,
    ).toEqual({
      url,
      path: ".",
      conventions: "flux",
      ...selected,
    });
  });

  test("every unmapped field is listed, and a line break in its name cannot escape the YAML comment", () => {
    const object = kustomization({ patches: [{}], postBuild: { future: 1 }, "x\n- name": true });
    const { stacks, notes } = importAndRender(
      FLUX_IMPORTER,
      object,
      repository({ secretRef: { name: "git" } }),
    );
    expect(stacks).toHaveLength(1);
    expect(notes.map((note) => note.split(":")[0])).toEqual([
      "spec.patches",
      "spec.postBuild.future",
      "spec.x\n- name",
      "GitRepository spec.secretRef",
    ]);
  });

  test("duplicate and truncated names get distinct stack names", () => {
    const long = "a".repeat(45);
    const objects = [{}, { namespace: "other" }, { name: `${long}1` }, { name: `${long}2` }].map(
      (each) => kustomization({}, each),
    );
    const names = importAndRender(FLUX_IMPORTER, repository(), ...objects).stacks.map(
      ({ name }) => name,
    );
    expect(names).toEqual(["other-apps", "a".repeat(40), `${"a".repeat(34)}-2`, "team-apps"]);
  });

  test.each([
    [{ kubeConfig: {} }, {}, "it targets another cluster"],
    [
      { sourceRef: { kind: "OCIRepository" } },
      {},
      "its source (OCIRepository) is not a GitRepository",
    ],
    [
      { sourceRef: { kind: "GitRepository", name: "fleet" } },
      {},
      "GitRepository/team/fleet was not found",
    ],
    [{}, { url: "https://me:hunter2@git.example/a" }, "source.url contains credentials"],
  ])("%j with the source %j is skipped", (spec, source, reason) => {
    expect(importAndRender(FLUX_IMPORTER, kustomization(spec), repository(source))).toEqual({
      stacks: [],
      notes: [reason],
    });
  });
});

describe("from Argo CD", () => {
  test("an Application keeps its Helm release name, values and ignored fields", () => {
    const helm = {
      valueFiles: ["prod.yaml"],
      values: "a: &a {tls: yes, day: 2024-01-02, at: 12:30}\nb: *a",
      parameters: [{}],
    };
    const ignoreDifferences = [
      { group: "apps", kind: "Deployment", jsonPointers: ["/spec/replicas", "/spec/x/0"] },
    ];
    const { stacks, notes } = importAndRender(
      ARGO_CD_IMPORTER,
      application({ helm }, { ignoreDifferences }),
    );
    const a = { tls: true, day: "2024-01-02", at: "12:30" };
    expect(stacks).toEqual([
      {
        name: "shop",
        mode: "observe",
        namespace: "shop",
        source: { url, branch: "main", path: "shop", conventions: "argocd" },
        helm: { releaseName: "shop", valuesFiles: ["prod.yaml"], values: { a, b: a } },
        ignore: [{ path: "/spec/replicas", kinds: ["Deployment.apps"] }],
      },
    ]);
    expect(notes.map((note) => note.split(":")[0])).toEqual([
      "spec.source.helm.parameters",
      "spec.ignoreDifferences for Deployment",
    ]);
  });

  test.each([
    ["v1.2.3", "tag"],
    ["1.2.*", "semver"],
    ["release-1.2", "branch"],
    ["a".repeat(40), "commit"],
  ])("the revision %s is a %s", (targetRevision, key) => {
    expect(
      importAndRender(ARGO_CD_IMPORTER, application({ targetRevision })).stacks[0].source[key],
    ).toBe(targetRevision);
  });

  test("an Application with a dot in its name is imported, with a note on its release name", () => {
    const { stacks, notes } = importAndRender(ARGO_CD_IMPORTER, {
      ...application(),
      metadata: { name: "eu.shop" },
    });
    expect([stacks[0].name, notes]).toEqual([
      "eu-shop",
      [expect.stringContaining("release name eu.shop")],
    ]);
  });

  test("an Application that does not prune becomes a stack that does not", () => {
    const { stacks, notes } = importAndRender(
      ARGO_CD_IMPORTER,
      application({}, { syncPolicy: {} }),
    );
    expect([stacks[0].prune, notes]).toEqual([
      { enabled: false },
      [expect.stringContaining("manual sync")],
    ]);
  });

  test.each([
    [{ chart: "redis" }, {}, "Helm repository"],
    [{ plugin: {} }, {}, "plugins"],
    [{ helm: { values: "a: *b" } }, {}, "not a YAML mapping"],
    [{}, { sources: [{}, {}] }, "several sources"],
    [{}, { destination: { name: "edge" } }, "another cluster"],
  ])("the source %j with %j is skipped", (source, spec, reason) => {
    expect(importAndRender(ARGO_CD_IMPORTER, application(source, spec))).toEqual({
      stacks: [],
      notes: [expect.stringContaining(reason)],
    });
  });
});
