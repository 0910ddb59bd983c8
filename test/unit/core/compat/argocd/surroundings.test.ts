import { once } from "node:events";
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  applicationSet,
  list,
  merge,
  templateFor,
} from "../../../../support/agent/application-sets.ts";
import {
  application,
  argoObject,
  REPOSITORY,
  runArgoParent,
} from "../../../../support/agent/argocd-parent.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { stopEarlierVersion, sync } from "../../../../support/agent/upgrades.ts";

const LOCAL = "https://kubernetes.default.svc";
const EAST = "https://east.example:6443";
const OPEN_PROJECT = {
  sourceRepos: ["*"],
  sourceNamespaces: ["*"],
  destinations: [{ server: "*", namespace: "*" }],
  clusterResourceWhitelist: [{ group: "*", kind: "*" }],
};

function secret(
  type: string,
  stringData: JsonObject,
  metadata: JsonObject = {},
  labels = {},
): string {
  const allLabels = { "argocd.argoproj.io/secret-type": type, ...labels };
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: type, namespace: "argocd", labels: allLabels, ...metadata },
    stringData,
  });
}

function settings(data: JsonObject, namespace = "argocd"): string {
  const metadata = {
    name: "argocd-cm",
    namespace,
    labels: { "app.kubernetes.io/part-of": "argocd" },
  };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data });
}

interface World {
  /** The objects in the cluster. */
  readonly live?: readonly string[];
  /** The `cluster` section of the configuration. */
  readonly cluster?: JsonObject;
  readonly stack?: JsonObject;
  readonly unlistable?: string;
  readonly files?: Record<string, string>;
}

/** Runs a parent with these objects. The folders `web`, `small` and `large` each have a ConfigMap. */
async function run(objects: readonly string[], world: World = {}, manager = runFakeManager()) {
  manager.hooks.cluster = world.cluster ?? {};
  manager.cluster.namespaces.add("argocd").add("other");
  for (const text of world.live ?? []) manager.cluster.put(JSON.parse(text));
  if (world.unlistable) manager.cluster.unlistableKinds.add(world.unlistable);
  const files = Object.fromEntries([
    ...objects.map((text, index) => [`clusters/prod/${index}.yaml`, text]),
    ...["web", "small", "large"].map((name) => [`${name}/a.yaml`, configMapText(name, "1")]),
  ]);
  const agent = await runArgoParent({ ...files, ...world.files }, world.stack, manager);
  return {
    ...agent,
    childrenOf: (name: string) =>
      agent.registry.children.tree.children.get(name)?.stacks.map((each) => each.name),
    async configure(cluster: JsonObject): Promise<void> {
      agent.hooks.cluster = cluster;
      await agent.install({ prod: agent.prod });
    },
  };
}

/** Yields `web-<name>`, from `large` in the cluster `listed`, and from `small` elsewhere. */
function sizedSet(listed = "east", clusters: JsonObject = {}): string {
  const generator = merge(
    ["name"],
    { clusters: { values: { size: "small" }, ...clusters } },
    list({ name: listed, "values.size": "large" }),
  );
  const destination = { server: "{{server}}", namespace: "shop" };
  const template = templateFor("web-{{name}}", "{{values.size}}", { destination });
  return applicationSet({ generators: [generator], template });
}

const EAST_SECRET = secret("cluster", { name: "east", server: LOCAL }, {}, { env: "prod" });

