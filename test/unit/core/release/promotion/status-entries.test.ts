import { expect, test } from "vitest";
import {
  toReportedPaths,
  toReportedStack,
} from "../../../../../src/core/release/promotion/status-entries.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

test("a version of which no pod has started does not run", () => {
  const version = { declared: "1.5.0", running: ["1.4.0", "1.5.0"], notStarted: ["1.5.0"] };
  const status = stackStatus({ objects: [objectStatus("Deployment.apps/web/web", { version })] });
  const facts = { mode: "enforce", isHealthy: false, commitUrl: undefined, hide: String } as const;
  expect(toReportedStack(status, facts).versions).toMatchObject([
    { running: ["1.4.0"], wanted: "1.5.0" },
  ]);
});

test("a folder stands in for many paths, and the whole repository for a private one", () => {
  const files = Array.from({ length: 12 }, (_, index) => `base/web/${index}.yaml`);
  expect(toReportedPaths(["apps/web", ...files], String)).toEqual(["apps/web", "base/web"]);
  expect(toReportedPaths(["apps/web", "private"], (text) => text.replace("private", "*"))).toEqual([
    "apps/web",
    ".",
  ]);
});

test.each([
  [[blockerStatus("Stack/db", { reason: "RollingOut" })], true],
  [[], undefined],
])(
  "a held stack is marked beside the verdict that released readers know (%#)",
  (blockers, isHeld) => {
    const objects = [objectStatus("Deployment.apps/web/web", { phase: "Pending", blockers })];
    const facts = {
      mode: "enforce",
      isHealthy: false,
      commitUrl: undefined,
      hide: String,
    } as const;
    const { held, verdict } = toReportedStack(stackStatus({ objects }), facts);
    expect([verdict, held]).toEqual(["progressing", isHeld]);
  },
);
