import { assert, expect, test } from "vitest";
import { groupIntoEdits } from "../../../../../src/core/drift/edits.ts";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { isOpenDrift } from "../../../../../src/core/state/status/status-predicates.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { allowRule } from "../../../../support/drift/drift-finding.ts";
import { summarizePass } from "../../../../support/plan/full-pass.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { passResultOf } from "../../../../support/plan/plan-builder.ts";
import { checkedPlanner, planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

function autoscaler(kind: string, moreSpec = ""): JsonObject {
  const spec = `{ scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: web }, ${moreSpec} }`;
  return manifest(`${kind}/shop/web`, { spec }).body;
}

const HPA = autoscaler("HorizontalPodAutoscaler.autoscaling");
const HPA_TO_ZERO = autoscaler("HorizontalPodAutoscaler.autoscaling", "minReplicas: 0");
const KEDA = autoscaler("ScaledObject.keda.sh");

function ownedBy(kind: string, object: JsonObject): JsonObject {
  const ownerReferences = [{ apiVersion: "example.com/v1", kind, name: "web", controller: true }];
  return { ...object, metadata: { ...objectAt(object, "metadata"), ownerReferences } };
}

interface Row extends Partial<SnapshotOptions> {
  readonly inGit?: number;
  readonly replicas?: number;
  /** Without one, the count is set as through `scale`, which records no manager. */
  readonly manager?: string;
  readonly owner?: string;
}

function scaled({ inGit, replicas = 0, manager, owner, ...options }: Row): Snapshot {
  const id = "Deployment.apps/shop/web";
  const web = manifest(id, {
    spec: `{ paused: false, ${inGit === undefined ? "" : `replicas: ${inGit}`} }`,
  });
  const applied = appliedAt(manifest(id, { spec: "{ paused: false }" }), NEW_COMMIT);
  const live =
    manager === undefined
      ? { ...applied, spec: { ...objectAt(applied, "spec"), replicas } }
      : editObject(applied, manager, { spec: { replicas } });
  return snapshotOf({ git: [web], live: [owner ? ownedBy(owner, live) : live], ...options });
}

test.each<[string, Row, string]>([
  ["Git has no replicas", {}, "Git does not set its replicas"],
  ["an HPA exists", { inGit: 2, autoscalers: [HPA] }, "left to an autoscaler"],
  [
    "a person patched it under an HPA",
    { autoscalers: [HPA], manager: "kubectl-patch" },
    "left to an autoscaler",
  ],
])("a zero stays, is proposed, and keeps the stack out of sync if %s", (_, row, reason) => {
  const { plan } = planWithQueryResults(scaled(row));
  const { drift, proposalCandidates } = summarizePass(passResultOf(plan));
  expect(plan.objects[0]?.step).toBeUndefined();
  expect(drift).toMatchObject([
    {
      path: "/spec/replicas",
      live: 0,
      action: "observed",
      leftAtZero: true,
      rule: expect.stringContaining(reason),
    },
  ]);
  expect(drift.some(isOpenDrift)).toBe(true);
  expect(proposalCandidates.map(({ action }) => action)).toEqual(["observed"]);
});

const IGNORE = { kinds: [], names: [], manager: undefined, untilMs: undefined };

test.each<[string, Row]>([
  ["it has the default count", { replicas: 1 }],
  ["an autoscaler may have set the count", { replicas: 3, autoscalers: [HPA] }],
  ["Git says 0", { inGit: 0, autoscalers: [HPA] }],
  ["Git sets the count, which makes it ordinary drift", { inGit: 2 }],
  ["a manager owns the count, which makes it ordinary drift", { manager: "kubectl-edit" }],
  ["KEDA scales it", { autoscalers: [KEDA, HPA] }],
  ["its HPA has an owner", { autoscalers: [ownedBy("ScaledObject", HPA)] }],
  ["its HPA has minReplicas 0", { autoscalers: [HPA_TO_ZERO] }],
  [
    "its autoscalers are unknown",
    { unlistedAutoscalers: { shop: ["HorizontalPodAutoscaler.autoscaling"] } },
  ],
  ["Flagger set it", { autoscalers: [HPA], manager: "flagger" }],
  ["a program set it", { autoscalers: [HPA], manager: "sleeper" }],
  ["an operator owns it", { owner: "App" }],
  [
    "a rule allows a manager to scale it",
    { rules: { allow: [allowRule("tuner", ["/spec/replicas"])] } },
  ],
  [
    "a rule ignores the count",
    { autoscalers: [HPA], rules: { ignore: [{ ...IGNORE, path: "/spec/replicas" }] } },
  ],
  ["a rule ignores the object", { rules: { ignore: [{ ...IGNORE, path: "", isPointer: true }] } }],
])("scaling is not listed as left in place if %s", (_, row) => {
  const { plan } = planWithQueryResults(scaled(row));
  expect(plan.objects[0]?.drifts.filter(({ leftInPlace }) => leftInPlace)).toEqual([]);
});

test("the entry ends when only the HPA's minReplicas changes", () => {
  const replan = checkedPlanner();
  const { snapshot } = planWithQueryResults(scaled({ autoscalers: [HPA] }), {}, replan);
  expect(replan(snapshot).objects[0]?.drifts).toHaveLength(1);
  const autoscalers = { ...snapshot.autoscalers, live: [HPA_TO_ZERO] };
  expect(replan({ ...snapshot, autoscalers }).objects[0]?.drifts).toEqual([]);
});

test("a count that a webhook gives every new object is not listed", () => {
  const dryRunCreate = { kind: "created", object: { spec: { replicas: 3 } } } as const;
  const { plan } = planWithQueryResults(scaled({ replicas: 3 }), { dryRunCreate });
  expect(plan.objects[0]?.drifts).toEqual([]);
});

test("scaling is an edit of its own, although it has no manager", () => {
  const [scaling] = planWithQueryResults(scaled({ replicas: 3 })).plan.objects[0]?.drifts ?? [];
  assert(scaling);
  const other = { ...scaling.drift, path: "/spec/paused", manager: "kubectl-rollout" };
  expect(groupIntoEdits([scaling.drift, other])).toHaveLength(2);
});

function edited(id: string, manager: string, patch: JsonObject, options: Row = {}): Snapshot {
  const inGit = manifest(id, { spec: "{ template: { metadata: { labels: { app: web } } } }" });
  const live = editObject(appliedAt(inGit, NEW_COMMIT), manager, patch);
  return snapshotOf({ git: [inGit], live: [live], ...options });
}

function annotated(key: string, value: string): JsonObject {
  return { metadata: { annotations: { [key]: value } } };
}

const WEB = "Deployment.apps/shop/web";
const SERVICE = "Service/shop/web";
const PLATFORM_OBJECT = "ServiceAccount/shop/default";
const KEEP = annotated("helm.sh/resource-policy", "keep");
const FINALIZER = { metadata: { finalizers: ["example.com/keep"] } };
const RESTART = {
  spec: { template: annotated("kubectl.kubernetes.io/restartedAt", "1970-01-01T00:00:00Z") },
};
const WEEK_MS = 7 * 24 * 3_600_000;

test.each<[string, Snapshot]>([
  ["scaling where Git sets no count", scaled({ replicas: 3 })],
  ["a restart", edited(WEB, "kubectl-rollout", RESTART)],
  ["a protection", edited(WEB, "kubectl-annotate", KEEP)],
  ["a finalizer", edited(WEB, "kubectl-patch", FINALIZER)],
  ["a chosen port", edited(SERVICE, "k9s", { spec: { healthCheckNodePort: 30_011 } })],
  ["an addition to a platform's object", edited(PLATFORM_OBJECT, "k9s", annotated("a", "b"))],
])("%s stays, is listed and proposed, and is not open drift", (_, snapshot) => {
  const { plan } = planWithQueryResults(snapshot);
  const { drift, proposalCandidates } = summarizePass(passResultOf(plan));
  expect(plan.objects[0]?.step).toBeUndefined();
  expect(drift).toMatchObject([{ class: "added", action: "observed", leftInPlace: true }]);
  expect(drift.some(isOpenDrift)).toBe(false);
  expect(proposalCandidates).toMatchObject([{ action: "observed" }]);
});

test.each<[string, Snapshot]>([
  ["a controller's finalizer", edited(WEB, "operator", FINALIZER)],
  ["Rancher's finalizer", edited(WEB, "rancher", FINALIZER)],
  ["bookkeeping", edited(WEB, "kubectl", annotated("deployment.kubernetes.io/revision", "3"))],
  ["an exported default", edited(SERVICE, "kubectl", { spec: { ipFamilyPolicy: "SingleStack" } })],
  ["a platform's installer", edited(PLATFORM_OBJECT, "kubectl-create", annotated("a", "b"))],
  [
    "what a rule ignores",
    edited(WEB, "k9s", KEEP, { rules: { ignore: [{ ...IGNORE, path: "/metadata/annotations" }] } }),
  ],
  ["what a rule allows", edited(WEB, "k9s", KEEP, { rules: { allow: [allowRule("k9s", [])] } })],
  [
    "what a rule reverts",
    edited(WEB, "k9s", FINALIZER, { rules: { revertPaths: ["/metadata/finalizers"] } }),
  ],
])("%s is not listed as left in place", (_, snapshot) => {
  const { plan } = planWithQueryResults(snapshot);
  expect(plan.objects[0]?.drifts.filter(({ leftInPlace }) => leftInPlace)).toEqual([]);
});

test("a restart is listed for a week", () => {
  const replan = checkedPlanner();
  const restarted = edited(WEB, "kubectl-rollout", RESTART);
  const { snapshot } = planWithQueryResults(restarted, {}, replan);
  expect(replan({ ...snapshot, nowMs: WEEK_MS - 1 }).objects[0]?.drifts).toHaveLength(1);
  expect(replan({ ...snapshot, nowMs: WEEK_MS }).objects[0]?.drifts).toEqual([]);
});
