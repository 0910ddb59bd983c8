import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { parse, parseAllDocuments, stringify } from "yaml";
import { CREDENTIALS_FOLDER } from "../../../src/core/config/install/pod-config.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { AUTOSCALING } from "../../support/cluster/server-features.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { addressIn, manifestFiles, service } from "../../support/manifests/kube-manifests.ts";
import { secret, secretConsumer } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { suiteSize } from "../../support/runner/soak.ts";

const TOKEN = "git-t0ken-of-the-test";
const RBAC = "rbac.authorization.k8s.io/v1";

const WEB = secretConsumer("web", "db");
const NEW_WEB = JSON.parse(JSON.stringify(WEB).replace("web:1.0.0", "web:2.0.0"));
const INGRESS = {
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  metadata: { name: "web" },
  spec: { defaultBackend: { service: { name: "web", port: { number: 80 } } } },
};
const AUTOSCALER = {
  apiVersion: AUTOSCALING,
  kind: "HorizontalPodAutoscaler",
  metadata: { name: "web" },
  spec: {
    maxReplicas: 3,
    scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" },
  },
};
const ROLE = {
  apiVersion: RBAC,
  kind: "Role",
  metadata: { name: "web" },
  rules: [{ apiGroups: [""], resources: ["endpoints"], verbs: ["get"] }],
};
const BINDING = {
  apiVersion: RBAC,
  kind: "RoleBinding",
  metadata: { name: "web" },
  roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "view" },
  subjects: [{ kind: "ServiceAccount", name: "default" }],
};

async function apply(items) {
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  expect(await kubectl(["apply", "-f", "-"], { input })).toMatchObject({ code: 0 });
}

