import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`.

function settings(x: string): ReturnType<typeof manifest> {
  return manifest("ConfigMap/shop/a", { extraFields: `data: {x: '${x}'}` });
}

function editWithKubectl(object: JsonObject): JsonObject {
  return editObject(object, "kubectl-edit", yaml("data: {x: '9'}"));
}

function withLabels(object: JsonObject, labels: JsonObject, until?: string): JsonObject {
  const annotations = until === undefined ? {} : { "lockstep.dev/skip-until": until };
  return editObject(object, "kubectl-label", { metadata: { labels, annotations } });
}

const SKIP_LABEL = { "lockstep.dev/skip-reconciliation": "true" };

describe("a skipped object", () => {
  const git = [settings("1")];
  const applied = appliedAt(settings("1"), NEW_COMMIT);

  test.each<{
    readonly title: string;
    readonly live: JsonObject;
    readonly rules?: { readonly allowSkip: boolean };
    readonly line: string;
    readonly requeueAtMs?: number;
  }>([
    {
      title: "has its drift reported and not reverted",
      live: editWithKubectl(withLabels(applied, SKIP_LABEL)),
      line: "skip ConfigMap/shop/a: Skipped + changed /data/x by kubectl-edit skipped [Skipped]",
    },
    {
      title: "does not have its skip label reported as drift",
      live: withLabels(applied, SKIP_LABEL),
      line: "skip ConfigMap/shop/a: Skipped [Skipped]",
    },
    {
      title: "is requeued for a skip-until time in the future",
      live: withLabels(applied, SKIP_LABEL, "1970-01-01T01:00:00Z"),
      line: "skip ConfigMap/shop/a: Skipped [Skipped]",
      requeueAtMs: 3_600_000,
    },
    {
      title: "is reverted once its skip-until time has passed",
      live: editWithKubectl(withLabels(applied, SKIP_LABEL, "1970-01-01T00:00:01Z")),
      line: "revert ConfigMap/shop/a: SkipIgnored + changed /data/x by kubectl-edit reverted [Ready]",
    },
    {
      title: "is reverted with allowSkip: false",
      live: editWithKubectl(withLabels(applied, SKIP_LABEL)),
      rules: { allowSkip: false },
      line: "revert ConfigMap/shop/a: SkipIgnored + changed /data/x by kubectl-edit reverted [Ready]",
    },
    {
      title: "is reverted if the label's value is not exactly true",
      live: editWithKubectl(withLabels(applied, { "lockstep.dev/skip-reconciliation": "True" })),
      line: "revert ConfigMap/shop/a: SkipIgnored + changed /data/x by kubectl-edit reverted [Ready]",
    },
  ])("$title", ({ live, rules = { allowSkip: true }, line, requeueAtMs }) => {
    const { lines, plan } = planWithQueryResults(snapshotOf({ git, live: [live], rules }));
    expect(lines).toEqual([line]);
    expect(plan.requeueAtMs).toBe(requeueAtMs);
  });

  test("has its change from Git held and reported", () => {
    const live = [withLabels(appliedAt(settings("1"), OLD_COMMIT), SKIP_LABEL)];
    const { lines, plan } = planWithQueryResults(
      snapshotOf({ git: [settings("2")], before: git, live }),
    );
    expect(lines).toEqual(["skip ConfigMap/shop/a: Deferred + Skipped [Skipped]"]);
    expect(plan.objects[0]?.conditions[0]).toEqual({
      type: "Deferred",
      message: "Git's last change is not live, because it is skipped",
    });
  });
});
