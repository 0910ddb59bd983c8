// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variable expressions are the subject
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { parseYaml } from "../../../src/core/manifests/yaml/parser.ts";
import { objectAt } from "../../../src/core/model/object/json.ts";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { freshGroup, serveKind } from "../../support/cluster/custom-kinds.ts";
import { nameOf } from "../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { pathWith } from "../../support/real/programs.ts";

const CHART = "{apiVersion: v2, name: shop, version: 1.0.0}";
const POINTER = `version https://git-lfs.github.com/spec/v1\noid sha256:${"7".repeat(64)}\nsize 524288\n`;

const WITH_EXCLUDED_FILES = {
  ".sourceignore": "examples/\n",
  "prod/app.yaml": configMapText("app", "1"),
  "prod/examples/demo.yaml": configMapText("demo", "1"),
  "prod/.github/e2e/fixture.yaml": configMapText("fixture", "1"),
  "prod/marked.yaml": `# +argocd:skip-file-rendering\n${configMapText("marked", "1")}`,
};

const URL = "https://git.example.com/deploy.git";
const EXPORTS = {
  flux: `
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: shop}
spec: {url: "${URL}"}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop}
spec: {path: prod, sourceRef: {kind: GitRepository, name: shop}}`,
  argocd: `
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop}
spec: {source: {repoURL: "${URL}", path: prod}, destination: {name: in-cluster}}`,
};

