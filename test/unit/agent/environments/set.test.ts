import { describe, expect, test } from "vitest";
import { findRequiredStacks } from "../../../../src/agent/publish/promotion/required-stacks.ts";
import { StackSet } from "../../../../src/core/config/stack-set.ts";
import { ForgeError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { git, list, matrix, templateFor } from "../../../support/agent/application-sets.ts";
import { application } from "../../../support/agent/argocd-parent.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import {
  childrenWithEnvironments,
  environmentTemplate,
  FakeEnvironmentForge,
  listedPull,
  pullRequest,
  pullRequestSet,
  SHOP_URL,
} from "../../../support/agent/environments.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runPreviewedParent } from "../../../support/agent/previewed-parent.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const SET_FILE = "clusters/prod/set.yaml";
const OUTAGE = new ForgeError("unreachable", "the forge is down");
const SHOP = { "1/a.yaml": configMapText("a", "1"), "2/a.yaml": configMapText("a", "2") };

/** Pull requests 1 and 2 are open, unless `pulls` says otherwise. */
async function run({ spec = {}, shop = {}, limits = {}, settings = {}, files = {}, pulls } = {}) {
  const manager = runFakeManager();
  const forge = new FakeEnvironmentForge();
  forge.pulls = pulls ?? [listedPull(1), listedPull(2)];
  manager.hooks.portsOf = () => ({ openForge: () => forge });
  for (const number of [1, 2, 3]) manager.cluster.namespaces.add(`pr-${number}`);
  manager.repository("shop").commit({ ...SHOP, ...shop });
  const agent = await runParent(
    { [SET_FILE]: pullRequestSet(spec), ...files },
    { children: childrenWithEnvironments("argocd", limits), ...settings },
    manager,
  );
  await agent.clock.advance(10_000);
  return {
    ...agent,
    forge,
    valueIn: (number) => agent.cluster.objects.get(keyFrom(`ConfigMap/pr-${number}/a`))?.data.x,
    async list(...listed) {
      forge.pulls = listed;
      await agent.clock.advance(20_000);
    },
  };
}

test("opening, updating and closing a pull request deploys, updates and prunes it alone", async () => {
  const agent = await run({ pulls: [] });
  await agent.list(listedPull(1), listedPull(2));
  expect([agent.valueIn(1), agent.valueIn(2)]).toEqual(["1", "2"]);
  expect(agent.forge.statusOf(1)).toBe("success in sync: shop-1");
  expect(agent.statusOf("apps-set").children.environments).toMatchObject({ total: 2, inSync: 2 });

  agent.events.length = 0;
  const files = { ...SHOP, "1/a.yaml": configMapText("a", "new") };
  const { tip } = agent.repository("shop");
  const headCommit = agent.repository("shop").commit(files);
  await agent.list(listedPull(1, { headCommit }), listedPull(2));
  expect([agent.valueIn(1), headCommit === tip]).toEqual(["new", false]);
  expect(agent.events.filter((each) => each.startsWith("start"))).toEqual(["start shop-1"]);

  await agent.list(listedPull(2));
  expect([agent.valueIn(1), agent.valueIn(2)]).toEqual([undefined, "2"]);
  expect(agent.forge.statusOf(1)).toMatch(/^success the environment ends/);
  expect(agent.forge.statusOf(2)).toBe("success in sync: shop-2");
  await agent.list();
  expect(agent.valueIn(2)).toBeUndefined();
  expect(agent.has("ConfigMap/agents/lockstep-shop-2")).toBe(false);
  expect(agent.statusOf("prod").inSync).toBe(true);
});

test("a failure ends as a neutral status, which is tried again if the forge refuses it", async () => {
  const shop = { "1/b.yaml": configMapText("b, namespace: shop", "1") };
  const agent = await run({ shop, pulls: [listedPull(1)] });
  const { ensureStatus } = agent.forge;
  agent.forge.ensureStatus = async () => {
    agent.forge.ensureStatus = ensureStatus;
    return Promise.reject(OUTAGE);
  };
  await agent.list();
  expect(agent.forge.statusOf(1)).toMatch(/^neutral failure shop-1: /);
});

