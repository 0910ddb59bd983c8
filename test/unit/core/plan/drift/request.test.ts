import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { ObjectPlan } from "../../../../../src/core/plan/model/plan.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { historyAfterPass } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { resultsOf } from "../../../../support/plan/plan-builder.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  keyFrom,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const original = manifest(ID, { extraFields: "data: {x: '1', y: '1', z: '1'}" });
const changed = manifest(ID, { extraFields: "data: {x: '2', y: '1', z: '1'}" });

function edit(object: JsonObject, manager: string, data: string): JsonObject {
  return editObject(object, manager, yaml(`data: ${data}`));
}

/** The live object after anna and ben each changed and added a field, and carl removed one. */
const edited = edit(
  edit(
    edit(appliedAt(original, NEW_COMMIT), "anna", "{x: '8', a: '8'}"),
    "ben",
    "{y: '9', b: '9'}",
  ),
  "carl",
  "{z: null}",
);

function withRevertRequest(live: JsonObject, value: string): JsonObject {
  const annotations = { "lockstep.dev/revert": value };
  return editObject(live, "kubectl-annotate", { metadata: { annotations } });
}

/**
 * Formats a plan as `<step and data> | <acknowledged or not> | <message> | <drift and action>…`.
 * Acknowledging a request removes its annotation.
 */
function formatPlan(plan: ObjectPlan | undefined): string {
  if (plan === undefined) return "no object";
  const { step, acknowledge, drifts, conditions } = plan;
  const data =
    step === undefined ? "no step" : `${step.why} ${JSON.stringify(step.desired["data"])}`;
  const requested = conditions.find(({ type }) => type === "RevertRequested");
  const notUnderstood = conditions.find(({ type }) => type === "NotUnderstood");
  const message = requested?.message ?? notUnderstood?.message ?? "no request";
  const actions = drifts.map(({ drift, action }) => `${drift.path} ${action}`);
  return [
    data,
    acknowledge === undefined ? "not acknowledged" : "acknowledged",
    message,
    ...actions,
  ].join(" | ");
}

function planAndFormat(snapshot: SnapshotOptions): string {
  return formatPlan(planWithQueryResults(snapshotOf(snapshot)).plan.objects[0]);
}

