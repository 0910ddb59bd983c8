import * as fc from "fast-check";
import { assert, expect, it } from "vitest";
import {
  type Assembly,
  assembleManifests,
} from "../../../../../../src/core/manifests/parsing/assembly.ts";
import { parseFile } from "../../../../../../src/core/manifests/parsing/file.ts";
import type { JsonObject } from "../../../../../../src/core/model/object/json.ts";
import { buildGraph } from "../../../../../../src/core/rollout/graph/graph.ts";
import type { Graph } from "../../../../../../src/core/rollout/graph/model/edge.ts";
import {
  argoHook,
  helmHook,
  hookJob,
  syncWave,
} from "../../../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../../../support/manifests/kube-manifests.ts";
import { keyFrom } from "../../../../../support/plan/snapshot-builder.ts";

const PRE_SYNC_HOOK = argoHook("PreSync");

function assemble(items: readonly JsonObject[]): Assembly {
  const parsed = parseFile({
    path: "all.json",
    text: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  });
  assert(parsed.ok);
  return assembleManifests(parsed.value.manifests, {
    defaultNamespace: "shop",
    scopeOf: () => undefined,
    ownObjects: new Set(),
  });
}

function graphOf(items: readonly JsonObject[]): Graph {
  const assembled = assemble(items);
  assert(assembled.ok);
  return buildGraph({ manifests: assembled.value.manifests, associations: [] });
}

it("generated names are unique and fit in a label value", () => {
  // `hookJob` turns a name that ends with a dash into `generateName`.
  const names = ["a-", "a-", "a-pre", `${"x".repeat(70)}-`];
  const { tiers } = graphOf(names.map((name) => hookJob(name, PRE_SYNC_HOOK)));
  expect([...tiers.keys()].map((key) => key.replace("Job.batch/shop/", "")).toSorted()).toEqual([
    "a-pre",
    "a-pre-2",
    "a-pre-3",
    `${"x".repeat(59)}-pre`,
  ]);
});

it.each<[string, JsonObject, JsonObject, boolean]>([
  ["selects the hook's target", { app: "db" }, {}, true],
  ["follows the target", { app: "db" }, { "lockstep.dev/after": "StatefulSet.apps/db" }, true],
  ["selects another workload", { app: "web" }, {}, false],
  ["has no selector", {}, {}, false],
  ["is in a later wave", { app: "db" }, syncWave(1), false],
  ["follows the hook", { app: "db" }, { "lockstep.dev/after": "Job.batch/migrate" }, false],
  ["follows a main object", { app: "db" }, { "lockstep.dev/after": "StatefulSet.apps/web" }, false],
])("a Service that %s (%j, %j) goes before a pre-hook: %s", (_, selector, annotations, isAhead) => {
  const { tiers } = graphOf([
    hookJob("migrate", { ...PRE_SYNC_HOOK, "lockstep.dev/after": "StatefulSet.apps/db" }),
    ...["db", "web"].map((name) => ({
      apiVersion: "apps/v1",
      kind: "StatefulSet",
      metadata: { name },
      spec: { template: { metadata: { labels: { app: name } } } },
    })),
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "db", annotations },
      spec: { selector },
    },
  ]);
  const [hook = NaN, service = NaN, web = NaN] = [
    "Job.batch/shop/migrate",
    "Service/shop/db",
    "StatefulSet.apps/shop/web",
  ].map((key) => tiers.get(keyFrom(key)));
  expect(Math.sign(hook - service)).toBe(isAhead ? 1 : -1);
  expect(web).toBeGreaterThan(hook);
});

it("rejects a misspelt hook instead of skipping the migration", () => {
  expect(assemble([hookJob("a", helmHook("pre-upgarde"))])).toMatchObject({
    problems: [{ what: 'Job.batch/shop/a: unknown hook "pre-upgarde"' }],
  });
});

it("accepts 500 hooks with a linear number of edges, and rejects 501", () => {
  const hooks = Array.from({ length: 500 }, (_, index) =>
    hookJob(`h${index}`, argoHook(index % 2 === 0 ? "PreSync" : "PostSync")),
  );
  const configMaps = hooks.map((_, index) => configMapManifest(`c${index}`, {}));
  // The hooks form a chain, and each ConfigMap follows the last pre hook and precedes the first
  // post hook.
  expect(graphOf([...hooks, ...configMaps]).edges).toHaveLength(499 + 2 * 500);
  expect(assemble([...hooks, hookJob("more", PRE_SYNC_HOOK)]).ok).toBe(false);
});

it("hooks add no cycle, and an object that no hook refers to stays between the pre and post hooks", async () => {
  const wave = fc.integer({ min: -2, max: 2 });
  const hook = fc.record({
    event: fc.constantFrom("PreSync", "Sync", "PostSync"),
    wave,
    configMapIndex: fc.nat(4),
  });
  await fc.assert(
    fc.property(
      fc.array(hook, { maxLength: 5 }),
      fc.array(wave, { maxLength: 4 }),
      wave,
      (hooks, waves, appWave) => {
        const { cycles, tiers } = graphOf([
          { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } },
          configMapManifest("app", {}, { annotations: syncWave(appWave) }),
          ...waves.map((each, index) =>
            configMapManifest(`c${index}`, {}, { annotations: syncWave(each) }),
          ),
          ...hooks.map((each, index) =>
            hookJob(
              `${each.event}${index}`,
              { ...argoHook(each.event), ...syncWave(each.wave) },
              { pod: { volumes: [{ name: "v", configMap: { name: `c${each.configMapIndex}` } }] } },
            ),
          ),
        ]);
        function tiersOf(prefix: string): number[] {
          return [...tiers].filter(([key]) => key.includes(`/${prefix}`)).map(([, tier]) => tier);
        }
        expect(cycles).toEqual([]);
        expect(tiersOf("app")[0]).toBeGreaterThan(Math.max(...tiersOf("PreSync")));
        expect(tiersOf("app")[0]).toBeLessThan(Math.min(...tiersOf("PostSync")));
      },
    ),
    { seed: 1 },
  );
});
