import { expect, test } from "vitest";
import { type GiteaAgent, openGiteaAgent } from "../../support/cli/gitea-agent.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { argoHook, hookJob } from "../../support/manifests/hook-manifests.ts";
import { deployment } from "../../support/manifests/kube-manifests.ts";

/** The last release in which any commit ended a rollback, and any hook prevented one. */
const RELEASE = "069eb07";
const mainOf = useReleases();

const stack = { onFailure: { rollback: true, after: "1s" } };

function app(name: string, tag: string) {
  const pod = { containers: [{ name, image: `${name}:${tag}` }] };
  return { [`${name}.json`]: JSON.stringify(deployment(name, { pod })) };
}

async function imagesOf(agent: GiteaAgent): Promise<string> {
  return agent.kubectl("get deployments -o", "jsonpath={..image}");
}

async function untilStatus(agent: GiteaAgent, what: string, check: (status) => unknown) {
  return agent.until(what, async () => {
    const { shop } = await agent.statuses();
    return Boolean(check(shop)) && shop;
  });
}

describeReal(`an upgrade from ${RELEASE}`, () => {
  const gitea = useGitea();

  test("ends no rollback, which then waits for a fix of its cause", async () => {
    const files = { ...app("mill", "1.0.0"), ...app("oven", "1.0.0") };
    const agent = await openGiteaAgent(gitea(), { files, stack, main: mainOf(RELEASE) });
    await agent.push(app("mill", "broken-2"));
    const before = await untilStatus(
      agent,
      "it is rolled back",
      ({ rollback, revision, rollout }) => rollback?.to === revision && rollout === "complete",
    );
    await agent.stop();

    await agent.start();
    const bump = await agent.push(app("oven", "2.0.0"));
    const after = await untilStatus(
      agent,
      "the bump waits",
      ({ rollback, tip }) => tip === bump && rollback?.awaitedFix,
    );
    expect(after.rollback).toMatchObject(before.rollback);
    expect(await imagesOf(agent)).toBe("mill:1.0.0 oven:1.0.0");
    await agent.commit(app("mill", "2.0.1"));
    expect(await imagesOf(agent)).toBe("mill:2.0.1 oven:2.0.0");
  });

  test("starts no rollback that a hook prevented, although it would prevent none now", async () => {
    const metadata = { annotations: { "test.lockstep.dev/completes-after": "1s" } };
    const pod = { restartPolicy: "Never", containers: [{ name: "main", image: "tools:1.0.0" }] };
    const spec = { template: { metadata, spec: pod } };
    const job = JSON.stringify(hookJob("certificates", argoHook("PreSync"), { spec }));
    const files = { ...app("mill", "1.0.0"), "hook.json": job };
    const agent = await openGiteaAgent(gitea(), { files, stack, main: mainOf(RELEASE) });
    await agent.push(app("mill", "broken-2"));
    await untilStatus(agent, "the hook stops it", ({ onFailure }) => onFailure?.noRollback);
    await agent.stop();

    await agent.start();
    const later = await agent.push({ "README.md": "Shop" });
    const after = await untilStatus(
      agent,
      "the new agent has judged it",
      ({ onFailure, revision }) => revision === later && onFailure?.noRollback,
    );
    expect(after.rollback).toBeUndefined();
    expect(await imagesOf(agent)).toBe("mill:broken-2");

    await agent.commit(app("mill", "2.0.1"));
    await agent.push(app("mill", "broken-3"));
    await untilStatus(agent, "the next bad release goes back", ({ rollback }) => rollback);
  });
});
