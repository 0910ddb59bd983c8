import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { yamlOf } from "../../support/agent/tool-repository.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { pathWith } from "../../support/real/programs.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";

const ORIGIN = "https://git.example/team/fleet";
const TEMPLATE = `apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
data:
  {{- range .Values.settings }}
  {{ .name }}: {{ .value }}
  {{- end }}
  colour: {{ .Values.colour }}
`;
const SETTINGS = [
  { name: "host", value: "${HOST}" },
  { name: "size", value: "small" },
];

function helmReleaseYaml(name: string, spec = {}): string {
  const sourceRef = { kind: "GitRepository", name: "flux-system", namespace: "flux-system" };
  const chart = { spec: { chart: "chart", sourceRef } };
  return `# The ${name}.\n${yamlOf(fluxObject("HelmRelease", name, { chart, ...spec }))}`;
}

const POST_RENDERERS = [{ kustomize: { images: [{ name: "web", newTag: "2" }] } }];
/**
 * Three HelmReleases: `patched` is in the base and has a patch in the overlay `prod`, `bare` is
 * only in the base, and `own` has its own file in the overlay.
 */
const FILES = {
  "chart/Chart.yaml": "{ apiVersion: v2, name: chart, version: 1.0.0 }",
  "chart/values.yaml": "colour: red\n",
  "chart/templates/settings.yaml": TEMPLATE,
  "base/kustomization.yaml": "resources: [releases.yaml]\n",
  "base/releases.yaml": `${helmReleaseYaml("patched", { values: { colour: "green" } })}---\n${helmReleaseYaml("bare")}`,
  "staging/kustomization.yaml": "resources: [../base]\n",
  "prod/kustomization.yaml": "resources: [../base, own]\npatches:\n  - path: patch.yaml\n",
  "prod/patch.yaml": yamlOf(fluxObject("HelmRelease", "patched", { interval: "1h" })),
  "prod/own/kustomization.yaml": "resources: [release.yaml]\n",
  "prod/own/release.yaml": helmReleaseYaml("own", {
    postRenderers: POST_RENDERERS,
    values: { settings: SETTINGS },
  }),
};

describeReal("adopt in a Flux repository", () => {
  test("edits a HelmRelease in its own file or in the overlay, but never edits a base or a value that comes from a variable", async () => {
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { folder, namespace } = workspace;
    const children = { from: ["flux"], aliases: [ORIGIN] };
    async function run(mode: string, ...args: string[]) {
      await workspace.configure({ source: { path: "clusters" }, stack: { children, mode } });
      return lockstep(args, { folder, env: { PATH: pathWith("helm", "kustomize") } });
    }
    const postBuild = { substitute: { HOST: "example" } };
    await workspace.commit({
      ...FILES,
      "clusters/all.yaml": yamlOf(
        fluxObject("GitRepository", "flux-system", { url: ORIGIN, ref: { branch: "main" } }),
        kustomization("prod", { targetNamespace: namespace, postBuild }),
      ),
    });
    expect(await run("enforce", "sync")).toMatchObject({ code: 0 });
    const edits = {
      own: { host: "other", size: "large" },
      patched: { colour: "blue" },
      bare: { colour: "black" },
    };
    for (const [name, data] of Object.entries(edits)) {
      const patch = ["patch", "configmap", name, "-p", JSON.stringify({ data })];
      expect(await kubectl(["-n", namespace, ...patch])).toMatchObject({ code: 0 });
    }
    await git(folder, ["clone", workspace.repository, "clone"]);

    const { stdout } = await run("observe", "adopt", "--folder", "clone");
    async function read(path: string): Promise<string> {
      return readFile(join(folder, "clone", path), "utf8");
    }
    expect(stdout).toMatch(/not adopted.*host: .*variable/);
    // One write changed the size together with the host.
    expect(await read("prod/own/release.yaml")).toBe(FILES["prod/own/release.yaml"]);
    expect(await read("prod/patch.yaml")).toBe(
      `${FILES["prod/patch.yaml"]}  values:\n    colour: blue\n`,
    );
    expect(await read("prod/kustomization.yaml")).toMatch(/name: bare[^]*colour: black/);
    expect(await read("base/releases.yaml")).toBe(FILES["base/releases.yaml"]);

    const resize = ["--field-manager=kubectl-edit", '--patch={"data":{"size":"huge"}}'];
    expect(await kubectl(["-n", namespace, "patch", "configmap/own", ...resize])).toMatchObject({
      code: 0,
    });
    await run("observe", "adopt", "--folder", "clone");
    expect(await read("prod/own/release.yaml")).toBe(
      FILES["prod/own/release.yaml"].replace("small", "huge"),
    );
  }, 120_000);
});
