import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import type { CommandContext } from "../../../../src/cli/context/command-context.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { podOwner } from "../../../support/cli/switch-preview.ts";

const URL = "https://git.example/team/fleet.git";
const INIT = `init ${URL} --from argocd`;
const EAST = "https://east.example:6443";
const ANYTHING = { sourceRepos: ["*"], destinations: [{ server: "*", namespace: "*" }] };

function argo(kind: string, name: string, spec: JsonObject, metadata: JsonObject = {}): JsonObject {
  const apiVersion = "argoproj.io/v1alpha1";
  return { apiVersion, kind, metadata: { name, namespace: "argocd", ...metadata }, spec };
}

/** An Application of the folder `<name>`. */
function app(name: string, spec: JsonObject = {}, metadata: JsonObject = {}): JsonObject {
  const defaults = {
    project: "default",
    source: { repoURL: URL, path: name, targetRevision: "main" },
    destination: { name: "in-cluster", namespace: "argocd" },
    syncPolicy: { automated: { prune: true } },
  };
  return argo("Application", name, { ...defaults, ...spec }, metadata);
}

function on(name: string, project = "default"): JsonObject {
  return { project, destination: { name, namespace: "shop" } };
}

function clusterSecret(name: string, server: string, labels: JsonObject = {}): JsonObject {
  const metadata = {
    name,
    namespace: "argocd",
    labels: { "argocd.argoproj.io/secret-type": "cluster", ...labels },
    annotations: { "kubectl.kubernetes.io/last-applied-configuration": "hunter2", zone: "1" },
  };
  const data = { name: btoa(name), server: btoa(server), config: btoa("hunter2") };
  return { apiVersion: "v1", kind: "Secret", metadata, data };
}

function settings(data: JsonObject): JsonObject {
  const metadata = { name: "argocd-cm", namespace: "argocd" };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data };
}

function yaml(...objects: readonly JsonObject[]): string {
  return objects.map((each) => stringify(each)).join("---\n");
}

function failWith(error: Error): () => Promise<never> {
  return async () => {
    throw error;
  };
}

const WORKLOADS = { "web/a.yaml": configMapText("a", "1"), "db/a.yaml": configMapText("b", "1") };

interface World {
  readonly git?: Record<string, string>;
  readonly live?: readonly JsonObject[];
  readonly files?: Record<string, string>;
  readonly overrides?: Partial<CommandContext>;
}

function openCluster(objects: readonly JsonObject[]) {
  const fake = openFakeStack();
  // The fake cluster discovers every kind as v1. Projects are listed without discovery.
  for (const each of objects) {
    const apiVersion = textAt(each, "apiVersion").replace("alpha1", "");
    fake.cluster.put(each["kind"] === "AppProject" ? each : { ...each, apiVersion });
  }
  return fake;
}

async function run(commandLine: string, { git, live = [], files = {}, overrides }: World) {
  const fake = openCluster(live);
  fake.source.commit({ ...WORKLOADS, ...git });
  let text: string | undefined;
  async function createFile(_: string, content: string): Promise<[]> {
    text = content;
    return [];
  }
  const result = await runFakeCommand(fake, commandLine, {
    files,
    overrides: { createFile, ...overrides },
  });
  const config = text === undefined ? undefined : parse(text);
  return {
    ...result,
    text,
    config,
    roots: config?.stacks[0].children.roots?.map(({ name }) => name),
    next: `${result.stdout}${result.stderr}`.match(/(?<=^ {2}lockstep ).*/gm) ?? [],
  };
}

