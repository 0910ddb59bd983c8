import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import { graphOf, manifest } from "../../../../support/plan/graph-builders.ts";

const DEPENDS_ON = "config.kubernetes.io/depends-on";
const WAVE = "argocd.argoproj.io/sync-wave";
const GROUP = "kapp.k14s.io/change-group";
const RULE = "kapp.k14s.io/change-rule";

describe("another tool's ordering annotation without effect gives a warning", () => {
  test.each<[string, Manifest[], string]>([
    [
      "depends-on the object itself",
      [configMap("a", { [DEPENDS_ON]: "/namespaces/n/ConfigMap/a" })],
      `ConfigMap/n/a: ${DEPENDS_ON} refers to the object itself, which has no effect`,
    ],
    [
      "a change rule whose group contains only the object itself",
      [configMap("a", { [GROUP]: "alone", [RULE]: "upsert after upserting alone" })],
      `ConfigMap/n/a: ${RULE} refers to the group alone, which contains no other object`,
    ],
    [
      "a Namespace in a later wave than its objects",
      [
        manifest("Namespace/n", { annotations: { [WAVE]: "2" } }),
        configMap("a", { [WAVE]: "-1" }),
        configMap("b"),
      ],
      `Namespace/n: ${WAVE} has no effect: an object that needs it is in sync wave -1`,
    ],
    ...[DEPENDS_ON, WAVE, GROUP, RULE, `${RULE}.x`].map((key): [string, Manifest[], string] => [
      `${key} on a pod template`,
      [workload(key, "1")],
      `Deployment.apps/n/web: ${key} on the pod template has no effect; it belongs on the object itself`,
    ]),
    [
      "no warning for an unrelated annotation on a pod template",
      [workload("example.org/note", "1")],
      "",
    ],
    [
      "no warning for a Namespace in the wave of its first object",
      [
        manifest("Namespace/n", { annotations: { [WAVE]: "-1" } }),
        configMap("a", { [WAVE]: "-1" }),
        configMap("b"),
      ],
      "",
    ],
  ])("%s", (_, manifests, expected) => {
    const { warnings, refused } = graphOf(manifests);
    expect([warnings.map(({ what }) => what).join(), refused.size]).toEqual([expected, 0]);
  });
});

function configMap(name: string, annotations: Readonly<Record<string, string>> = {}): Manifest {
  return manifest(`ConfigMap/n/${name}`, { annotations });
}

/** A Deployment with an annotation on its pods. */
function workload(key: string, value: string): Manifest {
  const spec = `{template: {metadata: {annotations: {"${key}": "${value}"}}}}`;
  return manifest("Deployment.apps/n/web", { spec });
}
