import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { OtherStack } from "../../../../../src/core/plan/model/snapshot.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { manifest, withoutElasticGroups } from "../../../../support/plan/graph-builders.ts";
import { billingStack } from "../../../../support/plan/other-stack-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyOf,
  NEW_COMMIT,
  rolloutStatusOf,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const settings = manifest("ConfigMap/shop/settings", { extraFields: "data: {x: '1'}" });
const manifestInGit = manifest("ConfigMap/shop/other", { extraFields: "data: {x: '1'}" });

const SETTINGS = "ConfigMap/shop/settings";
const settingsLive = appliedAt(settings, NEW_COMMIT);

/** The running stack `billing` with these live objects. */
function billingWith(...objects: readonly JsonObject[]): OtherStack {
  return billingStack({
    rollouts: new Map(objects.map((each) => [keyOf(each), rolloutStatusOf(each, "cache")])),
  });
}

function inApplySet(object: JsonObject, partOf: string): JsonObject {
  const labels = { ...objectAt(object, "metadata", "labels") };
  labels["applyset.kubernetes.io/part-of"] = partOf;
  return { ...object, metadata: { ...objectAt(object, "metadata"), labels } };
}

const CONSUMER_POD_SPEC =
  "containers: [{name: a, image: 'a:1', envFrom: [{configMapRef: {name: settings}}]}]";
const consumer = manifest("Deployment.apps/shop/user", {
  extraFields: `spec: {template: {spec: {${CONSUMER_POD_SPEC}}}}`,
});
const formerConsumer = manifest("Deployment.apps/shop/user", {
  extraFields: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});
const job = manifest("Job.batch/shop/user", {
  extraFields: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});
const COMPLETE_STATUS = { succeeded: 1, conditions: [{ type: "Complete", status: "True" }] };
const withAfterAnnotation = manifest("ConfigMap/elsewhere/user", { after: `${SETTINGS}@exists` });
const inOtherNamespace = manifest("Deployment.apps/elsewhere/user", {
  extraFields: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});
const inSyncWave = manifest("ConfigMap/shop/in-wave", {
  annotations: { "argocd.argoproj.io/sync-wave": "1" },
});
const database = manifest("Elasticsearch/shop/es", { spec: "version: 9.1.0" });
const kibana = manifest("Kibana/shop/kb", {
  spec: "{version: 9.1.0, elasticsearchRef: {name: es}}",
});

describe("whether an orphan waits for a live object that another stack saw in its last pass", () => {
  test.each<{
    readonly title: string;
    readonly orphan?: JsonObject;
    readonly billingObjects: readonly JsonObject[];
    readonly waitsFor: string | undefined;
  }>([
    {
      title: "a reference in a pod template holds the prune",
      billingObjects: [inApplySet(appliedAt(consumer, NEW_COMMIT), "applyset-billing-v1")],
      waitsFor: "DependentInStack(Deployment.apps/shop/user, billing, built-in ConfigMap rule)",
    },
    {
      title: "a lockstep.dev/after annotation holds the prune",
      billingObjects: [
        inApplySet(appliedAt(withAfterAnnotation, NEW_COMMIT), "applyset-billing-v1"),
      ],
      waitsFor: "DependentInStack(ConfigMap/elsewhere/user, billing, from lockstep.dev/after)",
    },
    {
      title: "an elasticsearchRef holds the prune",
      orphan: appliedAt(database, NEW_COMMIT),
      billingObjects: [inApplySet(appliedAt(kibana, NEW_COMMIT), "applyset-billing-v1")],
      waitsFor: "DependentInStack(Kibana/shop/kb, billing, from spec.elasticsearchRef)",
    },
    {
      // The stack billing used to be named invoices.
      title: "a dependent that is labelled with the other stack's earlier name holds the prune",
      billingObjects: [
        inApplySet(appliedAt(withAfterAnnotation, NEW_COMMIT), "applyset-invoices-v1"),
      ],
      waitsFor: "DependentInStack(ConfigMap/elsewhere/user, billing, from lockstep.dev/after)",
    },
    {
      title: "an unfinished rollout holds the prune",
      billingObjects: [inApplySet(appliedAt(formerConsumer, NEW_COMMIT), "applyset-billing-v1")],
      waitsFor: "UsedByStackRollout(Deployment.apps/shop/user, billing)",
    },
    {
      title: "a finished Job does not hold the prune",
      billingObjects: [
        inApplySet(withStatus(appliedAt(job, NEW_COMMIT), COMPLETE_STATUS), "applyset-billing-v1"),
      ],
      waitsFor: undefined,
    },
    {
      title: "a workload in another namespace does not hold the prune",
      billingObjects: [inApplySet(appliedAt(inOtherNamespace, NEW_COMMIT), "applyset-billing-v1")],
      waitsFor: undefined,
    },
    {
      title: "a sync wave does not hold the prune",
      billingObjects: [inApplySet(appliedAt(inSyncWave, NEW_COMMIT), "applyset-billing-v1")],
      waitsFor: undefined,
    },
    {
      title: "an object of a third stack does not hold the prune",
      billingObjects: [inApplySet(appliedAt(consumer, NEW_COMMIT), "applyset-third-v1")],
      waitsFor: undefined,
    },
  ])("$title", ({ orphan = settingsLive, billingObjects, waitsFor }) => {
    const snapshot = {
      git: [manifestInGit],
      live: [appliedAt(manifestInGit, NEW_COMMIT), orphan],
      otherStacks: [billingWith(...billingObjects)],
    };
    const confirmed = { ...snapshotOf(snapshot), confirmedPrune: NEW_COMMIT };
    const { plan, lines } = planWithQueryResults(confirmed);
    const lastLine = lines.at(-1) ?? "";
    expect(waitsFor === undefined ? lastLine.startsWith("delete orphan") : lastLine).toEqual(
      waitsFor === undefined
        ? true
        : `hold orphan ${withoutElasticGroups(keyOf(orphan))}: ${waitsFor}`,
    );
    expect(plan.orphans.flatMap(({ blockingStacks }) => blockingStacks)).toEqual(
      waitsFor === undefined ? [] : ["billing"],
    );
  });
});

