import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ownersOf } from "../../../src/core/model/object/claim-owners.ts";
import { textAt } from "../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../src/core/model/object/live-object.ts";
import { templateFor } from "../../support/agent/application-sets.ts";
import { pullRequest, pullRequestSet } from "../../support/agent/environments.ts";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { requireFeature } from "../../support/cluster/server-features.ts";
import { openPreviewedStack } from "../../support/forge/preview-stack.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { statefulSet } from "../../support/manifests/immutable-objects.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";

describeReal("Environments on Gitea", () => {
  const fixture = useGitea();

  test("a pull request is opened, updated, closed and reopened, with an outage and a restart in between", async () => {
    requireFeature("StatefulSetAutoDeletePVC");
    const { gitea, token } = fixture();
    const shop = await openPreviewedStack(fixture());
    onTestFinished(async () => shop.close());
    const { repository, workspace } = shop;
    const { agentNamespace, namespace } = workspace;
    const url = `${gitea.url}/${repository}.git`;
    const pullRequests = {
      serviceAccount: `${namespace}/deployer`,
      namespaces: [`${namespace}-pr-*`],
      forge: "gitea",
      every: "1s",
    };
    await workspace.configure({
      agent: { workDir: "work" },
      source: { url, path: "shop", tokenEnv: "TOKEN", username: gitea.admin.user },
      stack: { schedule: "* * * * * *", children: { from: ["argocd"], pullRequests } },
    });
    const [owner, repo] = repository.split("/");
    const set = pullRequestSet({
      generators: [pullRequest({}, { api: gitea.url, owner, repo })],
      template: templateFor("web-{{number}}", "", {
        source: { repoURL: url, targetRevision: "{{head_sha}}", path: "web" },
        destination: { name: "in-cluster", namespace: `${namespace}-pr-{{number}}` },
        syncPolicy: { automated: { prune: true }, syncOptions: ["CreateNamespace=true"] },
      }),
    });
    await shop.commit("main", { "shop/set.yaml": set });

    const install = await shop.run("install", "--image", "lockstep:1");
    expect(await kubectl(["apply", "-f", "-"], { input: install.stdout })).toMatchObject({
      code: 0,
    });
    const account = `--serviceaccount=${namespace}:deployer`;
    const name = `${namespace}-previews`;
    await kubectl([
      "create",
      "clusterrole",
      name,
      "--verb=*",
      "--resource=namespaces,configmaps,events,pods,persistentvolumeclaims,statefulsets.apps",
    ]);
    await kubectl(["create", "clusterrolebinding", name, `--clusterrole=${name}`, account]);
    const login = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
    const kubeconfig = join(workspace.folder, "agent.kubeconfig");
    await writeKubeconfig(kubeconfig, { ...realCluster(), token: login.stdout.trim() });
    shop.start("--kubeconfig", kubeconfig);

    const { number, head } = await shop.openPullRequest("topic", {
      "web/a.yaml": configMapText("a", "1"),
    });
    async function readValue(): Promise<string | undefined> {
      const ref = {
        apiVersion: "v1",
        kind: "ConfigMap",
        namespace: `${namespace}-pr-${number}`,
        name: "a",
      };
      return textAt(await admin().find(ref), "data", "x");
    }
    async function untilDeployed(commit: string): Promise<void> {
      const success = `lockstep/test/apps-set/environment success in sync: web-${number}`;
      await shop.until("the pull request shows its environment", async () =>
        (await gitea.admin.statusesOf(repository, commit)).includes(success),
      );
    }
    await untilDeployed(head);
    expect(await readValue()).toBe("1");
    const plan = await shop.run("plan");
    expect([plan.code, plan.stdout.includes("web-")]).toEqual([0, false]);
    expect(await shop.run("validate")).toMatchObject({ code: 0 });

    await gitea.stopServer();
    await shop.stop();
    await rm(join(workspace.folder, "work"), { recursive: true });
    shop.start("--kubeconfig", kubeconfig);
    await shop.until("the environment runs without its pull request", async () => {
      const text = await (await fetch(`${workspace.pageUrl}/status.json`)).text();
      expect(text).not.toContain(token);
      return text.includes("cannot be listed") && text.includes(`"web-${number}"`);
    });
    expect(await readValue()).toBe("1");
    await gitea.startServer();

    await untilDeployed(await shop.commit("topic", { "web/a.yaml": configMapText("a", "2") }));
    expect(await readValue()).toBe("2");

    const common = { storageClassName: name, accessModes: ["ReadWriteOnce"] };
    await admin().create({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name },
      spec: { ...common, capacity: { storage: "1Gi" }, hostPath: { path: "/data" } },
    });
    const spec = { ...common, resources: { requests: { storage: "1Gi" } } };
    const database = statefulSet("db", {
      volumeClaimTemplates: [{ metadata: { name: "data" }, spec }],
      persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
    });
    await untilDeployed(await shop.commit("topic", { "web/db.yaml": JSON.stringify(database) }));
    async function list(kind: string) {
      return admin().list({ apiVersion: "v1", kind, namespace: `${namespace}-pr-${number}` });
    }
    async function readClaims() {
      return (await list("PersistentVolumeClaim")).map((each) => ({
        uid: uidOf(each),
        owners: ownersOf(each).map(({ kind }) => kind),
        isTerminating: isTerminating(each),
      }));
    }
    const [claim] = await readClaims();
    expect(claim.owners).toEqual(["StatefulSet"]);
    await gitea.admin.request("PATCH", `/repos/${repository}/pulls/${number}`, { state: "closed" });
    const state = {
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: agentNamespace,
      name: `lockstep-web-${number}`,
    };
    await shop.until(
      "the environment is gone",
      async () => (await admin().find(state)) === undefined,
    );
    expect([await readValue(), await list("Pod")]).toEqual([undefined, []]);
    expect(await readClaims()).toEqual([{ ...claim, owners: [] }]);

    await gitea.admin.request("PATCH", `/repos/${repository}/pulls/${number}`, { state: "open" });
    await shop.until("the database runs again", async () => (await list("Pod")).length === 1);
    await untilDeployed(await shop.commit("topic", { "web/a.yaml": configMapText("a", "3") }));
    expect(await readClaims()).toEqual([claim]);
  }, 240_000);
});
