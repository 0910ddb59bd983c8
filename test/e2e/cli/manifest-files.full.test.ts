import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { type LockstepResult, lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { nameOf } from "../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { pathWith } from "../../support/real/programs.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { suiteSize } from "../../support/runner/soak.ts";

const A = configMapText("a", "1");
const B = configMapText("b", "1");

/** Builds that output `a` and `b` before a commit, and only `a` after it. */
const SHRINKING_BUILDS = [
  {
    tool: "kustomization",
    before: {
      "prod/kustomization.yaml": "resources: [a.yaml, b.yaml]",
      "prod/a.yaml": A,
      "prod/b.yaml": B,
    },
    after: { "prod/kustomization.yaml": "resources: [a.yaml]" },
  },
  {
    tool: "chart",
    before: {
      "prod/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
      "prod/templates/a.yaml": A,
      "prod/templates/b.tpl": `{{ if not .Values.small }}\n${B}{{ end }}`,
    },
    after: { "prod/values.yaml": "small: true" },
  },
];

function utf16(text: string): Buffer {
  return Buffer.from(`\uFEFF${text}`, "utf16le");
}

describeReal("files of a repository", () => {
  let workspace: Workspace;
  beforeEach(async () => {
    workspace = await openWorkspace();
    await workspace.configure({ source: { path: "prod" } });
  });
  afterEach(async () => workspace.close());

  async function run(line: string, folder = workspace.folder): Promise<LockstepResult> {
    return lockstep(line.split(" "), { folder, env: { PATH: pathWith("kustomize", "helm") } });
  }

  async function liveConfigMapNames(): Promise<readonly string[]> {
    const found = await admin().list(
      { apiVersion: "v1", kind: "ConfigMap", namespace: workspace.namespace },
      "lockstep.dev/stack",
    );
    return found.map(nameOf);
  }

  async function clone(): Promise<string> {
    await git(workspace.folder, ["clone", "-q", workspace.repository, "clone"]);
    return join(workspace.folder, "clone");
  }

  test("an object whose manifest moves behind a symlink is kept; if a Jsonnet file replaces the manifest, the object is pruned only once .lockstepignore lists the Jsonnet file", async () => {
    await workspace.commit({ "prod/a.yaml": A, "prod/common/b.yaml": B });
    expect(await run("sync")).toMatchObject({ code: 0 });
    await workspace.commit({ "prod/common": { symlink: "../common" }, "common/b.yaml": B });
    expect(await run("sync")).toMatchObject({ code: 0 });
    await workspace.commit({ "common/b.yaml": null, "common/main.jsonnet": "import 'b'" });
    const heldSync = await run("sync --one-pass");
    expect(heldSync.stdout).toContain("common/main.jsonnet was not read");
    expect([heldSync.code, await liveConfigMapNames()]).toEqual([1, ["a", "b"]]);
    await workspace.commit({ "prod/.lockstepignore": "*.jsonnet" });
    expect([(await run("sync")).code, await liveConfigMapNames()]).toEqual([0, ["a"]]);
  });

  test.each(suiteSize({ sample: SHRINKING_BUILDS.slice(0, 1), soak: SHRINKING_BUILDS }))(
    "an object that a $tool no longer outputs is pruned, although its file stays",
    async ({ before, after }) => {
      await workspace.commit(before);
      expect([(await run("sync")).code, await liveConfigMapNames()]).toEqual([0, ["a", "b"]]);
      await workspace.commit(after);
      expect([(await run("sync")).code, await liveConfigMapNames()]).toEqual([0, ["a"]]);
    },
  );

  test("validate gives the same result for Git, the working tree and the stack's folder", async () => {
    await workspace.commit({
      "prod/a.YAML": utf16(A),
      "prod/common": { symlink: "../common" },
      "common/b.yaml": B,
      "prod/overlay/kustomization.yaml": "resources: [../../base]",
      "base/kustomization.yaml": "configMapGenerator: [{name: c}]",
      "prod/main.jsonnet": "{}",
      ".gitmodules": '[submodule "sub"]\n\tpath = prod/sub\n\turl = ./sub\n',
    });
    const folder = await clone();
    await mkdir(join(folder, "prod/sub"));
    // Mode 160000 marks a submodule.
    await git(folder, [
      "update-index",
      "--add",
      "--cacheinfo",
      `160000,${"1".repeat(40)},prod/sub`,
    ]);
    await git(folder, ["commit", "-qm", "Add a submodule"]);
    await git(folder, ["push", "-q"]);
    const { stdout } = await run("validate");
    expect(stdout).toMatch(
      /^warning: prod\/sub: .*\n3 objects.*prod\/sub \(not read.*prod\/main.jsonnet \(not read/s,
    );
    expect((await run("validate clone")).stdout).toBe(stdout);
    expect((await run("validate clone/prod")).stdout).toBe(stdout);
    expect((await run("validate prod", folder)).stdout).toBe(stdout);
  });

  test("a source path that names a file syncs only that file, even next to a kustomization", async () => {
    await workspace.configure({ source: { path: "prod/a.yaml" } });
    await workspace.commit({
      "prod/a.yaml": A,
      "prod/a-large.yaml": A,
      "prod/kustomization.yaml": "broken",
    });
    expect([(await run("sync")).code, await liveConfigMapNames()]).toEqual([0, ["a"]]);
    expect((await run("validate prod/a.yaml", await clone())).stdout).toMatch(/^1 object /);
  });

  test("a build's output may exceed the size limit of one document, and the configuration may be UTF-16", async () => {
    const parts = [1, 2, 3, 4, 5, 6].map((part) => ({
      name: `part-${part}`,
      files: ["filler.txt"],
    }));
    await workspace.commit({
      "prod/kustomization.yaml": JSON.stringify({ configMapGenerator: parts }),
      "prod/filler.txt": "12345\n".repeat(100_000),
    });
    const config = join(workspace.folder, "agent.config.yaml");
    await writeFile(config, utf16(await readFile(config, "utf8")));
    expect((await run("validate")).stdout).toMatch(/^6 objects /);
  });

  test("after `kubectl config use-context` and a configuration reload, commits still reach the original cluster", async () => {
    await workspace.commit({ "prod/a.yaml": A, "next/a.yaml": A, "next/b.yaml": B });
    const agent = startLockstep(["run"], { folder: workspace.folder });
    await eventually("a is applied", async () => (await liveConfigMapNames()).includes("a"));
    const { kubeconfig } = workspace.user;
    // The new context points at a server that is not the cluster: the agent's own probes port.
    const switchedKubeconfig = (await readFile(kubeconfig, "utf8"))
      .replace('"current-context":"test"', '"current-context":"other"')
      .replace('"contexts":[', '$&{"name":"other","context":{"cluster":"other"}},')
      .replace('"clusters":[', `$&{"name":"other","cluster":{"server":"${workspace.probesUrl}"}},`);
    await writeFile(kubeconfig, switchedKubeconfig);
    await workspace.configure({ source: { path: "next" } });
    await eventually("b is applied", async () => (await liveConfigMapNames()).includes("b"));
    agent.signal("SIGTERM");
    expect((await agent.exited).stderr).not.toContain(`API server at ${workspace.probesUrl}`);
  });
});
