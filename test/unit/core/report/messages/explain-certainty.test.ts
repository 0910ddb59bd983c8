import { expect, test } from "vitest";
import { describeWriter, explainCertainty } from "../../../../../src/core/report/messages/drift.ts";
import { type DriftOverrides, driftStatus } from "../../../../support/documents/status-builder.ts";

const rows: readonly (readonly [DriftOverrides, writer: string, certainty: RegExp])[] = [
  [{}, "kubectl-edit", /^recorded: .* the last to change the value/],
  [
    { operation: "Apply" },
    "kubectl-edit",
    /^recorded: the agent observed this manager's write setting/,
  ],
  [
    { operation: "Apply", attribution: "unknown" },
    "an unknown client (field manager kubectl-edit)",
    /^unknown: kubectl-edit applies this value, but another client may have set it first/,
  ],
  [{ class: "coowned" }, "kubectl-edit", /^recorded: .* may not have set the value/],
  [
    { attribution: "shared", sharedWith: ["k9s"] },
    "kubectl-edit (or k9s)",
    /^shared: several field managers/,
  ],
  [
    { manager: "ancient-changes", attribution: "unknown" },
    "an unknown client (field manager ancient-changes)",
    /^unknown: the server merged the entries of several managers into ancient-changes/,
  ],
  [
    { manager: "before-first-apply", attribution: "unknown", sharedWith: ["helm"] },
    "an unknown client (field manager before-first-apply, or helm)",
    /^unknown: the server merged/,
  ],
  [
    { class: "removed", manager: "", attribution: "unknown" },
    "an unknown field manager",
    /^unknown: managedFields does not record who removes a field/,
  ],
  [
    { class: "removed" },
    "kubectl-edit",
    /^recorded: the agent observed this manager's write removing/,
  ],
  [
    { class: "missing", manager: "", attribution: "unknown" },
    "an unknown field manager",
    /^unknown: .* who deletes/,
  ],
  [
    // `legacy` drift without a manager means that Lockstep's own managedFields entry was lost.
    { class: "legacy", manager: "", attribution: "unknown" },
    "an unknown field manager",
    /^unknown: the cluster does not record who resets/,
  ],
  [
    { manager: "", attribution: "unknown", path: "/spec/replicas", live: 0 },
    "an unknown field manager",
    /^unknown: probably kubectl scale/,
  ],
  [
    { manager: "", attribution: "unknown", path: "/spec/paused" },
    "an unknown field manager",
    /^unknown: only Lockstep owns the field/,
  ],
];

test.each(rows)(
  "the drift %j is attributed to %s, and explained as %s",
  (overrides, writer, certainty) => {
    const drift = driftStatus("Deployment.apps/shop/web", overrides);
    expect(describeWriter(drift)).toBe(writer);
    expect(explainCertainty(drift)).toMatch(certainty);
  },
);
