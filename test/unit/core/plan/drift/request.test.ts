import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import type { ObjectPlan } from "../../../../../src/core/plan/model/plan.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { learnOutcomes } from "../../../../support/plan/full-pass.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { resultsOf } from "../../../../support/plan/plan-builder.ts";
import {
  appliedAt,
  keyFrom,
  NEW,
  OLD,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const written = manifest(ID, { rest: "data: {x: '1', y: '1', z: '1'}" });
const changed = manifest(ID, { rest: "data: {x: '2', y: '1', z: '1'}" });

function edit(object: JsonObject, manager: string, data: string): JsonObject {
  return editObject(object, manager, yaml(`data: ${data}`));
}

/** The live object after anna and ben each changed and added a field, and carl removed one. */
const edited = edit(
  edit(edit(appliedAt(written, NEW), "anna", "{x: '8', a: '8'}"), "ben", "{y: '9', b: '9'}"),
  "carl",
  "{z: null}",
);

function asking(live: JsonObject, what: string): JsonObject {
  const annotations = { "lockstep.dev/revert": what };
  return editObject(live, "kubectl-annotate", { metadata: { annotations } });
}

/**
 * Formats a plan as `<step and data> | <answered or stays> | <message> | <drift and action>…`.
 * `answered` means that the request annotation is removed.
 */
function brief(plan: ObjectPlan | undefined): string {
  if (plan === undefined) return "no object";
  const { step, acknowledge: answer, drifts, conditions } = plan;
  const data =
    step === undefined ? "no step" : `${step.why} ${JSON.stringify(step.desired["data"])}`;
  const asked = conditions.find(({ type }) => type === "RevertRequested");
  const misread = conditions.find(({ type }) => type === "NotUnderstood");
  const reason = asked?.message ?? misread?.message ?? "no request";
  const actions = drifts.map(({ drift, action }) => `${drift.path} ${action}`);
  return [data, answer === undefined ? "stays" : "answered", reason, ...actions].join(" | ");
}

function briefSnapshot(snapshot: WrittenSnapshot): string {
  return brief(decide(snapshotOf(snapshot)).plan.objects[0]);
}

describe("a revert request", () => {
  test.each<{ readonly title: string; readonly snapshot: WrittenSnapshot; readonly is: string }>([
    {
      title: "in mode observe, a request for all reverts everything",
      snapshot: { git: [written], live: [asking(edited, "all")], rules: { mode: "observe" } },
      is: 'revert {"x":"1","y":"1","z":"1"} | answered | kubectl-annotate requested a revert of everything: reverting now | /data/a reverted | /data/b reverted | /data/x reverted | /data/y reverted | /data/z reverted',
    },
    {
      title: "in mode observe, a request for one manager keeps other and unattributed changes",
      snapshot: { git: [written], live: [asking(edited, "anna")], rules: { mode: "observe" } },
      is: 'revert {"x":"1"} | answered | kubectl-annotate requested a revert of the changes by anna: reverting now | /data/a reverted | /data/b observed | /data/x reverted | /data/y observed | /data/z observed',
    },
    {
      title: "in mode observe, a request for a manager that owns nothing is reported as invalid",
      snapshot: { git: [written], live: [asking(edited, "zoe")], rules: { mode: "observe" } },
      is: 'no step | stays | annotation lockstep.dev/revert is "zoe", which owns no field of the object; expected "all" or one of the object\'s field managers: anna, ben, kubectl-annotate | /data/a observed | /data/b observed | /data/x observed | /data/y observed | /data/z observed',
    },
    {
      title: "in mode observe, a request for a manager that caused no drift is acknowledged",
      snapshot: {
        git: [written],
        live: [asking(appliedAt(written, NEW), "kubectl-annotate")],
        rules: { mode: "observe" },
      },
      is: "no step | answered | kubectl-annotate requested a revert of the changes by kubectl-annotate: there is no drift to revert",
    },
    {
      title: "in mode enforce, a request for a manager that owns nothing is acknowledged",
      snapshot: { git: [written], live: [asking(appliedAt(written, NEW), "zoe")] },
      is: "no step | answered | kubectl-annotate requested a revert of the changes by zoe: there is no drift to revert",
    },
    {
      title: "in mode observe, the revert does not apply a pending change",
      snapshot: {
        git: [changed],
        before: [written],
        live: [asking(edit(appliedAt(written, OLD), "anna", "{y: '8'}"), "all")],
        rules: { mode: "observe" },
      },
      is: 'revert {"x":"1","y":"1","z":"1"} | answered | kubectl-annotate requested a revert of everything: reverting now | /data/y reverted',
    },
    {
      title: "mode create-only reverts to the created state",
      snapshot: {
        git: [changed],
        before: [written],
        live: [asking(edit(appliedAt(written, OLD), "anna", "{x: '8'}"), "all")],
        rules: { mode: "create-only" },
      },
      is: 'revert {"x":"1","y":"1","z":"1"} | answered | kubectl-annotate requested a revert of everything: reverting now | /data/x reverted',
    },
    {
      title: "mode enforce reverts everything, whichever manager is named",
      snapshot: { git: [written], live: [asking(edited, "anna")] },
      is: 'revert {"x":"1","y":"1","z":"1"} | answered | kubectl-annotate requested a revert of the changes by anna: reverting now | /data/a reverted | /data/b reverted | /data/x reverted | /data/y reverted | /data/z reverted',
    },
    {
      title: "in mode enforce, a request without drift is acknowledged",
      snapshot: { git: [written], live: [asking(appliedAt(written, NEW), "all")] },
      is: "no step | answered | kubectl-annotate requested a revert of everything: there is no drift to revert",
    },
    {
      title: "mode off ignores the request",
      snapshot: { git: [written], live: [asking(edited, "all")], rules: { mode: "off" } },
      is: "no step | stays | no request",
    },
    {
      title: "a skipped object is not written",
      snapshot: {
        git: [written],
        live: [
          editObject(asking(appliedAt(written, NEW), "all"), "x", {
            metadata: { labels: { "lockstep.dev/skip-reconciliation": "true" } },
          }),
        ],
        rules: { mode: "observe" },
      },
      is: "no step | stays | kubectl-annotate requested a revert of everything: deferred while the object is skipped",
    },
    {
      title: "an empty annotation is reported as invalid",
      snapshot: { git: [written], live: [asking(edited, "")], rules: { mode: "observe" } },
      is: 'no step | stays | annotation lockstep.dev/revert is empty; expected "all" or one of the object\'s field managers: anna, ben, kubectl-annotate | /data/a observed | /data/b observed | /data/x observed | /data/y observed | /data/z observed',
    },
    {
      title: "in mode observe, the request stays open if the last applied state is unknown",
      snapshot: {
        git: [written],
        before: "lost",
        live: [asking(appliedAt(written, OLD), "all")],
        rules: { mode: "observe" },
      },
      is: "no step | stays | kubectl-annotate requested a revert of everything: the last applied state is unknown, so there is nothing to revert to",
    },
  ])("$title", ({ snapshot, is }) => {
    expect(briefSnapshot(snapshot)).toBe(is);
  });

  test("an accepted request is still acknowledged after the revert has removed its manager", () => {
    const rules = { mode: "observe" } as const;
    const first = decide(snapshotOf({ git: [written], live: [asking(edited, "anna")], rules }));
    const history = learnOutcomes(first.plan, new Map(), first.snapshot);
    const taken = asking(edit(appliedAt(written, NEW), "ben", "{y: '9'}"), "anna");
    const next = { ...snapshotOf({ git: [written], live: [taken], rules }), history };
    expect(brief(decide(next).plan.objects[0])).toBe(
      "no step | answered | kubectl-annotate requested a revert of the changes by anna: there is no drift to revert | /data/y observed",
    );
  });

  test("after reverting one manager's changes, the others' are still detected", () => {
    const snapshot = {
      git: [written],
      live: [asking(edited, "anna")],
      rules: { mode: "observe" },
    } as const;
    const decided = decide(snapshotOf(snapshot));
    const results = resultsOf({ [ID]: { kind: "written" as const, object: edited } });
    const learned = learnOutcomes(decided.plan, results, decided.snapshot).get(keyFrom(ID));
    expect(learned?.verified).toBeUndefined();
  });
});
