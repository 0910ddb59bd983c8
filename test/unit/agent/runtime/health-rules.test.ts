import { describe, expect, test } from "vitest";
import { StackHealthRules } from "../../../../src/agent/runtime/health-rules.ts";
import { readSettings } from "../../../../src/core/compat/argocd/settings.ts";
import type { HealthConfig } from "../../../../src/core/config/agent-config.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { kindKey } from "../../../../src/core/model/object/object-id.ts";
import { assessHealth } from "../../../../src/core/rollout/health/health.ts";
import { LONG_RUN_STEPS } from "../../../../src/core/rollout/health/script.ts";
import { application, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { loadScripts, SCRIPTS } from "../../../support/agent/scripts.ts";
import { briefVerdict, liveObject, rolloutStatusOf } from "../../../support/rollout/builders.ts";

const BOAT_ID = "Boat.sea.example.org/shop/a";
const BOAT = liveObject(
  BOAT_ID,
  String.raw`{spec: {none: null, seats: 3, big: 4294967296, list: [a, null, b], text: "\"ü\\\n\01"}}`,
);
const HEALTHY = 'return { status = "Healthy" }';
const FAILED = "NotReady: the health script failed";

async function assess(rules: StackHealthRules, object: JsonObject): Promise<string> {
  const rule = rules.get(kindKey(idOf(object)));
  const readAtMs = Date.parse("2024-02-29T13:05:09Z");
  const request = { lua: rule?.lua, object, nowMs: readAtMs, stepsMax: LONG_RUN_STEPS };
  const { verdict: scriptVerdict } = await SCRIPTS.run(request);
  const health = briefVerdict(assessHealth(rolloutStatusOf(object, { rule, scriptVerdict })));
  const { reservation } = scriptVerdict;
  return reservation === undefined ? health : `${health}, but ${reservation.message}`;
}

async function run(lua: string, object = BOAT): Promise<string> {
  return assess(new StackHealthRules([{ kind: kindKey(idOf(object)), lua }]), object);
}

function reporting(expression: string): string {
  return `return { status = "Progressing", message = ${expression} }`;
}

function messageOf(verdict: string): string {
  return verdict.replace("RollingOut: the health script reports Progressing: ", "");
}

describe("a script in Lua", () => {
  test.each([
    [HEALTHY, /^ok$/],
    ['return 1, { Status = "Healthy" }', /^ok$/],
    ['return { status = "Degraded", message = "sunk" }', /^failed: .* reports Degraded: sunk$/],
    ['return { status = "Progressing" }', /^RollingOut: .* reports Progressing$/],
    ['return { status = "Suspended" }', /^ok, but .* reports Suspended$/],
    ['return { status = "Missing" }', /^NotReady: .* reports Missing$/],
    ['return { status = "Unknown" }', /^NotReady: .* reports Unknown$/],
    ['return { status = "healthy" }', /^NotReady: .* an invalid status: healthy$/],
    ["return {}", /^ok, but .* no status$/],
    ["local a = 1", /^ok, but .* no status$/],
    ['return "Healthy"', /^NotReady: .* failed: it returns a string, not a table$/],
    ['return { status = "Healthy", message = 1 }', /^NotReady: .* its message is a number/],
    ["\nreturn obj.status.phase", /^NotReady: .* failed: line 2: attempt to index field 'status'/],
    ["error({})", /^NotReady: .* failed: it raises a table/],
    ["return {", /^NotReady: .* failed: line 1: unexpected symbol/],
    [reporting('("x"):rep(5000)'), /^RollingOut: .* too long to show\)$/],
  ])("%j gives %s", async (lua, verdict) => {
    expect(await run(lua)).toMatch(verdict);
  });

  test.each([
    ['obj.spec.seats / 3 .. "/" .. obj.spec.big + 1', "1/4294967297"],
    ["tostring(2 ^ 53) .. tostring(0.1 + 0.2)", "90071992547409920.30000000000000004"],
    ['tostring(obj.spec.none) .. table.concat(obj.spec.list, "-")', "nila-b"],
    ["table.getn(obj.spec.list) .. select(2, unpack(obj.spec.list))", "2b"],
    [String.raw`obj.spec.text:gsub("%z", "0") .. ""`, '"ü\\\n01'],
    [String.raw`"a\.b\\.\065" .. [[\.]] --[[ " ]] .. '\-'`, String.raw`a.b\.A\.-`],
    [
      '("%d %v %s %d %.1f%%"):format(obj.spec.big, true, nil, "7", 2)',
      "4294967296 true nil 7 2.0%",
    ],
    ['tostring(tonumber("1e3")) .. tonumber("1.5", 10) .. tonumber(" 0x10 ")', "nil1.516"],
    ['(function() goto done; do return "a" end ::done:: return "b" end)()', "b"],
    ['loadstring("return obj.kind")()', "Boat"],
    ['require("os").date("!%FT%XZ, %A")', "2024-02-29T13:05:09Z, Thursday"],
    ['os.time() - os.time({ year = "2023", month = 14, day = 29, hour = 13 }) .. ""', "309"],
    ['os.date("%F", 1704067199) .. os.date("*t", 0).year', "2023-12-311970"],
  ])("evaluates %s as Argo CD does", async (expression, message) => {
    expect(messageOf(await run(reporting(expression)))).toBe(message);
  });

  test("has no functions for I/O or bytecode", async () => {
    const names = "io, debug, package, dofile, loadfile, os.execute, os.getenv, string.dump";
    expect(messageOf(await run(reporting(`tostring(next({ ${names} }))`)))).toBe("nil");
    expect(await run('require("io")')).toContain("module io not found");
    expect(await run(String.raw`assert(loadstring("\27Lua"))`)).toContain("binary chunk");
  });

  test.each([
    ["while true do end", "10 million steps"],
    ['(""):rep(2 ^ 30)', "10 million steps"],
    ['("a"):rep(50):find(("a*"):rep(30) .. "b")', "10 million steps"],
    ['("a"):rep(1e8)', "64 MiB of memory"],
  ])("is stopped in %s, even under pcall, and the next one runs", async (code, limit) => {
    const verdict = await run(`pcall(function() local _; do ${code} end end) ${HEALTHY}`);
    expect(verdict).toMatch(new RegExp(`^${FAILED}: it \\w+ more than ${limit}$`));
    expect(await run(`for i = 1, 100000 do end ${HEALTHY}`)).toBe("ok");
  });

  test("reads an object of a megabyte, but none above the limit", async () => {
    expect(await run(HEALTHY, { ...BOAT, data: "x".repeat(2 ** 20) })).toBe("ok");
    expect(await run(HEALTHY, { ...BOAT, data: "x".repeat(2 ** 22) })).toContain("than 4 MiB");
  });

  test("leaves nothing behind for the next script", async () => {
    await run("left = 1; string.upper = nil; obj.kind = nil");
    expect(messageOf(await run(reporting("tostring(left) .. obj.kind:upper()")))).toBe("nilBOAT");
  });

  test("shows no text about a Secret", async () => {
    const secret = liveObject("Secret/shop/a", "{data: {key: abc}}");
    expect(await run(reporting("obj.data.key:reverse()"), secret)).not.toContain("cba");
    expect(await run("error(obj.data.key)", secret)).toBe(FAILED);
  });

  test.each([
    ["Service/shop/a", "{spec: {type: LoadBalancer}}", /^ok$/],
    [BOAT_ID, "{status: {conditions: [{type: Stalled, status: 'True'}]}}", /^ok$/],
    [BOAT_ID, "{status: {conditions: [{type: Reconciling, status: 'True'}]}}", /^ok$/],
    [BOAT_ID, "{status: {observedGeneration: 1}}", /^NotObserved/],
  ])("that calls %s with %s healthy gives %s", async (id, fields, verdict) => {
    expect(await run(HEALTHY, liveObject(id, fields))).toMatch(verdict);
  });
});

