import { describe, expect, test } from "vitest";
import { renderStatus } from "../../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../../src/cli/terminal/palette.ts";
import {
  type DeclinedStatus,
  statusDocumentSchema,
} from "../../../../../src/core/state/status/status-document.ts";
import type { FakeStack } from "../../../../support/agent/fake-stack.ts";
import {
  openProposalStack,
  pass,
  publishReverted,
  REPORT_INTERVAL_MS,
} from "../../../../support/agent/proposal-fixture.ts";
import { NOW_MS, stackStatus } from "../../../../support/documents/status-builder.ts";

/** A stack with a reverted change that a user declined by closing its pull request. */
async function openDeclined(): Promise<FakeStack> {
  const fake = await openProposalStack();
  await publishReverted(fake, "2");
  await setPullRequestState(fake, "closed");
  return fake;
}

/** Closes or reopens the pull request as a user, and lets the agent notice. */
async function setPullRequestState(fake: FakeStack, state: "open" | "closed"): Promise<void> {
  fake.forge.editPullRequest(1, { state });
  await fake.clock.advance(REPORT_INTERVAL_MS);
  await fake.reconciler.readers.pullRequests.settle();
  await pass(fake);
}

const DECLINED: DeclinedStatus = {
  id: "ConfigMap/shop/a",
  path: "/data/x",
  live: null,
  manager: "kubectl-edit",
  pullRequest: 1,
};

describe("a declined proposal", () => {
  test("appears in the status with its pull request and expiry", async () => {
    const { reconciler } = await openDeclined();
    const until = "1970-01-08T00:16:40.000Z";
    expect(reconciler.status.declined).toEqual([{ ...DECLINED, live: "2", until }]);
    const parsed = statusDocumentSchema.parse(
      JSON.parse(reconciler.state.current?.content.status ?? ""),
    );
    expect(parsed.stacks[0]?.declined).toEqual(reconciler.status.declined);
    expect(
      renderStatus({ stacks: [reconciler.status] }, { nowMs: NOW_MS, palette: PLAIN }),
    ).toContain(
      `  declined: ConfigMap/shop/a: data.x ("2" by kubectl-edit) was declined in pull request 1: it is proposed again if the value changes, or the same change is made after 1970-01-08 00:16:40 UTC\n`,
    );
  });

  test("ends when the pull request is reopened, or the value changes", async () => {
    const fake = await openDeclined();
    await setPullRequestState(fake, "open");
    expect(fake.reconciler.status.declined).toBeUndefined();
    await setPullRequestState(fake, "closed");
    expect(fake.reconciler.status.declined).toHaveLength(1);
    await publishReverted(fake, "3");
    await pass(fake);
    expect(fake.reconciler.status.declined).toBeUndefined();
  });

  test("the text output lists at most ten declined proposals, and describes a removed field as removed", () => {
    const declined = Array.from({ length: 12 }, (_, index) => ({
      ...DECLINED,
      path: `/data/k${index}`,
    }));
    const text = renderStatus(
      { stacks: [stackStatus({ declined })] },
      { nowMs: NOW_MS, palette: PLAIN },
    );
    const lines = text.split("\n").filter((line) => line.startsWith("  declined: "));
    expect(lines).toHaveLength(11);
    expect(lines[0]).toMatch(/data\.k0 \(removed by kubectl-edit\) .* if the value changes$/);
    expect(lines[10]).toBe("  declined: and 2 more (use --output json to see all)");
  });
});