// `pruneBlockersByOrphan` holds what each orphan of billing waited for in its last pass. `keys`
// holds the objects that billing has in Git, and is undefined until its manifests are loaded.
describe("orphans of two stacks that depend on each other", () => {
  const a = manifest("ConfigMap/shop/a", { after: "ConfigMap/shop/b@exists" });
  const b = manifest("ConfigMap/shop/b", { after: "ConfigMap/shop/a@exists" });
  const c = manifest("ConfigMap/shop/c", { after: "ConfigMap/shop/b@exists" });
  const [keyOfA, keyOfB, keyOfC] = [keyOf(a.body), keyOf(b.body), keyOf(c.body)];

  test.each<{
    readonly title: string;
    readonly orphan: Manifest;
    readonly billingOrphans: readonly Manifest[];
    readonly billingState: Partial<OtherStack>;
    readonly line: RegExp;
  }>([
    {
      title: "the one with the lowest key is deleted first",
      orphan: a,
      billingOrphans: [b],
      billingState: { pruneBlockersByOrphan: new Map([[keyOfB, [keyOfA]]]) },
      line: /^delete orphan ConfigMap\/shop\/a: removed from Git; it is pruned before ConfigMap\/shop\/b, which wait/,
    },
    {
      title: "the one with the higher key waits",
      orphan: b,
      billingOrphans: [a],
      billingState: { pruneBlockersByOrphan: new Map([[keyOfA, [keyOfB]]]) },
      line: /^hold orphan ConfigMap\/shop\/b: DependentInStack\(ConfigMap\/shop\/a, billing,/,
    },
    {
      title: "ours is held unless the other stack's orphan is known to wait only for it",
      orphan: a,
      billingOrphans: [b],
      billingState: {},
      line: /^hold orphan/,
    },
    {
      title: "ours is held while the other stack's orphan also waits for a third object",
      orphan: a,
      billingOrphans: [b, c],
      billingState: { pruneBlockersByOrphan: new Map([[keyOfB, [keyOfA, keyOfC]]]) },
      line: /^hold orphan/,
    },
    {
      title: "the cycle waits for an orphan that depends on it",
      orphan: a,
      billingOrphans: [b, c],
      billingState: {
        pruneBlockersByOrphan: new Map([
          [keyOfB, [keyOfA, keyOfC]],
          [keyOfC, []],
        ]),
      },
      line: /^hold orphan/,
    },
    {
      title: "ours is held if the other stack has its object in Git again",
      orphan: a,
      billingOrphans: [b],
      billingState: {
        pruneBlockersByOrphan: new Map([[keyOfB, [keyOfA]]]),
        keys: new Set([keyOfB]),
        manifests: [b],
      },
      line: /^hold orphan/,
    },
    {
      title: "neither is deleted while the other stack's manifests are not loaded",
      orphan: a,
      billingOrphans: [b],
      billingState: { pruneBlockersByOrphan: new Map([[keyOfB, [keyOfA]]]), keys: undefined },
      line: /^hold orphan/,
    },
  ])("$title", ({ orphan, billingOrphans, billingState, line }) => {
    const liveBillingOrphans = billingOrphans.map((each) =>
      inApplySet(appliedAt(each, NEW_COMMIT), "applyset-billing-v1"),
    );
    const otherStack = { ...billingWith(...liveBillingOrphans), ...billingState };
    const snapshot = {
      git: [manifestInGit],
      live: [appliedAt(manifestInGit, NEW_COMMIT), appliedAt(orphan, NEW_COMMIT)],
    };
    expect(
      planWithQueryResults(snapshotOf({ ...snapshot, otherStacks: [otherStack] })).lines.at(-1),
    ).toMatch(line);
  });
});

test("other stacks' objects are not read for an orphan that is kept anyway", () => {
  const throwingStack: OtherStack = {
    ...billingStack(),
    get rollouts(): never {
      throw new Error("rollouts were read");
    },
  };
  const claim = appliedAt(manifest("PersistentVolumeClaim/shop/data"), NEW_COMMIT);
  const snapshot = {
    git: [manifestInGit],
    live: [appliedAt(manifestInGit, NEW_COMMIT), claim],
    otherStacks: [throwingStack],
  };
  expect(planWithQueryResults(snapshotOf(snapshot)).lines.at(-1)).toMatch(
    /^keep orphan PersistentVolumeClaim/,
  );
  const withPrunableOrphan = { ...snapshot, live: [...snapshot.live, settingsLive] };
  expect(() => planWithQueryResults(snapshotOf(withPrunableOrphan))).toThrow("rollouts were read");
});
