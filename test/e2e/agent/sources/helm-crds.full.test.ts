import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { labelOf, resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { IS_SOAK } from "../../../support/runner/soak.ts";
import { configMap } from "../../../support/stack/render-stack.ts";
import { runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const CHART = "apiVersion: v2\nname: shop\nversion: 1.0.0\n";
const PRUNES_CRDS = "prune: { allowKinds: [CustomResourceDefinition.apiextensions.k8s.io] }";

/** Builders for the CRD and chart of a kind `Route`, in a random API group so that tests do not collide. */
function newRouteKind() {
  const group = `g${randomBytes(4).toString("hex")}.example.org`;
  const type = { apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition" };
  const target = { ...type, name: `routes.${group}` };
  function crd(...fields: readonly string[]): JsonObject {
    const properties = Object.fromEntries(fields.map((name) => [name, { type: "string" }]));
    const spec = { type: "object", properties };
    const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
    const versions = [{ name: "v1", served: true, storage: true, schema }];
    const names = { kind: "Route", plural: "routes" };
    const metadata = { name: target.name };
    return { ...type, metadata, spec: { group, scope: "Namespaced", names, versions } };
  }
  function chart(...fields: readonly string[]) {
    return {
      "Chart.yaml": CHART,
      "crds/routes.yaml": JSON.stringify(crd(...fields)),
      "templates/route.yaml": `{ apiVersion: ${group}/v1, kind: Route, metadata: { name: web }, spec: { host: a } }`,
    };
  }
  async function liveFields(): Promise<readonly string[]> {
    const schema = objectAt(await admin().get(target), "spec", "versions", 0, "schema");
    const spec = objectAt(schema, "openAPIV3Schema", "properties", "spec", "properties");
    return Object.keys(spec ?? {});
  }
  return { target, crd, chart, liveFields };
}

// In a status, `lints` are warnings, `problems` are errors in the commit, and `refusals` are failed
// requests.
describeReal("the CRDs of a chart", () => {
  test("an existing CRD with more fields than the chart's is left unchanged, unless helm.takeOverCrds is set", async () => {
    const { target, crd, chart, liveFields } = newRouteKind();
    await admin().create(crd("auth", "host"));
    const stack = await openTestStack();
    await stack.commit(chart("host"));
    const status = await stack.sync();
    expect(status).toMatchObject({ inSync: true, drift: [], refusals: [] });
    expect(JSON.stringify(status.lints)).toMatch(/spec\.auth in version v1.*helm\.takeOverCrds/);
    expect(await liveFields()).toEqual(["auth", "host"]);
    const restarted = await openTestStack({ reuseFrom: stack });
    expect(await restarted.preview()).toMatchObject({ inSync: true });
    expect(labelOf(await admin().get(target), "lockstep.dev/stack")).toBeUndefined();

    const takeOverStack = await openTestStack({
      reuseFrom: stack,
      config: ["helm: { takeOverCrds: true }"],
    });
    expect(await takeOverStack.sync()).toMatchObject({ inSync: true, lints: [] });
    expect(await liveFields()).toEqual(["host"]);
  });

  test.runIf(IS_SOAK).each(["someone else", "the stack"])(
    "a CRD that %s installed gains the chart's new fields, and fields that another manager adds are not reverted",
    async (installer) => {
      const { crd, chart, liveFields } = newRouteKind();
      const stack = await openTestStack();
      if (installer === "someone else") await admin().create(crd("host"));
      await stack.commit(chart("host", "path"));
      expect(await stack.sync()).toMatchObject({ inSync: true, drift: [] });
      expect(await liveFields()).toEqual(["host", "path"]);

      await stack.commit(chart("host"));
      const restarted = await openTestStack({ reuseFrom: stack });
      expect(await restarted.sync()).toMatchObject({ inSync: true });
      expect(await liveFields()).toEqual(installer === "the stack" ? ["host"] : ["host", "path"]);

      await admin().apply(crd("auth", "host", "path"), { fieldManager: "other-team", force: true });
      const restartedAgain = await openTestStack({ reuseFrom: stack });
      expect(JSON.stringify((await restartedAgain.sync()).lints)).toContain("spec.auth");
      expect(await liveFields()).toEqual(["auth", "host", "path"]);
    },
  );

  test("a commit that changes an edited CRD is held until the edit is undone", async () => {
    const { crd, chart, liveFields } = newRouteKind();
    const stack = await openTestStack();
    await stack.commit(chart("host"));
    await stack.sync();
    await admin().apply(crd("auth", "host"), { fieldManager: "kubectl", force: true });
    const edited = await (await openTestStack({ reuseFrom: stack })).sync();
    expect(edited).toMatchObject({
      inSync: false,
      rollout: "complete",
      drift: [{ path: "/spec/versions", manager: "kubectl", action: "observed" }],
    });
    await stack.commit(chart("host", "path"));
    const held = await (await openTestStack({ reuseFrom: stack })).sync();
    expect(held.inSync).toBe(false);
    expect(held.refusals[0]?.message).toMatch(/spec\.path is not applied.*spec\.auth/);
    expect(await liveFields()).toEqual(["auth", "host"]);

    await admin().apply(crd("host"), { fieldManager: "kubectl", force: true });
    expect(await (await openTestStack({ reuseFrom: stack })).sync()).toMatchObject({
      inSync: true,
    });
    expect(await liveFields()).toEqual(["host", "path"]);
  });

  test("two stacks share a CRD that two aliases of a subchart render, and the second stack takes it over when the first drops it", async () => {
    const { target, chart } = newRouteKind();
    const { "crds/routes.yaml": crd, ...parent } = chart("host");
    const files = {
      ...parent,
      "Chart.yaml": `${CHART}dependencies: [{ name: dns, alias: a, version: 1.0.0 }, { name: dns, alias: b, version: 1.0.0 }]`,
      "charts/dns/Chart.yaml": CHART.replace("shop", "dns"),
      "charts/dns/crds/routes.yaml": crd,
      "charts/dns/templates/map.yaml": configMap("{{ .Chart.Name }}"),
    };
    const names = ["first", "second"].map((name) => `${name}-${randomBytes(4).toString("hex")}`);
    const repositories = new Map<string, string>();
    const agentStacks = { names, repositories, registry: new StackRegistry() };
    const first = await openTestStack({ name: names[0], agentStacks, config: [PRUNES_CRDS] });
    const { agentNamespace } = first;
    const second = await openTestStack({ name: names[1], agentStacks, agentNamespace });
    await Promise.all([first.commit(files), second.commit(files)]);
    expect(await first.sync()).toMatchObject({ inSync: true, problems: [] });
    const installedResourceVersion = resourceVersionOf(await admin().get(target));
    expect(await second.sync()).toMatchObject({ inSync: true, lints: [], refusals: [] });
    await runPasses(first, 2);
    expect(resourceVersionOf(await admin().get(target))).toBe(installedResourceVersion);

    await first.commit({ "charts/dns/crds/routes.yaml": "" });
    expect(await first.sync()).toMatchObject({ inSync: true });
    expect(await second.sync()).toMatchObject({ inSync: true, refusals: [] });
    expect(labelOf(await admin().get(target), "lockstep.dev/stack")).toBe(second.name);
  });

  test.runIf(IS_SOAK)(
    "turning helm.skipCrds on deletes no CRD, even if prune.allowKinds lists CRDs",
    async () => {
      const { chart, liveFields } = newRouteKind();
      const stack = await openTestStack({ config: [PRUNES_CRDS] });
      await stack.commit(chart("host"));
      await stack.sync();
      const config = [PRUNES_CRDS, "helm: { skipCrds: true }"];
      const status = await (await openTestStack({ reuseFrom: stack, config })).sync();
      expect(status).toMatchObject({ inSync: true, refusals: [], orphans: [{ action: "keep" }] });
      expect(await liveFields()).toEqual(["host"]);
    },
  );
});
