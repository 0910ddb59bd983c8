import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace } from "../../support/cli/workspace.ts";
import { describeReal, realCluster } from "../../support/cluster/real-cluster.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { kubectl } from "../../support/kubectl/kubectl.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";

const TOKEN = "git-t0ken-of-the-test";

function files(value: string): Record<string, string> {
  const ports = [{ name: "http", port: 80, targetPort: 8080 }];
  const service = { apiVersion: "v1", kind: "Service", metadata: { name: "web" }, spec: { ports } };
  const frozen = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "frozen" },
    immutable: true,
    data: { value },
  };
  return {
    "prod/service.json": JSON.stringify(service),
    "prod/frozen.json": JSON.stringify(frozen),
  };
}

describeReal("settings that match those of Flux and Argo CD", () => {
  test("a CEL health check, apply.force and an ignore rule for a field in a list work under the roles that install generates", async () => {
    const workspace = await openWorkspace();
    const { folder, namespace, agentNamespace } = workspace;
    const server = await startGitServer({ root: folder, token: TOKEN });
    onTestFinished(async () => {
      await server.close();
      await workspace.close();
    });
    await workspace.configure({
      source: { url: `${server.url}/repository.git`, path: "prod", tokenEnv: "GIT_TOKEN" },
      stack: {
        apply: { force: true },
        gates: { healthChecks: [{ kind: "Namespace", name: "default" }] },
        health: [{ kind: "Namespace", cel: { current: "status.phase == 'Active'" } }],
        ignore: [{ target: { kind: "Serv.*" }, pointer: "/spec/ports/0/targetPort" }],
      },
    });
    const env = { GIT_TOKEN: TOKEN, NODE_EXTRA_CA_CERTS: server.caFile };
    await workspace.commit(files("1"));
    const install = await lockstep(["install", "--image", "registry.example/lockstep:1"], {
      folder,
      env,
    });
    await kubectl(["apply", "-f", "-"], { input: install.stdout });
    const token = await kubectl(["-n", agentNamespace, "create", "token", "lockstep"]);
    const kubeconfig = join(folder, "agent.kubeconfig");
    await writeKubeconfig(kubeconfig, { ...realCluster(), token: token.stdout.trim() });
    const sync = ["sync", "--timeout", "30s", "--kubeconfig", kubeconfig];
    expect(await lockstep(sync, { folder, env })).toMatchObject({ code: 0 });

    const patch = JSON.stringify({ spec: { ports: [{ port: 80, targetPort: 9090 }] } });
    await kubectl(["-n", namespace, "patch", "service", "web", "-p", patch]);
    await workspace.commit(files("2"));
    expect(await lockstep(sync, { folder, env })).toMatchObject({ code: 0 });
    const fields = "jsonpath={.items[0].spec.ports[0].targetPort} {.items[1].data.value}";
    const live = await kubectl([
      "-n",
      namespace,
      "get",
      "service/web",
      "configmap/frozen",
      "-o",
      fields,
    ]);
    // The edit of the ignored port stays, and apply.force has recreated the immutable ConfigMap.
    expect(live.stdout).toBe("9090 2");
  }, 90_000);
});
