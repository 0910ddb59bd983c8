import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { OtherStack } from "../../../../../src/core/plan/model/snapshot.ts";
import { withStatus } from "../../../../support/agent/server-side-apply.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest, short } from "../../../../support/plan/graph-builders.ts";
import { billing } from "../../../../support/plan/sibling-builder.ts";
import {
  appliedAt,
  keyOf,
  NEW,
  readingOf,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const settings = manifest("ConfigMap/shop/settings", { rest: "data: {x: '1'}" });
const other = manifest("ConfigMap/shop/other", { rest: "data: {x: '1'}" });

const SETTINGS = "ConfigMap/shop/settings";
const settingsLive = appliedAt(settings, NEW);

/** The running stack `billing` with these live objects. */
function seeing(...objects: readonly JsonObject[]): OtherStack {
  return billing({
    rollouts: new Map(objects.map((each) => [keyOf(each), readingOf(each, "cache")])),
  });
}

function ofSet(object: JsonObject, partOf: string): JsonObject {
  const labels = { ...objectAt(object, "metadata", "labels") };
  labels["applyset.kubernetes.io/part-of"] = partOf;
  return { ...object, metadata: { ...objectAt(object, "metadata"), labels } };
}

const POD = "containers: [{name: a, image: 'a:1', envFrom: [{configMapRef: {name: settings}}]}]";
const user = manifest("Deployment.apps/shop/user", { rest: `spec: {template: {spec: {${POD}}}}` });
const freed = manifest("Deployment.apps/shop/user", {
  rest: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});
const job = manifest("Job.batch/shop/user", {
  rest: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});
const DONE = { succeeded: 1, conditions: [{ type: "Complete", status: "True" }] };
const annotated = manifest("ConfigMap/elsewhere/user", { after: `${SETTINGS}@exists` });
const elsewhere = manifest("Deployment.apps/elsewhere/user", {
  rest: "spec: {template: {spec: {containers: [{name: a, image: 'a:1'}]}}}",
});
const waved = manifest("ConfigMap/shop/waved", {
  annotations: { "argocd.argoproj.io/sync-wave": "1" },
});
const database = manifest("Elasticsearch/shop/es", { spec: "version: 9.1.0" });
const kibana = manifest("Kibana/shop/kb", {
  spec: "{version: 9.1.0, elasticsearchRef: {name: es}}",
});

describe("an orphan waits for objects that use it in another stack's last pass", () => {
  test.each<{
    readonly title: string;
    readonly orphan?: JsonObject;
    readonly sees: readonly JsonObject[];
    readonly waits: string | undefined;
  }>([
    {
      title: "a structural reference holds the prune",
      sees: [ofSet(appliedAt(user, NEW), "applyset-billing-v1")],
      waits:
        "Deployment.apps/shop/user in stack billing, which still depends on it (structure:ConfigMap)",
    },
    {
      title: "an annotation holds the prune",
      sees: [ofSet(appliedAt(annotated, NEW), "applyset-billing-v1")],
      waits:
        "ConfigMap/elsewhere/user in stack billing, which still depends on it (annotation:lockstep.dev/after)",
    },
    {
      title: "an association holds the prune",
      orphan: appliedAt(database, NEW),
      sees: [ofSet(appliedAt(kibana, NEW), "applyset-billing-v1")],
      waits:
        "Kibana/shop/kb in stack billing, which still depends on it (association:spec.elasticsearchRef)",
    },
    {
      title: "a dependent under an earlier name of that stack holds the prune",
      sees: [ofSet(appliedAt(annotated, NEW), "applyset-invoices-v1")],
      waits:
        "ConfigMap/elsewhere/user in stack billing, which still depends on it (annotation:lockstep.dev/after)",
    },
    {
      title: "an unfinished rollout holds the prune",
      sees: [ofSet(appliedAt(freed, NEW), "applyset-billing-v1")],
      waits:
        "Deployment.apps/shop/user in stack billing, which may use it until its rollout completes",
    },
    {
      title: "a finished Job does not hold the prune",
      sees: [ofSet(withStatus(appliedAt(job, NEW), DONE), "applyset-billing-v1")],
      waits: undefined,
    },
    {
      title: "a workload in another namespace does not hold the prune",
      sees: [ofSet(appliedAt(elsewhere, NEW), "applyset-billing-v1")],
      waits: undefined,
    },
    {
      title: "a sync wave does not hold the prune",
      sees: [ofSet(appliedAt(waved, NEW), "applyset-billing-v1")],
      waits: undefined,
    },
    {
      title: "an object of a third stack does not hold the prune",
      sees: [ofSet(appliedAt(user, NEW), "applyset-somebody-v1")],
      waits: undefined,
    },
  ])("$title", ({ orphan = settingsLive, sees, waits }) => {
    const snapshot = {
      git: [other],
      live: [appliedAt(other, NEW), orphan],
      otherStacks: [seeing(...sees)],
    };
    const { plan, lines } = decide(snapshotOf(snapshot));
    const last = lines.at(-1) ?? "";
    expect(waits === undefined ? last.startsWith("delete orphan") : last).toEqual(
      waits === undefined ? true : `hold orphan ${short(keyOf(orphan))}: waits for ${waits}`,
    );
    expect(plan.orphans.flatMap(({ behind }) => behind)).toEqual(
      waits === undefined ? [] : ["billing"],
    );
  });
});

describe("orphans of two stacks that depend on each other", () => {
  const a = manifest("ConfigMap/shop/a", { after: "ConfigMap/shop/b@exists" });
  const b = manifest("ConfigMap/shop/b", { after: "ConfigMap/shop/a@exists" });
  const c = manifest("ConfigMap/shop/c", { after: "ConfigMap/shop/b@exists" });
  const [A, B, C] = [keyOf(a.body), keyOf(b.body), keyOf(c.body)];

  test.each<{
    readonly title: string;
    readonly own: Manifest;
    readonly theirs: readonly Manifest[];
    readonly knows: Partial<OtherStack>;
    readonly line: RegExp;
  }>([
    {
      title: "the one with the lowest key is deleted first",
      own: a,
      theirs: [b],
      knows: { waiting: new Map([[B, [A]]]) },
      line: /^delete orphan ConfigMap\/shop\/a: removed from Git; it is pruned before ConfigMap\/shop\/b, which wait/,
    },
    {
      title: "the one with the higher key waits",
      own: b,
      theirs: [a],
      knows: { waiting: new Map([[A, [B]]]) },
      line: /^hold orphan ConfigMap\/shop\/b: waits for ConfigMap\/shop\/a in stack billing/,
    },
    {
      title: "neither is deleted unless the other is known to wait only for it",
      own: a,
      theirs: [b],
      knows: {},
      line: /^hold orphan/,
    },
    {
      title: "neither is deleted while the other also waits for a third object",
      own: a,
      theirs: [b, c],
      knows: { waiting: new Map([[B, [A, C]]]) },
      line: /^hold orphan/,
    },
    {
      title: "the cycle waits for an orphan that depends on it",
      own: a,
      theirs: [b, c],
      knows: {
        waiting: new Map([
          [B, [A, C]],
          [C, []],
        ]),
      },
      line: /^hold orphan/,
    },
    {
      title: "neither is deleted if Git has the other one again",
      own: a,
      theirs: [b],
      knows: { waiting: new Map([[B, [A]]]), keys: new Set([B]), manifests: [b] },
      line: /^hold orphan/,
    },
    {
      title: "neither is deleted while the other stack's manifests are not loaded",
      own: a,
      theirs: [b],
      knows: { waiting: new Map([[B, [A]]]), keys: undefined },
      line: /^hold orphan/,
    },
  ])("$title", ({ own, theirs, knows, line }) => {
    const seen = theirs.map((each) => ofSet(appliedAt(each, NEW), "applyset-billing-v1"));
    const otherStack = { ...seeing(...seen), ...knows };
    const snapshot = { git: [other], live: [appliedAt(other, NEW), appliedAt(own, NEW)] };
    expect(decide(snapshotOf({ ...snapshot, otherStacks: [otherStack] })).lines.at(-1)).toMatch(
      line,
    );
  });
});

test("other stacks' objects are not read for an orphan that is kept anyway", () => {
  const unseen: OtherStack = {
    ...billing(),
    get rollouts(): never {
      throw new Error("rollouts were read");
    },
  };
  const claim = appliedAt(manifest("PersistentVolumeClaim/shop/data"), NEW);
  const snapshot = { git: [other], live: [appliedAt(other, NEW), claim], otherStacks: [unseen] };
  expect(decide(snapshotOf(snapshot)).lines.at(-1)).toMatch(/^keep orphan PersistentVolumeClaim/);
  const free = { ...snapshot, live: [...snapshot.live, settingsLive] };
  expect(() => decide(snapshotOf(free))).toThrow("rollouts were read");
});
