import { access, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openEmbeddedWorkspace } from "../../support/cli/embedded-workspace.ts";
import { runInProcess } from "../../support/cli/run-in-process.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";

const CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";

async function makeFolder(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-validate-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
  }
  return folder;
}

describe("`validate` of a folder without a configuration", () => {
  test("uses the namespace `default`, notes that on stderr, and lists the skipped files", async () => {
    const folder = await makeFolder({
      "a.yaml": CONFIG_MAP,
      "twin.yaml": CONFIG_MAP.replace("name: a", "name: b, namespace: default"),
      "values.yaml": "hello: world\n",
      "unclosed.yaml": "a: [\n",
    });
    const { code, stdout, stderr } = await lockstep(["validate", "."], { folder });
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout:
        "2 objects in 1 stack, no errors\n" +
        "2 files skipped: unclosed.yaml:2:1 (not read: not valid YAML: wrong indentation), values.yaml (no Kubernetes objects); pruning is held until unread files are fixed or listed in .lockstepignore\n",
    });
    expect(stderr).toContain("agent.config.yaml not found");
    expect(stderr).toContain("namespace default");
  });

  test("with --output json, skipped files have their own field", async () => {
    const folder = await makeFolder({ "a.yaml": CONFIG_MAP, "values.yaml": "hello: world\n" });
    const { code, stdout } = await runInProcess(["validate", ".", "--output", "json"], { folder });
    expect({ code, document: JSON.parse(stdout) as unknown }).toEqual({
      code: 0,
      document: {
        problems: [],
        objects: 1,
        // The skipped files. `fault` is why a file could not be read, or null if it has no objects.
        leftOut: { count: 1, files: [{ where: "values.yaml", fault: null }] },
      },
    });
  });

  test("a workload that sets replicas and has an autoscaler in Git gets a warning with its location, not an error", async () => {
    const template =
      "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: 'a:1.0.0'}]}}";
    function workload(name: string, replicas: string): string {
      return `apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: ${name}}\nspec: {${replicas}selector: {matchLabels: {a: b}}, ${template}}\n`;
    }
    const folder = await makeFolder({
      "web.yaml": `# two\n---\n${workload("web", "replicas: 2, ")}---\n${workload("no-autoscaler", "replicas: 2, ")}`,
      "none.yaml": workload("none", ""),
      "hpa.yaml": ["web", "none"]
        .map(
          (name) =>
            `---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: ${name}}\nspec: {maxReplicas: 4, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: ${name}}}\n`,
        )
        .join(""),
    });
    const { code, stdout } = await runInProcess(["validate", "."], { folder });
    expect(code).toBe(0);
    expect(stdout.trimEnd().split("\n")).toEqual([
      expect.stringContaining(
        "web.yaml:3:1: spec.replicas of Deployment.apps/default/web is applied only when the object is created: HorizontalPodAutoscaler.autoscaling/default/web sets it; remove it from the manifest",
      ),
      "5 objects in 1 stack, no errors",
    ]);
  });

  test("reports errors of every kind in one run", async () => {
    const folder = await makeFolder({
      "case.yaml": "apiversion: v1\nKind: ConfigMap\nMetadata: {name: x}\n",
      "a.yaml": CONFIG_MAP,
      "twin.yaml": CONFIG_MAP.replace("name: a", "name: a, namespace: default"),
      "loop.yaml": `${CONFIG_MAP.replace("name: a", 'name: l, annotations: {lockstep.dev/after: "ConfigMap/m"}')}---
${CONFIG_MAP.replace("name: a", 'name: m, annotations: {lockstep.dev/after: "ConfigMap/l"}')}`,
      "values.yaml": "hello: world\n",
    });
    const { code, stdout, stderr } = await runInProcess(["validate", "."], { folder });
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    for (const text of [
      'case.yaml:2:1: unknown key "Kind" in a Kubernetes object; did you mean "kind"?',
      "twin.yaml:1:1: ConfigMap/default/a is already defined at a.yaml:1:1",
      "ConfigMap/default/l is in a dependency cycle",
      "1 file skipped: values.yaml (no Kubernetes objects)",
    ]) {
      expect(stderr).toContain(text);
    }
  });

  test.each(["validate", "validate . --config agent.config.yaml", "validate . --stack shop"])(
    "`lockstep %s` requires a configuration file",
    async (line) => {
      const folder = await makeFolder({ "a.yaml": CONFIG_MAP });
      const { code, stderr } = await runInProcess(line.split(" "), { folder });
      expect(code).toBe(2);
      expect(stderr).toContain("agent.config.yaml: there is no such file");
    },
  );
});

test("`validate` warns about a field that a custom autoscaler sets, only in the stack that configures that autoscaler", async () => {
  const folder = await makeFolder({
    "agent.config.yaml": `cluster: {name: demo, connect: kubeconfig}
stacks:
  - {name: plain, namespace: plain, source: {url: ./repository, branch: main, path: apps}}
  - name: scaled
    namespace: scaled
    source: {url: ./repository, branch: main, path: apps}
    ownership:
      autoscalers:
        - {kind: PoolScaler.example.org, version: v1, target: Pool.example.org, targetName: spec.pool, fields: [{paths: [/spec/size]}]}
`,
    "apps/pool.yaml":
      "apiVersion: example.org/v1\nkind: Pool\nmetadata: {name: a}\nspec: {size: 2}\n",
    "apps/scaler.yaml":
      "apiVersion: example.org/v1\nkind: PoolScaler\nmetadata: {name: a}\nspec: {pool: a}\n",
  });
  const { code, stdout } = await runInProcess(["validate", "."], { folder });
  expect(code).toBe(0);
  expect(stdout.split("\n").filter((line) => line.includes("spec.size"))).toEqual([
    expect.stringContaining(
      "spec.size of Pool.example.org/scaled/a is applied only when the object is created: PoolScaler.example.org/scaled/a sets it",
    ),
  ]);
});

describe("before the first start", () => {
  test.each(["validate", "graph", "plan", "status", "sync"])(
    "`lockstep %s` creates no repository, and names the command that does",
    async (command) => {
      const { folder, repository } = await openEmbeddedWorkspace();
      const { code, stdout, stderr } = await lockstep([command], { folder });
      expect(code).toBe(3);
      expect(stdout + stderr).toContain(
        `there is no repository at ${repository} yet: npm start creates it from manifests-example`,
      );
      await expect(access(repository)).rejects.toThrow("ENOENT");
    },
  );
});
