import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ClusterCache } from "../../../../src/agent/cache/cluster-cache.ts";
import type { ObservedState } from "../../../../src/agent/cache/observed-state.ts";
import { WorkQueue } from "../../../../src/agent/runtime/work-queue.ts";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { manifest } from "../../../support/plan/graph-builders.ts";
import { desiredOf } from "../../../support/plan/snapshot-builder.ts";

const OPTIONS = { unknownKinds: [], watchByName: [], mayWrite: false };
const NAME = fc.constantFrom("a", "b", "c");

const CHANGE = fc.record({
  verb: fc.constantFrom("put", "put", "remove", "commit"),
  kind: fc.constantFrom("Deployment.apps", "ReplicaSet.apps", "Pod", "ConfigMap"),
  name: NAME,
  app: NAME,
});

/**
 * Builds an object. A Deployment selects the pods of `app`, and uses the ConfigMap of that name.
 */
function objectOf(kind: string, name: string, app: string) {
  const selector =
    app === "c"
      ? "{ matchExpressions: [{ key: app, operator: Exists }] }"
      : `{ matchLabels: { app: ${app} } }`;
  const template = `{ spec: { containers: [{ name: web, envFrom: [{ configMapRef: { name: ${app} } }] }] } }`;
  return manifest(
    `${kind}/shop/${name}`,
    kind === "Deployment.apps" ? { spec: `{ selector: ${selector}, template: ${template} }` } : {},
  );
}

/** What the cache holds for each object key. `members` are the objects with the stack's label. */
function entriesByKey({ observations, rollouts, members, sources }: ObservedState) {
  const keys = [
    ...observations.keys(),
    ...rollouts.keys(),
    ...members,
    ...(sources?.watched.keys() ?? []),
  ];
  return new Map(
    keys.map((key) => [
      key,
      [observations.get(key), rollouts.get(key), members.has(key), sources?.watched.get(key)],
    ]),
  );
}

test("an incrementally updated cache equals a new one, and reports each changed object", async () => {
  const totals = { pods: 0, members: 0, references: 0 };
  await fc.assert(
    fc.property(fc.array(CHANGE, { minLength: 20, maxLength: 30 }), async (changes) => {
      const { cluster, reconciler } = openFakeStack({ config: ["secrets: { watch: all }"] });
      const manifestsInGit = new Map([["a", objectOf("Deployment.apps", "a", "a")]]);
      let desired = desiredOf([...manifestsInGit.values()]);
      let before = entriesByKey(await reconciler.cache.observe(desired, OPTIONS));
      for (const { verb, kind, name, app } of changes) {
        const object = objectOf(kind, name, app);
        if (verb === "remove") cluster.remove(objectKey(object.id));
        if (verb === "commit") {
          desired = {
            ...desiredOf([...manifestsInGit.set(name, object).values()]),
            graph: desired.graph,
          };
        }
        if (verb === "put") {
          const labels = {
            app,
            [CONTROL_KEYS.partOf]: reconciler.setup.rules.applySetId,
            [CONTROL_KEYS.stack]: "shop",
          };
          cluster.remove(objectKey(object.id));
          await cluster.apply({
            ref: object,
            body: { ...object.body, metadata: { name, namespace: "shop", labels } },
            isDryRun: false,
          });
        }
        const observed = await reconciler.cache.observe(desired, OPTIONS);
        const freshCache = new ClusterCache(
          reconciler.setup,
          reconciler.state,
          new WorkQueue(),
          reconciler.watchdog,
        );
        const after = entriesByKey(observed);
        expect(after).toEqual(entriesByKey(await freshCache.observe(desired, OPTIONS)));
        freshCache.watches.set([]);
        const changed = [...before.keys(), ...after.keys()].filter(
          (key) => !isDeepStrictEqual(before.get(key), after.get(key)),
        );
        expect(observed.changedKeys).toEqual(new Set(changed));
        before = after;
        totals.pods += [...observed.rollouts.values()].flatMap(({ pods }) => pods).length;
        totals.members += observed.members.size;
        totals.references += observed.sources?.watched.size ?? 0;
      }
    }),
    { numRuns: 30 },
  );
  // Check that the random changes produced enough pods, members and references to be a real test.
  expect(Math.min(...Object.values(totals))).toBeGreaterThan(30);
});