describe("a revert request", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly expected: string;
  }>([
    {
      title: "in mode observe, a request for all reverts everything",
      snapshot: {
        git: [original],
        live: [withRevertRequest(edited, "all")],
        rules: { mode: "observe" },
      },
      expected:
        'revert {"x":"1","y":"1","z":"1"} | acknowledged | kubectl-annotate requested a revert of everything: reverting now | /data/a reverted | /data/b reverted | /data/x reverted | /data/y reverted | /data/z reverted',
    },
    {
      title: "in mode observe, a request for one manager keeps other and unattributed changes",
      snapshot: {
        git: [original],
        live: [withRevertRequest(edited, "anna")],
        rules: { mode: "observe" },
      },
      expected:
        'revert {"x":"1"} | acknowledged | kubectl-annotate requested a revert of the changes by anna: reverting now | /data/a reverted | /data/b observed | /data/x reverted | /data/y observed | /data/z observed',
    },
    {
      title: "in mode observe, a request for a manager that owns nothing is reported as invalid",
      snapshot: {
        git: [original],
        live: [withRevertRequest(edited, "zoe")],
        rules: { mode: "observe" },
      },
      expected:
        'no step | not acknowledged | annotation lockstep.dev/revert is "zoe", which owns no field of the object; expected "all" or one of the object\'s field managers: anna, ben, kubectl-annotate | /data/a observed | /data/b observed | /data/x observed | /data/y observed | /data/z observed',
    },
    {
      title: "in mode observe, a request for a manager that caused no drift is acknowledged",
      snapshot: {
        git: [original],
        live: [withRevertRequest(appliedAt(original, NEW_COMMIT), "kubectl-annotate")],
        rules: { mode: "observe" },
      },
      expected:
        "no step | acknowledged | kubectl-annotate requested a revert of the changes by kubectl-annotate: there is no drift to revert",
    },
    {
      title: "in mode enforce, a request for a manager that owns nothing is acknowledged",
      snapshot: {
        git: [original],
        live: [withRevertRequest(appliedAt(original, NEW_COMMIT), "zoe")],
      },
      expected:
        "no step | acknowledged | kubectl-annotate requested a revert of the changes by zoe: there is no drift to revert",
    },
    {
      title: "in mode observe, the revert does not apply a pending change",
      snapshot: {
        git: [changed],
        before: [original],
        live: [withRevertRequest(edit(appliedAt(original, OLD_COMMIT), "anna", "{y: '8'}"), "all")],
        rules: { mode: "observe" },
      },
      expected:
        'revert {"x":"1","y":"1","z":"1"} | acknowledged | kubectl-annotate requested a revert of everything: reverting now | /data/y reverted',
    },
    {
      title: "mode create-only reverts to the manifest that the object was created from",
      snapshot: {
        git: [changed],
        before: [original],
        live: [withRevertRequest(edit(appliedAt(original, OLD_COMMIT), "anna", "{x: '8'}"), "all")],
        rules: { mode: "create-only" },
      },
      expected:
        'revert {"x":"1","y":"1","z":"1"} | acknowledged | kubectl-annotate requested a revert of everything: reverting now | /data/x reverted',
    },
    {
      title: "mode enforce reverts everything, whichever manager is named",
      snapshot: { git: [original], live: [withRevertRequest(edited, "anna")] },
      expected:
        'revert {"x":"1","y":"1","z":"1"} | acknowledged | kubectl-annotate requested a revert of the changes by anna: reverting now | /data/a reverted | /data/b reverted | /data/x reverted | /data/y reverted | /data/z reverted',
    },
    {
      title: "in mode enforce, a request without drift is acknowledged",
      snapshot: {
        git: [original],
        live: [withRevertRequest(appliedAt(original, NEW_COMMIT), "all")],
      },
      expected:
        "no step | acknowledged | kubectl-annotate requested a revert of everything: there is no drift to revert",
    },
    {
      title: "mode off ignores the request",
      snapshot: {
        git: [original],
        live: [withRevertRequest(edited, "all")],
        rules: { mode: "off" },
      },
      expected: "no step | not acknowledged | no request",
    },
    {
      title: "a skipped object is not written",
      snapshot: {
        git: [original],
        live: [
          editObject(withRevertRequest(appliedAt(original, NEW_COMMIT), "all"), "x", {
            metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } },
          }),
        ],
        rules: { mode: "observe" },
      },
      expected:
        "no step | not acknowledged | kubectl-annotate requested a revert of everything: held while the object is skipped",
    },
    {
      title: "an empty annotation is reported as invalid",
      snapshot: {
        git: [original],
        live: [withRevertRequest(edited, "")],
        rules: { mode: "observe" },
      },
      expected:
        'no step | not acknowledged | annotation lockstep.dev/revert is empty; expected "all" or one of the object\'s field managers: anna, ben, kubectl-annotate | /data/a observed | /data/b observed | /data/x observed | /data/y observed | /data/z observed',
    },
    {
      title: "in mode observe, the request stays open if the last applied state is unknown",
      snapshot: {
        git: [original],
        before: "lost",
        live: [withRevertRequest(appliedAt(original, OLD_COMMIT), "all")],
        rules: { mode: "observe" },
      },
      expected:
        "no step | not acknowledged | kubectl-annotate requested a revert of everything: the last applied state is unknown, so there is nothing to revert to",
    },
  ])("$title", ({ snapshot, expected }) => {
    expect(planAndFormat(snapshot)).toBe(expected);
  });

  test("an accepted request is still acknowledged after the revert has removed the named manager's fields", () => {
    const rules = { mode: "observe" } as const;
    const first = planWithQueryResults(
      snapshotOf({ git: [original], live: [withRevertRequest(edited, "anna")], rules }),
    );
    const history = historyAfterPass(first.plan, new Map(), first.snapshot);
    const afterRevert = withRevertRequest(
      edit(appliedAt(original, NEW_COMMIT), "ben", "{y: '9'}"),
      "anna",
    );
    const next = { ...snapshotOf({ git: [original], live: [afterRevert], rules }), history };
    expect(formatPlan(planWithQueryResults(next).plan.objects[0])).toBe(
      "no step | acknowledged | kubectl-annotate requested a revert of the changes by anna: there is no drift to revert | /data/y observed",
    );
  });

  test("after reverting one manager's changes, the object does not count as matching Git", () => {
    const snapshot = {
      git: [original],
      live: [withRevertRequest(edited, "anna")],
      rules: { mode: "observe" },
    } as const;
    const result = planWithQueryResults(snapshotOf(snapshot));
    const results = resultsOf({ [ID]: { kind: "written" as const, object: edited } });
    const history = historyAfterPass(result.plan, results, result.snapshot).get(keyFrom(ID));
    // `verified` records the desired state that the live object last matched.
    expect(history?.verified).toBeUndefined();
  });
});
