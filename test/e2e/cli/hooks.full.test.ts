import { afterAll, beforeAll, expect, test } from "vitest";
import { startLockstep } from "../../support/cli/run-lockstep.ts";
import { openWorkspace, type Workspace } from "../../support/cli/workspace.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { configMapManifest, manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { freePorts } from "../../support/real/free-ports.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { gitlabHeaders, sendWebhook } from "../../support/web/webhook-request.ts";

const SECRET = "a-secret-of-hooks";
const COLOURS = configMapManifest("colours", { sky: "blue" });

describeReal("webhooks in a running agent", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await openWorkspace();
    await workspace.commit(manifestFiles(COLOURS));
  });
  afterAll(async () => workspace.close());

  test("logs its listen address, counts webhooks, moves to a reconfigured port, and never logs the secret", async () => {
    const [firstPort = 0, secondPort = 0] = await freePorts(2);
    await workspace.configure({ agent: hooksAt(firstPort) });
    const agent = startLockstep(["run"], {
      folder: workspace.folder,
      env: { HOOK_SECRET: SECRET },
    });
    await eventually(
      "the agent is ready",
      async () => (await fetch(`${workspace.probesUrl}/readyz`)).ok,
    );
    expect(agent.output()).toContain(
      `listening for Git webhooks at http://127.0.0.1:${firstPort}/hooks/git`,
    );

    const headers = gitlabHeaders(SECRET);
    expect(await sendWebhook(firstPort, { body: "{}", headers })).toMatchObject({ status: 202 });
    const forged = await sendWebhook(firstPort, {
      body: "{}",
      headers: gitlabHeaders(`${SECRET}!`),
    });
    expect(forged.status).toBe(401);
    const metrics = await (await fetch(`${workspace.probesUrl}/metrics`)).text();
    // `rung`: the webhook triggered a fetch. `forged`: its secret was wrong.
    expect(metrics.split("\n").filter((line) => line.startsWith("lockstep_hooks_total"))).toEqual([
      'lockstep_hooks_total{outcome="rung"} 1',
      'lockstep_hooks_total{outcome="forged"} 1',
    ]);

    await workspace.configure({ agent: hooksAt(secondPort) });
    await eventually("the new port accepts webhooks", async () => {
      const response = await sendWebhook(secondPort, { body: "{}", headers });
      return response.status === 202;
    });
    await expect(sendWebhook(firstPort, { body: "{}", headers })).rejects.toThrow(/ECONNREFUSED/);

    agent.signal("SIGTERM");
    expect((await agent.exited).code).toBe(0);
    expect(agent.output()).toContain("its signature does not match the secret in agent.hooks");
    expect(agent.output()).not.toContain(SECRET);
  });
});

/** Webhook settings for a loopback port. */
function hooksAt(port: number): { hooks: { listen: string; secretEnv: string } } {
  return { hooks: { listen: `127.0.0.1:${port}`, secretEnv: "HOOK_SECRET" } };
}
