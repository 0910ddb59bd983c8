import { dequal } from "dequal";
import { readStatusWithLiveness } from "../../agent/operations/status.ts";
import { PullRequestWriter } from "../../agent/publish/pull-request-writer.ts";
import { readOrigin } from "../../agent/publish/versions/origin.ts";
import {
  findTargetBranch,
  planVersions,
  type VersionPlan,
  type VersionRequest,
  versionBranchOf,
} from "../../agent/publish/versions/plan.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { StackSetup } from "../../agent/runtime/setup.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { invariant } from "../../core/model/base/invariant.ts";
import { timeText } from "../../core/model/base/time.ts";
import { withinMsOf } from "../../core/release/judgement/observation.ts";
import { judgeRollouts } from "../../core/release/versions/proof.ts";
import { describeVersionRequest, type VersionOffer } from "../../core/release/versions/texts.ts";
import type { PromotionDocument } from "../../core/report/documents/promotion-document.ts";
import { describeFileEdits } from "../../core/report/entries/adoption.ts";
import { changeOf } from "../../core/state/status/named-commit.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { VersionPromotionStatus } from "../../core/state/status/version-promotion.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { diffLines } from "../status/file-diff.ts";
import { findingLine } from "../status/summary.ts";
import { type Line, paintLines } from "../terminal/line.ts";

type Result = Omit<PromotionDocument, "name" | "to">;
type Edits = Extract<VersionPlan, { kind: "edits" }>;

/** `promote`: opens a pull request that gives another stack or folder the versions which a stack has proved. */
export async function promoteVersions(invocation: InvocationOf<"promote">): Promise<number> {
  const { command, context, loaded } = invocation;
  const [config] = invocation.topmost.loaded.stacks;
  const to = command.to ?? config?.versionPromotion?.to;
  if (config === undefined || to === undefined) {
    const expected = "a stack, or a folder of the repository";
    return invocation.reject([{ where: "--to", what: "is missing", expected }]);
  }
  if (loaded.config.installed !== undefined) {
    const what = "needs the repository, which only a configuration file names";
    return invocation.reject([{ where: "promote", what, expected: "--config <file>" }]);
  }
  const pullRequests = context.openPullRequests(loaded.config, config);
  if (pullRequests === undefined && !command.isDryRun) {
    const expected = "the forge and its token in reports.pullRequest, or --dry-run";
    return invocation.reject([{ where: config.name, what: "has no forge", expected }]);
  }
  const [result] = await invocation
    .select([config])
    .withEachStack(async ({ stack }) => {
      const setup = { ...stack.setup, ports: { ...stack.setup.ports, pullRequests } };
      const family = loaded.family ?? {};
      const { inheritedFrom } = (command.to === undefined && config.versionPromotion) || {};
      return promote(stack, { setup, family, to, inheritedFrom }, invocation);
    })
    .finally(async () => pullRequests?.close());
  if (result === undefined) return EXIT_CODES.invalidInput;
  invocation.show({ name: config.name, to, ...result }, (document, { palette }) =>
    paintLines(listLines(document), palette),
  );
  return result.outcome === "refused" ? EXIT_CODES.notInSync : EXIT_CODES.success;
}

function refuse(reason: string): Result {
  return { outcome: "refused", reason, changes: [], omitted: [], files: [] };
}

