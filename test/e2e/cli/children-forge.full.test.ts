import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { numberAt, textAt } from "../../../src/core/model/object/json.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { openGiteaClone } from "../../support/forge/gitea-clone.ts";
import { openPreviewedStack } from "../../support/forge/preview-stack.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import type { Files } from "../../support/git/git-repository.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { eventually } from "../../support/runner/eventually.ts";

describeReal("Children on Gitea", () => {
  const fixture = useGitea();

  test("after one install, merged pull requests add, change and remove a chart in a new namespace, with no further setup", async () => {
    const shop = await openPreviewedStack(fixture(), {
      schedule: "* * * * * *",
      children: { folders: ["/apps/*"] },
      reports: { pullRequest: { forge: "gitea", tokenEnv: "TOKEN" } },
      previews: { enabled: true },
    });
    onTestFinished(async () => shop.close());
    const { repository, workspace } = shop;
    const forge = fixture().gitea.admin;
    const clone = await openGiteaClone(fixture(), repository);
    const firstCommit = await shop.commit("main", { "shop/README.md": "The cluster.\n" });

    const install = await shop.run("install", "--rbac", "cluster", "--image", "lockstep:1");
    expect(await kubectl(["apply", "-f", "-"], { input: install.stdout })).toMatchObject({
      code: 0,
    });
    const token = await kubectl(["-n", workspace.agentNamespace, "create", "token", "lockstep"]);
    const kubeconfig = join(workspace.folder, "agent.kubeconfig");
    await writeKubeconfig(kubeconfig, { ...realCluster(), token: token.stdout.trim() });
    shop.start("--kubeconfig", kubeconfig);
    await shop.waitUntilInSync(firstCommit);

    /**
     * Opens a pull request, waits for its preview and merges it. Returns its comments and commit statuses.
     */
    async function merge(branch: string, files: Files): Promise<readonly string[]> {
      const head = await clone.push(branch, files, await forge.tipOf(repository, "main"));
      const pull = { head: branch, base: "main", title: branch };
      const created = await forge.request("POST", `/repos/${repository}/pulls`, pull);
      const number = numberAt(created, "number") ?? 0;
      await shop.previewOf({ number, head });
      await forge.merge(repository, number);
      const commit = await forge.tipOf(repository, "main");
      const statuses = await eventually("the merge commit has a success status", async () => {
        const found = await forge.statusesOf(repository, commit);
        return found[0]?.includes(" success ") === true && found;
      });
      expect(statuses.filter((each) => !each.startsWith("lockstep/test/shop "))).toEqual([]);
      const comments = await fixture().commentsOf(repository, number);
      return [...comments, ...(await forge.statusesOf(repository, head))];
    }
    const appName = `${workspace.namespace}-web`;
    async function readColour(): Promise<string | undefined> {
      const ref = { apiVersion: "v1", kind: "ConfigMap", namespace: appName, name: "web" };
      return textAt(await admin().find(ref), "data", "colour");
    }
    const chart = {
      [`apps/${appName}/Chart.yaml`]: "{ apiVersion: v2, name: web, version: 1.0.0 }\n",
      [`apps/${appName}/values.yaml`]: "colour: red\n",
      [`apps/${appName}/templates/web.yaml`]:
        "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: web\ndata:\n  colour: {{ .Values.colour }}\n",
    };
    const previewSuccess = "lockstep/test/shop/preview success";

    expect(await merge("add", chart)).toEqual([
      expect.stringContaining(`| \`${appName}\` | added | 2 to create |`),
      `${previewSuccess} 1 stack added: 2 to create`,
    ]);
    expect(await readColour()).toBe("red");

    expect(await merge("change", { [`apps/${appName}/values.yaml`]: "colour: blue\n" })).toEqual([
      expect.stringContaining("-   red\n+   blue"),
      `${previewSuccess} 1 stack changed: 1 to change`,
    ]);
    expect(await readColour()).toBe("blue");

    const removal = Object.fromEntries(Object.keys(chart).map((path) => [path, null]));
    expect(await merge("remove", removal)).toEqual([
      expect.stringMatching(/`ConfigMap\S+web` is \*\*pruned\*\*\n/),
      `${previewSuccess} 1 stack removed: 1 to prune`,
    ]);
    expect(await readColour()).toBeUndefined();
  }, 120_000);
});