const SET = argo("ApplicationSet", "all", {
  generators: [{ clusters: { selector: { matchLabels: { env: "prod" } } } }],
  template: {
    metadata: { name: "web-{{name}}" },
    spec: {
      ...objectAt(app("web"), "spec"),
      project: "team",
      destination: { server: "{{server}}", namespace: "shop" },
    },
  },
});
const SERVICES_ONLY = { ...ANYTHING, namespaceResourceWhitelist: [{ group: "", kind: "Service" }] };
const TEAM = argo("AppProject", "team", SERVICES_ONLY, { labels: { shared: "all" } });
const COMMON = argo("AppProject", "common", {
  namespaceResourceWhitelist: [{ group: "", kind: "ConfigMap" }],
});
const globalProjects = "- projectName: common\n  labelSelector: {matchLabels: {shared: all}}";
const HUB = [
  SET,
  TEAM,
  COMMON,
  settings({ globalProjects, "oidc.config": "hunter2", installationID: "hub" }),
  clusterSecret("east", EAST, { env: "prod" }),
  clusterSecret("west", "https://west.example"),
  app("db", on("west")),
];

test("without a terminal, init prints a command for each of a hub's clusters, and that command works", async () => {
  const world = {
    files: { "hub.yaml": stringify({ apiVersion: "v1", kind: "List", items: HUB }) },
  };
  const first = await run(`${INIT} -f hub.yaml`, world);
  expect(first).toMatchObject({ code: 2, text: undefined, next: { length: 2 } });

  const { stdout, config, roots, text } = await run(first.next[0], world);
  expect(stdout).toMatch(/\n1 of 1 application can run\n$/);
  expect(roots).toEqual(["all"]);
  expect(config.cluster).toMatchObject({
    labels: { env: "prod" },
    annotations: { zone: "1" },
    argocd: { name: "east", servers: [EAST], settings: { globalProjects, installationID: "hub" } },
  });
  expect(text).not.toMatch(new RegExp(`hunter2|${btoa("hunter2")}`));
});

test("init only lists in a hub, and knows the spoke by the address of its context", async () => {
  const [hub, spoke] = [openCluster([]), openCluster([])];
  const requests: string[] = [];
  async function list({ kind }: { kind: string }) {
    requests.push(kind);
    return HUB.filter((each) => each["kind"] === kind);
  }
  async function inspect({ cluster: { context = "spoke" } }) {
    const cluster = { findKind: async (kind) => hub.cluster.findKind(kind), list };
    const isHub = context === "hub";
    const server = isHub ? "https://hub.example" : EAST;
    return {
      cluster: isHub ? cluster : spoke.cluster,
      findServerAndContext: async () => ({ server, context }),
    };
  }
  const overrides = { inspect, disconnect: async () => undefined };
  const { stdout, config } = await run(`${INIT} --hub-context hub`, { overrides });
  expect(stdout).toContain("1 of 1 application can run");
  expect(config.cluster).toMatchObject({ context: "spoke", argocd: { name: "east" } });
  expect(requests).toContain("Secret");
});

test("after an answer, init reads the hub again, and not the spoke", async () => {
  const clusters = {
    hub: openCluster([app("web", on("east")), ...HUB.slice(4, 6)]),
    spoke: openCluster([]),
  };
  let connected: string | undefined;
  async function inspect({ cluster: { context = "spoke" } }) {
    connected ??= context;
    const address = { server: `https://${connected}.example`, context: connected };
    return { cluster: clusters[connected].cluster, findServerAndContext: async () => address };
  }
  async function disconnect() {
    connected = undefined;
  }
  const overrides = { inspect, disconnect, ask: async () => "1" };
  expect((await run(`${INIT} --hub-context hub`, { overrides })).roots).toEqual(["web"]);
});

test("the file for a spoke does not get the context of the hub", async () => {
  const live = [app("web", on("east")), clusterSecret("east", EAST)];
  const { config, stderr } = await run(`${INIT} --cluster-name east`, { live });
  expect(config.cluster.context).toBe("east");
  expect(stderr).toContain("the context staging is the one that Argo CD runs in");
});

test("in a terminal, init asks for the cluster and the roots", async () => {
  const answers = ["9", "1", "2"];
  const files = {
    "hub.yaml": yaml(app("db", on("east")), app("web", on("east")), ...HUB.slice(4, 6)),
  };
  const overrides = { ask: async () => answers.shift() };
  const { stderr, roots } = await run(`${INIT} -f hub.yaml`, { files, overrides });
  expect(stderr).toContain(`1) east  ${EAST}`);
  expect(stderr).toMatch(/not imported.*argocd\/db/);
  expect([roots, answers]).toEqual([["web"], []]);
});