async function promote(
  stack: Reconciler,
  request: VersionRequest,
  { command }: InvocationOf<"promote">,
): Promise<Result> {
  const { clusterName: cluster, config } = stack.setup;
  const afterMs = command.afterMs ?? config.versionPromotion?.afterMs ?? withinMsOf([config]);
  const status = await readStatusWithLiveness(stack);
  if (status === undefined) return refuse("the stack has not rolled anything out");
  const record = findProved(stack, status, afterMs);
  if (typeof record === "string") return refuse(record);
  await stack.restore();
  await stack.source.activate();
  const origin = await readOrigin(stack, record);
  const branch = await findTargetBranch(request);
  const plan = await planVersions({ ...request, branch, origin });
  if (plan.kind !== "edits") return refuse(explainRefusal(plan, stack.setup));
  const files = describeFileEdits(plan.originals, plan.files);
  const found = { changes: [...plan.changes], omitted: [...plan.omitted], files, base: branch };
  if (files.length === 0) return { outcome: "current", ...found };
  if (command.isDryRun) return { outcome: "planned", ...found };
  const { commit } = changeOf(record);
  const { ended = [], offer: open } = findAgentsPromotion(status, request.to);
  const offer = { ...found, cluster, stack: config.name, to: request.to, commit, afterMs, ended };
  const url =
    open && dequal(open.changes, found.changes)
      ? open.url
      : await openPullRequest(request, plan, { ...offer, isFollowed: false });
  return { outcome: "proposed", ...found, url };
}

function findAgentsPromotion(
  { versionPromotion }: StackStatus,
  to: string,
): Partial<VersionPromotionStatus> {
  return versionPromotion?.to === to ? versionPromotion : {};
}

function explainRefusal(
  { kind, reason }: Exclude<VersionPlan, Edits>,
  { config, stacks }: StackSetup,
): string {
  const [child] = kind === "unrelated" ? stacks.current.childrenOf(config.name) : [];
  return child
    ? `a parent promotes only its own objects; name one of its children, such as ${child.name}`
    : reason;
}

/** The rollout that the stack runs, or why that is not proved. */
function findProved(
  stack: Reconciler,
  status: StackStatus,
  afterMs: number,
): RolloutRecord | string {
  const { watch } = status;
  // Time since the last agent stopped does not count as healthy, because a crash would not have been recorded.
  const isUnwatched = watch?.state === "unwatched";
  const atMs = isUnwatched ? Date.parse(watch.asOf) : stack.setup.ports.clock.now();
  const proof = judgeRollouts({ status, records: stack.state.rollouts, atMs, afterMs });
  const { dueAtMs, hold, lack, proved } = proof;
  if (hold !== undefined) return hold;
  if (lack === undefined && proved !== undefined) return proved;
  if (dueAtMs === undefined) return lack ?? "";
  const when = isUnwatched
    ? "no agent watches it, so start one"
    : `try again at ${timeText(new Date(dueAtMs).toISOString())}`;
  return `${lack}; ${when}, or choose a shorter time with --after`;
}

/** Opens the pull request, or updates that of an earlier run. @returns the URL. */
async function openPullRequest(
  request: VersionRequest,
  { commit, files }: Edits,
  offer: VersionOffer & { readonly base: string },
): Promise<string> {
  const { setup } = request;
  const ports = setup.ports.pullRequests;
  invariant(ports !== undefined, "the command has checked for a forge");
  const head = versionBranchOf(request, true);
  const { forge, labels } = ports;
  const writer = new PullRequestWriter(setup, {
    forge,
    labels,
    head,
    findBase: async () => offer.base,
  });
  const { message, ...text } = describeVersionRequest(offer);
  await writer.find();
  await writer.offer({
    kind: "offer",
    content: { branch: ports.branchOf(head), base: commit, files, message },
    describe: () => text,
    onDone: () => undefined,
  });
  await writer.label();
  if (writer.open !== undefined) return writer.open.url;
  throw new SourceError("lost-race", "the branch has moved meanwhile; run the command again");
}

function listLines(document: PromotionDocument): readonly Line[] {
  const { omitted, base, changes, files, name, outcome, reason, to, url } = document;
  const headline = {
    refused: `not promoted to ${to}: ${reason}`,
    current: `${to} has its versions already`,
    planned: `would open a pull request into ${base} that changes ${to}`,
    proposed: `a pull request into ${base} changes ${to}: ${url}`,
  }[outcome];
  return [
    [{ text: name, tone: "strong" }, `: ${headline}`],
    ...changes.map((each) => findingLine("version", each, "good")),
    ...omitted.map((each) => findingLine("skipped", each, "faint")),
    ...(outcome === "planned" ? files.flatMap(({ diff }) => diffLines(diff)) : []),
  ];
}