test("on GitLab, a new leader ends the job of a merge request that is no longer selected", async () => {
  const gitlab = { api: "https://git.example/", project: "team/shop", labels: ["preview"] };
  const agent = await run({
    spec: { generators: [{ pullRequest: { gitlab } }] },
    limits: { forge: "gitlab" },
    pulls: [listedPull(1, { labels: ["preview"] })],
  });
  await agent.uninstall();
  agent.forge.pulls = [listedPull(1)];
  await agent.restart();
  await agent.clock.advance(10_000);
  expect(agent.forge.statusOf(1)).toMatch(/^neutral pending the environment ends/);
});

test("commitStatus: false posts nothing", async () => {
  const agent = await run({ limits: { commitStatus: false }, pulls: [listedPull(1)] });
  expect([agent.valueIn(1), agent.forge.statuses.size]).toEqual(["1", 0]);
});

test("removing the set removes its environments", async () => {
  const agent = await run({ files: { "clusters/prod/own.yaml": configMapText("own", "1") } });
  await agent.push({ [SET_FILE]: null });
  await agent.clock.advance(20_000);
  expect([agent.valueIn(1), agent.has("ConfigMap/agents/lockstep-apps-set")]).toEqual([
    undefined,
    false,
  ]);
});

test("the preview of a commit says nothing about environments", async () => {
  const manager = runFakeManager();
  const forge = Object.assign(new FakeEnvironmentForge(), { pulls: [listedPull(1)] });
  manager.hooks.portsOf = () => ({ openForge: () => forge });
  manager.cluster.namespaces.add("pr-1");
  manager.repository("shop").commit(SHOP);
  const settings = { children: childrenWithEnvironments("argocd") };
  const agent = await runPreviewedParent(
    { [SET_FILE]: pullRequestSet() },
    {},
    { manager, settings },
  );
  const comment = await agent.preview({ "clusters/prod/a.yaml": configMapText("new-one", "1") });
  expect([agent.configOf("shop-1")?.name, /new-one/.test(comment)]).toEqual(["shop-1", true]);
  expect(comment).not.toContain("shop-1");
});

describe("a failed listing", () => {
  test.each([false, true])(
    "removes nothing, also after a restart (without Git: %s)",
    async (isGitDown) => {
      const agent = await run();
      agent.forge.error = OUTAGE;
      await agent.list(listedPull(2));
      await agent.uninstall();
      if (isGitDown) agent.repository("prod").error = new SourceError("unreachable", "down");
      await agent.install({ prod: agent.prod });
      await agent.clock.advance(120_000);
      expect([agent.valueIn(1), agent.valueIn(2)]).toEqual(["1", "2"]);
      expect(agent.statusOf("prod").inSync).toBe(!isGitDown);
      expect(agent.statusOf("apps-set").children.warnings[0].what).toContain("cannot be listed");

      agent.forge.error = undefined;
      agent.repository("prod").error = undefined;
      for (const poll of agent.schedules) poll();
      await agent.clock.advance(30_000);
      expect([agent.valueIn(1), agent.valueIn(2)]).toEqual([undefined, "2"]);
    },
  );

  test.each([OUTAGE, undefined])(
    "or an old one does not remove what another replica has started (%#)",
    async (error) => {
      const agent = await run({ pulls: [listedPull(1)], limits: { every: "1h" } });
      agent.forge.pulls.push(listedPull(2));
      agent.forge.error = error;
      await agent.uninstall();
      await agent.clock.advance(20_000);
      const other = runFakeManager(agent.world);
      const reachable = Object.assign(new FakeEnvironmentForge(), { pulls: agent.forge.pulls });
      other.hooks.portsOf = () => ({ openForge: () => reachable });
      await other.install({ prod: agent.prod });
      await agent.clock.advance(30_000);
      expect(agent.valueIn(2)).toBe("2");
      await other.stop();
      agent.declare({ prod: agent.prod });
      await agent.clock.advance(60_000);
      expect(agent.heldLeases).toContain("lockstep-prod");
      expect([agent.valueIn(2), agent.deletes().filter((id) => id.includes("pr-"))]).toEqual([
        "2",
        [],
      ]);
    },
  );
});

