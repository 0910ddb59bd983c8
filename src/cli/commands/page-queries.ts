import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import { z } from "zod";
import type { Replica } from "../../agent/manager/replica.ts";
import { asksForConfirmation, ConfirmationWait } from "../../agent/operations/confirmation-wait.ts";
import { readHistory } from "../../agent/operations/history.ts";
import { checkRollback, type RollbackProgress } from "../../agent/operations/rollback.ts";
import { readStatusWithLiveness } from "../../agent/operations/status.ts";
import { isSyncFinished, withLocalErrors } from "../../agent/operations/sync.ts";
import { checkCommit, isInHistory, type WaitProgress } from "../../agent/operations/wait.ts";
import { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { StackSetup } from "../../agent/runtime/setup.ts";
import { withDeadline } from "../../agent/runtime/timers.ts";
import { NO_SOURCE } from "../../agent/source/no-source.ts";
import { StackRegistry } from "../../agent/stacks/registry.ts";
import { findChildrenFromState } from "../../core/children/recorded.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { followSameRef } from "../../core/config/stack-set.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import type { HistoryDocument } from "../../core/report/documents/history-document.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackQueries, StackQuery, StackQueryName } from "../../ports/stack-queries.ts";
import { invalid } from "../arguments/problems.ts";
import { listChildStates } from "../context/children/recorded.ts";
import type { CommandContext } from "../context/command-context.ts";
import { requireNamedStack, selectStacks } from "../context/config.ts";
import { resolveId } from "../context/object-ids.ts";
import { Invocation } from "../invocation/invocation.ts";
import { requireOneManagedMatch } from "./hotfix.ts";
import { describeRunningGraphs, type RunningGraphs } from "./page-graph.ts";
import { readStatusReport, type StatusReport } from "./status.ts";
import { readDescendantStatuses, readFinalDescendantStatuses } from "./sync/children.ts";
import { findRefProblems } from "./wait/command.ts";

const LIMITS = {
  concurrency: 4,
  queued: 200,
  timeoutMs: 30_000,
  /** How long after its start a replica may still be looking for its child stacks. */
  startMs: 120_000,
  ancestries: 2_000,
  /** A mirror that lags may not have known the commit. */
  ancestryMs: 60_000,
} as const;

const flag = z.stringbool().default(false);
const commitSha = z.string().regex(/^[\da-f]{7,40}$/);
const parametersSchema = z.object({
  namespace: z.string().optional(),
  command: z.string().default(""),
  id: z.string().default(""),
  limit: z.coerce.number().int().min(1).max(100_000).default(20),
  /** For `status`: only the descendants, as they are stored. */
  stored: flag,
  commit: commitSha.default(""),
  timeoutMs: z.coerce.number().min(0).default(0),
  to: z.string().default(""),
  since: z.string().default(""),
  hasConfirmedPrune: flag,
  tip: z.string().default(""),
  statusTip: z.string().default(""),
  renewedAt: z.string().default(""),
  laggingSinceMs: z.coerce.number().optional(),
});
type QueryParameters = z.output<typeof parametersSchema>;

export interface SyncProgress {
  readonly status: StackStatus;
  readonly isFinished: boolean;
  /** Whether the status still asks for the confirmation that the user has just given. */
  readonly isStale: boolean;
  readonly descendants: readonly StackStatus[];
  readonly holder: string;
  /** What the next poll must send, because it may reach another replica. An empty `tip` is fetched. */
  readonly cursor: Pick<QueryParameters, "tip" | "statusTip" | "renewedAt" | "laggingSinceMs">;
}

export interface QueryAnswers {
  readonly status: StatusReport;
  readonly history: HistoryDocument;
  readonly graph: RunningGraphs;
  /** The topmost selected stacks. */
  readonly selection: readonly string[];
  /** The same for `wait`, and whether this replica knows all children that their ref declares so far. */
  readonly awaited: { readonly names: readonly string[]; readonly isSettled: boolean };
  readonly owner: { readonly stack: string; readonly id: string };
  readonly "commit-progress": WaitProgress;
  readonly "rollback-progress": RollbackProgress & { readonly isAcknowledged: boolean };
  readonly "sync-progress": SyncProgress;
}

interface QueryRun {
  /** On the selected stacks that the user may see. It opens them without Git. */
  readonly invocation: Invocation;
  readonly parameters: QueryParameters;
  readonly replica: Replica;
  readonly visible: StackQuery["visible"];
  /** The setup of the named stack. @throws {ClusterError} */
  readonly setupOf: () => StackSetup;
  /** Whether a revision includes a commit. */
  readonly ancestries: LRUCache<string, boolean>;
}

/** Answers the commands with `--server`. Like them it reads the stored state, so every replica says the same. */
export async function openStackQueries(
  replica: Replica,
  config: AgentConfig,
  context: CommandContext,
): Promise<StackQueries> {
  const { clock, lease, mask } = await context.openManagerPorts(config);
  // A Git server that hangs must not hold the queries that do not need it.
  const [clusterQueue, gitQueue] = [pLimit(LIMITS.concurrency), pLimit(LIMITS.concurrency)];
  const ancestries = new LRUCache<string, boolean>({
    max: LIMITS.ancestries,
    ttl: LIMITS.ancestryMs,
  });
  let startEndsAtMs = clock.now() + LIMITS.startMs;

  /** A replica that lacks some children would leave them out of a selection, and would not conceal them. */
  async function requireAllChildren(): Promise<void> {
    const all = replica.stacks;
    if (clock.now() >= startEndsAtMs || !all.some(declaresChildren)) return;
    const states = await listChildStates(config, context);
    const [unknown] = findChildrenFromState(all, states, config.agent.namespace);
    if (unknown !== undefined) throw startingError();
    startEndsAtMs = 0;
  }

  async function findVisible(query: StackQuery): Promise<ReadonlySet<string>> {
    const { stack = "", visible } = query;
    const named = replica.stacks.find(({ name }) => name === stack && visible.has(name));
    if (named !== undefined && !declaresChildren(named)) return visible;
    await requireAllChildren();
    // Children may have been found since the review of the user's rights began.
    return query.reviewAgain();
  }

  function findSetup(names: readonly string[]): StackSetup {
    for (const name of names) {
      const setup = replica.setupOf(name);
      if (setup !== undefined) return setup;
    }
    throw startingError();
  }

  async function answer(query: StackQuery) {
    const { name, stack, parameters: texts } = query;
    const { data: parameters, error } = parametersSchema.safeParse(texts);
    if (parameters === undefined) {
      return invalid(error.issues[0]?.path.join("") ?? "", "is invalid", "");
    }
    const setup = findSetup([...query.visible, ...config.stacks.map((each) => each.name)]);
    const visible = await findVisible(query);
    const all = replica.stacks;
    const shown = all.filter((each) => visible.has(each.name));
    if (shown.length === 0) {
      const expected = "a role with the verb get on stacks.lockstep.dev";
      return invalid("", "you may see no stack on this server", expected);
    }
    // With an id, the namespace is the object's.
    const namespace = name === "owner" ? undefined : parameters.namespace;
    const selected = selectStacks(shown, { stack, namespace });
    if (!selected.ok) return selected;
    const invocation = new Invocation(
      { config: "", output: "json", stack, namespace },
      { config: { ...config, stacks: all }, stacks: selected.value },
      { ...context, openStack: async (_, each) => ({ stack: openBeside(setup, each), lease }) },
    );
    const setupOf = findSetup.bind(undefined, [stack ?? ""]);
    return QUERIES[name]({ invocation, parameters, replica, visible, setupOf, ancestries });
  }

  return async (query) => {
    const queue = ["commit-progress", "sync-progress"].includes(query.name)
      ? gitQueue
      : clusterQueue;
    if (queue.pendingCount >= LIMITS.queued) {
      throw new ClusterError("throttled", "too many commands are waiting");
    }
    const limit = { timeoutMs: LIMITS.timeoutMs, signal: context.signal };
    const result = await queue(async () =>
      withDeadline<Parsed<unknown>>(clock, limit, async () => answer(query)),
    );
    if (result === undefined) {
      throw new ClusterError(
        "unreachable",
        "the cluster or the repository did not answer the agent",
      );
    }
    return mask.apply(result);
  };
}

function startingError(): ClusterError {
  return new ClusterError("throttled", "the agent is still starting its stacks");
}

/** Opens a stack as a command does, so that the running one is not disturbed. The caller must close it. */
function openBeside(setup: StackSetup, config: StackConfig, readsGit = false): Reconciler {
  const own = setup.readOnlySetupOf(config, readsGit ? {} : { openOtherSource: () => NO_SOURCE });
  return new Reconciler({ ...own, config }, new StackRegistry());
}

const QUERIES: {
  [Name in StackQueryName]: (run: QueryRun) => Promise<Parsed<QueryAnswers[Name]>>;
} = {
  async status({ invocation, parameters, setupOf, visible }) {
    const { command, context, loaded, topmost } = invocation;
    if (parameters.stored) {
      const stacks = await readDescendantStatuses(setupOf().config, invocation);
      return { ok: true, value: { stacks, offNames: [] } };
    }
    const hasChildren = topmost.loaded.stacks.length < loaded.stacks.length;
    const childStates = hasChildren ? await listChildStates(loaded.config, context) : undefined;
    const withStates = new Invocation(command, { ...loaded, childStates }, context);
    return { ok: true, value: await readStatusReport(withStates, (name) => visible.has(name)) };
  },

  async history({ invocation, parameters: { limit }, replica }) {
    const stacks = await invocation.topmost.withEachStack(async ({ stack: { setup, state } }) =>
      // A stack that is opened beside the agent has no report branch.
      readHistory(
        { setup: replica.setupOf(setup.config.name) ?? setup, state },
        { limit, mayReadGit: true },
      ),
    );
    return { ok: true, value: { stacks } };
  },

  async graph({ invocation: { loaded }, replica, visible }) {
    return { ok: true, value: await describeRunningGraphs(loaded, replica, visible) };
  },

  async selection({ invocation: { command, loaded, topmost }, parameters }) {
    const { stacks } = topmost.loaded;
    const problems = parameters.command === "wait" ? findRefProblems(stacks) : [];
    if (problems.length > 0) return { ok: false, problems };
    const named = requireNamedStack({ ...command, name: parameters.command }, loaded);
    return named.ok ? { ok: true, value: stacks.map(({ name }) => name) } : named;
  },

  async awaited({ invocation, replica }) {
    const { stacks } = invocation.topmost.loaded;
    const problems = findRefProblems(stacks);
    if (problems.length > 0) return { ok: false, problems };
    const isSettled = await knowsAllChildren(invocation, replica);
    return { ok: true, value: { names: stacks.map(({ name }) => name), isSettled } };
  },

  async owner({ invocation: { context, loaded }, parameters, replica }) {
    const full = await resolveId(parameters.id, parameters.namespace, loaded.config, context);
    if (!full.ok) return full;
    const wanted = parseObjectId(full.value);
    const matches = loaded.stacks.flatMap((stack) =>
      (replica.view.statusOf(stack.name)?.objects ?? []).flatMap(({ id }) => {
        const withoutNamespace = parseObjectId(id);
        const ids = [id, withoutNamespace && objectKey({ ...withoutNamespace, namespace: "" })];
        return wanted && ids.includes(objectKey(wanted)) ? { id, stack } : [];
      }),
    );
    if (matches.length === 0) {
      const expected = "an object that Lockstep has applied";
      return invalid(full.value, "is not managed by any selected stack", expected);
    }
    const match = requireOneManagedMatch(full.value, matches);
    return match.ok
      ? { ok: true, value: { ...match.value, stack: match.value.stack.name } }
      : match;
  },

  async "commit-progress"({ parameters: { commit, timeoutMs }, setupOf, ancestries }) {
    if (commit === "") return invalid("commit", "is missing", "");
    const setup = setupOf();
    let unknown: WaitProgress | undefined;
    async function isAncestor(revision: string, status: StackStatus): Promise<boolean> {
      unknown = { status, hasCommit: undefined, isRolledOut: false };
      const key = `${setup.config.source.url} ${commit} ${revision}`;
      if (!ancestries.has(key)) {
        const source = setup.openOtherSource(setup.config);
        try {
          await source.findTip();
          ancestries.set(key, await isInHistory(source, commit, revision));
        } finally {
          await source.close();
        }
      }
      return ancestries.get(key) === true;
    }
    const deadlineMs = setup.ports.clock.now() + timeoutMs;
    const value = await checkCommit(setup, { commit, deadlineMs, isAncestor }).catch(
      (error: unknown) => {
        if (unknown && error instanceof SourceError && error.retry === "after-wait") return unknown;
        throw error;
      },
    );
    return { ok: true, value };
  },

  async "rollback-progress"({ parameters: { since, to }, setupOf }) {
    const setup = setupOf();
    await using stack = openBeside(setup, setup.config);
    return { ok: true, value: await checkRollback(stack, { since, to }) };
  },

  async "sync-progress"(run) {
    const setup = run.setupOf();
    await using stack = openBeside(setup, setup.config, true);
    return { ok: true, value: await checkSync(stack, run) };
  },
};

/** Whether the parents on the selection's ref have rendered their tip, and no child with a state is unknown. */
async function knowsAllChildren(
  { context, loaded: { config, stacks } }: Invocation,
  replica: Replica,
): Promise<boolean> {
  const [first] = stacks;
  const parents = config.stacks.filter(
    (each) => first !== undefined && declaresChildren(each) && followSameRef(first, each),
  );
  if (parents.length === 0) return true;
  for (const { name } of parents) {
    const parent = replica.running.get(name);
    const { children, reconciling, tip } = replica.view.statusOf(name) ?? {};
    // A standby knows only the children that have stored a state.
    const knownCount = config.stacks.filter((each) => each.parent?.name === name).length;
    const isSettled =
      parent === undefined
        ? reconciling !== true && knownCount >= (children?.total ?? Infinity)
        : parent.source.target.freshness !== "deciding" && tip === parent.source.tip;
    if (!isSettled) return false;
  }
  const states = await listChildStates(config, context);
  return findChildrenFromState(config.stacks, states, config.agent.namespace).length === 0;
}

/** Fetches again if the leader has moved on to another commit, because it will not report on the known one. */
async function findTip(
  stack: Reconciler,
  status: StackStatus,
  { statusTip, tip }: QueryParameters,
): Promise<string> {
  if (tip !== "" && [statusTip, tip].includes(status.tip)) return tip;
  await stack.source.fetch();
  return stack.source.tip;
}

/** One round of the wait that a local `sync` has while an agent holds the Lease. */
async function checkSync(
  stack: Reconciler,
  { invocation, parameters, replica }: QueryRun,
): Promise<SyncProgress> {
  const { watch = { state: "unwatched", asOf: "", holder: "" } } =
    (await readStatusWithLiveness(stack)) ?? {};
  const status = (await stack.state.readStatus()) ?? stack.status;
  const tip = await findTip(stack, status, parameters);
  const hasFailed = stack.errors.has("source");
  if (!hasFailed) replica.requestFetch(stack.setup.config, tip);
  const confirmation = parameters.hasConfirmedPrune
    ? new ConfirmationWait(stack, parameters.laggingSinceMs)
    : undefined;
  // A killed leader leaves a status too, so none counts until the Lease is renewed during the wait.
  const renewedAt = parameters.renewedAt || watch.asOf;
  const hasRenewed = watch.state === "watched" && watch.asOf !== renewedAt;
  const isDone = hasRenewed && (await isSyncFinished(stack, status, tip));
  const isFinished = hasFailed || (isDone && (await confirmation?.isOutdated(status)) !== true);
  return {
    status: withLocalErrors(stack, status),
    isFinished,
    isStale: parameters.hasConfirmedPrune && asksForConfirmation(stack, status),
    descendants: isFinished ? await readFinalDescendantStatuses(stack, status, invocation) : [],
    holder: watch.holder,
    cursor: { tip, statusTip: status.tip, renewedAt, laggingSinceMs: confirmation?.laggingSinceMs },
  };
}
