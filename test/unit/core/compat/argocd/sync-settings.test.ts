import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  AUTOMATED,
  application,
  REPOSITORY,
  runApplication,
  runArgoParent,
} from "../../../../support/agent/argocd-parent.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { sync } from "../../../../support/agent/upgrades.ts";

describe("the annotation ignore-differences", () => {
  const POINTER = "jsonPointers: [/data/x]";

  function marked(x: string, mark = POINTER): string {
    const metadata = {
      name: "web",
      annotations: { "argocd.argoproj.io/ignore-differences": mark },
    };
    return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { x } });
  }

  async function run(mark: string, syncOptions: string[] = [], stack: JsonObject = {}) {
    const files = {
      "clusters/prod/web.yaml": application("web", { syncPolicy: { ...AUTOMATED, syncOptions } }),
      "web/a.yaml": marked("1", mark),
      "web/b.yaml": configMapText("other", "1"),
    };
    const agent = await runArgoParent(files, stack);
    for (const name of ["web", "other"]) {
      const live = agent.cluster.objects.get(`ConfigMap/shop/${name}`);
      agent.cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
    }
    await agent.clock.advance(60_000);
    return agent;
  }

  test.each([
    [[], "2"],
    [["RespectIgnoreDifferences=true"], "edited"],
  ])("keeps an edit of its own object, and with %j a commit leaves %s", async (options, value) => {
    const agent = await run(POINTER, options);
    expect(agent.values()).toEqual({ web: "edited", other: "1" });
    await agent.push({ "web/a.yaml": marked("2") });
    expect(agent.values()).toEqual({ web: value, other: "1" });
  });

  test.each<[string, JsonObject, string]>([
    ["jsonPointers: [", {}, "has no effect; expected"],
    ["/data/x", {}, "has no effect; expected"],
    ["jsonPointers: [data/x]", {}, "which is ignored"],
    ["{ jsonPointers: [/data/y], jqPathExpressions: [.data.x] }", {}, "jqPathExpressions"],
    [POINTER, { allowSkip: false }, "allowSkip: false"],
  ])("as %s with %j keeps nothing, and warns", async (mark, stack, warning) => {
    const agent = await run(mark, [], stack);
    expect(agent.values()).toEqual({ web: "1", other: "1" });
    expect(agent.statusText("web")).toContain(warning);
  });
});

test.each([
  [true, { a: "1", b: "1" }],
  [false, { b: "1" }],
])(
  "with disableExtensionFilter: %s, a file's extension decides or not",
  async (disableExtensionFilter, values) => {
    const directory = { disableExtensionFilter, exclude: "*.bak" };
    const agent = await runApplication(
      { source: { ...REPOSITORY, path: "web", directory } },
      {
        "web/a.manifest": configMapText("a", "1"),
        "web/b.yaml": configMapText("b", "1"),
        "web/c.bak": configMapText("c", "1"),
        "web/README.md": "# Web\n\nSome words: more: words.\n",
      },
    );
    expect(agent.values()).toEqual(values);
  },
);

test.each<[JsonObject, JsonObject]>([
  [{}, { a: "1", b: "1" }],
  [{ manualDefaults: { prune: false } }, { a: "1", b: "1" }],
  [{ manualDefaults: {} }, { a: "1" }],
])("a sync of a manual Application with %j leaves %j", async (syncPolicy, values) => {
  const agent = await runApplication(
    { syncPolicy },
    { "web/a.yaml": configMapText("a", "1"), "web/b.yaml": configMapText("b", "1") },
  );
  await sync(agent, "web");
  await agent.push({ "web/b.yaml": null });
  await agent.clock.advance(60_000);
  expect(agent.values()).toEqual({ a: "1", b: "1" });
  await sync(agent, "web");
  expect(agent.values()).toEqual(values);
});

test.each<[JsonObject, number]>([
  [{ manualDefaults: { force: true } }, 1],
  [{ ...AUTOMATED, manualDefaults: { force: true } }, 0],
  [{ automated: { rollbackAware: true } }, 0],
])("the policy %j gives %i errors", async (syncPolicy, count) => {
  const agent = await runApplication({ syncPolicy }, { "web/a.yaml": configMapText("a", "1") });
  expect(agent.problemsOf("web") ?? []).toHaveLength(count);
});

test.each([
  ["Future=false", true],
  ["CreateNamespace=false", false],
])("the sync option %s is named: %s", async (option, isNamed) => {
  const syncPolicy = { ...AUTOMATED, syncOptions: [option] };
  const agent = await runApplication({ syncPolicy }, { "web/a.yaml": configMapText("a", "1") });
  expect(agent.statusText("prod").includes(option)).toBe(isNamed);
});

function inWave(name: string, wave: string, options = ""): string {
  const annotations = {
    "argocd.argoproj.io/sync-wave": wave,
    "argocd.argoproj.io/sync-options": options,
  };
  return application(name, {}, { annotations });
}

test("a later wave does not wait for an Application with SkipHealthCheck", async () => {
  const agent = await runArgoParent({
    "clusters/prod/a.yaml": inWave("a", "0"),
    "clusters/prod/b.yaml": inWave("b", "1", "SkipHealthCheck=true"),
    "clusters/prod/c.yaml": inWave("c", "2"),
  });
  expect(agent.configOf("c")?.dependsOn).toEqual(agent.configOf("b")?.dependsOn);
});
