import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execPath } from "node:process";
import { promisify } from "node:util";
import { expect, type TestContext, test } from "vitest";
import { textAt } from "../../../src/core/model/object/json.ts";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { MAIN } from "../../support/cli/run-lockstep.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { type Files, git } from "../../support/git/git-repository.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { deployment, service } from "../../support/manifests/kube-manifests.ts";
import { pathWith } from "../../support/real/programs.ts";

const GUIDE = readFileSync(join(import.meta.dirname, "../../../docs/guides/backup.md"), "utf8");
const UPGRADE = [
  "patch deployments/db 200",
  "patch deployments/api 200",
  "delete deployments/worker 200",
];

/** The shell blocks below a heading of the guide. */
function stepsOf(heading: string): readonly string[] {
  const section = GUIDE.split("\n## ").find((each) => each.startsWith(heading)) ?? "";
  return Array.from(section.matchAll(/```sh\n(.*?)```/gs), ([, steps = ""]) => steps);
}

function workload(name: string, version: string, annotations = {}): string {
  const pod = { containers: [{ name: "main", image: `${name}:${version}` }] };
  return JSON.stringify(deployment(name, { metadata: { annotations }, pod }));
}

function release(version: string): Files {
  return {
    "db.yaml": workload("db", version),
    "api.yaml": workload("api", version, { "lockstep.dev/after": "Deployment.apps/db@lockstep" }),
    "service.yaml": JSON.stringify(service("api")),
    "worker.yaml": version === "1.0.0" ? workload("worker", version) : null,
  };
}

/** Runs version 1, takes the guide's backup, and upgrades to version 2, which has no `worker`. */
async function upgradeAfterBackup({ onTestFinished }: TestContext) {
  const agent = await openInstalledAgent({});
  onTestFinished(async () => agent.close());
  const { workspace } = agent;
  const { folder, namespace, agentNamespace } = workspace;
  const [backUp = ""] = stepsOf("What to back up");
  async function follow(steps: string): Promise<void> {
    const script = `lockstep() { "${execPath}" "${MAIN}" "$@"; }\n${steps}`
      .replaceAll(/(?<=-n |namespace |-to )shop\b/g, namespace)
      .replaceAll("lockstep-system", agentNamespace);
    const env = { ...agent.env, PATH: pathWith("kubectl"), HOME: folder };
    const options = { cwd: folder, env: { ...env, KUBECONFIG: realCluster().kubeconfig } };
    await promisify(execFile)("sh", ["-c", script], options);
  }
  const user = `system:serviceaccount:${agentNamespace}:lockstep`;
  /** The agent's writes to workloads since a mark, in any namespace. */
  async function writesSince(mark: number): Promise<readonly string[]> {
    const entries = await auditSince(mark, { user, resource: "deployments", isWrite: true });
    return entries.map(summarizeEntry);
  }
  const first = await workspace.commit(release("1.0.0"));
  await agent.install();
  await agent.restart();
  await agent.waitUntilInSync(first);
  await follow(backUp);
  const mark = await auditMark();
  const tip = await workspace.commit(release("2.0.0"));
  await agent.waitUntilInSync(tip);
  expect(await writesSince(mark)).toEqual(UPGRADE);
  const images = "jsonpath={.items[*].spec.template.spec.containers[0].image}";
  return {
    ...agent,
    tip,
    follow,
    writesSince,
    images: async (where = namespace) =>
      (await kubectl(["-n", where, "get", "deployments", "-o", images])).stdout,
  };
}

