import { once } from "node:events";
import { expect, test } from "vitest";
import { previewStack } from "../../../../src/agent/operations/preview.ts";
import { PreviewPlanner } from "../../../../src/agent/previews/planning/planner.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { StackCheckout } from "../../../../src/agent/stacks/stack-checkout.ts";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { findVersionToKeep } from "../../../../src/core/manifests/render/published-chart.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";

const OUTAGE = new SourceError("unreachable", "the registry is down");
const RENDER_ERROR = new RenderError({ where: "helm.chart", what: "it is invalid", expected: "" });
const CLOSED_GATE = "{ lockstep.dev/after: ConfigMap/shop/missing@exists }";
const SETTINGS_REF = {
  id: { group: "", kind: "ConfigMap", namespace: "shop", name: "settings" },
  apiVersion: "v1",
};

/**
 * A chart repository whose chart renders its version into a ConfigMap. Versions that end in 9 fail
 * to render, and those that end in 8 wait for a gate that never opens.
 */
class FakeRegistry {
  newest: string | Error | Promise<string> = "1.1.0";
  checkCount = 0;
  readonly renderer: Renderer = {
    markers: ["Chart.yaml"],
    resolveVersion: async () => {
      this.checkCount += 1;
      if (this.newest instanceof Error) throw this.newest;
      return this.newest;
    },
    prepare: async ({ path }, { helm }) => {
      const version = helm.chart?.version ?? "";
      if (version.endsWith("9")) throw RENDER_ERROR;
      const text = configMapText("settings", version, version.endsWith("8") ? CLOSED_GATE : "{}");
      return {
        key: version,
        run: async () => [{ path, text, isBuilt: true, hasExternalInputs: true }],
      };
    },
  };
}

/** A version in a Helm repository, or the settings of a chart in a registry. */
type Version = string | { readonly version: string; readonly followTag: true };

function openChartStack(
  registry: FakeRegistry,
  version: Version = "1.x",
  reuseFrom?: FakeStack,
): FakeStack {
  const chart =
    typeof version === "string"
      ? { repository: "https://charts.example", name: "web", version }
      : { repository: "oci://charts.example", name: "web", ...version };
  const fake = openFakeStack({
    config: [`helm: ${JSON.stringify({ chart })}`],
    renderers: [registry.renderer, ...PLAIN_RENDERERS],
    ...(reuseFrom && { reuseFrom }),
  });
  if (reuseFrom === undefined) fake.source.commit({ "README.md": "" });
  return fake;
}

async function startChartStack(registry: FakeRegistry, version?: Version, reuseFrom?: FakeStack) {
  const fake = openChartStack(registry, version, reuseFrom);
  const running = runFakeStack(fake);
  await fake.clock.advance(3_000);
  async function readLive() {
    const observation = await fake.cluster.read(SETTINGS_REF);
    return observation.kind === "present" ? textAt(observation.object, "data", "x") : undefined;
  }
  return {
    ...fake,
    running,
    readLive,
    async checkWithNewest(newest: FakeRegistry["newest"]) {
      registry.newest = newest;
      running.fireSchedule();
      await fake.clock.advance(1_000);
    },
    /** Deletes the ConfigMap, and returns the version that it comes back with. */
    async deleteAndReadRestored() {
      fake.cluster.remove("ConfigMap/shop/settings");
      await fake.clock.advance(1_000);
      return readLive();
    },
  };
}

async function restartWithNewest(
  registry: FakeRegistry,
  newest: FakeRegistry["newest"],
  version?: string,
) {
  const before = await startChartStack(registry);
  await before.running.stop();
  registry.newest = newest;
  return startChartStack(registry, version, before);
}

test("a version range is checked on the schedule, not in other passes, and a new matching version is not drift", async () => {
  const registry = new FakeRegistry();
  const agent = await startChartStack(registry);
  registry.newest = "1.2.0";
  expect(await agent.deleteAndReadRestored()).toBe("1.1.0");
  expect(registry.checkCount).toBe(1);
  const { drift } = agent.reconciler.status;
  await agent.checkWithNewest("1.2.0");
  expect(await agent.readLive()).toBe("1.2.0");
  expect(agent.reconciler.status).toMatchObject({
    inSync: true,
    drift,
    chart: { version: "1.2.0", range: "1.x" },
  });
});

