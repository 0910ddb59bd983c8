import { once } from "node:events";
import { describe, expect, test } from "vitest";
import {
  AUTOMATED,
  application,
  argoObject,
  runArgoParent,
} from "../../../../support/agent/argocd-parent.ts";
import { runParent, stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";

const UNRESTRICTED_PROJECT = {
  sourceRepos: ["*"],
  destinations: [{ server: "*", namespace: "*" }],
  clusterResourceWhitelist: [{ group: "*", kind: "*" }],
};
const SHOP_ONLY = { destinations: [{ server: "*", namespace: "sh*" }] };

const WINDOW = { kind: "deny", schedule: "0 0 1 7 *", duration: "1h" };

function manifestText(kind: string, name: string, namespace?: string): string {
  return JSON.stringify({ apiVersion: "v1", kind, metadata: { name, namespace } });
}

/**
 * Runs the Application `web` in the project `team`, which `spec` restricts. `web` has the ConfigMap
 * `a` and `document`. The result's `values()` maps each applied ConfigMap's name to its value.
 */
async function runInProject(spec: object, document = "", { settings = {}, files = {} } = {}) {
  return runArgoParent(
    {
      "clusters/prod/team.yaml": argoObject("AppProject", "team", {
        ...UNRESTRICTED_PROJECT,
        ...spec,
      }),
      "clusters/prod/web.yaml": application("web", { project: "team" }),
      "web/a.yaml": configMapText("a", "1"),
      "web/more.yaml": document,
      "inner/b.yaml": configMapText("b", "1"),
      ...files,
    },
    settings,
  );
}

test("an unrestricted project gives its Application no allow limits", async () => {
  const agent = await runInProject({});
  expect(agent.configOf("web")?.allow).toBeUndefined();
  expect(agent.values()).toEqual({ a: "1" });
});

test("a missing project gives exactly one error, until a stack declares it", async () => {
  const agent = await runInProject({}, "", { files: { "clusters/prod/team.yaml": "" } });
  expect(agent.problemsOf("web")).toEqual([
    "Application argocd/web is in project team, which no stack declares",
  ]);
  await agent.push({
    "clusters/prod/projects.yaml": application("projects"),
    "projects/team.yaml": argoObject("AppProject", "team", UNRESTRICTED_PROJECT),
  });
  expect(agent.values()).toEqual({ a: "1" });
});

// Columns: title, the project's spec, whether the stack that declares the project finishes
// starting, and whether the Application's ConfigMap is applied in the end.
test.each([
  [
    "denies its ConfigMap",
    { namespaceResourceBlacklist: [{ group: "", kind: "ConfigMap" }] },
    true,
    false,
  ],
  ["permits its ConfigMap", {}, true, true],
  ["is in its files, and is never read", {}, false, false],
])(
  "an Application waits for a starting stack whose default project %s",
  async (_, spec, finishesStarting, isApplied) => {
    const manager = runFakeManager();
    const start = new EventTarget();
    manager.hooks.onOpen = async (name) => {
      if (name === "projects") await once(start, "go");
    };
    const files = {
      "clusters/prod/projects.yaml": application("projects"),
      "clusters/prod/web.yaml": application("web"),
      "projects/default.yaml": argoObject("AppProject", "default", {
        ...UNRESTRICTED_PROJECT,
        ...spec,
      }),
      "web/a.yaml": configMapText("a", "1"),
    };
    const agent = await runParent(files, { children: { from: ["argocd"] } }, manager);
    const isAppliedDuringStart = agent.has("ConfigMap/shop/a");
    if (finishesStarting) start.dispatchEvent(new Event("go"));
    await agent.clock.advance(finishesStarting ? 10_000 : 130_000);
    const result = { isAppliedDuringStart, isApplied: agent.has("ConfigMap/shop/a") };
    // Let the stack finish opening in every case, or the agent could not stop after the test.
    start.dispatchEvent(new Event("go"));
    expect(result).toEqual({ isAppliedDuringStart: false, isApplied });
  },
);

test.each([
  [{ sourceRepos: ["https://git.example/*"] }, "has a source"],
  [{ sourceRepos: ["*", "!https://GIT.example/team/prod"] }, "has a source"],
  [{ destinations: [{ server: "https://other.example", namespace: "*" }] }, "has a destination"],
  [
    { destinations: [...UNRESTRICTED_PROJECT.destinations, { server: "*", namespace: "!shop" }] },
    "has a destination",
  ],
  [
    {
      destinations: [...UNRESTRICTED_PROJECT.destinations, { name: "!in-cluster", namespace: "*" }],
    },
    "has a destination",
  ],
  [
    {
      destinations: [
        ...UNRESTRICTED_PROJECT.destinations,
        { server: "!https://kube*", namespace: "shop" },
      ],
    },
    "has a destination",
  ],
  [
    { syncWindows: [{ ...WINDOW, applications: ["*"], timeZone: "Europe/Berlim" }] },
    "spec.syncWindows[0].timeZone of AppProject argocd/team is not a known time zone",
  ],
  [{ signatureKeys: [{ keyID: "A" }] }, "spec.signatureKeys of AppProject argocd/team"],
])("the project %j holds the Application", async (spec, error) => {
  const agent = await runInProject(spec);
  expect(agent.problemsOf("web")).toEqual([expect.stringContaining(error)]);
  expect(agent.values()).toEqual({});
});

test("a sync window applies to the Applications that it selects", async () => {
  // Columns: a window's selector, and whether it selects the Application `web`.
  const selectors = [
    [{}, false],
    [{ andOperator: true }, false],
    [{ applications: ["w*"] }, true],
    [{ applications: ["!db"] }, false],
    [{ applications: ["db"], namespaces: ["sh*"] }, true],
    [{ applications: ["db"], namespaces: ["sh*"], andOperator: true }, false],
    [{ applications: ["web"], namespaces: ["shop"], andOperator: true }, true],
    [{ clusters: ["in-cluster"] }, true],
    // Argo CD matches `clusters` only against what the destination sets, which here is a name.
    [{ clusters: ["https://*"] }, false],
  ] as const;
  // The duration in seconds identifies the row that a window comes from.
  const syncWindows = selectors.map(([keys], index) => ({
    ...WINDOW,
    ...keys,
    duration: `${index + 1}s`,
  }));
  const windows = (await runInProject({ syncWindows })).configOf("web")?.windows ?? [];
  const selected = windows.map(({ durationMs }) => selectors[durationMs / 1000 - 1]);
  expect(selected).toEqual(selectors.filter(([, isSelected]) => isSelected));
});

test("a sync window becomes an equivalent deployment window, which a nested Application does not inherit", async () => {
  const window = {
    kind: "deny",
    schedule: "5/20 0 1 7 ?",
    duration: "1.5h",
    timeZone: "Asia/Tokyo",
    manualSync: true,
    applications: ["web"],
  };
  const agent = await runInProject({ syncWindows: [window] }, application("inner"), {
    settings: { windows: [WINDOW] },
  });
  const inherited = expect.objectContaining({ inheritedFrom: "prod" });
  expect(agent.configOf("web")?.windows).toEqual([
    inherited,
    {
      kind: "deny",
      schedule: "5-59/20 0 1 7 *",
      durationMs: 5_400_000,
      timeZone: "Asia/Tokyo",
      allowOverride: true,
    },
  ]);
  expect(agent.configOf("inner")?.windows).toEqual([inherited]);
});

const TEAM_NAMESPACES_ONLY = {
  clusterResourceWhitelist: [{ group: "", kind: "Namespace", name: "team-*" }],
};

test.each([
  [
    { ...SHOP_ONLY, sourceRepos: ["https://git.example/**"] },
    manifestText("Secret", "s", "shop-2"),
    manifestText("Secret", "s", "other"),
  ],
  [
    { destinations: [{ name: "in-cluster", namespace: "!kube-*" }] },
    manifestText("Secret", "s", "other"),
    manifestText("Secret", "s", "kube-system"),
  ],
  [
    { namespaceResourceBlacklist: [{ group: "", kind: "Secret" }] },
    manifestText("Service", "s"),
    manifestText("Secret", "s"),
  ],
  [
    { namespaceResourceWhitelist: [{ group: "*", kind: "Config*" }] },
    "",
    manifestText("Secret", "s"),
  ],
  [{ clusterResourceWhitelist: [] }, "", manifestText("Namespace", "shop")],
  [TEAM_NAMESPACES_ONLY, manifestText("Namespace", "team-a"), manifestText("Namespace", "other")],
  [
    { clusterResourceBlacklist: TEAM_NAMESPACES_ONLY.clusterResourceWhitelist },
    manifestText("Namespace", "other"),
    manifestText("Namespace", "team-a"),
  ],
])("the project %j permits %s, but not %s", async (spec, permitted, denied) => {
  expect((await runInProject(spec, permitted)).values()).toEqual({ a: "1" });
  const agent = await runInProject(spec, denied);
  expect(agent.values()).toEqual({});
  expect(agent.statusText("web")).toContain("project team does not permit");
});

test("a project does not widen the top-level stack's allow limits", async () => {
  const settings = { allow: { namespaces: ["shop"] } };
  const agent = await runInProject(SHOP_ONLY, manifestText("Secret", "s", "shop-2"), { settings });
  expect(agent.statusText("web")).toContain("is not in the stack's allow.namespaces");
  await agent.push({ "web/more.yaml": "" });
  expect(agent.configOf("web")?.allow).toMatchObject({
    namespaces: ["shop"],
    projects: [{ name: "team" }],
  });
});

test("if the project permits no Namespace, CreateNamespace creates none and the Application still syncs", async () => {
  const syncPolicy = { ...AUTOMATED, syncOptions: ["CreateNamespace=true"] };
  const files = { "clusters/prod/web.yaml": application("web", { project: "team", syncPolicy }) };
  const agent = await runInProject({ clusterResourceWhitelist: [] }, "", { files });
  expect([agent.values(), agent.has("Namespace/shop")]).toEqual([{ a: "1" }, false]);
});

test("a chart's lookup has the project's limits", async () => {
  const { policy } = (await runInProject(SHOP_ONLY)).stackOf("web").setup;
  // An empty namespace means all namespaces. `true` says that the kind is namespaced.
  const denied = ["shop", "other", ""].filter(
    (namespace) =>
      policy.denyLookup({ group: "", kind: "Secret", namespace, name: "" }, true) !== undefined,
  );
  expect(denied).toEqual(["other", ""]);
});

describe("an Application in a restricted project", () => {
  const IN_SHOP = { namespace: "shop" };

  test.each([
    [application("inner"), "does not permit the namespace argocd"],
    [
      argoObject("AppProject", "default", UNRESTRICTED_PROJECT),
      "does not permit the namespace argocd",
    ],
    [argoObject("AppProject", "own", UNRESTRICTED_PROJECT, IN_SHOP), "only in namespace argocd"],
    [argoObject("ApplicationSet", "set", {}), "does not permit the namespace argocd"],
    [argoObject("ApplicationSet", "set", {}, IN_SHOP), "only in namespace argocd"],
    [stackDocument("inner", { source: { path: "inner" } }), "only with Argo CD's kinds"],
  ])("cannot declare %s", async (document, error) => {
    const settings = { children: { from: ["argocd", "lockstep"] } };
    const agent = await runInProject(SHOP_ONLY, document, { settings });
    expect(agent.values()).toEqual({});
    expect(agent.statusText("web")).toContain(error);
  });

  test("cannot declare a kind that its project denies", async () => {
    const namespaceResourceBlacklist = [{ group: "argoproj.io", kind: "*" }];
    const agent = await runInProject({ namespaceResourceBlacklist }, application("inner"));
    expect(agent.values()).toEqual({});
    expect(agent.statusText("web")).toContain("project team does not permit this Application");
  });

  test.each([
    ["default", IN_SHOP],
    ["team", IN_SHOP],
    ["default", { namespace: "" }],
  ])("cannot start an Application of project %s with %j", async (project, metadata) => {
    const agent = await runInProject(SHOP_ONLY, application("inner", { project }, metadata));
    expect(agent.problemsOf("inner")).toEqual([
      expect.stringContaining("outside Argo CD's namespace"),
    ]);
    expect(agent.values()).toEqual({ a: "1" });
  });

  test.each(["sh*", "/^s.+p$/"])(
    "can start an Application in a namespace that its project lists in sourceNamespaces as %s",
    async (pattern) => {
      const inner = application("inner", { project: "team" }, IN_SHOP);
      const agent = await runInProject({ ...SHOP_ONLY, sourceNamespaces: [pattern] }, inner);
      expect(agent.values()).toEqual({ a: "1", b: "1" });
      expect(agent.configOf("inner")?.allow?.projects).toMatchObject([
        { name: "team", namespace: "argocd" },
      ]);
    },
  );

  test("can start any Application if it may write to Argo CD's namespace", async () => {
    const destinations = [{ server: "*", namespace: "{shop,argocd}" }];
    const agent = await runInProject({ destinations }, application("inner"));
    expect(agent.values()).toEqual({ a: "1", b: "1" });
    expect(agent.configOf("inner")?.allow).toBeUndefined();
  });
});
