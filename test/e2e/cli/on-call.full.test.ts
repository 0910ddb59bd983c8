import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, assert, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { installationManifestsOf } from "../../../src/core/config/install/manifests.ts";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { lockstep, spawnLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import {
  describeReal,
  freshNamespace,
  realCluster,
  reserveUser,
} from "../../support/cluster/real-cluster.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { startReceiver } from "../../support/network/webhook-receiver.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";
import { eventually } from "../../support/runner/eventually.ts";

const ROLES_PAGE = join(import.meta.dirname, "../../../docs/reference/permissions.md");

/** Applies the ConfigMap of an installation, as `install` and the chart render it. */
async function install(namespace: string, name: string, config): Promise<void> {
  const settings = { name, namespace, config, image: "none", rules: new Map(), credentials: [] };
  const configMap = installationManifestsOf(settings).find(({ kind }) => kind === "ConfigMap");
  const input = JSON.stringify(configMap);
  expect(await kubectl(["apply", "-f", "-"], { input })).toMatchObject({ code: 0 });
}

async function readConfigMapField(namespace: string, name: string, path: string): Promise<string> {
  return (await kubectl(["-n", namespace, "get", "cm", name, "-o", `jsonpath={${path}}`])).stdout;
}

async function runKubectl(args: readonly string[], input?: string): Promise<void> {
  expect(await kubectl(args, { input })).toMatchObject({ code: 0 });
}

describeReal("on call with only a kubeconfig", () => {
  let workspace;
  let agent;
  let user;
  /** The folder of the person on call. It has a kubeconfig, but no Lockstep configuration. */
  let laptop = "";
  let config;

  async function run(commandLine: string, kubeconfig = join(laptop, "kubeconfig")) {
    const env = { KUBECONFIG: kubeconfig, HOME: laptop, PRIVATE: "private" };
    return lockstep(commandLine.split(" "), { folder: laptop, env });
  }

  async function rollOut(files): Promise<void> {
    const commit = await workspace.commit(files);
    const result = await lockstep(["wait", "--commit", commit, "--timeout", "20s"], workspace);
    assert.equal(result.code, 0, result.stdout + agent.output());
  }

  beforeAll(async () => {
    workspace = await openWorkspace();
    const { agentNamespace, folder, namespace } = workspace;
    const children = { from: ["lockstep"] };
    await workspace.configure({ source: { path: "shop" }, stack: { children } });
    config = parse(await readFile(join(folder, "agent.config.yaml"), "utf8"));
    const child = stackDocument("db", {
      source: { path: "db" },
      helm: { values: { a: 1 } },
      gates: { progressDeadline: "5m" },
    });
    await workspace.commit({ "shop/db.yaml": child, "db/a.yaml": configMapText("db", "1") });
    agent = spawnLockstep(["run"], { folder, timeoutMs: 0 });
    await rollOut({ "shop/sky.yaml": configMapText("sky", "blue") });
    await rollOut({ "shop/sky.yaml": configMapText("sky", "red") });

    user = await reserveUser({ isAdmin: false });
    const [, role = ""] =
      /```yaml\n(# on-call\.yaml[^`]*)```/.exec(await readFile(ROLES_PAGE, "utf8")) ?? [];
    const input = role.replaceAll("lockstep-system", agentNamespace);
    await runKubectl(["apply", "-f", "-"], input);
    for (const commandLine of [
      `-n ${agentNamespace} create rolebinding on-call --role lockstep-on-call --user ${user.name}`,
      `-n ${namespace} create role on-call --verb get --resource configmaps`,
      `-n ${namespace} create rolebinding on-call --role on-call --user ${user.name}`,
    ]) {
      await runKubectl(commandLine.split(" "));
    }
    laptop = join(folder, "laptop");
    await mkdir(laptop);
    const address = { ...realCluster(), token: user.token };
    await writeKubeconfig(join(laptop, "kubeconfig"), { ...address, namespace: agentNamespace });
  }, 90_000);
  afterAll(async () => {
    agent?.signal("SIGKILL");
    await workspace.close();
  });

  test("if no installed agent is found, the error suggests --config", async () => {
    const results = await Promise.all([run("status"), run("status", join(laptop, "missing"))]);
    expect(results).toMatchObject([
      { code: 2, stderr: expect.stringMatching(/no installed agent was found.*--config/) },
      { code: 2, stderr: expect.stringMatching(/missing: there is no such file.*--config/) },
    ]);
  });

  test("all commands work with the documented on-call role, and use no URL, file or credential from the agent's configuration", async () => {
    const { agentNamespace, namespace } = workspace;
    const untouchedServer = await startReceiver();
    await writeFile(join(laptop, "private"), "private");
    await install(agentNamespace, "lockstep", {
      ...config,
      cluster: { name: "test", connect: "kubeconfig", kubeconfig: workspace.user.kubeconfig },
      stacks: config.stacks.map((stack) => ({
        ...stack,
        source: { url: `${untouchedServer.url}/a/b.git`, path: "shop", tokenEnv: "PRIVATE" },
        serviceAccount: "kube-system/admin",
        reports: { history: true, pullRequest: { forge: "gitea", tokenFile: "private" } },
        decryption: { ageKeyFile: "/var/run/secrets/lockstep/absent" },
        notifications: [{ type: "webhook", url: untouchedServer.url, secretFile: "private" }],
      })),
    });
    const mark = await auditMark();
    const childStateBefore = await readConfigMapField(agentNamespace, "lockstep-db", ".data");
    const [status, history] = await Promise.all([run("status"), run("history shop")]);
    expect(status).toMatchObject({ code: 0, stdout: expect.stringContaining("in sync") });
    expect(history).toMatchObject({ code: 0, stdout: expect.stringContaining("succeeded") });

    expect(await run("suspend db --reason INC-1")).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`and the agent ${agentNamespace}/lockstep`),
    });
    expect(
      JSON.parse(await readConfigMapField(agentNamespace, "lockstep-db", ".data")),
    ).toMatchObject({
      suspendedReason: "INC-1",
      "child.json": JSON.parse(childStateBefore)["child.json"],
    });
    await kubectl(["-n", namespace, "patch", "cm", "db", "-p", '{"data":{"x":"verbose"}}']);
    await eventually("the agent stores the drift", async () =>
      (await readConfigMapField(agentNamespace, "lockstep-db", ".data")).includes("verbose"),
    );
    expect(await run("drift")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/changed data\.x.*this is what the agent \S+ stored/s),
    });
    expect(await run("resume db")).toMatchObject({ code: 0, stdout: "db: resumed\n" });

    expect(await run("rollback shop")).toMatchObject({ code: 0 });
    expect(await readConfigMapField(namespace, "sky", ".data.x")).toBe("blue");
    expect(await run("hotfix cm/sky --for 1h --reason INC-2")).toMatchObject({ code: 0 });
    expect(await run("resume shop")).toMatchObject({ code: 0 });

    expect(untouchedServer.requests).toEqual([]);
    const requests = await auditSince(mark, { user: user.name });
    // Every user may ask who they are. `rollback` records the answer.
    const unexpectedRequests = requests.filter(
      ({ resource }) => !["", "configmaps", "leases", "selfsubjectreviews"].includes(resource),
    );
    expect(unexpectedRequests.map(summarizeEntry)).toEqual([]);
    const writes = await auditSince(mark, { user: user.name, isWrite: true });
    const objectWrites = writes.filter(({ resource }) => resource !== "selfsubjectreviews");
    expect(new Set(objectWrites.map(({ name }) => name))).toEqual(
      new Set(["lockstep-db", "lockstep-db.controls", "lockstep-shop", "lockstep-shop.controls"]),
    );
  });

  test("with several installed agents the user must choose one, and a missing --config file is an error rather than a fallback", async () => {
    const { agentNamespace, user: administrator } = workspace;
    const otherNamespace = await freshNamespace();
    await install(otherNamespace, "other", config);
    const results = await Promise.all([
      run("status", administrator.kubeconfig),
      run(`status --agent ${otherNamespace}`, administrator.kubeconfig),
      run(`status --agent ${otherNamespace}`),
      run(`status --agent ${agentNamespace}/lockstep -o json`, administrator.kubeconfig),
      run("status --config agent.config.yaml"),
    ]);
    expect(results).toMatchObject([
      { code: 2, stderr: expect.stringContaining(`--agent ${otherNamespace}/other (shop)`) },
      { code: 2, stderr: expect.stringContaining(`has agent.namespace ${agentNamespace}, but`) },
      { code: 2, stderr: expect.stringContaining("you may not list its ConfigMaps") },
      { stdout: expect.stringContaining('"name": "db"') },
      { code: 2, stderr: expect.stringContaining("there is no such file; expected") },
    ]);
  });
});
