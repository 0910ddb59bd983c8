import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../../src/core/model/object/json.ts";
import { applyObject, editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  historyOf,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

// In plan lines, a blocker is `<target> <reason> actual<required`. Drift is shown with its outcome,
// as in `changed <path> by <manager> reverted`. `with transfer` means that managedFields is patched
// first. `refused <code>` is an error, and `refused-component` the code for a manifest that fails
// validation.

const a = manifest("ConfigMap/shop/a", { extraFields: "data: {x: '1'}" });
const b = manifest("ConfigMap/shop/b", { after: "ConfigMap/shop/a@exists" });
const withTakeOver = manifest("ConfigMap/shop/a", {
  extraFields: "data: {x: '1'}",
  annotations: { "lockstep.dev/take-over": "other" },
});
const withTakeOverFromSameName = manifest("ConfigMap/shop/a", {
  extraFields: "data: {x: '1'}",
  annotations: { "lockstep.dev/take-over": "shop" },
});
const live = appliedAt(a, NEW_COMMIT);
const ownedByStackWithSameName = appliedAt(withTakeOverFromSameName, NEW_COMMIT, {
  rules: { applySetId: "applyset-twin-v1" },
});
const ownedByOtherStack = appliedAt(a, NEW_COMMIT, {
  rules: { name: "other", applySetId: "applyset-other-v1" },
});
const createdByKubectl = editObject(
  applyObject(
    undefined,
    yaml("{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}"),
  ),
  "kubectl-create",
  yaml("data: {x: '0', y: '1'}"),
);

function reclaimedLine(owner: string): string {
  return `hold ConfigMap/shop/a: ConfigMap/shop/a OwnedByOther ${owner}<its removal from ${owner}: lockstep.dev/take-over was already used once, and ${owner} has reclaimed it [DelayingChanges]`;
}

function terminating(object: JsonObject, finalizers: readonly string[]): JsonObject {
  const metadata = { deletionTimestamp: "2026-01-01T00:00:00Z", finalizers };
  return { ...object, metadata: { ...objectAt(object, "metadata"), ...metadata } };
}

describe("which stack owns an object", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly lines: readonly string[];
  }>([
    {
      title: "an object of another stack is never written",
      snapshot: {
        git: [a, b],
        live: [editObject(ownedByOtherStack, "kubectl", yaml("data: {x: '9'}"))],
        absent: ["ConfigMap/shop/b"],
      },
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a OwnedByOther other<lockstep.dev/take-over: other in Git, or its removal from that owner [DelayingChanges]",
        "hold ConfigMap/shop/b: ConfigMap/shop/a TargetNotApplied its own change is not applied yet<exists [DelayingChanges]",
      ],
    },
    {
      title: "a take-over annotation that names the owner takes the object over",
      snapshot: { git: [withTakeOver], live: [ownedByOtherStack] },
      lines: ["apply ConfigMap/shop/a change [ApplyingChanges]"],
    },
    {
      title: "a take-over annotation works only once",
      snapshot: {
        git: [withTakeOver],
        before: [withTakeOver],
        live: [ownedByOtherStack],
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: OLD_COMMIT } }),
      },
      lines: [reclaimedLine("other")],
    },
    {
      title: "an object that was ours before the annotation is taken over",
      snapshot: {
        git: [withTakeOver],
        before: [a],
        live: [ownedByOtherStack],
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: OLD_COMMIT } }),
      },
      lines: ["apply ConfigMap/shop/a change [ApplyingChanges]"],
    },
    {
      title: "another agent's stack with the same name keeps the object if it applied this commit",
      snapshot: { git: [withTakeOverFromSameName], live: [ownedByStackWithSameName] },
      lines: [reclaimedLine("shop")],
    },
    {
      title: "a take-over annotation that names a stack other than the owner has no effect",
      snapshot: {
        git: [manifest("ConfigMap/shop/a", { annotations: { "lockstep.dev/take-over": "third" } })],
        live: [ownedByOtherStack],
      },
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a OwnedByOther other<lockstep.dev/take-over: other in Git, or its removal from that owner [DelayingChanges]",
      ],
    },
    {
      title: "an unowned object is taken over, and its managers are named",
      snapshot: { git: [a], live: [createdByKubectl] },
      lines: [
        "apply ConfigMap/shop/a change with transfer: changed /data/x by kubectl-create reverted + added /data/y by kubectl-create reverted + takes over from kubectl-create [ApplyingChanges]",
      ],
    },
    {
      title: "a terminating object is held",
      snapshot: { git: [a], live: [terminating(live, ["example.com/slow"])] },
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a TargetTerminating it waits for finalizers: example.com/slow<gone [DelayingChanges]",
      ],
    },
    {
      title: "an unreadable object is never created, and holds its dependents",
      snapshot: {
        git: [a, b],
        observations: { "ConfigMap/shop/a": { kind: "unreadable", reason: "forbidden" } },
        absent: ["ConfigMap/shop/b"],
      },
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a Unreadable forbidden<readable [DelayingChanges]",
        "hold ConfigMap/shop/b: ConfigMap/shop/a Unreadable it could not be read<exists [DelayingChanges]",
      ],
    },
    {
      title: "an object whose kind is not served is held",
      snapshot: {
        git: [a, b],
        observations: { "ConfigMap/shop/a": { kind: "not-served" } },
        absent: ["ConfigMap/shop/b"],
      },
      lines: [
        "hold ConfigMap/shop/a: ConfigMap/shop/a NotServed the cluster does not serve ConfigMap in v1. Correct its apiVersion or kind in Git. kubectl api-resources lists those that are served<v1 [DelayingChanges]",
        "hold ConfigMap/shop/b: ConfigMap/shop/a NotServed the cluster does not serve this kind yet<exists [DelayingChanges]",
      ],
    },
    {
      title: "an orphan on which Git still depends is held",
      snapshot: { git: [b], live: [live], absent: ["ConfigMap/shop/b"] },
      lines: [
        "apply ConfigMap/shop/b create [Pending]",
        "hold orphan ConfigMap/shop/a: DependentInGit(ConfigMap/shop/b, from lockstep.dev/after)",
      ],
    },
    {
      title: "a copy with our label, which our Apply entry does not own, is not an orphan",
      snapshot: {
        git: [],
        live: [
          applyObject(
            undefined,
            yaml(
              "{apiVersion: v1, kind: ConfigMap, metadata: {name: copy, namespace: shop, labels: {applyset.kubernetes.io/part-of: applyset-shop-v1}}}",
            ),
            "kubectl",
          ),
        ],
      },
      lines: [],
    },
    {
      title: "the objects in a dependency cycle are rejected, and the other objects proceed",
      snapshot: {
        git: [
          manifest("ConfigMap/shop/p", { after: "ConfigMap/shop/q@exists" }),
          manifest("ConfigMap/shop/q", { after: "ConfigMap/shop/p@exists" }),
          manifest("ConfigMap/shop/r"),
        ],
        absent: ["ConfigMap/shop/p", "ConfigMap/shop/q", "ConfigMap/shop/r"],
      },
      lines: [
        "hold ConfigMap/shop/p: refused refused-component [Stalled]",
        "hold ConfigMap/shop/q: refused refused-component [Stalled]",
        "apply ConfigMap/shop/r create [Pending]",
      ],
    },
  ])("$title", ({ snapshot, lines }) => {
    expect(planWithQueryResults(snapshotOf(snapshot)).lines).toEqual(lines);
  });
});
