import { expect, test } from "vitest";
import { logPass } from "../../../../src/cli/progress/log-entries.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { NOW_MS, objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";

function warningsOf(previous: StackStatus, next: StackStatus): readonly string[] {
  const warnings: string[] = [];
  const log = {
    debug: () => undefined,
    info: () => undefined,
    warn: (message: string) => void warnings.push(message),
    error: () => undefined,
  };
  logPass(log, { previous, next, steps: [], times: { nowMs: NOW_MS, startedAtMs: NOW_MS } });
  return warnings;
}

test("a prune that deletes data is a warning", () => {
  const orphan = { id: "Namespace/old", action: "prune", reason: "removed from Git" };
  const orphans = [orphan, { ...orphan, id: "Namespace/full", dataLoss: "all of it" }];
  expect(warningsOf(stackStatus(), stackStatus({ orphans }))).toEqual([
    "orphan: removed from Git; this deletes data: all of it",
  ]);
});

test("an ActionRequired condition is logged as a warning only when it first appears", () => {
  const conditions = [{ type: "ActionRequired", since: "", message: "delete it" }] as const;
  function withActionRequired(): StackStatus {
    return stackStatus({ objects: [objectStatus("StatefulSet.apps/shop/db", { conditions })] });
  }
  expect(warningsOf(stackStatus(), withActionRequired())).toEqual(["delete it"]);
  expect(warningsOf(withActionRequired(), withActionRequired())).toEqual([]);
});
