import { expect, test } from "vitest";
import { openProgress, type ProgressDisplay } from "../../../../src/cli/progress/display.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import {
  ago,
  driftStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

const WEB = "Deployment.apps/shop/web";
const inSyncStack = stackStatus({ objects: [objectStatus(WEB)] });
const drift = driftStatus(WEB, { path: "/spec/template/spec/containers/[name=web]/image" });
// oxlint-disable-next-line no-control-regex -- matches ANSI escape sequences
const CURSOR_MOVES = /\u001B\[\d*[A-Z]|\r/g;

/**
 * Opens a progress display on a 60-column terminal or in a pipe. `takeOutput` returns the new output,
 * without cursor movements.
 */
function openDisplay(
  isTerminal: boolean,
  now = () => NOW_MS,
): ProgressDisplay & { takeOutput(): readonly string[] } {
  let text = "";
  const screen = {
    isTerminal,
    palette: PLAIN,
    columns: () => 60,
    rows: () => 20,
    write: (chunk: string) => {
      text += chunk;
    },
  };
  return {
    ...openProgress(screen, now),
    takeOutput() {
      const lines = text.replaceAll(CURSOR_MOVES, "").split("\n").slice(0, -1);
      text = "";
      return lines;
    },
  };
}

test("on a terminal, drift is printed above the frame and wrapped at spaces", () => {
  const progress = openDisplay(true);
  progress.show(inSyncStack);
  progress.takeOutput();
  progress.show({ ...inSyncStack, drift: [drift] });
  expect(progress.takeOutput()).toEqual([
    "shop: drift: Deployment/shop/web: kubectl-edit changed",
    "    spec.template.spec.containers[name=web].image",
    "    from 3 to 5, 2m ago: reverted",
    "shop: in sync at 1a2b3c4 (1 object)",
    "  tier 0 ████████████████████ 1 of 1 ready",
  ]);
});

test("the same drift is printed once", () => {
  const progress = openDisplay(true);
  progress.show(inSyncStack);
  progress.show({ ...inSyncStack, drift: [drift] });
  progress.takeOutput();
  progress.show({ ...inSyncStack, drift: [drift], inSync: false });
  expect(progress.takeOutput().filter((line) => line.includes("drift"))).toEqual([]);
});

test("in a pipe, drift is one line", () => {
  const progress = openDisplay(false);
  progress.show(inSyncStack);
  progress.takeOutput();
  progress.show({ ...inSyncStack, drift: [drift] });
  expect(progress.takeOutput()).toEqual([
    "shop: drift: Deployment/shop/web: kubectl-edit changed spec.template.spec.containers[name=web].image from 3 to 5, 2m ago: reverted",
  ]);
});

test("in a pipe, a standby names the leader once and does not print the leader's progress", () => {
  const progress = openDisplay(false);
  const outOfSync = { ...inSyncStack, revision: "5d6e7f8a9b", inSync: false };
  // The second argument is the agent that holds the Lease.
  progress.show(inSyncStack, "host\u001B[2J_1");
  progress.show(outOfSync, "host\u001B[2J_1");
  progress.show({ ...inSyncStack, drift: [drift] }, "host\u001B[2J_1");
  const [line = "", ...otherLines] = progress.takeOutput();
  expect(line).toMatch(
    /^shop: another agent \(host.*_1\) holds the stack's Lease: this agent is on standby and takes over when the leader stops$/,
  );
  expect([line.includes("\u001B"), otherLines]).toEqual([false, []]);
  progress.show(inSyncStack);
  expect(progress.takeOutput()).toEqual([
    "shop: syncing commit 1a2b3c4",
    "shop: in sync at 1a2b3c4 (1 object)",
  ]);
});

test("on a terminal, a standby's frame names the leader until it takes over", () => {
  const progress = openDisplay(true);
  progress.show({ ...inSyncStack, drift: [drift] }, "host_1");
  expect(progress.takeOutput()).toEqual([
    "shop: in sync at 1a2b3c4 (1 object)",
    "  watching: another agent (host_1) holds the stack's Lease…",
    "  tier 0 ████████████████████ 1 of 1 ready",
  ]);
  progress.show(inSyncStack);
  expect(progress.takeOutput()).not.toContainEqual(expect.stringContaining("watching"));
});

test.each([
  { where: "on a terminal", isTerminal: true },
  { where: "in a pipe", isTerminal: false },
])("$where, the previous leader's reverts are not printed after a takeover", ({ isTerminal }) => {
  let nowMs = NOW_MS - 600_000;
  const progress = openDisplay(isTerminal, () => nowMs);
  const path = "/spec/paused";
  const driftSeenOnStandby = driftStatus(WEB, { path: "/spec/replicas", seenAt: ago(300) });
  // The second argument of `show` names the leader while this agent is on standby.
  progress.show(inSyncStack);
  progress.show({ ...inSyncStack, drift: [driftStatus(WEB, { action: "open" })] }, "host_1");
  nowMs = NOW_MS - 60_000;
  progress.show({ ...inSyncStack, drift: [driftSeenOnStandby] }, "host_1");
  progress.takeOutput();
  nowMs = NOW_MS;
  const previousLeaderDrift = driftStatus(WEB, { path: "/spec/template", seenAt: ago(200) });
  // This agent has taken over. Only the revert from a second ago is its own.
  progress.show({
    ...inSyncStack,
    drift: [driftStatus(WEB, { path, seenAt: ago(1) }), previousLeaderDrift, driftSeenOnStandby],
  });
  const driftLines = progress.takeOutput().filter((line) => line.includes("drift:"));
  expect(driftLines.length).toBe(1);
  expect(driftLines[0]).toContain("kubectl-edit changed");
  progress.show({ ...inSyncStack, drift: [driftStatus(WEB, { seenAt: ago(2) })] });
  expect(progress.takeOutput().filter((line) => line.includes("drift:")).length).toBe(1);
});
