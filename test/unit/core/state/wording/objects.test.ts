import { expect, test } from "vitest";
import { describeVersion } from "../../../../../src/core/state/wording/objects.ts";
import { objectStatus } from "../../../../support/documents/status-builder.ts";

test.each(["Job", "CronJob"])("a %s that runs no pod does not seem to differ from Git", (kind) => {
  const job = objectStatus(`${kind}.batch/shop/a`, { version: { declared: "1", running: [] } });
  expect(describeVersion(job)).toBe("version 1");
});
