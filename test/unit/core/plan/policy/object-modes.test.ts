import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { Mode } from "../../../../../src/core/model/base/mode.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { annotationOf, labelOf } from "../../../../../src/core/model/object/live-object.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// Drift is shown with its outcome, as in `changed <path> by <manager> reverted`. `refused <code>`
// is an error, and `refused-component` the code for a manifest that fails validation.

function settings(x: string, mode?: string): ReturnType<typeof manifest> {
  const annotations = mode === undefined ? {} : { "lockstep.dev/mode": mode };
  return manifest("ConfigMap/shop/a", { extraFields: `data: {x: '${x}'}`, annotations });
}

/** A manifest without labels, and without an `annotations` field unless some are given. */
function minimalManifest(annotations?: JsonObject): Manifest {
  const { body, ...manifestWithoutBody } = settings("1");
  const metadata = { name: "a", namespace: "shop", ...(annotations && { annotations }) };
  return { ...manifestWithoutBody, body: { ...body, metadata } };
}

function editWithKubectl(object: JsonObject): JsonObject {
  return editObject(object, "kubectl-edit", yaml("data: {x: '9'}"));
}

describe("the mode of an object", () => {
  test.each<{ readonly mode: string; readonly lines: readonly string[] }>([
    {
      mode: "enforce",
      lines: ["revert ConfigMap/shop/a: changed /data/x by kubectl-edit reverted [Ready]"],
    },
    {
      mode: "observe",
      lines: ["would revert ConfigMap/shop/a: changed /data/x by kubectl-edit observed [Ready]"],
    },
    {
      mode: "create-only",
      lines: ["keep ConfigMap/shop/a: changed /data/x by kubectl-edit observed [Ready]"],
    },
    { mode: "off", lines: ["skip ConfigMap/shop/a [Skipped]"] },
    { mode: "obsrve", lines: ["hold ConfigMap/shop/a: refused refused-component [Stalled]"] },
  ])("the annotation value $mode determines how drift is handled", ({ mode, lines }) => {
    const live = editWithKubectl(appliedAt(settings("1"), NEW_COMMIT));
    expect(
      planWithQueryResults(snapshotOf({ git: [settings("1", mode)], live: [live] })).lines,
    ).toEqual(lines);
  });

  test("an invalid mode annotation is reported with the valid values", () => {
    const live = [appliedAt(settings("1"), NEW_COMMIT)];
    const { plan } = planWithQueryResults(snapshotOf({ git: [settings("1", "obsrve")], live }));
    expect(plan.objects[0]?.error?.message).toBe(
      'stack.yaml:1:1: ConfigMap/shop/a: metadata.annotations["lockstep.dev/mode"] is "obsrve"; did you mean observe?; ' +
        'expected one of enforce, observe, create-only, off; quote "off", because YAML reads it as false otherwise',
    );
  });

  test("changing only the mode applies nothing", () => {
    const snapshot = snapshotOf({
      git: [settings("1", "observe")],
      before: [settings("1")],
      live: [appliedAt(settings("1"), OLD_COMMIT)],
    });
    expect(planWithQueryResults(snapshot).lines).toEqual(["keep ConfigMap/shop/a [Ready]"]);
  });

  test("adding the mode as the only annotation applies nothing", () => {
    const snapshot = snapshotOf({
      git: [minimalManifest({ "lockstep.dev/mode": "observe" })],
      before: [minimalManifest()],
      live: [appliedAt(minimalManifest(), OLD_COMMIT)],
    });
    expect(planWithQueryResults(snapshot).lines).toEqual(["keep ConfigMap/shop/a [Ready]"]);
  });

  test("the mode of a kind applies only to that kind", () => {
    const service = manifest("Service/shop/b", { spec: "{ports: [{port: 80}]}" });
    const snapshot = snapshotOf({
      git: [settings("2"), service],
      before: [settings("1")],
      live: [appliedAt(settings("1"), OLD_COMMIT)],
      absent: ["Service/shop/b"],
      rules: { modes: new Map<string, Mode>([["ConfigMap", "observe"]]) },
    });
    expect(planWithQueryResults(snapshot).lines).toEqual([
      "would apply ConfigMap/shop/a [Pending]",
      "apply Service/shop/b create [Pending]",
    ]);
  });

  test("the mode annotation and skip labels are never applied", () => {
    const configMap = manifest("ConfigMap/shop/a", {
      annotations: { "lockstep.dev/mode": "create-only" },
      labels: { "example.org/hands-off": "true" },
    });
    const rules = { skipLabels: ["example.org/hands-off"] };
    const { plan } = planWithQueryResults(
      snapshotOf({ git: [configMap], absent: ["ConfigMap/shop/a"], rules }),
    );
    const { step, conditions = [] } = plan.objects[0] ?? {};
    const body = step?.desired ?? {};
    expect([
      step?.why,
      annotationOf(body, "lockstep.dev/mode"),
      labelOf(body, "example.org/hands-off"),
    ]).toEqual(["create", undefined, undefined]);
    expect(conditions).toEqual([
      {
        type: "SkipIgnored",
        message: "label example.org/hands-off is ignored in Git; set it on the live object",
      },
    ]);
  });
});
