import { expect, test } from "vitest";
import { explainDriftWithoutValues } from "../../../../../src/core/report/messages/drift.ts";
import { driftStatus } from "../../../../support/documents/status-builder.ts";

test.each([
  [{}, "kubectl-edit changed spec.replicas"],
  [{ class: "added", sharedWith: ["helm"] }, "kubectl-edit or helm added spec.replicas"],
  [{ class: "removed", manager: "" }, "an unknown field manager removed spec.replicas"],
  [
    { action: "ignored", manager: "", attribution: "unknown" },
    "spec.replicas differs from Git, and is ignored",
  ],
  [{ class: "removed", manager: "", user: "alice" }, "alice removed spec.replicas"],
  [{ action: "ignored" }, "kubectl-edit changed spec.replicas"],
  [{ class: "missing", manager: "", path: "" }, "an unknown field manager deleted it"],
  [{ class: "coowned" }, "kubectl-edit owns spec.replicas too"],
])("the drift %j is described without its values: %s", (overrides, sentence) => {
  const secret = { desired: "hunter1", live: "hunter2" };
  expect(
    explainDriftWithoutValues(driftStatus("Deployment.apps/shop/web", { ...secret, ...overrides })),
  ).toBe(sentence);
});