// The tests are the steps of one installation, so each continues from the previous one.
describeReal("init, check and install", () => {
  let workspace;
  let gitServer;
  let installedObjects = [];
  let account = "";
  const gitOptions = { root: "", token: TOKEN };

  beforeAll(async () => {
    workspace = await openWorkspace();
    account = `system:serviceaccount:${workspace.agentNamespace}:lockstep`;
    await rm(join(workspace.folder, "agent.config.yaml"));
    gitOptions.root = workspace.folder;
    gitServer = await startGitServer(gitOptions);
    const namespace = {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: workspace.namespace },
    };
    await workspace.commit(
      manifestFiles(
        namespace,
        WEB,
        secret("db", { password: "one" }),
        service("web"),
        INGRESS,
        AUTOSCALER,
        ROLE,
        BINDING,
      ),
    );
  });
  afterAll(async () => {
    await gitServer.close();
    await workspace.close();
  });

  async function run(commandLine: string) {
    const env = {
      KUBECONFIG: workspace.user.kubeconfig,
      GIT_TOKEN: TOKEN,
      NODE_EXTRA_CA_CERTS: gitServer.caFile,
    };
    return lockstep(commandLine.split(" "), { folder: workspace.folder, env });
  }

  async function editConfig(change, file = "agent.config.yaml") {
    const config = parse(await readFile(join(workspace.folder, "agent.config.yaml"), "utf8"));
    config.agent = { namespace: workspace.agentNamespace };
    Object.assign(config.stacks[0], change);
    await writeFile(join(workspace.folder, file), stringify(config));
  }

  /**
   * Prepares the files, environment and arguments that a kubelet would give the generated pod. Only
   * paths and ports differ.
   */
  async function preparePod() {
    const folder = join(workspace.folder, "pod");
    await mkdir(folder, { recursive: true });
    const token = await kubectl(["-n", workspace.agentNamespace, "create", "token", "lockstep"]);
    await writeFile(join(folder, "token"), token.stdout);
    await writeFile(join(folder, "ca.crt"), realCluster().ca);
    const config = parse(
      installedObjects.find(({ kind }) => kind === "ConfigMap").data["agent.config.yaml"],
    );
    expect(config.cluster.connect).toBe("in-cluster");
    Object.assign(config.agent, {
      workDir: "work",
      page: new URL(workspace.pageUrl).host,
      probes: new URL(workspace.probesUrl).host,
    });
    await writeFile(
      join(folder, "agent.config.yaml"),
      stringify(config).replaceAll(CREDENTIALS_FOLDER, folder),
    );
    await writeFile(join(folder, "GIT_TOKEN"), TOKEN);
    const [container] = installedObjects.at(-1).spec.template.spec.containers;
    const { hostname, port } = new URL(realCluster().url);
    const env = {
      KUBERNETES_SERVICE_HOST: hostname,
      KUBERNETES_SERVICE_PORT: port,
      LOCKSTEP_SERVICE_ACCOUNT_DIR: folder,
      NODE_EXTRA_CA_CERTS: gitServer.caFile,
    };
    return {
      folder,
      env,
      args: container.args.map((each) => each.replace("/etc/lockstep", folder)),
    };
  }

  /**
   * Waits until the agent is in sync at the revision. The timeout is long because the autoscaler
   * controller takes 15 seconds to write its first status.
   */
  async function waitUntilInSyncAt(revision) {
    await eventually(
      "the agent is in sync",
      async () => {
        const { stacks } = await (await fetch(`${workspace.pageUrl}/status.json`)).json();
        expect(stacks[0]).toMatchObject({
          inSync: true,
          revision,
          orphans: [],
        });
        return true;
      },
      { timeoutMs: 40_000 },
    );
  }

  test("init, check and install write nothing to the cluster, and kubectl can apply the output of install", async () => {
    const mark = await auditMark();
    expect(
      await run(
        `init ${gitServer.url}/repository.git --token-env GIT_TOKEN -n ${workspace.namespace}`,
      ),
    ).toMatchObject({ code: 0 });
    await editConfig({ schedule: "* * * * * *", secrets: { window: "0s" } });
    const check = await run("check");
    expect(check).toMatchObject({ code: 0 });
    expect(check.stdout.match(/^\w+ +\w+/gm)).toEqual(
      ["cluster", "git", "push", "manifests", "permissions"].map((each) => `ok      ${each}`),
    );
    const { code, stdout, stderr } = await run("install --image registry.example/lockstep:1");
    expect(code).toBe(0);
    expect(stderr).toContain(
      'create secret generic lockstep-credentials --from-literal=GIT_TOKEN="$GIT_TOKEN"',
    );
    expect(stdout + stderr).not.toContain(TOKEN);
    const writes = await auditSince(mark, { user: workspace.user.name, isWrite: true });
    // Access reviews are POST requests, but they change nothing.
    expect(writes.filter(({ group }) => group !== "authorization.k8s.io")).toEqual([]);

    expect(await kubectl(["apply", "-f", "-"], { input: stdout })).toMatchObject({
      code: 0,
      stderr: "",
    });
    installedObjects = parseAllDocuments(stdout).map((each) => each.toJS());
    expect(installedObjects.filter(({ kind }) => kind === "Namespace")).toMatchObject([
      { metadata: { name: workspace.agentNamespace } },
    ]);
    for (const denied of [
      "get secrets -n default",
      `delete namespace/${workspace.namespace}`,
      `patch configmap/lockstep-agent.config -n ${workspace.agentNamespace}`,
    ]) {
      expect((await kubectl(["auth", "can-i", ...denied.split(" "), "--as", account])).stdout).toBe(
        "no\n",
      );
    }
  });

  test("as the generated service account, the agent syncs, restarts pods, prunes and downgrades", async () => {
    const pod = await preparePod();
    const mark = await auditMark();
    const agent = startLockstep(pod.args, pod);
    await waitUntilInSyncAt(expect.any(String));
    for (const manifest of [secret("db", {}), INGRESS, AUTOSCALER, ROLE, BINDING]) {
      expect(await admin().get(addressIn(workspace.namespace, manifest))).toMatchObject({
        kind: manifest.kind,
      });
    }
    const [ingressFile] = Object.keys(manifestFiles(INGRESS));
    await waitUntilInSyncAt(
      await workspace.commit({
        ...manifestFiles(secret("db", { password: "two" })),
        [ingressFile]: null,
      }),
    );
    await eventually("the pods restart", async () => {
      const { metadata } = await admin().get(addressIn(workspace.namespace, WEB));
      return metadata.annotations["deployment.kubernetes.io/revision"] === "2";
    });
    expect((await kubectl(["-n", workspace.namespace, "get", "ingress"])).stdout).toBe("");
    await waitUntilInSyncAt(await workspace.commit(manifestFiles(NEW_WEB)));
    await waitUntilInSyncAt(await workspace.commit(manifestFiles(WEB)));
    const { stacks } = await (await fetch(`${workspace.pageUrl}/status.json`)).json();
    // The only warning is about Git itself, which sets the replicas of an autoscaled Deployment.
    expect(stacks[0].lints.map(({ where }) => where)).toEqual(["deployment-web.yaml:1:1"]);
    expect(await lockstep(["check"], pod)).toMatchObject({ code: 0 });
    agent.signal("SIGTERM");
    expect((await agent.exited).stderr).not.toMatch(/"level":"(?:warn|error)"/);
    // Some denied lists are expected: the agent tries each list in all namespaces first, and
    // searches by label for its own objects and for other stacks.
    const denied = (await auditSince(mark, { user: account })).filter(
      ({ code, namespace, verb, uri }) =>
        code === 403 && !(verb === "list" && (namespace === "" || /part-of|applyset/.test(uri))),
    );
    expect(denied.map(summarizeEntry)).toEqual([]);
    await workspace.commit(manifestFiles(INGRESS));
  });

  test("the running agent takes a rotated token from the mounted Secret", async () => {
    const pod = await preparePod();
    const agent = startLockstep(pod.args, pod);
    onTestFinished(async () => {
      agent.signal("SIGTERM");
      await agent.exited;
      gitOptions.token = TOKEN;
    });
    await waitUntilInSyncAt(await workspace.commit({ "README.md": "before" }));
    gitOptions.token = `${TOKEN}-rotated`;
    await writeFile(join(pod.folder, "GIT_TOKEN"), gitOptions.token);
    const commit = await workspace.commit({ "README.md": "after" });
    await waitUntilInSyncAt(commit);
    const { stacks } = JSON.parse((await run("status --output json")).stdout);
    expect(stacks).toMatchObject([{ revision: commit, inSync: true }]);
  });

  test("the API server accepts the options for a platform, and install names an empty credential", async () => {
    const create = "create secret generic lockstep-credentials --from-literal=GIT_TOKEN=";
    await kubectl(["-n", workspace.agentNamespace, ...create.split(" ")]);
    const { stdout, stderr } = await run(
      "install --run-as-user none --pod-label a.example/use=true --service-account-annotation a.example/role=b=c --service-annotation port=1",
    );
    expect(stderr).toContain("The key GIT_TOKEN of the Secret lockstep-credentials is empty");
    const applied = await kubectl("apply --dry-run=server -o json -f -".split(" "), {
      input: stdout,
    });
    const byKind = Object.fromEntries(
      JSON.parse(applied.stdout).items.map((each) => [each.kind, each]),
    );
    expect(byKind).toMatchObject({
      ServiceAccount: { metadata: { annotations: { "a.example/role": "b=c" } } },
      Service: {
        metadata: { annotations: { port: "1" } },
        spec: { ipFamilyPolicy: "PreferDualStack" },
      },
      Deployment: { spec: { template: { metadata: { labels: { "a.example/use": "true" } } } } },
    });
    expect(Object.keys(byKind.Deployment.spec.template.spec.securityContext)).toEqual([
      "runAsNonRoot",
      "seccompProfile",
    ]);
  });

  test.each(suiteSize({ sample: [0], soak: [0, 1] }))(
    "`check` lists exactly the RBAC rules that were removed (every second rule, from index %i)",
    async (parity) => {
      const roles = installedObjects.filter(({ rules }) => rules !== undefined);
      /** Returns the rules that the test removes (`isRemoved`), or else those that it keeps. */
      function selectRules(role, isRemoved) {
        return role.rules.filter((_, index) => (index % 2 === parity) === isRemoved);
      }
      await apply(roles.map((role) => ({ ...role, rules: selectRules(role, false) })));
      const missing = roles
        .map((role) => ({
          namespace: role.metadata.namespace ?? "",
          rules: selectRules(role, true),
        }))
        .filter(({ rules }) => rules.length > 0);
      const { code, stdout } = await run("check -o json");
      expect(JSON.parse(stdout).checks.at(-1)).toMatchObject({ result: "failed", missing });
      expect(code).toBe(1);
      await apply(roles);
    },
  );

  test("check fails without the escalate verb, unless the account already has the rights that a Role in Git grants", async () => {
    const roles = installedObjects.filter(({ rules }) => rules !== undefined);
    async function checkWith(extraRules) {
      await apply(
        roles.map((role) => ({
          ...role,
          rules: [...role.rules.filter(({ verbs }) => !verbs.includes("escalate")), ...extraRules],
        })),
      );
      return JSON.parse((await run("check -o json")).stdout).checks.at(-1);
    }
    expect(await checkWith([])).toMatchObject({
      result: "failed",
      missing: [{ rules: [{ resourceNames: ["web"], verbs: ["escalate"] }] }],
    });
    expect(await checkWith(ROLE.rules)).toMatchObject({ result: "ok" });
    await apply(roles);
  });

  test("`check` verifies the permissions of a stack's own service account, but `install` never grants them", async () => {
    await editConfig({ serviceAccount: "default" }, "tenant.yaml");
    const { items } = JSON.parse((await run("install --config tenant.yaml -o json")).stdout);
    expect(
      items.filter(({ rules, metadata }) => rules && metadata.namespace === workspace.namespace),
    ).toMatchObject([
      {
        rules: [
          { resources: ["serviceaccounts"], resourceNames: ["default"], verbs: ["impersonate"] },
        ],
      },
    ]);
    await apply(items);
    const { code, stdout } = await run("check --config tenant.yaml");
    expect(code).toBe(1);
    expect(stdout).toContain(`ok      permissions: ${account} has all`);
    expect(stdout).toContain(`system:serviceaccount:${workspace.namespace}:default lacks`);
    expect(stdout).toContain(
      "resources: [secrets], verbs: [get, list, watch, create, patch, delete]",
    );
  });

  test("check reports a forge that rejects the token, and warns of a Git token that cannot push", async () => {
    gitServer.intercept = (request, response) => {
      if (request.url.includes("upload-pack")) return false;
      response.writeHead(request.url.includes("receive-pack") ? 403 : 401).end();
      return true;
    };
    const pullRequest = {
      forge: "gitea",
      api: `${gitServer.url}/api/v1`,
      repository: "team/shop",
      tokenEnv: "GIT_TOKEN",
    };
    await editConfig({ reports: { pullRequest } }, "forge.yaml");
    const { code, stdout } = await run("check --self --config forge.yaml -o json");
    expect(JSON.parse(stdout).checks.filter(({ result }) => result !== "ok")).toMatchObject([
      { check: "push", result: "warning" },
      { check: "forge", result: "failed", code: "unauthorized" },
    ]);
    expect(code).toBe(3);
  });
});