describe("the cluster's name", () => {
  test.each<[string, string[], World, string]>([
    ["a Secret in Git", [EAST_SECRET], {}, "web-east"],
    ["a Secret in the cluster", [], { live: [EAST_SECRET] }, "web-east"],
    [
      "Git before the cluster",
      [secret("cluster", { name: "west", server: LOCAL })],
      { live: [EAST_SECRET] },
      "web-west",
    ],
    [
      "the configuration before Git",
      [EAST_SECRET],
      { cluster: { argocd: { name: "west" } } },
      "web-west",
    ],
    [
      "the Secret of a configured address",
      [secret("cluster", { name: "east", server: EAST })],
      { cluster: { argocd: { servers: [`${EAST}/`] } } },
      "web-east",
    ],
    ["cluster.name, if the set lists it", [], { cluster: { name: "east" } }, "web-east"],
    [
      "no Secret of another cluster",
      [secret("cluster", { name: "east", server: EAST })],
      {},
      "web-in-cluster",
    ],
    [
      "no Secret in another namespace",
      [secret("cluster", { name: "east", server: LOCAL }, { namespace: "other" })],
      {},
      "web-in-cluster",
    ],
  ])("comes from %s", async (_, objects, world, child) => {
    const agent = await run([sizedSet(), ...objects], world);
    expect(agent.childrenOf("apps-set")).toEqual([child]);
    expect(agent.values()).toEqual(child === "web-east" ? { large: "1" } : { small: "1" });
    const warns = child !== "web-east" || world.cluster?.["name"] !== undefined;
    expect(agent.statusText("apps-set").includes("cluster.argocd.name")).toBe(warns);
  });

  test("and labels of a Secret in a slow sibling are known before the first child starts", async () => {
    const manager = runFakeManager();
    const start = new EventTarget();
    manager.hooks.onOpen = async (name) => void (name === "argo" && (await once(start, "go")));
    const agent = await run(
      [sizedSet(), application("argo")],
      { files: { "argo/a.yaml": EAST_SECRET } },
      manager,
    );
    start.dispatchEvent(new Event("go"));
    await agent.clock.advance(20_000);
    expect(agent.childrenOf("apps-set")).toEqual(["web-east"]);
    await agent.push({
      "clusters/prod/0.yaml": sizedSet("east", { selector: { matchLabels: { env: "prod" } } }),
    });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("that would change running children holds the set, also after a restart, until it is confirmed", async () => {
    const agent = await run([sizedSet()]);
    await agent.push({ "clusters/prod/secret.yaml": EAST_SECRET });
    await agent.restart();
    expect(agent.childrenOf("apps-set")).toEqual(["web-in-cluster"]);
    expect(agent.problemsOf("web-in-cluster")).toEqual([
      expect.stringContaining("may change for the cluster east"),
    ]);
    await agent.configure({ argocd: { name: "in-cluster" } });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
    expect(agent.values()).toEqual({ small: "1" });
    await agent.configure({ argocd: { name: "east" } });
    await agent.clock.advance(30_000);
    expect(agent.values()).toEqual({ large: "1" });
  });

  test("that is lost holds the set", async () => {
    const agent = await run([sizedSet()], { live: [EAST_SECRET] });
    agent.cluster.remove("Secret/argocd/cluster");
    await agent.clock.advance(30_000);
    expect(agent.childrenOf("apps-set")).toEqual(["web-east"]);
    expect(agent.statusOf("prod")?.inSync).toBe(false);
  });

  test("that changes no running child holds nothing", async () => {
    const set = applicationSet({
      generators: [{ clusters: {} }],
      template: templateFor("web", "web"),
    });
    const agent = await run([set]);
    await agent.push({
      "clusters/prod/secret.yaml": EAST_SECRET,
      "web/a.yaml": configMapText("web", "2"),
    });
    expect(agent.values()).toEqual({ web: "2" });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });
});

test("what an upgraded agent first selects by a cluster Secret waits for a sync", async () => {
  const forEast = application("web", { destination: { name: "east", namespace: "shop" } });
  const agent = await run([
    forEast,
    sizedSet("east", { selector: { matchLabels: { env: "prod" } } }),
  ]);
  await stopEarlierVersion(agent);
  agent.cluster.put(JSON.parse(EAST_SECRET));
  await agent.restart();
  await agent.restart();
  expect(agent.values()).toEqual({});
  await sync(agent, "prod");
  expect(agent.values()).toEqual({ web: "1", large: "1" });
});

describe("a destination", () => {
  const EAST_WEB = application("web", { destination: { server: EAST, namespace: "shop" } });

  test("with a configured address is this cluster, like in-cluster", async () => {
    const agent = await run([EAST_WEB, application("small")], {
      cluster: { argocd: { servers: [EAST] } },
    });
    expect(agent.values()).toEqual({ web: "1", small: "1" });
  });

  test("in-cluster is the hub, of which only an app of apps is read", async () => {
    const destination = { server: LOCAL, namespace: "argocd" };
    const agent = await run([application("apps", { destination }), application("small")], {
      cluster: { argocd: { name: "east", servers: [EAST] } },
      files: { "apps/web.yaml": EAST_WEB, "apps/hub.yaml": configMapText("hub", "1") },
    });
    expect(agent.values()).toEqual({ web: "1" });
    expect(agent.has("ConfigMap/argocd/hub")).toBe(false);
  });
});

describe("a project", () => {
  const WEB = application("web", { project: "team" });
  const NO_CONFIG_MAPS = {
    ...OPEN_PROJECT,
    namespaceResourceBlacklist: [{ group: "", kind: "ConfigMap" }],
  };
  const [OPEN = "", STRICT = ""] = [OPEN_PROJECT, NO_CONFIG_MAPS].map((spec) =>
    argoObject("AppProject", "team", spec),
  );
  const CONFIGURED = { argocd: { projects: { team: OPEN_PROJECT } } };

  test.each<[string, string[], World, boolean]>([
    ["in the cluster", [], { live: [OPEN] }, true],
    ["that only the cluster restricts", [OPEN], { live: [STRICT] }, false],
    ["that only Git restricts", [STRICT], { live: [OPEN] }, false],
    ["in the configuration", [STRICT], { live: [STRICT], cluster: CONFIGURED }, true],
    [
      "in another namespace",
      [argoObject("AppProject", "team", OPEN_PROJECT, { namespace: "other" })],
      {},
      false,
    ],
    [
      "with an unsupported field in the cluster",
      [],
      {
        live: [
          argoObject("AppProject", "team", { ...OPEN_PROJECT, signatureKeys: [{ keyID: "a" }] }),
        ],
      },
      false,
    ],
  ])("%s", async (_, objects, world, isApplied) => {
    expect((await run([WEB, ...objects], world)).values()).toEqual(isApplied ? { web: "1" } : {});
  });

  test.each([
    ["both", "* * * * *", "*/5 * * * *", true],
    ["only Git's", "* * * * *", "0 0 29 2 *", false],
    ["only the cluster's", "0 0 29 2 *", "* * * * *", false],
  ])("in Git and the cluster, with %s allow windows open", async (_, git, live, isOpen) => {
    const [inGit = "", inCluster = ""] = [git, live].map((schedule) => {
      const syncWindows = [{ kind: "allow", schedule, duration: "1h", applications: ["*"] }];
      return argoObject("AppProject", "team", { ...OPEN_PROJECT, syncWindows });
    });
    const agent = await run([WEB, inGit], { live: [inCluster] });
    expect(agent.values()).toEqual(isOpen ? { web: "1" } : {});
  });

  test("that cannot be read holds its Applications until it can", async () => {
    const agent = await run([WEB, OPEN], { unlistable: "AppProject.argoproj.io" });
    await agent.restart();
    expect(agent.problemsOf("web")).toEqual([
      expect.stringContaining("AppProjects in Argo CD's namespace argocd cannot be listed"),
    ]);
    agent.cluster.unlistableKinds.clear();
    await agent.clock.advance(10_000);
    expect(agent.values()).toEqual({ web: "1" });
    agent.cluster.listErrorCode = "unreachable";
    agent.cluster.unlistableKinds.add("AppProject.argoproj.io");
    await agent.clock.advance(10_000);
    expect(agent.problemsOf("web")).toBeUndefined();
  });
});

describe("repository Secrets", () => {
  const CHART = application("web", {
    source: { repoURL: "https://registry.example/stable", chart: "db", targetRevision: "1.2.3" },
  });
  const LOGIN = secret("repo-creds", { url: "https://registry.example", password: "hunter2" });
  const SECRET_REF = { name: "repo-creds", namespace: "argocd" };

  test.each(["repository", "repo-creds"])("of type %s have unknown keys named", async (type) => {
    const url = "https://registry.example/stable";
    const known = { url, type: "helm", depth: "1", insecure: "false", githubAppID: "1" };
    const live = [secret(type, { ...known, future: "false", gcpServiceAccountKey: "hunter2" })];
    const text = (await run([CHART], { live })).statusText("prod");
    const named = text.matchAll(/(\w+) in the repository Secret/g);
    expect(Array.from(named, ([, key]) => key)).toEqual(["future", "gcpServiceAccountKey"]);
    expect(text).not.toContain("hunter2");
  });

  test("become the secretRef of a chart, a repository and a set's generator", async () => {
    const repoURL = "https://registry.example/team/other";
    const set = applicationSet({
      generators: [{ git: { repoURL, directories: [{ path: "*" }] } }],
    });
    const agent = await run(
      [CHART, application("small", { source: { repoURL, path: "." } }), set],
      {
        live: [LOGIN],
        stack: { children: { allow: { repositories: [repoURL] } } },
      },
    );
    expect(agent.configOf("web")?.helm.chart?.secretRef).toMatchObject(SECRET_REF);
    expect(agent.configOf("small")?.source.secretRef).toMatchObject(SECRET_REF);
    expect(agent.configOf("apps-set")?.source.secretRef).toMatchObject(SECRET_REF);
    expect(JSON.stringify(agent.registry.children.tree.stacks)).not.toContain("hunter2");
  });

  const SOURCE = {
    url: "https://git.example/team/prod",
    path: "clusters/prod",
    allowHosts: ["registry.example"],
  };

  test.each<[string, JsonObject]>([
    [
      "source.credentials has a login",
      { source: { ...SOURCE, credentials: [{ host: "registry.example", tokenEnv: "TOKEN" }] } },
    ],
    ["allow excludes Argo CD's namespace", { allow: { namespaces: ["shop"] } }],
  ])("are not used if %s", async (_, stack) => {
    const { chart } = (await run([CHART], { live: [LOGIN], stack })).configOf("web")?.helm ?? {};
    expect(chart).toEqual({
      repository: "https://registry.example/stable",
      name: "db",
      version: "1.2.3",
    });
  });

  test("that cannot be read hold only what may depend on them", async () => {
    const remote = application("large", { destination: { name: "east", namespace: "shop" } });
    const agent = await run([CHART, remote, sizedSet(), application("small")], {
      unlistable: "Secret",
    });
    for (const name of ["web", "large", "apps-set"]) {
      expect(agent.statusText(name)).toContain(
        "Secrets in Argo CD's namespace argocd cannot be listed",
      );
    }
    expect(agent.values()).toEqual({ small: "1" });
  });
});

function labelled(name: string, team: string, x: string): string {
  const metadata = { name, labels: { team } };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { x } });
}

