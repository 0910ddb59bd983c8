import { afterEach, beforeEach, expect, test } from "vitest";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { nameOf } from "../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { pathWith } from "../../support/real/programs.ts";
import { IS_SOAK } from "../../support/runner/soak.ts";

const CHART = "{apiVersion: v2, name: shop, version: 1.0.0}";
const LFS_POINTER = `version https://git-lfs.github.com/spec/v1\noid sha256:${"7".repeat(64)}\nsize 524288\n`;

describeReal("input that could be misread", () => {
  let workspace: Workspace;
  beforeEach(async () => {
    workspace = await openWorkspace();
  });
  afterEach(async () => workspace.close());

  async function run(line: string): Promise<{ readonly code: unknown; readonly text: string }> {
    const env = { PATH: pathWith("kustomize", "helm") };
    const { code, stdout, stderr } = await lockstep(line.split(" "), {
      folder: workspace.folder,
      env,
    });
    return { code, text: stdout + stderr };
  }

  async function liveConfigMapNames(): Promise<readonly string[]> {
    const kind = { apiVersion: "v1", kind: "ConfigMap", namespace: workspace.namespace };
    return (await admin().list(kind, "lockstep.dev/stack")).map(nameOf);
  }

  test("a commit with Argo CD override files is rejected for every source type, until the files are ignored", async () => {
    const overrides = {
      "plain/.argocd-source.yaml": "directory: {exclude: a.yaml}",
      "overlay/.argocd-source-web.yaml": "kustomize: {images: ['example/web:2.7.0']}",
      "chart/.argocd-source-web.yaml": "helm: {parameters: [{name: tag, value: 2.7.0}]}",
    };
    await workspace.commit({
      ...overrides,
      "plain/a.yaml": configMapText("a", "1"),
      "overlay/kustomization.yaml": "resources: [b.yaml]",
      "overlay/b.yaml": configMapText("b", "1"),
      "chart/Chart.yaml": CHART,
      "chart/templates/c.yaml": configMapText("c", "1"),
    });
    const { code, text } = await run("sync");
    expect([code, await liveConfigMapNames()]).toEqual([2, []]);
    for (const path of Object.keys(overrides)) expect(text).toContain(`${path}: Lockstep does not`);
    await workspace.commit({ ".lockstepignore": ".argocd-source*" });
    expect([(await run("sync")).code, await liveConfigMapNames()]).toEqual([0, ["a", "b", "c"]]);
  });

  test("a Git LFS pointer among the inputs of a build is an error that names it", async () => {
    const pointers = [
      "generator/big.json",
      "patch/patch.yaml",
      "values/values.yaml",
      "files/big.json",
      "archive/charts/db-1.0.0.tgz",
      "image/logo.png",
    ];
    await workspace.commit({
      ...Object.fromEntries([...pointers, "unused/logo.png"].map((path) => [path, LFS_POINTER])),
      ...Object.fromEntries(
        ["values", "files", "archive", "image", "unused"].map((name) => [
          `${name}/Chart.yaml`,
          CHART,
        ]),
      ),
      "generator/kustomization.yaml": "configMapGenerator: [{name: dashboards, files: [big.json]}]",
      "patch/kustomization.yaml": "patches: [{path: patch.yaml}]",
      "image/templates/a.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, binaryData: {logo: {{ .Files.Get "logo.png" | b64enc }} }}`,
    });
    const { code, text } = await run("sync");
    const reportedPaths = new Set(text.match(/[\w./-]+(?=:1:1: the file is a Git LFS pointer)/g));
    expect([code, reportedPaths, await liveConfigMapNames()]).toEqual([2, new Set(pointers), []]);
  });

  test("warnings about kustomize output name the object, and repeated warnings share one line", async () => {
    const roles = ["one", "two", "three"].map(
      (name) =>
        `apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: ${name}, namespace: shop, creationTimestamp: null}\nstatus: {}\n`,
    );
    await workspace.commit({
      "kustomization.yaml": "resources: [roles.yaml]",
      "roles.yaml": roles.join("---\n"),
    });
    const { code, text } = await run("validate");
    expect(code).toBe(0);
    expect(text.split("\n").filter((line) => line.includes("kustomization.yaml"))).toEqual([
      expect.stringMatching(
        /kustomization.yaml \(ClusterRole\/shop\/one\): .* is cluster-scoped; .*\(3 times; /,
      ),
    ]);
    expect(text).not.toMatch(/yaml:\d|creationTimestamp/);
  });

  test.runIf(IS_SOAK)(
    "reading stops at the object limit, and the error for an invalid name gives the cause",
    async () => {
      const object = "apiVersion: v1\nkind: A\nmetadata: {name: a}\n---\n";
      await workspace.commit({
        "many.yaml": `${object.repeat(100_001)}kind: 'never read\n`,
        "name.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: my settings\n",
      });
      const { code, text } = await run("validate");
      expect(code).toBe(2);
      expect(text).toContain("many.yaml: the revision has more than 100000 objects");
      expect(text).not.toContain("not valid YAML");
      expect(text).toContain('"my settings" contains a space');
    },
  );
});
