import type { ProposedDrift } from "../../../src/core/edits/proposals/proposal.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { proposalCandidate, proposedDrift } from "../documents/proposal-builder.ts";
import { configMapText, type FakeStack, openFakeStack } from "./fake-stack.ts";
import { proposeFound } from "./found-drift.ts";

/** The default of `reports.every`. */
export const REPORT_INTERVAL_MS = 300_000;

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
export async function openProposalStack(...configLines: readonly string[]): Promise<FakeStack> {
  const fake = openFakeStack({
    config: [...PROPOSAL_CONFIG, ...configLines.map((line) => `    ${line}`)],
  });
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  await pass(fake);
  await fake.reconciler.readers.pullRequests.settle();
  fake.forge.writes.splice(0);
  return fake;
}

/** Fetches, then runs exactly one pass. */
export async function pass({ reconciler }: FakeStack): Promise<void> {
  await reconciler.source.fetch();
  await reconciler.pass();
}

/**
 * Publishes a reverted drift in which a user set `/data/x` to the value `live`, and waits for the
 * pull request.
 */
export async function publishReverted(fake: FakeStack, live: string): Promise<void> {
  await publishAllReverted(fake, [proposedDrift("x", { live })]);
}

/** Publishes these drifts as reverted, and waits for the pull request. */
export async function publishAllReverted(
  { reconciler }: FakeStack,
  drifts: readonly ProposedDrift[],
): Promise<void> {
  const candidates = drifts.map((drift) => proposalCandidate(drift, "reverted"));
  proposeFound(reconciler, {
    proposalCandidates: candidates,
    checkedKeys: new Set(),
  });
  await reconciler.readers.pullRequests.settle();
}

/** Restarts the agent on the same cluster, repository and forge. */
export async function restartAgent(fake: FakeStack): Promise<FakeStack> {
  const { reconciler } = fake;
  reconciler.readers.stop();
  reconciler.recorder.stop();
  fake.forge.onRequest = () => undefined;
  const restartedStack = openFakeStack({ config: PROPOSAL_CONFIG, reuseFrom: fake });
  await pass(restartedStack);
  await restartedStack.reconciler.readers.pullRequests.settle();
  return restartedStack;
}

/** Publishes these drifts as observed (found, but not reverted), and waits for the pull request. */
export async function publishObserved(
  { reconciler }: FakeStack,
  ...drifts: readonly ProposedDrift[]
): Promise<void> {
  proposeFound(reconciler, {
    proposalCandidates: drifts.map((drift) => proposalCandidate(drift, "observed")),
    checkedKeys: new Set<string>([objectKey(proposedDrift("x").id)]),
  });
  await reconciler.readers.pullRequests.settle();
}
