import { expect, test } from "vitest";
import { describeDrift } from "../../../../src/cli/status/descriptions.ts";
import {
  ago,
  type DriftOverrides,
  driftStatus,
  NOW_MS,
} from "../../../support/documents/status-builder.ts";

const view = { name: (id: string) => id, nowMs: NOW_MS };

// Columns: the fields that differ from the default drift (first row), and the description.
const rows: readonly (readonly [DriftOverrides, string])[] = [
  [{}, "kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Reverted"],
  [
    { class: "added", path: "/data/x", live: "1", at: "", action: "observed", mode: "observe" },
    'kubectl-edit added data.x: "1". Left unchanged (mode observe)',
  ],
  [
    { action: "observed", mode: "create-only" },
    "kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Left unchanged (mode create-only)",
  ],
  [
    {
      class: "removed",
      path: "/metadata/labels/lockstep.dev~1stack",
      manager: "",
      desired: "shop",
      at: "",
      seenAt: ago(6),
    },
    'an unknown field manager removed metadata.labels[lockstep.dev/stack] (Lockstep sets it to "shop"), seen 6s ago. Reverted',
  ],
  [
    { class: "missing", path: "", manager: "", at: "", seenAt: ago(0) },
    "an unknown field manager deleted it. Reverted",
  ],
  [
    { class: "removed", manager: "", desired: { a: [1] }, attribution: "unknown", action: "open" },
    'an unknown field manager removed spec.replicas (Git says {"a":[1]}), 2m ago. Not reverted yet',
  ],
  [
    { class: "missing", path: "", manager: "", action: "failed" },
    "an unknown field manager deleted it, 2m ago. The revert failed",
  ],
  [
    { class: "coowned", sharedWith: ["helm", "flux"], action: "ignored" },
    "kubectl-edit (or helm, flux) owns spec.replicas too, 2m ago. Ignored by a rule",
  ],
  [
    // `legacy` is leftover ownership, such as from a client-side apply.
    { class: "legacy", action: "skipped" },
    "kubectl-edit still owns spec.replicas from an earlier write, 2m ago. Left unchanged (skipped)",
  ],
  [
    { class: "coowned", path: "", action: "observed" },
    "kubectl-edit owns some of its fields too, 2m ago. Left unchanged",
  ],
  [
    { class: "legacy", path: "", manager: "", attribution: "unknown", at: "" },
    "an unknown field manager removed Lockstep's field ownership. Reverted",
  ],
  [
    { live: "x".repeat(100), action: "contested", ended: "reverted", at: ago(90_000) },
    `kubectl-edit changed spec.replicas from 3 to "${"x".repeat(59)}…, 1d ago. Reverted, but another client keeps changing it`,
  ],
  [
    { action: "contested", nextRevertAt: ago(-47) },
    "kubectl-edit changed spec.replicas from 3 to 5, 2m ago. Not reverted yet, because another client keeps changing it; next revert in 47s",
  ],
  // An unknown class and action are printed verbatim.
  [{ class: "new", action: "other" }, "new spec.replicas by kubectl-edit, 2m ago. Other"],
];

test.each(rows)("%j → %s", (overrides, expected) => {
  const drift = driftStatus("Deployment/shop/web", overrides);
  expect(describeDrift(drift, { ...view, tense: "done" })).toBe(`Deployment/shop/web: ${expected}`);
});

test.each([
  ["reverted", "Would be reverted"],
  ["contested", "Not reverted yet, because another client keeps changing it"],
  ["observed", "Left unchanged"],
])("in a plan, the action %s is described as %j", (action, expected) => {
  const drift = driftStatus("A/b", { action, at: "" });
  expect(describeDrift(drift, { ...view, tense: "planned" })).toBe(
    `A/b: kubectl-edit changed spec.replicas from 3 to 5. ${expected}`,
  );
});
