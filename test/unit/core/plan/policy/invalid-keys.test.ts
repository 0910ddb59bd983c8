import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { decide } from "../../../../support/plan/decide.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  NEW,
  OLD,
  snapshotOf,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const REST = "data: {x: '1'}";
const written = manifest(ID, { rest: REST });

function marked(fields: JsonObject, live: JsonObject = appliedAt(written, NEW)): JsonObject {
  return editObject(live, "kubectl-annotate", { metadata: fields });
}

function annotated(key: string, value: string): WrittenSnapshot {
  return { git: [written], live: [marked({ annotations: { [`lockstep.dev/${key}`]: value } })] };
}

function misread(snapshot: WrittenSnapshot): string {
  const { objects } = decide(snapshotOf(snapshot)).plan;
  const found = objects.flatMap(({ conditions }) => conditions);
  return found.find(({ type }) => type === "NotUnderstood")?.message ?? "nothing";
}

describe("control keys on a live object that are invalid or have no effect", () => {
  test.each<{ readonly title: string; readonly snapshot: WrittenSnapshot; readonly is: string }>([
    { title: "prune: disabled is valid", snapshot: annotated("prune", "disabled"), is: "nothing" },
    {
      title: "prune: Disabled is reported as invalid",
      snapshot: annotated("prune", "Disabled"),
      is: 'annotation lockstep.dev/prune is "Disabled", expected "disabled" or none; the object is not deleted while the annotation is set',
    },
    {
      title: "a mode annotation is reported as having no effect",
      snapshot: annotated("mode", "off"),
      is: 'annotation lockstep.dev/mode is "off" on the live object, where it has no effect; set it in Git',
    },
    {
      title: "the after and recreate annotations are reported as having no effect",
      snapshot: {
        git: [written],
        live: [
          marked({
            annotations: { "lockstep.dev/after": "x", "lockstep.dev/recreate": "allowed" },
          }),
        ],
      },
      is: 'annotation lockstep.dev/after is "x" on the live object, where it has no effect; set it in Git; annotation lockstep.dev/recreate is "allowed" on the live object, where it has no effect; set it in Git',
    },
    {
      title: "a label that must be an annotation is reported, and vice versa",
      snapshot: {
        git: [written],
        live: [
          marked({
            labels: { "lockstep.dev/revert": "all" },
            annotations: { "lockstep.dev/skip-reconciliation": "true" },
          }),
        ],
      },
      is: "label lockstep.dev/revert has no effect; set it as an annotation; annotation lockstep.dev/skip-reconciliation has no effect; set it as a label",
    },
    {
      title: "a long value with a password is masked and shortened",
      snapshot: annotated("prune", `https://me:secret@git.example/${"x".repeat(60)}`),
      is: 'annotation lockstep.dev/prune is "https://(credentials)@git.example/xxxxx…", expected "disabled" or none; the object is not deleted while the annotation is set',
    },
    {
      title: "nothing is reported in mode off",
      snapshot: { ...annotated("mode", "on"), rules: { mode: "off" } },
      is: "nothing",
    },
    {
      title: "a key that Git sets is not reported",
      snapshot: inGit(),
      is: "nothing",
    },
    {
      title: "a key that the last applied commit set is not reported",
      snapshot: {
        ...inGit(),
        git: [written],
        before: inGit().git,
        live: [appliedAt(recreated(), OLD)],
      },
      is: "nothing",
    },
  ])("$title", ({ snapshot, is }) => {
    expect(misread(snapshot)).toBe(is);
  });

  test("an orphan with an invalid prune annotation is kept, and the reason names the valid value", () => {
    const live = marked({ annotations: { "lockstep.dev/prune": "false" } });
    const { orphans } = decide(snapshotOf({ git: [], live: [live] })).plan;
    expect(orphans.map(({ action, reason }) => [action, reason])).toEqual([
      [
        "keep",
        'annotation lockstep.dev/prune is "false", expected "disabled" or none; the object is not deleted while the annotation is set',
      ],
    ]);
  });
});

function recreated(): ReturnType<typeof manifest> {
  return manifest(ID, { annotations: { "lockstep.dev/recreate": "allowed" }, rest: REST });
}

function inGit(): WrittenSnapshot & { readonly git: readonly ReturnType<typeof manifest>[] } {
  return { git: [recreated()], live: [appliedAt(recreated(), NEW)] };
}