const TRACKED = {
  annotations: { "argocd.argoproj.io/tracking-id": "root:argoproj.io/Application:a/b" },
};
const ROOT_OF_WEB = { "root/web.yaml": yaml(app("web")) };

test.each<[string, Record<string, string>, readonly JsonObject[], readonly string[]]>([
  ["tracks", ROOT_OF_WEB, [app("root"), app("web", {}, TRACKED)], ["root"]],
  ["declares without a trace", ROOT_OF_WEB, [app("root"), app("web")], ["root"]],
  [
    "tracks, but no longer declares",
    ROOT_OF_WEB,
    [app("root"), app("db", {}, TRACKED)],
    ["root", "db"],
  ],
  ["tracks, but cannot be read", {}, [app("root"), app("web", {}, TRACKED)], ["root"]],
  [
    "is declared by",
    { ...ROOT_OF_WEB, "web/root.yaml": yaml(app("root")) },
    [app("root"), app("web")],
    ["web"],
  ],
])("with an Application that the root %s, init imports each once", async (_, git, live, roots) => {
  const result = await run(INIT, { git, live });
  expect(result.roots).toEqual(roots);
  expect(result.stdout).not.toContain("used by another stack");
});

test("a root that declares itself is copied from Git, and a later difference is an error", async () => {
  const inGit = app("root", { revisionHistoryLimit: 1 });
  const git = { ...ROOT_OF_WEB, "root/root.yaml": yaml(inGit) };
  const { config, text = "", stdout } = await run(INIT, { git, live: [app("root")] });
  expect(config.stacks[0].children.roots[0].spec).toEqual(inGit["spec"]);
  expect(stdout).not.toContain("error");

  const files = { "agent.config.yaml": text };
  const changed = { ...git, "root/root.yaml": yaml(app("root")) };
  const later = await run("validate", { git: changed, files });
  expect(later).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("differs from its copy"),
  });
});

test("a hub's app of apps is a root only if it declares something for this cluster", async () => {
  const git = {
    "a/web.yaml": yaml(app("web", on("east"))),
    "b/db.yaml": yaml(app("db", on("west"))),
  };
  const inDefault = { destination: { name: "in-cluster", namespace: "default" } };
  const files = {
    "hub.yaml": yaml(app("a", inDefault), app("b"), app("db"), clusterSecret("east", EAST)),
  };
  const { roots, stdout } = await run(`${INIT} -f hub.yaml --cluster-name east`, { git, files });
  expect(roots).toEqual(["a"]);
  expect(stdout).toContain("1 of 1 application can run");
});

test("an app of apps is a root also if the hub has a name of its own", async () => {
  const web = app("web", on("east"));
  const root = app("root", { destination: { name: "main", namespace: "argocd" } });
  const hub = clusterSecret("main", "https://kubernetes.default.svc");
  const { roots, config } = await run(`${INIT} -f hub.yaml --cluster-name east`, {
    git: { "root/web.yaml": yaml(web) },
    files: { "hub.yaml": yaml(root, web, hub, clusterSecret("east", EAST)) },
  });
  expect(roots).toEqual(["root"]);
  expect(config.cluster.argocd.hubName).toBe("main");
});

test("a spoke counts none of the hub's own Applications, and names each that is left out once", async () => {
  const sources = ["db", "web"].map((path) => ({ repoURL: URL, path }));
  const elsewhere = argo("Application", "both", { ...on("west"), sources });
  const git = { "root/apps.yaml": yaml(app("web", on("east")), app("db"), elsewhere) };
  const files = { "hub.yaml": yaml(app("root"), clusterSecret("east", EAST)) };
  const { stdout } = await run(`${INIT} -f hub.yaml --cluster-name east`, { git, files });
  expect.soft(stdout).toContain("1 of 1 application can run");
  expect(stdout).toContain("left out: Application argocd/both, because");
});

