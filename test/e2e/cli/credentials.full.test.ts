import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { git } from "../../support/git/git-repository.ts";
import { runKubectl } from "../../support/kubectl/user-command.ts";
import { configMapManifest, deployment } from "../../support/manifests/kube-manifests.ts";
import { pathWith } from "../../support/real/programs.ts";
import { chart, folderWith, runTool } from "../../support/stack/render-stack.ts";

describeReal("credentials in the output of commands", () => {
  test("no command shows or adopts a password, or a value from another stack's SOPS file", async () => {
    const [password, decrypted] = ["typed-by-hand-4711", "decrypted-for-billing"];
    const workspace = await openWorkspace();
    onTestFinished(async () => workspace.close());
    const { folder, namespace } = workspace;
    const keyFolder = await folderWith({ "plain.yaml": `greeting: ${decrypted}\n` });
    const ageKeyFile = join(keyFolder, "age.key");
    await runTool("age-keygen", "-o age.key", keyFolder);
    const recipient = (await runTool("age-keygen", "-y age.key", keyFolder)).trim();
    const encrypted = await runTool("sops", `--encrypt --age ${recipient} plain.yaml`, keyFolder);
    const files = {
      "shop/blog.json": JSON.stringify(deployment("blog"), undefined, 2),
      "shop/notes.json": JSON.stringify(configMapManifest("notes", { motd: "old" }), undefined, 2),
    };
    await workspace.commit({
      ...files,
      ...chart("billing", "app"),
      "billing/values.yaml": encrypted,
    });
    const source = { url: "repository.git", path: "billing" };
    const billing = { name: "billing", namespace, source, decryption: { ageKeyFile } };
    await workspace.configure({ source: { path: "shop" }, extraStacks: [billing] });
    await mkdir(join(folder, "tree/shop"), { recursive: true });
    for (const [path, text] of Object.entries(files)) {
      await writeFile(join(folder, "tree", path), text);
    }
    let output = "";
    async function run(...args: readonly string[]): Promise<void> {
      const env = { PATH: pathWith("helm", "sops") };
      const { stdout, stderr } = await lockstep([...args, "--stack", "shop"], { folder, env });
      output += stdout + stderr;
    }
    await run("sync");
    await runKubectl(["-n", namespace, "set", "env", "deploy/blog", `DB_PASSWORD=${password}`]);
    // An edit is adopted whole or not at all, so each value has its own manager.
    for (const [key, value] of Object.entries({ motd: "new", pasted: decrypted })) {
      const patch = ["-p", JSON.stringify({ data: { [key]: value } }), `--field-manager=${key}`];
      await runKubectl(["-n", namespace, "patch", "configmap/notes", ...patch]);
    }

    await run("plan");
    await run("drift", "--output", "json");
    await run("blame", "Deployment.apps/blog");
    await run("blame", "ConfigMap/notes", "--output", "json");
    await run("adopt", "--folder", "tree", "--output", "json");
    await run("sync");
    await run("status");

    const [blog, notes] = await Promise.all(
      Object.keys(files).map(async (path) => readFile(join(folder, "tree", path), "utf8")),
    );
    expect(blog).toBe(files["shop/blog.json"]);
    expect(notes).toBe(files["shop/notes.json"].replace("old", "new"));
    const reportBranchLog = await git(workspace.repository, [
      "log",
      "--patch",
      "lockstep/test/shop",
    ]);
    const stateConfigMaps = await admin().list({
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: workspace.agentNamespace,
    });
    for (const text of [output, reportBranchLog, JSON.stringify(stateConfigMaps)]) {
      expect(text).toContain("DB_PASSWORD");
      expect(text).toContain("/data/pasted");
      expect([password, decrypted].filter((each) => text.includes(each))).toEqual([]);
    }
  });
});