describe("an environment", () => {
  test("has the administrator's account, and none of the parent's keys and variables", async () => {
    const substitute = { vars: { A: "a" } };
    const settings = { decryption: {}, substitute, onFailure: { rollback: true } };
    const nested = application(
      "inner",
      {
        source: { repoURL: SHOP_URL, targetRevision: "topic-1", path: "2" },
        destination: { name: "in-cluster", namespace: "pr-3" },
      },
      { finalizers: ["resources-finalizer.argocd.argoproj.io"] },
    );
    const agent = await run({ settings, shop: { "1/inner.yaml": nested } });
    expect(agent.configOf("apps-set").decryption).toBeDefined();
    for (const name of ["shop-1", "inner"]) {
      const { decryption, serviceAccount, substitute: variables } = agent.configOf(name);
      expect([decryption, variables]).toEqual([undefined, undefined]);
      expect(serviceAccount).toEqual({ namespace: "previews", name: "deployer" });
    }
    expect(agent.valueIn(3)).toBe("2");
    await agent.list(listedPull(2));
    expect([agent.valueIn(1), agent.valueIn(3)]).toEqual([undefined, undefined]);
  });

  test.each([
    [configMapText("b, namespace: shop", "1"), "not in children.pullRequests.namespaces"],
    ["{apiVersion: v1, kind: Namespace, metadata: {name: shop}}", "not in children.pullRequests"],
    [
      "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: x}}",
      "is not allowed",
    ],
    ["apiVersion: v1\nkind: ConfigMap\nmetadata: {", "1/b.yaml"],
  ])(
    "that is invalid (%#) fails, and holds no sibling, prune or promotion",
    async (text, reason) => {
      const files = {
        "clusters/prod/a.yaml": configMapText("a", "1"),
        "clusters/prod/b.yaml": configMapText("b", "1"),
      };
      const agent = await run({ shop: { "1/b.yaml": text }, files });
      expect(agent.forge.statusOf(1)).toMatch(/^failure shop-1: /);
      expect(JSON.stringify(agent.statusOf("shop-1").problems)).toContain(reason);
      expect([agent.valueIn(1), agent.valueIn(2)]).toEqual([undefined, "2"]);
      await agent.push({ "clusters/prod/b.yaml": null });
      await agent.list(listedPull(1));
      expect([agent.has("ConfigMap/shop/b"), agent.valueIn(2)]).toEqual([false, undefined]);
      expect(agent.statusOf("prod").inSync).toBe(true);
      const promote = { branch: "next", afterMs: 0, clusters: [] };
      const [root, ...children] = agent.registry.children.tree.stacks;
      const promoting = { ...root, promote };
      const required = findRequiredStacks(new StackSet([promoting, ...children]), promoting);
      expect(required.map(({ name }) => name)).toEqual(["prod", "apps-set"]);
    },
  );

  test("may follow no other repository than its pull request's", async () => {
    const template = environmentTemplate({ repoURL: "https://git.example/team/secrets" });
    const agent = await run({ spec: { template } });
    expect(agent.statusOf("shop-1").problems[0].what).toContain("names another repository");
  });

  test("may read its parameters from the pull request's commit", async () => {
    const files = git({
      repoURL: SHOP_URL,
      revision: "{{head_sha}}",
      files: [{ path: "{{number}}.json" }],
    });
    const shop = { "1.json": '{"folder": "2"}', "2.json": "{" };
    const spec = {
      generators: [matrix(pullRequest(), files)],
      template: environmentTemplate({ path: "{{folder}}" }),
    };
    const agent = await run({ spec, shop, pulls: [] });
    const headCommit = agent.repository("shop").tip;
    await agent.list(listedPull(1, { headCommit }), listedPull(2, { headCommit }), listedPull(3));
    expect(agent.valueIn(1)).toBe("2");
    expect(agent.forge.statusOf(2)).toContain("failure not deployed: 2.json is invalid");
    expect(agent.forge.statusOf(3)).toContain("is lost");
  });
});

