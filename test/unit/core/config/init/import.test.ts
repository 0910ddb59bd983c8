import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { TOOLS } from "../../../../../src/core/config/children/tools.ts";
import { renderDraft } from "../../../../../src/core/config/init/draft.ts";
import { importStacks } from "../../../../../src/core/config/init/import.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";

const url = "https://git.example/team/fleet.git";

/**
 * Imports the objects, checks that the generated file is a valid configuration, and returns its
 * stacks and the notes about what was not imported.
 */
function importAndRender(tool, ...objects) {
  const { stacks, unmapped } = importStacks(tool, objects);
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
    expect(importAndRender(TOOLS.flux, object, repository())).toEqual({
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
    [{ semver: "1.x", branch: "a" }, { semver: "1.x" }],
    [{ name: "refs/heads/a/b", semver: "1.x" }, { branch: "a/b" }],
  ])("the ref %j selects %j", (ref, selected) => {
    expect(
      importAndRender(TOOLS.flux, kustomization(), repository({ ref })).stacks[0].source,
    ).toEqual({
      url,
      path: ".",
      conventions: "flux",
      ...selected,
    });
  });

  test("every unmapped field is listed, and a line break in its name cannot escape the YAML comment", () => {
    const object = kustomization({ postBuild: { future: 1 }, "x\n- name": true });
    const { stacks, notes } = importAndRender(
      TOOLS.flux,
      object,
      repository({ verify: { mode: "HEAD" } }),
    );
    expect(stacks).toHaveLength(1);
    expect(notes.map((note) => note.split(" of ")[0])).toEqual([
      "spec.postBuild.future",
      "spec.x\n- name",
      "spec.verify",
    ]);
  });

  test("dependsOn names the imported stacks, and a note names each dependency that was not imported", () => {
    const web = kustomization({ dependsOn: [{ name: "apps" }, { name: "gone" }] }, { name: "web" });
    const { stacks, notes } = importAndRender(TOOLS.flux, kustomization(), web, repository());
    expect([stacks[1].dependsOn, notes]).toEqual([["apps"], [expect.stringContaining("gone")]]);
  });

  test("duplicate and truncated names get distinct stack names", () => {
    const long = "a".repeat(45);
    const objects = [{}, { namespace: "other" }, { name: `${long}1` }, { name: `${long}2` }].map(
      (metadata) => kustomization({}, metadata),
    );
    const names = importAndRender(TOOLS.flux, repository(), ...objects).stacks.map(
      ({ name }) => name,
    );
    expect(names).toEqual(["other-apps", "a".repeat(40), `${"a".repeat(34)}-2`, "team-apps"]);
  });

  test.each([
    [{ kubeConfig: {} }, {}, "it is for another cluster"],
    [
      { sourceRef: { kind: "GitRepository", name: "fleet" } },
      {},
      "Kustomization team/apps refers to GitRepository team/fleet, which no stack declares",
    ],
    [{}, { url: "https://me:hunter2@git.example/a" }, "source.url contains credentials"],
  ])("a Kustomization with %j, whose GitRepository has %j, is skipped", (spec, source, reason) => {
    expect(importAndRender(TOOLS.flux, kustomization(spec), repository(source))).toEqual({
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
      parameters: [{ name: "replicas", value: "2" }],
    };
    const ignoreDifferences = [
      { group: "apps", kind: "Deployment", jsonPointers: ["/spec/replicas", "/spec/x/0"] },
    ];
    const { stacks, notes } = importAndRender(
      TOOLS.argocd,
      application({ helm }, { ignoreDifferences }),
    );
    const anchoredValues = { tls: true, day: "2024-01-02", at: "12:30" };
    expect(stacks).toMatchObject([
      {
        name: "shop",
        mode: "observe",
        namespace: "shop",
        source: { url, revision: "main", path: "shop", conventions: "argocd" },
        helm: {
          releaseName: "shop",
          valuesFiles: ["prod.yaml"],
          values: { a: anchoredValues, b: anchoredValues },
          parameters: helm.parameters,
        },
        ignore: [{ pointer: "/spec/replicas" }, { pointer: "/spec/x/0" }],
      },
    ]);
    expect(notes).toEqual([]);
  });

  test("an Application with a dot in its name is imported", () => {
    const metadata = { name: "eu.shop" };
    const { stacks } = importAndRender(TOOLS.argocd, { ...application(), metadata });
    expect(stacks).toMatchObject([{ name: "eu-shop" }]);
  });

  test("an Application without automated sync becomes a manual stack that does not prune", () => {
    const { stacks } = importAndRender(TOOLS.argocd, application({}, { syncPolicy: {} }));
    expect(stacks).toMatchObject([{ prune: { enabled: false }, apply: { manual: true } }]);
  });

  test("an Application whose project is not in the export is imported with a note", () => {
    const { stacks, notes } = importAndRender(TOOLS.argocd, application({}, { project: "team" }));
    expect([stacks.length, notes]).toEqual([1, [expect.stringContaining("spec.project")]]);
  });

  test.each([
    [{ chart: "redis" }, {}, "names no Git repository"],
    [{ plugin: {} }, {}, "plugins"],
    [{ helm: { values: "a: *b" } }, {}, "helm.values"],
    [{}, { sources: [{}, {}] }, "several sources"],
    [{}, { destination: { name: "edge" } }, "the cluster edge"],
  ])("an Application with the source %j and the spec %j is skipped", (source, spec, reason) => {
    expect(importAndRender(TOOLS.argocd, application(source, spec))).toEqual({
      stacks: [],
      notes: [expect.stringContaining(reason)],
    });
  });
});