test("an exact version is never checked", async () => {
  const registry = new FakeRegistry();
  const agent = await startChartStack(registry, "1.0.0");
  await agent.checkWithNewest("1.2.0");
  expect([registry.checkCount, await agent.readLive()]).toEqual([0, "1.0.0"]);
});

test("with followTag, an exact version is checked, and a tag that is pushed again is applied", async () => {
  const [first = "", second = ""] = ["a", "b"].map((each) => `1.0.0@sha256:${each.repeat(64)}`);
  const registry = new FakeRegistry();
  registry.newest = first;
  const agent = await startChartStack(registry, { version: "1.0.0", followTag: true });
  expect(await agent.readLive()).toBe(first);
  await agent.checkWithNewest(second);
  expect([await agent.readLive(), agent.reconciler.status.inSync]).toEqual([second, true]);
});

test("an outage is reported and retried, and drift is still reverted", async () => {
  const registry = new FakeRegistry();
  const agent = await startChartStack(registry);
  await agent.checkWithNewest(OUTAGE);
  expect(agent.reconciler.status).toMatchObject({
    inSync: false,
    refusals: [{ service: "chart", code: "unreachable" }],
  });
  expect(await agent.deleteAndReadRestored()).toBe("1.1.0");
  registry.newest = "1.1.0";
  await agent.clock.advance(10_000);
  expect(agent.reconciler.status).toMatchObject({ inSync: true, refusals: [] });
});

// The stored version is 1.1.0. The second column is the rollout's state after the check has failed.
test.each([
  ["1.x", "complete"],
  ["2.x", "incomplete"],
])(
  "after a restart with range %s and a repository that hangs, the stored version is enforced",
  async (range, rollout) => {
    const registry = new FakeRegistry();
    const timeout = new AbortController();
    const hangingResponse = once(timeout.signal, "abort").then(async () => Promise.reject(OUTAGE));
    const agent = await restartWithNewest(registry, hangingResponse, range);
    agent.source.commit({ "README.md": "changed" });
    agent.running.fireSchedule();
    expect(await agent.deleteAndReadRestored()).toBe("1.1.0");
    expect(agent.reconciler.status).toMatchObject({
      inSync: false,
      reconciling: true,
      chart: { version: "1.1.0" },
    });
    expect([agent.reconciler.hasFinished, registry.checkCount]).toEqual([false, 2]);
    timeout.abort();
    expect(await agent.deleteAndReadRestored()).toBe("1.1.0");
    expect(agent.reconciler.status).toMatchObject({
      inSync: false,
      rollout,
      refusals: [{ service: "chart" }],
    });
    expect(agent.reconciler.hasFinished).toBe(true);
  },
);

test("an older matching version is reported and not applied, even after a restart", async () => {
  const agent = await restartWithNewest(new FakeRegistry(), "1.0.0");
  expect(await agent.deleteAndReadRestored()).toBe("1.1.0");
  expect(agent.reconciler.status.refusals[0]?.message).toContain("no longer lists web 1.1.0");
  await agent.checkWithNewest("1.1.0");
  expect(agent.reconciler.status.inSync).toBe(true);
  await agent.checkWithNewest("1.0.0");
  expect([await agent.readLive(), agent.reconciler.status.inSync]).toEqual(["1.1.0", false]);
});

const AT_COMMIT = `main@${"a".repeat(40)}`;
const AT_DIGEST = `latest@sha256:${"a".repeat(64)}`;

// A row is the configured repository and version, the applied ones, and whether the version is kept.
test.each([
  ["git+https://a.example/c", "main", "git+https://a.example/c", AT_COMMIT, true],
  ["git+https://b.example/c", "main", "git+https://a.example/c", AT_COMMIT, false],
  ["oci://a.example", "latest", "oci://a.example", AT_DIGEST, true],
  ["oci://b.example", "latest", "oci://a.example", AT_DIGEST, false],
  ["git+https://b.example/c", "1.x", "oci://a.example", "1.1.0", false],
  // A mirror that lags must not cause a downgrade.
  ["oci://b.example", "1.x", "oci://a.example", "1.1.0", true],
  [
    "oci://a.example",
    "1.x, !=1.2.3",
    "oci://a.example",
    AT_DIGEST.replace("latest", "1.1.0"),
    true,
  ],
  ["oci://a.example", "1.x, !=1.2.3", "oci://a.example", "1.2.3", false],
])("whether %s at %s keeps the version of %s at %s is %s", (...row) => {
  const [repository, version, appliedRepository, appliedVersion, isKept] = row;
  const applied = { repository: appliedRepository, name: "web", version: appliedVersion };
  expect(findVersionToKeep({ repository, name: "web", version }, applied)).toBe(
    isKept ? appliedVersion : undefined,
  );
});

