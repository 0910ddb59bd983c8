import { expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import type { Snapshot } from "../../../../../src/core/plan/model/snapshot.ts";
import { isOpenDrift } from "../../../../../src/core/report/documents/status-predicates.ts";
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
])("a zero is listed, and neither reverted nor proposed, if %s", (_, row, reason) => {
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
  expect(proposalCandidates.map(({ action }) => action)).toEqual(["ignored"]);
});

const IGNORE = { kinds: [], names: [], manager: undefined, untilMs: undefined };

test.each<[string, Row]>([
  ["it has another count", { replicas: 3 }],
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
])("a workload is not listed as left at zero if %s", (_, row) => {
  const { plan } = planWithQueryResults(scaled(row));
  expect(plan.objects[0]?.drifts.filter(({ leftAtZero }) => leftAtZero)).toEqual([]);
});

test("the entry ends when only the HPA's minReplicas changes", () => {
  const replan = checkedPlanner();
  const snapshot = scaled({ autoscalers: [HPA] });
  expect(replan(snapshot).objects[0]?.drifts).toHaveLength(1);
  const autoscalers = { ...snapshot.autoscalers, live: [HPA_TO_ZERO] };
  expect(replan({ ...snapshot, autoscalers }).objects[0]?.drifts).toEqual([]);
});