describe("argocd-cm", () => {
  const EXCLUSION = {
    "resource.exclusions": "- { apiGroups: [''], kinds: [ConfigMap], clusters: ['*'] }",
  };
  const FINALIZERS = { finalizers: ["resources-finalizer.argocd.argoproj.io"] };

  test.each([
    ["stays in Git", {}],
    ["leaves Git with its Application", { "clusters/prod/0.yaml": null }],
  ])("releases an excluded object that %s", async (_, changes) => {
    const agent = await run([application("web", {}, FINALIZERS)]);
    await agent.push({
      "clusters/prod/cm.yaml": settings(EXCLUSION),
      "web/a.yaml": configMapText("web", "2"),
      ...changes,
    });
    await agent.clock.advance(30_000);
    expect(agent.values()).toEqual({ web: "1" });
    const live = [...agent.cluster.objects].find(([key]) => key === "ConfigMap/shop/web");
    expect(JSON.stringify(live)).not.toContain('"lockstep.dev/stack":');
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test.each<[string, JsonObject, boolean]>([
    ["an exclusion", EXCLUSION, false],
    [
      "an exclusion for another cluster",
      { "resource.exclusions": `- { clusters: ["${EAST}"] }` },
      true,
    ],
    ["an inclusion of other kinds", { "resource.inclusions": "- { apiGroups: [apps] }" }, false],
    ["an inclusion of the kind", { "resource.inclusions": "- { kinds: [ConfigMap] }" }, true],
    ["invalid exclusions", { "resource.exclusions": "kinds: Pod" }, false],
  ])("in the cluster with %s", async (_, data, isApplied) => {
    const agent = await run([application("web")], { live: [settings(data)] });
    expect(agent.values()).toEqual(isApplied ? { web: "1" } : {});
  });

  test.each<[string, string[], World]>([
    ["in another namespace", [settings(EXCLUSION, "other")], {}],
    [
      "from a stack that may not write it",
      [settings(EXCLUSION)],
      { stack: { allow: { namespaces: ["shop"] } } },
    ],
    [
      "from a project that may not write it",
      [
        argoObject("AppProject", "team", {
          ...OPEN_PROJECT,
          destinations: [{ server: "*", namespace: "shop" }],
        }),
        application("team", { project: "team" }),
      ],
      { files: { "team/cm.yaml": settings(EXCLUSION) } },
    ],
    ["in the cluster, if Git has one", [settings({})], { live: [settings(EXCLUSION)] }],
  ])("does not count %s", async (_, objects, world) => {
    expect((await run([application("web"), ...objects], world)).values()).toEqual({ web: "1" });
  });

  const SELECTORS = {
    "resource.selectors": "- { apiGroups: [''], kinds: [ConfigMap], selector: team=a }",
  };

  test("applies only the objects that its selectors match, and names the others", async () => {
    const files = { "web/b.yaml": labelled("b", "a", "1") };
    const agent = await run([application("web"), settings(SELECTORS)], { files });
    expect(agent.values()).toEqual({ b: "1" });
    expect(agent.statusText("web")).toContain("do not match resource.selectors");
  });

  test("neither updates nor prunes an object that stops matching only in Git", async () => {
    const files = Object.fromEntries(
      ["b", "c", "d"].map((name) => [`web/${name}.yaml`, labelled(name, "a", "1")]),
    );
    const agent = await run([application("web"), settings(SELECTORS)], { files });
    await agent.push({ "web/b.yaml": labelled("b", "z", "2"), "web/c.yaml": null });
    await agent.clock.advance(60_000);
    expect(agent.values()).toEqual({ b: "1", d: "1" });
    expect(agent.statusOf("web")?.inSync).toBe(true);
  });

  test.each<[JsonObject, string]>([
    [{ "resource.future": "hunter2" }, "resource.future"],
    [{ "future.enabled": "false" }, "future.enabled"],
    [{ "helm.enable": "false" }, "helm.enable"],
    [
      { "application.sync.impersonation.enabled": "true" },
      "application.sync.impersonation.enabled",
    ],
    [{ "resource.exclusions": "- { kinds: [Pod], names: [a] }" }, "names in resource.exclusions"],
    [{ "resource.customizations": "Pod: { future: a }" }, "future in resource.customizations"],
    [
      { "resource.customizations.ignoreDifferences.Pod": "cel: [a]" },
      "cel in ignoreDifferences of Pod",
    ],
  ])("names %j without its value, and holds nothing", async (data, name) => {
    const agent = await run([application("web")], { live: [settings(data)] });
    expect(agent.statusText("prod")).toContain(`Lockstep ignores ${name}`);
    expect(agent.statusText("prod")).not.toContain("hunter2");
    expect(agent.values()).toEqual({ web: "1" });
  });

  test("says nothing of keys for the UI and logins, or of default values", async () => {
    const keys = `url admin.enabled accounts.alice dex.config oidc.config ui.bannercontent exec.enabled
      timeout.reconciliation server.rbac.log.enforce.enable application.instanceLabelKey resource.links
      resource.customizations.ignoreResourceUpdates.all resource.customizations.actions.apps_Deployment`;
    const data = {
      ...Object.fromEntries(keys.split(/\s+/).map((key) => [key, "x"])),
      "application.sync.impersonation.enabled": "false",
      "helm.enable": "true",
      "kustomize.buildOptions": "",
    };
    const agent = await run([application("web"), settings(data)]);
    expect(agent.statusText("prod")).not.toContain("Lockstep ignores");
  });

  test("gives each Application its ignore rules, and names what is not honoured", async () => {
    const data = {
      "resource.customizations": "Service:\n  ignoreDifferences: 'jsonPointers: [/spec/type]'",
      "resource.customizations.ignoreDifferences.apps_Deployment": "jsonPointers: [/spec/replicas]",
      "resource.customizations.ignoreDifferences.all": "jqPathExpressions: ['.a | length']",
      "resource.customizations.knownTypeFields.example.org_Boat": "[]",
    };
    const agent = await run([application("web"), settings(data)]);
    expect(agent.configOf("web")?.ignore).toMatchObject([
      { kinds: ["Service"], pointer: "/spec/type", driftOnly: true },
      { kinds: ["Deployment.apps"], pointer: "/spec/replicas", driftOnly: true },
    ]);
    expect(agent.statusText("prod")).toMatch(
      /\.a \| length.*ignores resource.customizations.knownTypeFields.example.org_Boat/,
    );
  });
});

function web(namespace: string, source: JsonObject): string {
  return application("web", { source: { ...REPOSITORY, ...source } }, { namespace });
}

describe("Applications of one name in two namespaces", () => {
  const PROJECT = argoObject("AppProject", "default", OPEN_PROJECT);
  const helm = { parameters: [{ name: "app", value: "$ARGOCD_APP_NAME" }] };

  test("are two stacks, and ARGOCD_APP_NAME has the namespace", async () => {
    const objects = [PROJECT, web("a", { path: "chart", helm }), web("b", { path: "small" })];
    const agent = await run(objects, { files: { "chart/Chart.yaml": "" } });
    expect(agent.childrenOf("prod")).toEqual(["a-web", "b-web"]);
    expect(agent.values()).toMatchObject({
      built: expect.stringContaining("app=a_web"),
      small: "1",
    });
  });

  test("keep the names that they run with", async () => {
    const agent = await run([PROJECT, web("a", { path: "large" })]);
    await agent.restart({ "clusters/prod/b.yaml": web("argocd", { path: "small" }) });
    expect(agent.childrenOf("prod")).toEqual(["argocd-web", "web"]);
    await agent.restart({ "clusters/prod/1.yaml": null });
    expect(agent.configOf("web")?.parent?.isRemoved).toBe(true);
    expect(agent.configOf("argocd-web")?.parent?.isRemoved).toBeUndefined();
  });
});
