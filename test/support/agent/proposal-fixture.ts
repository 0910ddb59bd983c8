import type { ProposedDrift } from "../../../src/core/drift/proposals/proposal.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { found, proposed } from "../documents/proposal-builder.ts";
import { configMapText, type FakeStack, openFakeStack } from "./fake-stack.ts";

/** The default of `reports.every`. */
export const EVERY_MS = 300_000;

/** The configuration of a stack that proposes drift in a pull request. */
export const PROPOSAL_CONFIG: readonly string[] = [
  "mode: observe",
  "reports:",
  "  pullRequest:",
  "    forge: gitea",
  "    api: https://git.example/api/v1",
  "    repository: team/stack",
  "    tokenFile: /token",
  "    labels: [drift]",
];

/**
 * A stack with the ConfigMap `a`, whose `/data/x` is `1` in Git. `configLines` adds lines to
 * `reports.pullRequest`.
 */
export async function openProposalStack(...keys: readonly string[]): Promise<FakeStack> {
  const context = openFakeStack({
    config: [...PROPOSAL_CONFIG, ...keys.map((key) => `    ${key}`)],
  });
  context.source.commit({ "a.yaml": configMapText("a", "1") });
  await pass(context);
  await context.stack.pullRequests.settle();
  context.forge.changes.splice(0);
  return context;
}

/** Fetches, then runs exactly one pass. */
export async function pass({ stack }: FakeStack): Promise<void> {
  await stack.source.fetch();
  await stack.pass();
}

/** Publishes a user's change of `/data/x` to `live` as reverted, and waits for the pull request. */
export async function revert(context: FakeStack, live: string): Promise<void> {
  await revertAll(context, [proposed("x", { live })]);
}

/** Publishes these drifts as reverted, and waits for the pull request. */
export async function revertAll(
  { stack }: FakeStack,
  drifts: readonly ProposedDrift[],
): Promise<void> {
  const reverted = drifts.map((drift) => found(drift, "reverted"));
  stack.pullRequests.publish({ found: reverted, judged: new Set() });
  await stack.pullRequests.settle();
}

/** Restarts the agent, keeping the cluster, repository and forge. */
export async function restartAgent(context: FakeStack): Promise<FakeStack> {
  const { stack } = context;
  for (const part of [stack.pullRequests, stack.reports, stack.commitStatuses, stack.recorder]) {
    part.stop();
  }
  context.forge.onRequest = () => undefined;
  const again = openFakeStack({ config: PROPOSAL_CONFIG, like: context });
  await pass(again);
  await again.stack.pullRequests.settle();
  return again;
}

/** Publishes these drifts as observed, and waits for the pull request. */
export async function snapshot(
  { stack }: FakeStack,
  ...drifts: readonly ProposedDrift[]
): Promise<void> {
  stack.pullRequests.publish({
    found: drifts.map((drift) => found(drift, "observed")),
    judged: new Set<string>([objectKey(proposed("x").id)]),
  });
  await stack.pullRequests.settle();
}