test("--path finds a root with a published chart by the folder of its values", async () => {
  const helm = { valueFiles: ["$values/env/values.yaml"] };
  const sources = [
    { repoURL: "registry.example/charts", chart: "apps", targetRevision: "1.0.0", helm },
    { repoURL: URL, ref: "values" },
  ];
  const { roots, config } = await run(`${INIT} --path env`, {
    git: { "env/values.yaml": "x: a" },
    live: [argo("Application", "root", { ...on("in-cluster"), sources })],
    overrides: { openRenderers: () => [CHART_RENDERER, ...PLAIN_RENDERERS] },
  });
  expect(roots).toEqual(["root"]);
  expect(config.stacks[0].source).not.toHaveProperty("path");
  expect(config.stacks[0].source.allowHosts).toEqual(["registry.example"]);
});

test("a root from a file selects its own files, and the stack avoids the name of an Application", async () => {
  const source = { repoURL: URL, path: ".", directory: { recurse: true, include: "*.app.yaml" } };
  // `argocd admin export` leaves out the namespace.
  const files = { "root.yaml": yaml({ ...app("fleet", { source }), metadata: { name: "fleet" } }) };
  const git = { "x/web.app.yaml": yaml(app("web")), "broken.yaml": "kind: [" };
  const { stdout, config } = await run(`${INIT} -f root.yaml`, { git, files });
  expect(stdout).toContain("1 of 1 application can run");
  expect(config.stacks[0].name).toBe("fleet-stack");
});

test("a project that is needed to read its own declaration is copied, and no other", async () => {
  const [team, other] = ["team", "other"].map((name) =>
    argo("AppProject", name, { ...ANYTHING, roles: [] }),
  );
  const git = {
    "cluster/apps.yaml": yaml(
      app("web", { project: "other" }),
      app("settings", { project: "team" }),
    ),
    "settings/projects.yaml": yaml(team, other),
  };
  const { stdout, config } = await run(`${INIT} --path cluster`, { git, live: [team, other] });
  expect(stdout).toContain("1 of 1 application can run");
  expect(config.cluster.argocd).toEqual({ namespace: "argocd", projects: { team: ANYTHING } });
});

test("an Application that the cluster's project default forbids is not counted as able to run", async () => {
  const live = [app("web"), argo("AppProject", "default", SERVICES_ONLY)];
  const { stdout, config } = await run(INIT, { live });
  expect(stdout).toContain("0 of 1 application can run; 1 cannot run");
  expect(config.cluster.argocd.projects).toEqual({ default: SERVICES_ONLY });
});

const MISPLACED = app("web", { prune: true });
const WITH_PLUGIN = app("web", { source: { repoURL: URL, path: "web", plugin: { name: "a" } } });

test.each([
  [
    "accepts an unknown field that Argo CD lacks",
    MISPLACED,
    [app("web")],
    ["Application.spec.prune"],
  ],
  ["accepts no unknown field that Argo CD has", MISPLACED, [MISPLACED], undefined],
  ["accepts no unknown field of an object that is not live", MISPLACED, [], undefined],
  ["accepts no unsupported field", WITH_PLUGIN, [app("web")], undefined],
])("init %s", async (_, inGit, live, accept) => {
  const git = { "root/web.yaml": yaml(inGit) };
  const { config, stdout } = await run(INIT, { git, live: [app("root"), ...live] });
  expect(config.stacks[0].children.accept).toEqual(accept);
  expect(stdout).toContain(`${accept ? 1 : 0} of 1 application can run`);
});

const FOR_EAST = { "cluster/web.yaml": yaml(app("web", on("east", "team"))) };

test.each([
  ["a ConfigMap", { "hub/settings.yaml": yaml(settings({ globalProjects })) }],
  [
    "a generator",
    {
      "hub/kustomization.yaml": "configMapGenerator: [{files: [globalProjects=global.yaml]}]",
      "hub/global.yaml": globalProjects,
    },
  ],
])("a project from the repository gets the global projects of %s", async (_, files) => {
  const git = { ...FOR_EAST, ...files, "hub/projects/all.yaml": yaml(TEAM, COMMON) };
  const { stdout } = await run(`${INIT} --path cluster --cluster-name east`, { git });
  expect(stdout).toContain("1 of 1 application can run");
});

