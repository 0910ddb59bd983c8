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
  [{}, "kubectl-edit changed spec.replicas from 3 to 5, 2m ago: reverted"],
  [
    { class: "added", path: "/data/x", live: "1", at: "", action: "observed", mode: "observe" },
    'kubectl-edit added data.x: "1": left unchanged (mode observe)',
  ],
  [
    { action: "observed", mode: "create-only" },
    "kubectl-edit changed spec.replicas from 3 to 5, 2m ago: left unchanged (mode create-only)",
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
    'an unknown field manager removed metadata.labels[lockstep.dev/stack] (Lockstep sets it to "shop"), seen 6s ago: reverted',
  ],
  [
    { class: "missing", path: "", manager: "", at: "", seenAt: ago(0) },
    "an unknown field manager deleted it: reverted",
  ],
  [
    { class: "removed", manager: "", desired: { a: [1] }, attribution: "unknown", action: "open" },
    'an unknown field manager removed spec.replicas (Git says {"a":[1]}), 2m ago: not reverted yet',
  ],
  [
    { class: "missing", path: "", manager: "", action: "failed" },
    "an unknown field manager deleted it, 2m ago: the revert failed",
  ],
  [
    { class: "coowned", sharedWith: ["helm", "flux"], action: "ignored" },
    "kubectl-edit (or helm, flux) owns spec.replicas too, 2m ago: ignored by a rule",
  ],
  [
    // `legacy` is leftover ownership, such as from a client-side apply.
    { class: "legacy", action: "skipped" },
    "kubectl-edit still owns spec.replicas from an earlier write, 2m ago: left unchanged (skipped)",
  ],
  [
    { class: "coowned", path: "", action: "observed" },
    "kubectl-edit owns some of its fields too, 2m ago: left unchanged",
  ],
  [
    { class: "legacy", path: "", manager: "", attribution: "unknown", at: "" },
    "an unknown field manager removed Lockstep's field ownership: reverted",
  ],
  [
    { live: "x".repeat(100), action: "contested", at: ago(90_000) },
    `kubectl-edit changed spec.replicas from 3 to "${"x".repeat(59)}…, 1d ago: reverted repeatedly; another client keeps changing it`,
  ],
  // An unknown class and action are printed verbatim.
  [{ class: "new", action: "other" }, "new spec.replicas by kubectl-edit, 2m ago: other"],
];

test.each(rows)("%j → %s", (overrides, expected) => {
  const drift = driftStatus("Deployment/shop/web", overrides);
  expect(describeDrift(drift, { ...view, tense: "done" })).toBe(`Deployment/shop/web: ${expected}`);
});

test.each([
  ["reverted", "would be reverted"],
  ["contested", "would be reverted after a backoff; the field is contested"],
  ["observed", "left unchanged"],
])("in a plan, the action %s is described as %j", (action, expected) => {
  const drift = driftStatus("A/b", { action, at: "" });
  expect(describeDrift(drift, { ...view, tense: "planned" })).toBe(
    `A/b: kubectl-edit changed spec.replicas from 3 to 5: ${expected}`,
  );
});