describeReal("input that could be misread", () => {
  let place: Workspace;
  beforeEach(async () => {
    place = await openWorkspace();
  });
  afterEach(async () => place.close());

  async function run(line: string): Promise<{ readonly code: unknown; readonly text: string }> {
    const env = { PATH: pathWith("kustomize", "helm") };
    const { code, stdout, stderr } = await lockstep(line.split(" "), { folder: place.folder, env });
    return { code, text: stdout + stderr };
  }

  async function live(): Promise<readonly string[]> {
    const kind = { apiVersion: "v1", kind: "ConfigMap", namespace: place.namespace };
    return (await admin().list(kind, "lockstep.dev/stack")).map(nameOf);
  }

  test("Argo CD's override files reject a commit of any source type, until they are resolved", async () => {
    const overrides = {
      "plain/.argocd-source.yaml": "directory: {exclude: a.yaml}",
      "overlay/.argocd-source-web.yaml": "kustomize: {images: ['example/web:2.7.0']}",
      "chart/.argocd-source-web.yaml": "helm: {parameters: [{name: tag, value: 2.7.0}]}",
    };
    await place.commit({
      ...overrides,
      "plain/a.yaml": configMapText("a", "1"),
      "overlay/kustomization.yaml": "resources: [b.yaml]",
      "overlay/b.yaml": configMapText("b", "1"),
      "chart/Chart.yaml": CHART,
      "chart/templates/c.yaml": configMapText("c", "1"),
    });
    const { code, text } = await run("sync");
    expect([code, await live()]).toEqual([2, []]);
    for (const path of Object.keys(overrides)) expect(text).toContain(`${path}: Lockstep does not`);
    await place.commit({ ".lockstepignore": ".argocd-source*" });
    expect([(await run("sync")).code, await live()]).toEqual([0, ["a", "b", "c"]]);
  });

  test("a stack applies the files that other tools exclude, and warns of each", async () => {
    await place.configure({ source: { path: "prod" } });
    await place.commit(WITH_EXCLUDED_FILES);
    const { code, text } = await run("sync");
    expect([code, await live()]).toEqual([0, ["app", "demo", "fixture", "marked"]]);
    expect(text).toMatch(/prod\/examples\/demo.yaml: .*examples\/.* at .sourceignore:1/);
    expect(text).toMatch(/fixture.yaml: .*default rule .*\.github\//);
    expect(text).toMatch(/prod\/marked.yaml: .*\+argocd:skip-file-rendering/);
  });

  test.each([
    ["flux", ["app", "marked"]],
    ["argocd", ["app", "demo", "fixture"]],
  ] as const)("a stack imported from %s skips what that tool skips", async (tool, names) => {
    await writeFile(join(place.folder, "export.yaml"), EXPORTS[tool]);
    const { text } = await run(`init --from ${tool} -f export.yaml --dry-run`);
    const [draft] = parseYaml(text.replace(/^not mapped:.*/gm, ""));
    const source = {
      ...objectAt(draft?.value, "stacks", 0, "source"),
      url: "repository.git",
      branch: "main",
    };
    await place.configure({ source });
    await place.commit(WITH_EXCLUDED_FILES);
    expect([(await run("sync")).code, await live()]).toEqual([0, names]);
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
    await place.commit({
      ...Object.fromEntries([...pointers, "unused/logo.png"].map((path) => [path, POINTER])),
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
    const named = new Set(text.match(/[\w./-]+(?=:1:1: the file is a Git LFS pointer)/g));
    expect([code, named, await live()]).toEqual([2, new Set(pointers), []]);
  });

  test("variables keep their types in chart values, and a changed password gets a warning", async () => {
    const group = freshGroup();
    const release = await serveKind("Release", group);
    const values = {
      data: { enabled: "${ON}", count: "${COUNT}" },
      env: { debug: { enabled: "${ON}" } },
    };
    await place.configure({ stack: { substitute: { vars: { ON: "false", COUNT: "3" } } } });
    await place.commit({
      "release.json": JSON.stringify(release("app", { values })),
      "db.yaml":
        "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData:\n  password: ex$$ample\n  count: ${COUNT}\n",
    });
    const { code, text } = await run("sync");
    const { namespace } = place;
    expect(code).toBe(0);
    expect(
      await admin().get({
        apiVersion: `${group}/v1alpha1`,
        kind: "Release",
        namespace,
        name: "app",
      }),
    ).toMatchObject({
      spec: { values: { data: { enabled: false, count: 3 }, env: { debug: { enabled: false } } } },
    });
    expect(
      await admin().get({ apiVersion: "v1", kind: "Secret", namespace, name: "db" }),
    ).toMatchObject({
      data: { password: btoa("ex$ample"), count: btoa("3") },
    });
    expect(text).toMatch(/db.yaml:5:3: .*stringData.password/);
    expect(text).not.toMatch(/\$ample/);
  });

  test("warnings about rendered output name the object, and repeats take one line", async () => {
    const roles = ["one", "two", "three"].map(
      (name) =>
        `apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: ${name}, namespace: shop, creationTimestamp: null}\nstatus: {}\n`,
    );
    await place.commit({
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

  test("reading stops at the object limit, and a bad name gets its cause", async () => {
    const object = "apiVersion: v1\nkind: A\nmetadata: {name: a}\n---\n";
    await place.commit({
      "many.yaml": `${object.repeat(100_001)}kind: 'never read\n`,
      "name.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: my settings\n",
    });
    const { code, text } = await run("validate");
    expect(code).toBe(2);
    expect(text).toContain("many.yaml: the revision has more than 100000 objects");
    expect(text).not.toContain("not valid YAML");
    expect(text).toContain('"my settings" contains a space');
  });

  test("a configuration may have CR line ends, and pasted characters are named", async () => {
    await place.commit({ "a.yaml": configMapText("a", "1") });
    const file = join(place.folder, "agent.config.yaml");
    const config = await readFile(file, "utf8");
    for (const [text, expected] of [
      [config.replaceAll("\n", "\r"), /^1 object /],
      [config.replace("name: ", "name:\u00A0"), /yaml:2:1: .*non-breaking space/],
      [`\`\`\`yaml\n${config}\`\`\`\n`, /yaml:1:1: .*Markdown code fence/],
    ] as const) {
      await writeFile(file, text);
      expect((await run("validate")).text).toMatch(expected);
    }
  });
});