describe("no environment is made", () => {
  test("for Lockstep's own branches, or over the limit, which displaces no other", async () => {
    const pulls = [listedPull(2), listedPull(3, { branch: "lockstep/demo/prod-adopt" })];
    const agent = await run({ pulls, limits: { limit: 1 } });
    await agent.list(listedPull(1), ...pulls);
    expect(["shop-1", "shop-2", "shop-3"].filter(agent.configOf)).toEqual(["shop-2"]);
    expect(agent.forge.statusOf(1)).toBe(
      "neutral pending not deployed: children.pullRequests.limit allows only 1",
    );
    await agent.list(listedPull(1));
    expect([agent.valueIn(1), agent.valueIn(2)]).toEqual(["1", undefined]);
  });

  test("for a fork, which is told so unless it has the commit of an environment", async () => {
    const { headCommit } = listedPull(1);
    const forks = [listedPull(2, { isFork: true }), listedPull(3, { isFork: true, headCommit })];
    const agent = await run({ pulls: [listedPull(1), ...forks] });
    expect(["shop-1", "shop-2", "shop-3"].filter(agent.configOf)).toEqual(["shop-1"]);
    expect([2, 3].map((number) => agent.forge.statusOf(number))).toEqual([
      "neutral pending not deployed: a pull request from a fork gets no environment",
      undefined,
    ]);
  });

  test("under the name of another stack", async () => {
    const template = { ...environmentTemplate(), metadata: { name: "{{branch}}" } };
    const generators = [
      pullRequest(),
      {
        list: {
          elements: [{ branch: "web" }],
          template: templateFor("web", "web", {
            source: {
              repoURL: "https://git.example/team/prod",
              targetRevision: "HEAD",
              path: "web",
            },
          }),
        },
      },
    ];
    const pulls = ["web", "prod", "Bad_Name", "same", "same"].map((branch, index) =>
      listedPull(index + 1, { branch }),
    );
    const agent = await run({
      spec: { generators, template },
      pulls,
      files: { "web/a.yaml": configMapText("web", "1") },
    });
    expect([1, 2, 3, 5].map((number) => agent.forge.statusOf(number))).toEqual([
      "failure not deployed: the set has stack web without it too",
      "failure not deployed: the name prod is used by another stack",
      expect.stringContaining("the invalid name"),
      "failure not deployed: an older pull request has the name same",
    ]);
    expect([agent.has("ConfigMap/shop/web"), agent.statusOf("prod").inSync]).toEqual([true, true]);
  });

  test.each([
    [{ settings: { children: { from: ["argocd"] } } }, "which is not enabled"],
    [
      { spec: { generators: [pullRequest({}, { api: "https://other.example" })] } },
      "another forge",
    ],
    [{ spec: { generators: [pullRequest({}, { repo: "secrets" })] } }, "may not list"],
    [{ spec: { generators: [{ pullRequest: { bitbucket: { repo: "a" } } }] } }, "is not supported"],
  ])("with %j", async (options, reason) => {
    const agent = await run(options);
    expect(JSON.stringify(agent.statusOf("apps-set"))).toContain(reason);
    expect([agent.configOf("shop-1"), agent.forge.statuses.size]).toEqual([undefined, 0]);
  });
});

describe("a title", () => {
  test("stays text", async () => {
    const title = "fix: {{number}} and {{a}} #1";
    const generators = [matrix(pullRequest({ values: { title: "{{title}}" } }), list({ a: "A" }))];
    const template = environmentTemplate({ helm: { values: '{ title: "{{values.title}}" }' } });
    const agent = await run({ spec: { generators, template }, pulls: [listedPull(1, { title })] });
    expect(agent.configOf("shop-1").helm.values).toEqual({ title });
  });

  const title = 'a", image: "other';

  test("that would add a Helm value is refused", async () => {
    const template = environmentTemplate({ helm: { values: '{ title: "{{title}}" }' } });
    const agent = await run({ spec: { template }, pulls: [listedPull(1, { title })] });
    expect(agent.forge.statusOf(1)).toContain("would be read as YAML");
    expect(agent.configOf("shop-1")).toBeUndefined();
  });

  test("that is refused leaves a running environment as it is", async () => {
    const templatePatch = 'metadata: { annotations: { title: "{{title}}" } }';
    const agent = await run({ spec: { templatePatch }, pulls: [listedPull(1)] });
    await agent.list(listedPull(1, { title }));
    expect(agent.forge.statusOf(1)).toContain("would be read as YAML");
    expect(agent.valueIn(1)).toBe("1");
  });
});
