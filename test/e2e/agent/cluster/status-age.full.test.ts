import { expect, test } from "vitest";
import { readStatusWithLiveness } from "../../../../src/agent/operations/status.ts";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { startAgent } from "../../../support/cli/killable-agent.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import { MINUTE_MS } from "../../../support/drift/fight-fixture.ts";
import { configMapManifest, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { movableClock } from "../../../support/time/movable-clock.ts";

/**
 * Runs `status` in a separate agent, and returns the summary and its notes, without the object
 * lines and the warning that the test's roles cover one namespace.
 */
async function statusLinesOf(stack: TestStack, clock = movableClock()): Promise<readonly string[]> {
  const reader = await openTestStack({ reuseFrom: stack, clock });
  const mark = await auditMark();
  const status = await readStatusWithLiveness(reader.reconciler);
  expect(await auditSince(mark, { user: reader.user.name, isWrite: true })).toEqual([]);
  const stacks = status === undefined ? [] : [status];
  const text = renderStatus({ stacks }, { nowMs: clock.now(), palette: PLAIN });
  return text.split("\n").filter((line) => !/^ {2}( {2}|objects$|warning: permissions)/.test(line));
}

describeReal("The age of a status", () => {
  test("after the agent exits, the status shows its age and that the stack is unwatched", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(configMapManifest("sea", { sky: "blue" })));
    expect((await stack.sync()).inSync).toBe(true);
    // A one-shot sync releases the Lease when it finishes.
    expect(await statusLinesOf(stack)).toEqual([
      expect.stringMatching(/: in sync at [0-9a-f]{7} \(1 object\), as of \d+s ago$/),
      expect.stringMatching(/^ {2}unwatched: No agent holds the stack's Lease, /),
      "",
    ]);
    const later = movableClock();
    later.move(180 * MINUTE_MS);
    expect((await statusLinesOf(stack, later))[0]).toMatch(/\(1 object\), as of 3h\d*m? ago$/);
  });

  test("an idle agent counts as running until its Lease expires", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(configMapManifest("sea", { sky: "blue" })));
    await startAgent(stack);
    const currentLines = await eventually("the stack is in sync", async () => {
      const lines = await statusLinesOf(stack);
      return lines[0]?.includes("in sync") === true ? lines : undefined;
    });
    expect(currentLines).toEqual([
      expect.stringMatching(/: in sync at [0-9a-f]{7} \(1 object\)$/),
      "",
    ]);
    // Simulates a killed agent: the Lease still has a holder, and an hour has passed.
    const later = movableClock();
    later.move(60 * MINUTE_MS);
    expect(await statusLinesOf(stack, later)).toEqual([
      expect.stringMatching(/: unobserved at [0-9a-f]{7}: .*, as of (?:1h|59m\d*s?|1h0m) ago$/),
      expect.stringMatching(/^ {2}unwatched: /),
      expect.stringMatching(/^ {2}next: /),
      "",
    ]);
  });
});
