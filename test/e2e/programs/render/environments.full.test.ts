import { expect, test, vi } from "vitest";
import { runParent } from "../../../support/agent/child-stacks.ts";
import {
  childrenWithEnvironments,
  environmentTemplate,
  FakeEnvironmentForge,
  listedPull,
  pullRequestSet,
  SHOP_URL,
} from "../../../support/agent/environments.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { pathWith } from "../../../support/real/programs.ts";
import { fluxObject } from "../../../support/stack/flux-objects.ts";
import { openRenderStack } from "../../../support/stack/render-stack.ts";

/** Runs a set in memory, with the real Helm as its template engine. */
async function run(from: string, text: string, pulls) {
  const manager = runFakeManager();
  const forge = Object.assign(new FakeEnvironmentForge(), { pulls });
  const { renderers } = await openRenderStack({ variables: { PATH: pathWith("helm") } });
  manager.hooks.renderers = renderers;
  manager.hooks.portsOf = () => ({ openForge: () => forge });
  manager.cluster.namespaces.add("pr-all");
  manager.repository("shop").commit({ "app/a.yaml": configMapText("a, namespace: pr-all", "1") });
  const children = childrenWithEnvironments(from);
  const agent = await runParent({ "clusters/prod/set.yaml": text }, { children }, manager);
  return {
    ...agent,
    forge,
    dataOf: (id: string) => agent.cluster.objects.get(keyFrom(`ConfigMap/${id}`))?.data,
    until: async (check: () => void) =>
      vi.waitFor(async () => agent.clock.advance(500).then(check), {
        timeout: 20_000,
        interval: 20,
      }),
  };
}

function configMap(name: string, data) {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "pr-all" }, data };
}

test("a ResourceSet's provider gives each pull request its objects and Kustomizations", async () => {
  const provider = fluxObject("ResourceSetInputProvider", "pr-all/pulls", {
    type: "GiteaPullRequest",
    url: SHOP_URL,
    filter: { labels: ["preview"], excludeBranch: "^renovate/" },
    skip: { labels: ["pause"] },
    defaultValues: { size: "small" },
  });
  const name = "pr-all/app-<< inputs.id >>";
  const set = fluxObject("ResourceSet", "pr-all/shop", {
    inputsFrom: [{ kind: "ResourceSetInputProvider", name: "pulls" }],
    resources: [
      configMap("shared", { size: "<< inputs.size >>" }),
      configMap("about-<< inputs.id >>", {
        title: "<< inputs.title | quote >>",
        by: "<< inputs.author >>",
      }),
      fluxObject("GitRepository", name, {
        url: SHOP_URL,
        ref: { commit: "a<< inputs.sha | trunc 39 >>" },
      }),
      fluxObject("Kustomization", name, {
        path: "app",
        prune: true,
        serviceAccountName: "flux",
        sourceRef: { kind: "GitRepository", name: "app-<< inputs.id >>" },
      }),
    ],
  });
  const labels = ["preview"];
  const title = 'fix: "<< inputs.sha >>" {{ .Values }}';
  const others = [
    listedPull(2, { labels, author: "{a: b}" }),
    listedPull(3),
    listedPull(4, { labels, branch: "renovate/a" }),
  ];
  const text = [provider, set].map((each) => JSON.stringify(each)).join("\n---\n");
  const agent = await run("flux", text, [listedPull(1, { labels, title }), ...others]);
  await agent.until(() => expect(agent.dataOf("pr-all/about-1")).toEqual({ title, by: "ann" }));
  await agent.until(() => expect(agent.forge.statusOf(1)).toMatch(/^success .* pr-all-app-1$/));
  expect(agent.dataOf("pr-all/a")).toEqual({ x: "1" });
  expect(agent.configOf("pr-all-app-1").serviceAccount.name).toBe("deployer");
  expect(agent.dataOf("pr-all/shared")).toEqual({ size: "small" });
  expect(agent.forge.statusOf(2)).toContain("would be read as YAML");
  expect([...agent.forge.statuses.keys()].toSorted((a, b) => a - b)).toEqual([1, 2]);

  const headCommit = "f".repeat(40);
  agent.forge.pulls = [listedPull(1, { labels: [...labels, "pause"], headCommit })];
  await agent.until(() => expect(agent.forge.statusOf(1)).toContain("skip.labels has pause"));
  expect(agent.dataOf("pr-all/about-1")).toEqual({ title, by: "ann" });

  agent.forge.pulls = [];
  await agent.until(() => expect(agent.configOf("pr-all-shop-set-1")).toBeUndefined());
  expect(agent.dataOf("pr-all/a")).toBeUndefined();
  expect([agent.dataOf("pr-all/about-1"), agent.dataOf("pr-all/shared")]).toEqual([
    undefined,
    { size: "small" },
  ]);
}, 60_000);

test("a Go template reads labels, and its failure concerns only that pull request", async () => {
  const template = environmentTemplate({ path: "{{ index .labels 0 }}" });
  const text = pullRequestSet({ goTemplate: true, template })
    .replace("pr-{{number}}", "pr-all")
    .replaceAll(/\{\{(?=\w)/g, "{{.");
  const agent = await run("argocd", text, [listedPull(1), listedPull(2, { labels: ["app"] })]);
  await agent.until(() => expect(agent.forge.statusOf(2)).toBe("success in sync: shop-2"));
  expect(agent.forge.statusOf(1)).toContain("failure not deployed: the template");
}, 60_000);
