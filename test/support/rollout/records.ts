import { createHash } from "node:crypto";
import type { RolloutRecord } from "../../../src/core/state/status/rollout-record.ts";

const FIRST_START_MS = Date.parse("2020-01-01T00:00:00Z");

/** Successful rollouts an hour apart, newest first. Each raises the version of two Deployments. */
export function rolloutRecords(count: number): readonly RolloutRecord[] {
  return Array.from({ length: count }, (_, index): RolloutRecord => {
    const number = count - index;
    const startMs = FIRST_START_MS + number * 3_600_000;
    const hash = createHash("sha256").update(String(number)).digest("hex");
    const change = { before: `1.${number - 1}.0`, after: `1.${number}.0` };
    return {
      number,
      trigger: "commit",
      commit: hash.slice(0, 40),
      content: hash.slice(-16),
      subject: `Release ${change.after}`,
      author: "release-bot",
      start: new Date(startMs).toISOString(),
      end: new Date(startMs + 42_000).toISOString(),
      outcome: "succeeded",
      versions: ["api", "web"].map((name) => ({ id: `Deployment.apps/shop/${name}`, ...change })),
    };
  });
}
