import { rootNameOf } from "../../core/config/agent-config.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { ListedRollout, StackHistory } from "../../core/report/documents/history-document.ts";
import { mergeRollouts } from "../../core/report/history/branch-files.ts";
import { commitUrl, compareUrl, linksOf } from "../../core/report/messages/forge-urls.ts";
import { findCommitRange } from "../../core/report/messages/rollouts.ts";
import {
  findLastGood,
  parseRollouts,
  ROLLOUTS_MAX,
} from "../../core/state/records/rollout-history.ts";
import { withChildrenOnly, withObserved } from "../../core/state/rollback/tree-history.ts";
import { parseActions } from "../../core/state/status/actions.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import { openHistoryBranch } from "../publish/history.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import type { StackSetup } from "../runtime/setup.ts";

interface HistoryRequest {
  readonly limit: number;
  /** False if the configuration was read from the cluster, and so has no credentials for Git. */
  readonly mayReadGit: boolean;
}

type OlderRollouts = Pick<StackHistory, "incomplete"> & {
  readonly records: readonly RolloutRecord[];
};

/**
 * The newest rollouts of a stack. It reads the report branch only if the state ConfigMap has no rollouts,
 * or `limit` is more than it can hold.
 * @throws {ClusterError}
 */
export async function readHistory(
  { setup, state }: Pick<Reconciler, "setup" | "state">,
  request: HistoryRequest,
): Promise<StackHistory> {
  const { config, stacks } = setup;
  const { content } = await state.read();
  const stored = parseRollouts(content.rollouts);
  const actions = parseActions(content.actions);
  const { records: older, ...incompleteness } = await readOlder(setup, stored, request);
  const own = older.length === 0 ? stored : mergeRollouts([...older, ...stored]);
  const records = withObserved(
    withChildrenOnly(own, content.childRollouts),
    content.observedRollouts,
  );
  const links = linksOf(config, stacks.current.get(rootNameOf(config)) ?? config);
  function withLinks(record: RolloutRecord, index: number): ListedRollout {
    const url = commitUrl(links, record.commit);
    const range = findCommitRange(record, records[index + 1]);
    const rangeUrl = range && compareUrl(links, range.base, range.head);
    return { ...record, ...(url && { url }), ...(rangeUrl && { compareUrl: rangeUrl }) };
  }
  const lastGood = findLastGood(records);
  return {
    name: config.name,
    ...(lastGood && { lastGood: withLinks(lastGood, records.indexOf(lastGood)) }),
    rollouts: records.slice(0, request.limit).map(withLinks),
    ...(actions && { actions }),
    ...incompleteness,
  };
}

async function readOlder(
  setup: StackSetup,
  stored: readonly RolloutRecord[],
  { limit, mayReadGit }: HistoryRequest,
): Promise<OlderRollouts> {
  // With no stored records, the cluster may have been rebuilt, so the branch may still have some.
  if (stored.length > 0 && limit <= ROLLOUTS_MAX) return { records: [] };
  // Rollouts are numbered consecutively, so the newest one's number is the total count.
  const hasOlder = (stored[0]?.number ?? 0) > stored.length;
  function withoutOlder(code: string, message: string): OlderRollouts {
    return { records: [], ...(hasOlder && { incomplete: { code, message } }) };
  }
  if (setup.config.reports.history !== true) {
    return withoutOlder(
      "not-recorded",
      "older rollouts are recorded only with reports.history: true",
    );
  }
  if (!mayReadGit) {
    return withoutOlder("no-repository", "reading the report branch needs the configuration file");
  }
  try {
    // Read one more, because each rollout's compare link needs the rollout before it.
    return { records: await openHistoryBranch(setup).read(limit + 1) };
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    const message = `cannot read the report branch: ${error.message}`;
    return { records: [], incomplete: { code: error.code, message } };
  }
}