/** Each script reports its own key. */
function rulesOf(keys: readonly string[], entries: readonly HealthConfig[] = []) {
  const scripts = keys.map((key) => [key, reporting(`"${key}"`)] as const);
  const listed = scripts
    .filter(([key]) => !key.startsWith("health."))
    .map(([key, lua]) => [key, { "health.lua": lua, "health.lua.useOpenLibs": true }]);
  const data = Object.fromEntries([
    ...scripts.map(([key, lua]) => [`resource.customizations.${key}`, lua]),
    ["resource.customizations", JSON.stringify(Object.fromEntries(listed))],
  ]);
  const settings = readSettings({ type: "settings", id: idOf(BOAT), where: "", data });
  expect(settings.warnings).toEqual([]);
  return new StackHealthRules(entries, settings.healthScripts);
}

describe("the scripts of argocd-cm", () => {
  test.each([
    [["health.all"]],
    [["*.example.org/*", "*/*"]],
    [["sea.example.org/B*", "other.example.org/Boat", "Boat"]],
    [["sea.example.org/Boat", "sea.example.org/{Boat,Ship}"]],
    [["health.sea.example.org_Boat", "sea.example.org/Boat"]],
  ])("of %j, the first applies", async (keys) => {
    expect(messageOf(await assess(rulesOf(keys.toReversed()), BOAT))).toBe(keys[0]);
  });

  test("a core kind has no group, so `all` does not cover it", async () => {
    const service = liveObject("Service/shop/a");
    expect(await assess(rulesOf(["health.all"]), service)).toBe("ok");
    expect(messageOf(await assess(rulesOf(["health.Service"]), service))).toBe("health.Service");
  });

  test("an entry of `health` replaces a script only if it says when the object is ready", async () => {
    const kind = "Boat.sea.example.org";
    expect(await assess(rulesOf(["*/*"], [{ kind, lua: HEALTHY }]), BOAT)).toBe("ok");
    const outdated = { ...BOAT, status: { observedGeneration: 1 } };
    const rules = rulesOf(["*/*"], [{ kind, observedGeneration: "ignored" }]);
    expect(messageOf(await assess(rules, outdated))).toBe("*/*");
  });
});

