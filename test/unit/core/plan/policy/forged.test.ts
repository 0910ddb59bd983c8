import { describe, expect, test } from "vitest";
import { editObject, patchOwners } from "../../../../support/agent/server-side-apply.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NEW,
  OLD,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const a = manifest("ConfigMap/shop/a", { rest: "data: {x: '1'}" });
const elsewhere = manifest("ConfigMap/shop/a", { rest: "data: {x: 'from another commit'}" });
const live = appliedAt(a, NEW);
const reset = patchOwners(live, [{ op: "replace", path: "/metadata/managedFields", value: [] }]);
const atOther = byEve(`annotations: {lockstep.dev/revision: "${OLD}"}`);
const applied = { appliedRevision: NEW };
const dryRun = ["ask dry-run ConfigMap/shop/a"];

function byEve(metadata: string): typeof live {
  return editObject(live, "eve", yaml(`metadata: {${metadata}}`));
}

describe("tampering with Lockstep's marks", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: WrittenSnapshot;
    readonly asked: readonly string[];
    readonly lines: readonly string[];
  }>([
    {
      title:
        "a revision annotation that names another commit is restored, and that commit is not applied",
      snapshot: {
        git: [a],
        before: [elsewhere],
        live: [atOther],
        history: historyOf({ "ConfigMap/shop/a": applied }),
      },
      asked: dryRun,
      lines: ["revert ConfigMap/shop/a [Ready]"],
    },
    {
      title: "while Git's change is held, it is restored to the last applied commit",
      snapshot: {
        git: [
          manifest("ConfigMap/shop/a", {
            after: "ConfigMap/shop/none@exists",
            rest: "data: {x: '2'}",
          }),
        ],
        before: [a],
        live: [
          editObject(
            appliedAt(a, OLD),
            "eve",
            yaml(`metadata: {annotations: {lockstep.dev/revision: "${"3".repeat(40)}"}}`),
          ),
        ],
        seen: { "ConfigMap/shop/none": { kind: "absent" } },
        history: historyOf({ "ConfigMap/shop/a": { appliedRevision: OLD } }),
      },
      asked: ["ask dry-run ConfigMap/shop/a"],
      lines: [
        "revert ConfigMap/shop/a: ConfigMap/shop/none TargetNotFound it is neither in the cluster nor in Git<exists [DelayingChanges]",
      ],
    },
    {
      title: "a stack label with another name is drift, and does not end the protection",
      snapshot: { git: [a], live: [byEve("labels: {lockstep.dev/stack: other}")] },
      asked: dryRun,
      lines: [
        "revert ConfigMap/shop/a: changed /metadata/labels/lockstep.dev~1stack by eve reverted [Ready]",
      ],
    },
    {
      title: "managedFields that were reset are written again, because they may hide added fields",
      snapshot: { git: [a], live: [reset] },
      asked: dryRun,
      lines: ["revert ConfigMap/shop/a: legacy reverted [Ready]"],
    },
    {
      title: "managedFields that stay empty after our write are left, to avoid an endless loop",
      snapshot: {
        git: [a],
        live: [reset],
        history: historyOf({
          "ConfigMap/shop/a": { ...applied, verified: { desiredHash: hashOf(a), ownedDigest: "" } },
        }),
      },
      asked: [],
      lines: ["keep ConfigMap/shop/a [Ready]"],
    },
  ])("$title", ({ snapshot, asked, lines }) => {
    const decided = decide(snapshotOf(snapshot));
    expect({ asked: decided.asked, lines: decided.lines }).toEqual({ asked, lines });
  });
});