describeReal("the steps of the guide to backups, under generated roles", () => {
  test.concurrent("restore a namespace, whose objects are then upgraded in order and enforced", async (context) => {
    const agent = await upgradeAfterBackup(context);
    const [steps = ""] = stepsOf("Restore a namespace");
    await agent.follow("lockstep suspend shop\nkubectl delete namespace shop");
    const mark = await auditMark();
    await agent.follow(steps);
    await agent.until(
      "version 2 runs",
      async () => (await agent.images()) === "api:2.0.0 db:2.0.0",
    );
    await agent.waitUntilInSync(agent.tip);
    expect(await agent.writesSince(mark)).toEqual(UPGRADE);

    await agent.kubectl("set", "image", "deployment/api", "main=api:edited");
    const report = ["show", "lockstep/test/shop:drift-reports/test/shop.md"];
    await agent.until(
      "the edit is reverted",
      async () => !(await agent.images()).includes("edited"),
    );
    await agent.stop();
    expect(await git(agent.workspace.repository, report)).toMatch(/reverted.*api:edited/s);
  }, 300_000);

  test.concurrent("restore a claim on its volume and a password, but nothing over what was made anew", async (context) => {
    const agent = await upgradeAfterBackup(context);
    const { namespace } = agent.workspace;
    const storage = { accessModes: ["ReadWriteOnce"], storageClassName: "" };
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "data", namespace },
      spec: { ...storage, resources: { requests: { storage: "1Gi" } } },
    };
    const volume = { apiVersion: "v1", kind: "PersistentVolume", name: namespace };
    const { metadata } = await admin().create({
      ...claim,
      spec: { ...claim.spec, volumeName: namespace },
    });
    await admin().create({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: namespace },
      spec: {
        ...storage,
        capacity: { storage: "1Gi" },
        csi: { driver: "test.example", volumeHandle: namespace },
        persistentVolumeReclaimPolicy: "Retain",
        claimRef: { namespace, name: "data", uid: textAt(metadata, "uid") },
      },
    });
    await agent.kubectl("create", "secret", "generic", "db", "--from-literal=password=old");
    await agent.follow(stepsOf("What to back up").join(""));
    async function removeBoth(): Promise<void> {
      await agent.kubectl("delete", "secret/db", "pvc/data", "--wait=false");
      await agent.kubectl("patch", "pvc/data", "-p", '{"metadata":{"finalizers":null}}');
    }
    await removeBoth();
    await admin().create(claim);
    await agent.kubectl("create", "secret", "generic", "db", "--from-literal=password=new");

    const refused = await agent.run("restore shop.json");
    expect(refused.code).toBe(2);
    expect(refused.stderr).toMatch(/data: .*may be empty.*db: .*other values/s);
    await agent.until("it is suspended", async () => Boolean((await agent.statusOf())?.suspended));
    expect((await agent.run("restore agent.json")).stderr).toContain("the agent is running");
    expect((await agent.run("restore shop.json --copy-to copy")).stderr).toContain("be empty");

    await removeBoth();
    await agent.kubectl("delete", "deployment/db");
    const restored = await agent.run("restore shop.json -o json");
    expect(JSON.parse(restored.stdout).created).toEqual([
      { id: `PersistentVolumeClaim/${namespace}/data`, volume: namespace },
      { id: `Secret/${namespace}/db`, volume: null },
      { id: `Deployment.apps/${namespace}/db`, volume: null },
    ]);
    expect(await agent.kubectl("get", "pvc/data", "-o=jsonpath={.spec.volumeName}")).toBe(
      namespace,
    );
    expect(textAt(await admin().get(volume), "spec", "claimRef", "uid")).not.toBe(
      textAt(metadata, "uid"),
    );
    expect(await agent.kubectl("get", "secret/db", "-o=jsonpath={.data.password}")).toBe(
      btoa("old"),
    );
    expect((await agent.run("restore shop.json")).stdout).toMatch(/^0 objects restored/);
  }, 300_000);

  test.concurrent("a database whose namespace is deleted waits for its volume", async (context) => {
    const agent = await openInstalledAgent({});
    context.onTestFinished(async () => agent.close());
    const { namespace } = agent.workspace;
    const storage = { accessModes: ["ReadWriteOnce"], storageClassName: namespace };
    await admin().create({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: namespace },
      spec: {
        ...storage,
        capacity: { storage: "1Gi" },
        hostPath: { path: "/data" },
        persistentVolumeReclaimPolicy: "Retain",
      },
    });
    const { spec, ...db } = JSON.parse(workload("db", "1.0.0"));
    const claim = { ...storage, resources: { requests: { storage: "1Gi" } } };
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: claim }];
    const manifest = { ...db, kind: "StatefulSet", spec: { ...spec, volumeClaimTemplates } };
    const tip = await agent.workspace.commit({ "db.yaml": JSON.stringify(manifest) });
    await agent.install();
    await agent.restart();
    await agent.waitUntilInSync(tip);

    await kubectl(["delete", "namespace", namespace]);
    await agent.install();
    await agent.restart();
    await agent.until("it is held", async () =>
      JSON.stringify(await agent.statusOf()).includes("DataLost"),
    );
    const { code, stdout } = await agent.run("status");
    expect(code).toBe(1);
    expect(await agent.kubectl("get", "statefulsets,pvc", "-o=name")).toBe("");

    const [, volume = "", patch = ""] =
      /kubectl patch pv (\S+) -p '(.*?)'/.exec(stdout.replaceAll(/\s+/g, " ")) ?? [];
    await kubectl(["patch", "pv", volume, "-p", patch]);
    // Generated roles do not show the reservation to the agent.
    await agent.run(`sync --confirm-prune ${tip}`);
    await agent.waitUntilInSync(tip);
    expect(await agent.kubectl("get", "pvc/data-db-0", "-o=jsonpath={.spec.volumeName}")).toBe(
      namespace,
    );
  }, 300_000);

  test.concurrent("restore a copy, which the stack names and leaves alone", async (context) => {
    const agent = await upgradeAfterBackup(context);
    const { namespace, agentNamespace } = agent.workspace;
    // Generated roles would not show the copy to the agent.
    const account = `--serviceaccount=${agentNamespace}:lockstep`;
    await kubectl([
      "create",
      "clusterrolebinding",
      namespace,
      "--clusterrole=cluster-admin",
      account,
    ]);
    await agent.restart();
    const mark = await auditMark();
    await agent.follow(stepsOf("Restore a copy").join(""));
    await agent.until("the copy is named", async () =>
      JSON.stringify(await agent.statusOf()).includes(`${namespace}-copy/worker`),
    );
    await agent.waitUntilInSync(await agent.workspace.commit({ "service.yaml": null }));
    expect(await agent.writesSince(mark)).toEqual([]);
    expect(await agent.images(`${namespace}-copy`)).toBe("api:1.0.0 db:1.0.0 worker:1.0.0");
  }, 300_000);

  test.concurrent("restore the agent, whose older state writes nothing while Git is down", async (context) => {
    const agent = await upgradeAfterBackup(context);
    await agent.stop();
    await kubectl(["delete", "namespace", agent.workspace.agentNamespace]);
    const mark = await auditMark();
    await agent.follow(stepsOf("Restore the agent").join(""));
    await agent.install();
    agent.setGitDown(true);
    await agent.restart();
    await agent.until("the state is found stale", async () =>
      JSON.stringify(await agent.statusOf()).includes("StaleState"),
    );
    agent.setGitDown(false);
    await agent.waitUntilInSync(agent.tip);
    expect(await agent.writesSince(mark)).toEqual([]);
  }, 300_000);
});