test("init asks for the cluster's name, and then for the address that a project needs", async () => {
  const team = { ...ANYTHING, destinations: [{ server: EAST, namespace: "*" }] };
  const git = { ...FOR_EAST, "hub/projects/team.yaml": yaml(argo("AppProject", "team", team)) };
  const first = await run(`${INIT} --path cluster`, { git });
  expect(first).toMatchObject({ code: 2, text: undefined });

  const second = await run(first.next[0], { git });
  expect(second.stdout).toMatch(/--cluster-server[^]*0 of 1 application can run; 1 not checked/);
  expect(second.stdout).not.toContain("replace the project");

  const files = { "agent.config.yaml": second.text ?? "" };
  expect((await run(second.next[0], { git, files })).stdout).toContain(
    "1 of 1 application can run",
  );
});

test("an export without a root does not make the whole repository the stack's folder", async () => {
  const result = await run(`${INIT} -f hub.yaml`, { files: { "hub.yaml": yaml(TEAM) } });
  expect(result).toMatchObject({
    code: 2,
    text: undefined,
    stderr: expect.stringContaining("--path"),
  });
});

test("init replaces a file only with --force", async () => {
  const world = { live: [app("web")], files: { "agent.config.yaml": "" } };
  const first = await run(INIT, world);
  expect(first).toMatchObject({ code: 2, text: undefined, next: [`${INIT} --force`] });
  expect((await run(first.next[0], world)).roots).toEqual(["web"]);
});

test("init needs no kubeconfig", async () => {
  const fail = failWith(new ClusterError("no-cluster", "there is no such file"));
  async function inspect() {
    return { cluster: { findKind: fail, list: fail }, findServerAndContext: fail };
  }
  const result = await run(`${INIT} --path root`, { git: ROOT_OF_WEB, overrides: { inspect } });
  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining("not compared") });
});

test("the objects that a project forbids give one error, with a count", async () => {
  const maps = Object.fromEntries(
    ["c", "d"].map((each) => [`web/${each}.yaml`, configMapText(each, "1")]),
  );
  const git = { ...maps, "root/a.yaml": yaml(TEAM, app("web", { project: "team" })) };
  const { stdout } = await run(`${INIT} --path root`, { git });
  expect(stdout.match(/^error: .*/gm)).toEqual([expect.stringContaining("(3 times")]);
});

test("an Application whose object another one has too is not counted as able to run", async () => {
  const git = { "db/a.yaml": WORKLOADS["web/a.yaml"] };
  const { stdout } = await run(INIT, { git, live: [app("db"), app("web")] });
  expect(stdout).toMatch(/^error: [^]*cannot run\n$/m);
});

test("an import writes the file even if the repository cannot be read, but copies no password", async () => {
  const locateSource = failWith(new SourceError("unauthorized", "no token"));
  const chart = { repoURL: "https://charts.example", chart: "db", targetRevision: "1.0.0" };
  const login = { repoURL: "https://ci:hunter2@git.example/a.git", path: "a" };
  const live = [app("web"), app("db", { source: chart }), app("old", { source: login })];
  const { roots, config, stderr } = await run("init --from argocd", {
    live,
    overrides: { locateSource },
  });
  expect(roots).toEqual(["db", "web"]);
  expect(config.stacks[0].source).toEqual({
    url: URL,
    revision: "main",
    allowHosts: ["charts.example"],
  });
  expect(stderr).toMatch(/not checked[^]*skipped Application\/argocd\/old/);
});

