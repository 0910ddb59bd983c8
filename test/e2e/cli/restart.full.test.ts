import { expect, onTestFinished, test } from "vitest";
import { openInstalledAgent } from "../../support/cli/installed-agent.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { helmHook, hookJob } from "../../support/manifests/hook-manifests.ts";
import { deployment } from "../../support/manifests/kube-manifests.ts";

function web(tag: string): string {
  const pod = { containers: [{ name: "web", image: `web:${tag}` }] };
  return JSON.stringify(deployment("web", { pod }));
}

describeReal("a tenant's stack under the generated roles", () => {
  test("restarts a workload whose change a failed hook holds, and retries that hook", async () => {
    const agent = await openInstalledAgent({
      agent: { auth: {} },
      stack: { serviceAccount: "deployer", ownership: { strict: true } },
    });
    onTestFinished(async () => agent.close());
    const { folder, namespace, pageUrl } = agent.workspace;
    for (const [name, role] of Object.entries({ deployer: "admin", dev: "lockstep-operator" })) {
      await agent.kubectl("create", "serviceaccount", name);
      const options = [`--clusterrole=${role}`, `--serviceaccount=${namespace}:${name}`];
      await agent.kubectl("create", "rolebinding", name, "--field-manager=provisioner", ...options);
    }
    const first = await agent.workspace.commit({ "web.json": web("1.0.0") });
    await agent.install();
    await agent.restart();
    await agent.waitUntilInSync(first);
    const token = (await agent.kubectl("create", "token", "dev")).trim();
    const asTeam = { folder, env: { LOCKSTEP_SERVER: pageUrl, LOCKSTEP_TOKEN: token } };
    async function read(kind: string, path: string): Promise<string> {
      return agent.kubectl("get", kind, "-o", `jsonpath={.items[*].${path}}`);
    }
    async function untilHookFails(earlierUid = ""): Promise<string> {
      await agent.until("the hook fails", async () => {
        const isNew = !["", earlierUid].includes(await read("jobs", "metadata.uid"));
        return isNew && JSON.stringify(await agent.statusOf()).includes("lockstep retry shop");
      });
      return read("jobs", "metadata.uid");
    }

    const hook = hookJob("migrate", helmHook("pre-upgrade"), { tag: "fail-1" });
    await agent.workspace.commit({
      "web.json": web("1.1.0"),
      "migrate.json": JSON.stringify(hook),
    });
    const firstRun = await untilHookFails();
    const restarted = { code: 0, stdout: `shop: restarting Deployment.apps/${namespace}/web\n` };
    const retried = { code: 0, stdout: `shop: retrying Job.batch/${namespace}/migrate\n` };
    expect(await lockstep(["restart", "deploy/web"], asTeam)).toMatchObject(restarted);
    expect(await lockstep(["retry", "shop"], asTeam)).toMatchObject(retried);
    const secondRun = await untilHookFails(firstRun);
    expect(await agent.run("restart deploy/web")).toMatchObject(restarted);
    expect(await agent.run("retry shop")).toMatchObject(retried);
    await untilHookFails(secondRun);
    expect(await read("deployments", "spec..image")).toBe("web:1.0.0");
    const restartedAt = await read("deployments", "spec.template.metadata.annotations");
    expect(restartedAt).toContain("lockstep.dev/restarted-at");

    await agent.waitUntilInSync(await agent.workspace.commit({ "migrate.json": null }));
    expect(await read("deployments", "spec.template.metadata.annotations")).toBe(restartedAt);
    expect((await read("replicasets", "spec..image")).split(" ")).toHaveLength(4);
    const { actions = [], drift } = (await agent.statusOf()) ?? {};
    expect(drift).toEqual([]);
    expect(actions.map(({ verb }) => verb)).toEqual(["retry", "restart", "retry", "restart"]);
    expect(await lockstep(["retry", "shop"], asTeam)).toMatchObject({ code: 2 });
  });
});