function argoSettings(lua: string): JsonObject {
  const metadata = { name: "argocd-cm", namespace: "argocd" };
  const data = {
    "resource.customizations.health.ConfigMap": lua,
    "resource.customizations.health.sea.example.org_Boat": lua,
  };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data };
}

/** Runs an Application with the ConfigMap `web`, and `late` in a later wave. */
async function runWaves(lua: string, moreFiles = {}) {
  await loadScripts();
  const manager = runFakeManager();
  manager.cluster.namespaces.add("argocd");
  manager.cluster.put(argoSettings(lua));
  const metadata = { name: "late", annotations: { "argocd.argoproj.io/sync-wave": "1" } };
  const late = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { x: "1" } };
  const files = {
    "clusters/prod/web.yaml": application("web"),
    "web/web.yaml": configMapText("web", "1"),
    "web/late.yaml": JSON.stringify(late),
    ...moreFiles,
  };
  return runArgoParent(files, {}, manager);
}

test("a resource without a status shows its script's message", async () => {
  const boat = {
    apiVersion: "sea.example.org/v1",
    kind: "Boat",
    metadata: { name: "a" },
    spec: {},
  };
  const agent = await runWaves('return { status = "Degraded", message = "sunk" }', {
    "web/boat.yaml": JSON.stringify(boat),
  });
  await agent.clock.advance(30_000);
  const object = agent.statusOf("web")?.objects.find(({ id }) => id.startsWith("Boat"));
  expect(object?.cause?.message).toContain("reports Degraded: sunk");
});

async function runStack(lua: string, count: number) {
  await loadScripts();
  const names = Array.from({ length: count }, (_, index) => `c${index}`);
  const agent = await runParent({
    "clusters/prod/web.yaml": stackDocument("web", {
      source: { path: "web" },
      health: [{ kind: "ConfigMap", lua }],
    }),
    ...Object.fromEntries(names.map((name) => [`web/${name}.yaml`, configMapText(name, "1")])),
  });
  function messages() {
    const objects = agent.statusOf("web")?.objects ?? [];
    return objects.flatMap(({ conditions }) => conditions).map(({ message }) => message);
  }
  return { agent, messages };
}

describe("a stack with a slow script", () => {
  test("says at once that the script failed", async () => {
    const { messages } = await runStack("while true do end", 1);
    expect(messages()).toEqual(["the health script failed: it takes more than 10 million steps"]);
  });

  test("says that its budget is spent, and gets in sync by itself once it is renewed", async () => {
    const { agent, messages } = await runStack(`for i = 1, 9000000 do end ${HEALTHY}`, 14);
    expect(new Set(messages())).toEqual(
      new Set([expect.stringContaining("budget for slow scripts is spent")]),
    );
    expect(agent.statusOf("web")?.inSync).toBe(false);
    await agent.clock.advance(61_000);
    expect(agent.statusOf("web")?.inSync).toBe(true);
  });
});

describe("an Application's next wave", () => {
  test("waits while a script fails, and starts once it is repaired", async () => {
    const agent = await runWaves('error("no https://me:s3cret-word@" .. obj.metadata.name)');
    expect(agent.values()).toEqual({ web: "1" });
    expect(agent.statusText("web")).toContain("the health script failed: line 1: no https://");
    expect(agent.statusText("web")).not.toContain("s3cret-word");
    agent.cluster.put(argoSettings(HEALTHY));
    await agent.clock.advance(30_000);
    expect(agent.values()).toEqual({ web: "1", late: "1" });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test("starts when only the time has changed a script's result", async () => {
    const agent = await runWaves("return {}");
    const readyAtS = agent.clock.now() / 1000 + 60;
    agent.cluster.put(argoSettings(`if os.time() >= ${readyAtS} then ${HEALTHY} end`));
    await agent.clock.advance(50_000);
    expect(agent.values()).toEqual({ web: "1" });
    await agent.clock.advance(20_000);
    for (const tick of agent.schedules) tick();
    await agent.clock.advance(5000);
    expect(agent.values()).toEqual({ web: "1", late: "1" });
  });
});