test("a range that excludes the applied version downgrades", async () => {
  const agent = await restartWithNewest(new FakeRegistry(), "1.0.0", ">=1.0.0, <1.1.0");
  expect([await agent.readLive(), agent.reconciler.status.inSync]).toEqual(["1.0.0", true]);
});

test("a matching version that fails to render stays pending until the repository withdraws it", async () => {
  const agent = await restartWithNewest(new FakeRegistry(), "1.1.9");
  expect(await agent.deleteAndReadRestored()).toBe("1.1.0");
  expect(agent.reconciler.status).toMatchObject({
    problems: [RENDER_ERROR.problem],
    rollout: "incomplete",
    chart: { version: "1.1.0", pending: "1.1.9" },
  });
  await agent.checkWithNewest("1.1.0");
  expect(agent.reconciler.status.inSync).toBe(true);
});

test("a new stack whose range matches no version is invalid until one is published", async () => {
  const registry = new FakeRegistry();
  registry.newest = RENDER_ERROR;
  const agent = await startChartStack(registry);
  expect(agent.reconciler.status).toMatchObject({ problems: [RENDER_ERROR.problem], refusals: [] });
  expect(agent.reconciler.hasFinished).toBe(true);
  registry.newest = "1.1.0";
  await agent.clock.advance(10_000);
  expect([await agent.readLive(), agent.reconciler.status.inSync]).toEqual(["1.1.0", true]);
});

test("a plan waits for a slow repository, and shows the new matching version as a change", async () => {
  const registry = new FakeRegistry();
  const before = await startChartStack(registry);
  await before.running.stop();
  registry.newest = new Promise((resolve) => {
    before.clock.after(30_000, () => resolve("1.2.0"));
  });
  const plan = previewStack(openChartStack(registry, "1.x", before).reconciler);
  await before.clock.advance(30_000);
  expect(await plan).toMatchObject({
    chart: { version: "1.2.0" },
    objects: [{ action: "apply" }],
    drift: [],
  });
});

test("while a gate holds a new chart version, edits are reverted to the applied version", async () => {
  const agent = await restartWithNewest(new FakeRegistry(), "1.1.8");
  const live = agent.cluster.objects.get(objectKey(SETTINGS_REF.id)) ?? {};
  agent.cluster.put(editObject(live, "kubectl-edit", { data: { x: "edited" } }));
  await agent.clock.advance(1_000);
  expect(await agent.readLive()).toBe("1.1.0");
  expect(agent.reconciler.status.objects).toMatchObject([{ action: "hold" }]);
});

test("previews and other stacks see the applied version, without asking the repository", async () => {
  const registry = new FakeRegistry();
  const { reconciler, source, running, forge, reportBranch } = await startChartStack(registry);
  await running.stop();
  const { setup } = reconciler;
  const checkout = new StackCheckout(setup, setup.config, new StackRegistry().secrets);
  await checkout.refresh(() => source);
  expect(checkout.checkout?.desired.manifests).toMatchObject([{ body: { data: { x: "1.1.0" } } }]);

  const ports = {
    forge,
    reportBranch,
    openSource: () => source,
    openRenderers: setup.openRenderers,
  };
  const head = source.commit({ "a.yaml": configMapText("added", "1") });
  const baseline = { stack: reconciler, source, commit: reconciler.status.revision };
  const planner = new PreviewPlanner({ setup, source, baseline }, ports);
  const merge = { head, sourceAt: () => source };
  const moved = { manifests: new Map(), placeholders: [] };
  const { review } = await planner.plan(merge, await planner.render(merge), { moved });
  const shown = JSON.stringify({ ...review, plan: undefined });
  expect(shown).toContain("added");
  expect(shown).not.toContain("settings");
  expect(registry.checkCount).toBe(1);
});
