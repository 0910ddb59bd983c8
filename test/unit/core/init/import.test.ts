import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { renderDraft } from "../../../../src/core/init/draft.ts";
import { importStacks } from "../../../../src/core/init/import.ts";

const url = "https://git.example/team/fleet.git";

/**
 * Imports the objects, checks that the generated file is a valid configuration, and returns its
 * stacks and the notes about what was not imported.
 */
function importAndRender(...objects) {
  const { stacks, unmapped } = importStacks(objects);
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
    expect(importAndRender(object, repository())).toEqual({
      notes: [],
      stacks: [
        {
          name: "apps",
          replaces: "Kustomization/team/apps",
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
    expect(importAndRender(kustomization(), repository({ ref })).stacks[0].source).toEqual({
      url,
      path: ".",
      conventions: "flux",
      ...selected,
    });
  });

  test("every unmapped field is listed, and a line break in its name cannot escape the YAML comment", () => {
    const object = kustomization({ postBuild: { future: 1 }, "x\n- name": true });
    const { stacks, notes } = importAndRender(object, repository({ verify: { mode: "HEAD" } }));
    expect(stacks).toHaveLength(1);
    expect(notes.map((note) => note.split(" of ")[0])).toEqual([
      "spec.postBuild.future",
      "spec.x\n- name",
      "spec.verify",
    ]);
  });

  test("dependsOn names the imported stacks, and a note names each dependency that was not imported", () => {
    const web = kustomization({ dependsOn: [{ name: "apps" }, { name: "gone" }] }, { name: "web" });
    const { stacks, notes } = importAndRender(kustomization(), web, repository());
    expect([stacks[1].dependsOn, notes]).toEqual([["apps"], [expect.stringContaining("gone")]]);
  });

  test("duplicate and truncated names get distinct stack names", () => {
    const long = "a".repeat(45);
    const objects = [{}, { namespace: "other" }, { name: `${long}1` }, { name: `${long}2` }].map(
      (metadata) => kustomization({}, metadata),
    );
    const names = importAndRender(repository(), ...objects).stacks.map(({ name }) => name);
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
    expect(importAndRender(kustomization(spec), repository(source))).toEqual({
      stacks: [],
      notes: [reason],
    });
  });
});
