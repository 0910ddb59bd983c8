import { createHash } from "node:crypto";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import { serializeRollouts } from "../../../src/core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../../src/core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { BAD, FIX, GOOD, HOTFIX, ROLLBACK, WINDOW } from "../documents/incidents.ts";
import { ago, objectStatus, stackStatus } from "../documents/status-builder.ts";
import { pageOf, pageStack, passRecord } from "./page-builder.ts";

const IDS = ["db", "api", "web"].map((name) => `Deployment.apps/shop/${name}`);

function versionChanges(before: string, after: string, ids = IDS): RolloutRecord["versions"] {
  return ids.map((id) => ({ id, before, after }));
}

/** A rollout that succeeded in 42 seconds. Consecutive numbers start an hour apart. */
function rollout(number: number, overrides: Partial<RolloutRecord> = {}): RolloutRecord {
  const ageSeconds = (20 - number) * 3600 + 600;
  return {
    number,
    trigger: "commit",
    commit: createHash("sha1").update(String(number)).digest("hex"),
    subject: `Update web to 1.3.${number}`,
    author: "renovate[bot]",
    start: ago(ageSeconds),
    end: ago(ageSeconds - 42),
    outcome: "succeeded",
    versions: versionChanges(`1.3.${number - 1}`, `1.3.${number}`, IDS.slice(2)),
    ...overrides,
  };
}

/** Twenty varied rollouts, newest first. The newest two are a failure and its rollback. */
export const ROLLOUTS: readonly RolloutRecord[] = [
  rollout(20, {
    trigger: "rollback",
    commit: GOOD,
    subject: "Upgrade the shop to 1.4.0 (#411)",
    versions: versionChanges("1.5.0", "1.4.0", IDS.slice(0, 2)),
  }),
  rollout(19, {
    commit: BAD,
    subject: "Merge pull request #412 from team/shop-1.5.0",
    outcome: "failed",
    cause: `${IDS[1]}: pod api-6c9f7d5b8-x2x4q cannot pull image (ImagePullBackOff): Back-off pulling image "registry.example/shop-api:1.5.0": not found`,
    held: [...IDS.slice(2), "Stack/reports"],
    versions: versionChanges("1.4.0", "1.5.0"),
    startedHooks: true,
  }),
  rollout(18, {
    commit: GOOD,
    subject: "Upgrade the shop to 1.4.0 (#411)",
    versions: versionChanges("1.3.17", "1.4.0"),
    overrodeWindow: true,
  }),
  rollout(17, {
    subject:
      "Raise the memory limit of every worker, move the nightly export to its own queue, and rename PAYMENT_GATEWAY_CONNECTION_TIMEOUT_MILLISECONDS in all environments",
    outcome: "superseded",
    versions: versionChanges(
      "2.0.0",
      "2.0.1",
      [1, 2, 3, 4, 5, 6].map((each) => `Deployment.apps/shop/worker-${each}`),
    ),
  }),
  rollout(16, { trigger: "inputs", versions: [] }),
  ...Array.from({ length: 14 }, (_, index) => rollout(15 - index)),
  // `found` marks what was already running when the history began.
  rollout(1, { trigger: "found", versions: [] }),
];

export function incidentPage(status: Partial<StackStatus>, records = ROLLOUTS): PageDocument {
  const version = { declared: "1.4.0", running: ["1.4.0"] };
  const objects = IDS.map((id, tier) => objectStatus(id, { tier, version }));
  return pageOf(
    pageStack(stackStatus({ objects, inSync: false, ...status }), {
      source: { url: "https://github.com/team/shop", branch: "main", path: "." },
      rollouts: serializeRollouts(records),
      passes: [passRecord({ inSync: false })],
    }),
  );
}

/**
 * A stack that is rolled back and has a hot-fix, while the commit that fixes the failure waits for a
 * window.
 */
export function rolledBackPage(): PageDocument {
  return incidentPage({
    tip: FIX,
    rollback: ROLLBACK,
    window: WINDOW,
    hotfixes: [HOTFIX],
    revertPullRequest: { number: 413, url: "https://github.com/team/shop/pull/413" },
  });
}