test.each(["flux", "argocd"] as const)(
  "with %s, a repository whose host key is in a Secret is not checked",
  async (tool) => {
    const url = "ssh://git@other.example/team/web.git";
    const metadata = { name: "web", namespace: "flux-system" };
    const objects = {
      argocd: [app("web", { source: { repoURL: url, path: "web" } })],
      flux: [
        {
          apiVersion: "source.toolkit.fluxcd.io/v1",
          kind: "GitRepository",
          metadata,
          spec: { url, secretRef: { name: "key" } },
        },
        {
          apiVersion: "kustomize.toolkit.fluxcd.io/v1",
          kind: "Kustomization",
          metadata,
          spec: { sourceRef: { kind: "GitRepository", name: "web" } },
        },
      ],
    };
    const { source } = openFakeStack();
    source.commit({ "root/a.yaml": yaml(...objects[tool]) });
    const findTip = failWith(
      new SourceError("host-key-rejected", "the server's host key is unknown"),
    );
    const refusing = { findTip, close: async () => undefined };
    const overrides = { openSource: (_, stack) => (stack.source.url === url ? refusing : source) };
    const { stdout } = await run(`init ${URL} --from ${tool} --path root`, { overrides });
    expect(stdout).toContain("0 of 1 application can run; 1 not checked");
  },
);

test.each([
  { policy: "minor", isNamed: true },
  { policy: "never", isNamed: false },
])("init names a workload with Keel's policy $policy: $isNamed", async ({ policy, isNamed }) => {
  const workload = podOwner("Deployment", "web", { annotations: { "keel.sh/policy": policy } });
  const { stdout, stderr } = await run(INIT, {
    git: { "web/a.yaml": yaml(workload) },
    live: [app("web", on("in-cluster"))],
  });
  const warning = /shop\/web is updated by Keel.*ownership.allow: \[\{ manager: keel \}\]/;
  expect(warning.test(stdout + stderr)).toBe(isNamed);
});

test.each([
  ["east", "kube-system", "0 of 1"],
  ["east", "shop", "1 of 1"],
  ["west", "shop", "0 of 1"],
])(
  "the copy of a project for its own clusters only: on %s, in %s, %s can run",
  async (name, namespace, count) => {
    const east = clusterSecret("east", EAST);
    const hub = [
      argo("AppProject", "team", {
        sourceRepos: ["*"],
        destinations: [{ server: "*", namespace: "!kube-system" }],
        permitOnlyProjectScopedClusters: true,
      }),
      { ...east, data: { ...objectAt(east, "data"), project: btoa("team") } },
      clusterSecret("west", "https://west.example"),
      app("web", { project: "team", destination: { name, namespace } }),
    ];
    const files = { "hub.yaml": yaml(...hub) };
    const { stdout, stderr } = await run(`${INIT} -f hub.yaml --cluster-name ${name} --dry-run`, {
      files,
    });
    expect(stdout + stderr).toContain(`${count} application can run`);
  },
);

test("a hub that syncs nothing to itself leaves out what a set generates for it, and a spoke does not", async () => {
  const { template } = objectAt(SET, "spec");
  const set = argo("ApplicationSet", "all", { generators: [{ clusters: {} }], template });
  const disabled = settings({ "cluster.inClusterEnabled": "false" });
  const hub = [set, argo("AppProject", "team", ANYTHING), disabled, clusterSecret("east", EAST)];
  const files = { "hub.yaml": yaml(...hub) };
  const own = await run(`${INIT} -f hub.yaml --cluster-name in-cluster`, { files });
  expect(own.stdout).toMatch(/web-in-cluster, .*cluster.inClusterEnabled: false/);
  expect(own.config.cluster.argocd.settings).toEqual({ "cluster.inClusterEnabled": "false" });
  const spoke = await run(`${INIT} -f hub.yaml --cluster-name east`, { files });
  expect(spoke.stdout).toContain("1 of 1 application can run");
});

test("the cluster's version label is copied for the sets that select by it, with a warning", async () => {
  const matchLabels = { "argocd.argoproj.io/kubernetes-version": "v1.34.1" };
  const generators = [{ clusters: { selector: { matchLabels } } }];
  const set = argo("ApplicationSet", "all", { ...objectAt(SET, "spec"), generators });
  const hub = [set, argo("AppProject", "team", ANYTHING), clusterSecret("east", EAST, matchLabels)];
  const files = { "hub.yaml": yaml(...hub) };
  const { stdout, stderr } = await run(`${INIT} -f hub.yaml --cluster-name east`, { files });
  expect(stdout).toContain("1 of 1 application can run");
  expect(stderr).toContain("update it with each upgrade of Kubernetes");
});
