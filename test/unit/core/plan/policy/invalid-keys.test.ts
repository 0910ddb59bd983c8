import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject } from "../../../../support/agent/server-side-apply.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { planWithQueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  NEW_COMMIT,
  OLD_COMMIT,
  type SnapshotOptions,
  snapshotOf,
} from "../../../../support/plan/snapshot-builder.ts";

const ID = "ConfigMap/shop/a";
const DATA = "data: {x: '1'}";
const configMap = manifest(ID, { extraFields: DATA });

function withLiveMetadata(
  fields: JsonObject,
  live: JsonObject = appliedAt(configMap, NEW_COMMIT),
): JsonObject {
  return editObject(live, "kubectl-annotate", { metadata: fields });
}

function snapshotWithAnnotation(key: string, value: string): SnapshotOptions {
  return {
    git: [configMap],
    live: [withLiveMetadata({ annotations: { [`lockstep.dev/${key}`]: value } })],
  };
}

function notUnderstoodMessage(snapshot: SnapshotOptions): string {
  const { objects } = planWithQueryResults(snapshotOf(snapshot)).plan;
  const allConditions = objects.flatMap(({ conditions }) => conditions);
  return allConditions.find(({ type }) => type === "NotUnderstood")?.message ?? "no warning";
}

describe("invalid or ineffective Lockstep labels and annotations on a live object", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly expected: string;
  }>([
    {
      title: "prune: disabled is valid",
      snapshot: snapshotWithAnnotation("prune", "disabled"),
      expected: "no warning",
    },
    {
      title: "prune: Disabled is reported as invalid",
      snapshot: snapshotWithAnnotation("prune", "Disabled"),
      expected:
        'annotation lockstep.dev/prune is "Disabled", expected "disabled" or none; the object is not deleted while the annotation is set',
    },
    {
      title: "a mode annotation is reported as having no effect",
      snapshot: snapshotWithAnnotation("mode", "off"),
      expected:
        'annotation lockstep.dev/mode is "off" on the live object, where it has no effect; set it in Git',
    },
    {
      title: "the after and recreate annotations are reported as having no effect",
      snapshot: {
        git: [configMap],
        live: [
          withLiveMetadata({
            annotations: { "lockstep.dev/after": "x", "lockstep.dev/recreate": "allowed" },
          }),
        ],
      },
      expected:
        'annotation lockstep.dev/after is "x" on the live object, where it has no effect; set it in Git; annotation lockstep.dev/recreate is "allowed" on the live object, where it has no effect; set it in Git',
    },
    {
      title: "a label that must be an annotation is reported, and vice versa",
      snapshot: {
        git: [configMap],
        live: [
          withLiveMetadata({
            labels: { "lockstep.dev/revert": "all" },
            annotations: { "lockstep.dev/skip-reconciliation": "true" },
          }),
        ],
      },
      expected:
        "label lockstep.dev/revert has no effect; set it as an annotation; annotation lockstep.dev/skip-reconciliation has no effect; set it as a label",
    },
    {
      title: "a long value with a password is masked and shortened",
      snapshot: snapshotWithAnnotation("prune", `https://me:secret@git.example/${"x".repeat(60)}`),
      expected:
        'annotation lockstep.dev/prune is "https://(credentials)@git.example/xxxxx…", expected "disabled" or none; the object is not deleted while the annotation is set',
    },
    {
      title: "nothing is reported in mode off",
      snapshot: { ...snapshotWithAnnotation("mode", "on"), rules: { mode: "off" } },
      expected: "no warning",
    },
    {
      title: "a key that Git sets is not reported",
      snapshot: snapshotWithKeyInGit(),
      expected: "no warning",
    },
    {
      title: "a key that the last applied commit set is not reported",
      snapshot: {
        ...snapshotWithKeyInGit(),
        git: [configMap],
        before: snapshotWithKeyInGit().git,
        live: [appliedAt(recreatableManifest(), OLD_COMMIT)],
      },
      expected: "no warning",
    },
  ])("$title", ({ snapshot, expected }) => {
    expect(notUnderstoodMessage(snapshot)).toBe(expected);
  });

  test("an orphan with an invalid prune annotation is kept, and the reason names the valid value", () => {
    const live = withLiveMetadata({ annotations: { "lockstep.dev/prune": "false" } });
    const { orphans } = planWithQueryResults(snapshotOf({ git: [], live: [live] })).plan;
    expect(orphans.map(({ action, reason }) => [action, reason])).toEqual([
      [
        "keep",
        'annotation lockstep.dev/prune is "false", expected "disabled" or none; the object is not deleted while the annotation is set',
      ],
    ]);
  });
});

function recreatableManifest(): ReturnType<typeof manifest> {
  return manifest(ID, { annotations: { "lockstep.dev/recreate": "allowed" }, extraFields: DATA });
}

function snapshotWithKeyInGit(): SnapshotOptions & {
  readonly git: readonly ReturnType<typeof manifest>[];
} {
  return { git: [recreatableManifest()], live: [appliedAt(recreatableManifest(), NEW_COMMIT)] };
}
