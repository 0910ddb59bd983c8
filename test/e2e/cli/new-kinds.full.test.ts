import { once } from "node:events";
import { createServer } from "node:http";
import { text as readText } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { openInstallation } from "../../support/cli/installation.ts";
import { startLockstep } from "../../support/cli/run-lockstep.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import {
  configMapManifest,
  manifestFiles,
  service,
} from "../../support/manifests/kube-manifests.ts";
import { secret, secretConsumer } from "../../support/plan/restart-fixture.ts";
import { eventually } from "../../support/runner/eventually.ts";

const SETTINGS = configMapManifest("settings", { a: "1" });
const ROLE = {
  apiVersion: "rbac.authorization.k8s.io/v1",
  kind: "Role",
  metadata: { name: "web" },
  rules: [{ apiGroups: [""], resources: ["endpoints"], verbs: ["get", "update"] }],
};

describeReal("a commit with a new kind", () => {
  test("--rbac namespaces covers a new namespaced kind, but not the agent's namespace, and stays until --rbac derived revokes it", async () => {
    const { workspace, run, runAsAgent, install, isAgentAllowed } = await openInstallation();
    const { agentNamespace, namespace } = workspace;
    await workspace.commit(manifestFiles(SETTINGS));
    await install("--rbac namespaces");
    const group = `${namespace}.example`;
    const crd = {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `boats.${group}` },
      spec: {
        group,
        scope: "Namespaced",
        names: { kind: "Boat", plural: "boats" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
          },
        ],
      },
    };
    await kubectl(["apply", "-f", "-"], { input: JSON.stringify(crd) });
    onTestFinished(async () => void (await kubectl(["delete", "crd", crd.metadata.name])));
    await kubectl(["wait", "--for=condition=Established", `crd/${crd.metadata.name}`]);
    const annotations = { "argocd.argoproj.io/ignore-healthcheck": "true" };
    const boat = { apiVersion: `${group}/v1`, kind: "Boat", metadata: { name: "b", annotations } };
    const workload = [secretConsumer("web", "db"), secret("db", { password: "one" })];
    await workspace.commit(manifestFiles(service("a"), ROLE, boat, ...workload));
    expect(await runAsAgent("sync")).toMatchObject({ code: 0 });
    expect(JSON.parse((await run("status -o json")).stdout).stacks[0].lints).toEqual([]);
    const { stdout } = await run("check");
    expect(stdout).toContain(`rights for any kind in ${namespace}\n`);
    expect(stdout).not.toMatch(/^(?:warning|failed|open)/m);
    for (const denied of [
      `get secret/lockstep-credentials -n ${agentNamespace}`,
      `patch configmap/lockstep-agent.config -n ${agentNamespace}`,
      `create pods -n ${agentNamespace}`,
      `escalate roles -n ${namespace}`,
      `impersonate serviceaccounts -n ${namespace}`,
      "get secrets -n default",
    ]) {
      expect({ [denied]: await isAgentAllowed(denied) }).toEqual({ [denied]: false });
    }

    expect((await install()).stderr).toMatch(/Kept from .* --rbac namespaces/);
    await install("--rbac derived");
    await eventually(
      "the rights are revoked",
      async () => !(await isAgentAllowed(`create ingresses -n ${namespace}`)),
    );
    expect((await install()).stderr).not.toContain("--rbac");
  });

  test("under derived roles there is no warning, and a new kind or Namespace is notified at once", async () => {
    const { workspace, source, env, agentKubeconfig, run, install } = await openInstallation();
    const messages: string[] = [];
    const receiver = createServer((request, response) => {
      void readText(request).then((body) => response.end(String(messages.push(body))));
    }).listen(0, "127.0.0.1");
    await once(receiver, "listening");
    onTestFinished(() => void receiver.close());
    const notifications = [{ type: "slack", url: `http://127.0.0.1:${receiver.address().port}` }];
    await workspace.configure({ source, stack: { notifications, schedule: "* * * * * *" } });
    const workload = [secretConsumer("web", "db"), secret("db", { password: "one" })];
    await workspace.commit(manifestFiles(SETTINGS, service("web"), ROLE, ...workload));
    await install();
    const { folder } = workspace;
    const agent = startLockstep(["run", "--kubeconfig", agentKubeconfig], { folder, env });
    onTestFinished(async () => {
      agent.signal("SIGTERM");
      await agent.exited;
    });
    async function nextMessage(): Promise<string> {
      await eventually("a message arrives", () => messages.length > 0, { timeoutMs: 20_000 });
      return messages.shift();
    }
    expect(await nextMessage()).toContain("rolled out");
    expect(JSON.parse((await run("status -o json")).stdout).stacks[0].lints).toEqual([]);
    expect((await run("check")).stdout).not.toMatch(/^(?:warning|failed|open)/m);

    const name = `${workspace.namespace}-new`;
    const added = [
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { name } },
      { apiVersion: "v1", kind: "Namespace", metadata: { name } },
    ];
    for (const files of added.map((each) => manifestFiles(each))) {
      await workspace.commit(files);
      expect(await nextMessage()).toMatch(/cannot deploy.*may not.*Next: run lockstep install/);
      await workspace.commit(Object.fromEntries(Object.keys(files).map((file) => [file, null])));
      expect(await nextMessage()).toContain("recovered");
    }
  });
});
