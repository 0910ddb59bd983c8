import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const URL = "https://git.example/team/fleet.git";

// A root is the Application or Kustomization that applies the folder `prod`. `init` copies its
// settings.

function rootApplication(source: JsonObject, name = "root"): JsonObject {
  return {
    // The fake cluster serves every kind as v1.
    apiVersion: "argoproj.io/v1",
    kind: "Application",
    metadata: { name, namespace: "argocd" },
    spec: {
      project: "default",
      source: { repoURL: "git@git.example:team/fleet", path: "./prod/", ...source },
      destination: { name: "in-cluster", namespace: "argocd" },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
    },
  };
}

function fluxRoot(ref: JsonObject, spec: JsonObject = {}): readonly JsonObject[] {
  return [
    fluxObject("GitRepository", "flux-system", { url: URL, ref }),
    kustomization("flux-system", { path: "./prod", ...spec }),
  ];
}

/**
 * Runs `init` for the folder `prod`.
 *
 * @param flags The value of `--from`, and any further options.
 * @param live The cluster's objects, or `undefined` if the cluster is down.
 */
async function init(
  flags: string,
  live: readonly JsonObject[] | undefined,
  inGit: readonly JsonObject[] = [],
) {
  const fake = openFakeStack();
  fake.source.commit({
    "web/map.yaml": configMapText("web", ["$", "{ZONE}"].join("")),
    "prod/own.yaml": [configMapText("own", "1"), ...inGit.map((each) => stringify(each))].join(
      "\n---\n",
    ),
  });
  for (const object of live ?? []) fake.cluster.put(object);
  fake.cluster.onRequest = () => {
    if (live === undefined) throw new ClusterError("unreachable", "no route");
  };
  const commandLine = `init ${URL} --path prod --stack prod --dry-run --from ${flags}`;
  const { code, stdout, stderr } = await runFakeCommand(fake, commandLine);
  expect(code).toBe(0);
  const warnings = stderr.split("\n").filter((line) => line.startsWith("warning: "));
  return { stack: parse(stdout).stacks[0], warnings: warnings.join("\n") };
}

test("init takes the branch, namespace and values of the live root Application", async () => {
  const helm = { valuesObject: { tier: "prod" }, parameters: [{ name: "ref", value: "v2" }] };
  const live = [
    rootApplication({ targetRevision: "stable", helm }),
    rootApplication({ path: "other" }, "other"),
  ];
  expect(await init("argocd", live)).toMatchObject({
    warnings: "",
    stack: {
      source: { url: URL, branch: "stable" },
      namespace: "argocd",
      helm: { releaseName: "root", values: helm.valuesObject, parameters: helm.parameters },
    },
  });
});

test.each([
  ["argocd", { branch: "main" }, [rootApplication({ targetRevision: "HEAD" })]],
  ["argocd", { revision: "1.*" }, [rootApplication({ targetRevision: "1.*" })]],
  ["flux", { branch: "stable" }, fluxRoot({ branch: "stable" })],
  ["flux", { tag: "v1" }, fluxRoot({ tag: "v1" })],
  ["flux", { semver: "1.x" }, fluxRoot({ semver: "1.x" })],
])("init --from %s follows the live root's %j", async (tool, ref, live) => {
  const { stack, warnings } = await init(tool, live);
  const { directory: _, ...source } = stack.source;
  expect({ source, warnings }).toEqual({
    source: { url: URL, path: "prod", ...ref },
    warnings: "",
  });
});

test.each([
  [
    "flux --ref main",
    /follows branch stable, but the stack follows branch main/,
    fluxRoot({ branch: "stable" }),
  ],
  [
    "flux",
    /serviceAccount, prune.enabled: false: not copied/,
    fluxRoot({ branch: "main" }, { prune: false, serviceAccountName: "a" }),
  ],
  ["argocd -n shop", /other namespace settings/, [rootApplication({})]],
  ["flux", /not compared with Flux: cannot read the cluster .*follows branch main/, undefined],
  ["argocd", /not compared with Argo CD: found no object/, []],
  [
    "argocd",
    /has another address/,
    [rootApplication({ repoURL: "https://git.example/b", targetRevision: "b" })],
  ],
  [
    "flux",
    /and 1 other object apply/,
    [...fluxRoot({ branch: "a" }), kustomization("b", { path: "./prod" })],
  ],
])("init --from %s keeps the branch main and warns: %s", async (flags, warning, live) => {
  const { stack, warnings } = await init(flags, live);
  expect(stack.source.branch).toBe("main");
  expect(warnings).toMatch(warning);
});

test("settings in Git override those of the live root, with a warning", async () => {
  const [live, inGit] = ["live", "git"].map((tier) =>
    fluxRoot({ branch: "main" }, { postBuild: { substitute: { tier } } }),
  );
  const { stack, warnings } = await init("flux", live, inGit);
  expect(stack.substitute).toEqual({ vars: { tier: "git" } });
  expect(warnings).toContain("has other substitute settings in the cluster");
});

test("without a cluster, init names the branch that Flux follows according to Git", async () => {
  const { warnings } = await init("flux", undefined, fluxRoot({ branch: "stable" }));
  expect(warnings).toMatch(/flux-system follows branch stable, but stack prod .*--ref stable/);
});

test.each<[string, readonly JsonObject[] | undefined, string, unknown]>([
  [
    "copies a source that only the cluster has",
    [fluxObject("GitRepository", "fleet", { interval: "1m", url: URL, ref: { branch: "main" } })],
    "./web",
    { url: URL, ref: { branch: "main" } },
  ],
  ["takes a missing source for its own if the path is there", undefined, "./web", {}],
  ["supplies no source whose path is elsewhere", [], "./other", undefined],
  [
    "copies no source with a password in its URL",
    [fluxObject("GitRepository", "fleet", { url: "https://ci:hunter2@git.example/team/fleet" })],
    "./web",
    undefined,
  ],
])("init %s", async (_, live, path, spec) => {
  const sourceRef = { kind: "GitRepository", name: "fleet" };
  const { stack } = await init("flux", live, [kustomization("web", { path, sourceRef })]);
  expect(stack.children.sources?.["GitRepository/flux-system/fleet"]).toEqual(spec);
});

test.each([
  [{ ZONE: "a" }, undefined],
  [{ REGION: "a" }, true],
])("with the variables %j, init sets allowUnsetVariables to %s", async (substitute, expected) => {
  const { stack } = await init("flux", [], [kustomization("web", { postBuild: { substitute } })]);
  expect(stack.children.allowUnsetVariables).toBe(expected);
});
