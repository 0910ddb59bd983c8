import { expect, test } from "vitest";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import { type GiteaAgent, openGiteaAgent } from "../../support/cli/gitea-agent.ts";
import { useReleases } from "../../support/cli/releases.ts";
import { auditMark, auditSince } from "../../support/cluster/audit-log.ts";
import { describeReal } from "../../support/cluster/real-cluster.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { deployment } from "../../support/manifests/kube-manifests.ts";

/** The last release in which children shared the rollback and the errors of their parent. */
const RELEASE = "069eb07";
const mainOf = useReleases();

function app(name: string, tag: string) {
  const pod = { containers: [{ name, image: `${name}:${tag}` }] };
  return { [`${name}/app.json`]: JSON.stringify(deployment(name, { pod })) };
}

const CHART = {
  "db/Chart.yaml": "apiVersion: v2\nname: db\nversion: 1.0.0\n",
  "db/templates/app.yaml": Object.values(app("db", "{{ .Values.tag }}")).join(""),
};

function declareDb(tag: string) {
  const spec = { source: { path: "shop/db" }, helm: { values: { tag } } };
  return { "db.json": stackDocument("db", spec) };
}

const FILES = {
  ...CHART,
  ...declareDb("1.0.0"),
  ...app("api", "1.0.0"),
  ...app("web", "1.0.0"),
  "api.json": stackDocument("api", { source: { path: "shop/api" } }),
  "web.json": stackDocument("web", { source: { path: "shop/web" } }),
};

async function imagesOf(agent: GiteaAgent): Promise<string> {
  return agent.kubectl("get deployments -o", "jsonpath={..image}");
}

describeReal(`an upgrade from ${RELEASE}`, () => {
  const gitea = useGitea();
  const options = { files: FILES, stack: { children: { from: ["lockstep"] } } };

  test("keeps a parent's rollback and its pods, and then a sibling releases", async () => {
    const agent = await openGiteaAgent(gitea(), { ...options, main: mainOf(RELEASE) });
    await agent.commit({ ...app("api", "2.0.0"), ...declareDb("2.0.0") });
    expect(await agent.run("rollback", "shop")).toMatchObject({ code: 0 });
    const before = (await agent.statuses()).shop;
    await agent.stop();

    const upgrade = await auditMark();
    await agent.start();
    const after = await agent.until("the new agent shows the rollback", async () => {
      const { shop, web } = await agent.statuses();
      return web.inSync && shop.rollout === "complete" && shop.children.inSync === 1 && shop;
    });
    expect(after.rollback).toMatchObject(before.rollback);
    expect(Object.keys(after)).toEqual(expect.arrayContaining(Object.keys(before)));

    await agent.push(app("web", "2.0.0"));
    await agent.until("the parent's own rollback has ended", async () => {
      const { shop, web } = await agent.statuses();
      return shop.rollback === undefined && web.inSync && web.revision === shop.tip;
    });
    expect(await imagesOf(agent)).toBe("api:1.0.0 db:1.0.0 web:2.0.0");
    const writes = await auditSince(upgrade, { namespace: agent.namespace, isWrite: true });
    const changed = writes.filter(({ resource }) => resource === "pods").map(({ name }) => name);
    expect(changed.filter((name) => /^(?:api|db)-/.test(name))).toEqual([]);
  });

  test("deploys the commit of a child that waited behind an invalid parent", async () => {
    const agent = await openGiteaAgent(gitea(), { ...options, main: mainOf(RELEASE) });
    await agent.push({ "typo.yaml": "apiVersion: v1\nkind: ConfigMap\ndata: [" });
    await agent.push({ ...app("web", "2.0.0"), ...declareDb("2.0.0") });
    await agent.until("the child waits", async () => {
      const { web } = await agent.statuses();
      return web.refusals.some(({ code }) => code === "held-by-parent");
    });
    await agent.stop();

    await agent.start();
    await agent.until(
      "the commit is deployed",
      async () => (await imagesOf(agent)) === "api:1.0.0 db:2.0.0 web:2.0.0",
    );
    expect((await agent.statuses()).shop).toMatchObject({ inSync: false, problems: [{}] });
  });
});
