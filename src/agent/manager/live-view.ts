import { accessNamespaceOf } from "../../core/config/access/stack-namespace.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { type AgentError, InternalError } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { memoize, once } from "../../core/model/base/memoize.ts";
import type { Masked, OutputMask } from "../../core/model/masking/output-mask.ts";
import { linksOf } from "../../core/report/messages/forge-urls.ts";
import type {
  PageDocument,
  PageStack,
  PassRecord,
  PassStepRecord,
} from "../../core/report/page-document.ts";
import { withParentStatus } from "../../core/report/status/children.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { describeGraph } from "../../core/rollout/graph/document.ts";
import type { Edge, Graph } from "../../core/rollout/graph/model/edge.ts";
import { formatTreeHistory } from "../../core/state/rollback/tree-history.ts";
import { atCommit } from "../../core/state/status/named-commit.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import { withVerdict } from "../../core/state/verdict/assessment.ts";
import type { PassStep } from "../apply/executor.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { CallView } from "./call-view.ts";
import { ObjectInspector } from "./inspection.ts";
import { PromotionView } from "./promotion-view.ts";
import { RepositoryView } from "./repository-view.ts";

/** The stacks as of their last passes, for the status page. It is kept in memory only. */
export interface LiveView {
  read(): PageDocument;
  /** Calls back after each update of the view. @returns a function that stops the calls. */
  watch(onChange: () => void): () => void;
}

interface Agent {
  readonly clusterName: string;
  readonly agentNamespace: string;
  readonly mask: OutputMask;
}

/** A stack on the page. Its edges and its status are made only when the page is read. */
type StackView = Omit<PageStack, "edges" | "status"> & {
  readonly readStatus: () => Masked<StackStatus>;
  readonly graph?: Graph | undefined;
  readonly stack?: Reconciler | undefined;
};

/** The live view, and the methods that update it. */
export class LiveViewStore implements LiveView {
  readonly #agent: Agent;
  readonly #inspector = new ObjectInspector();
  readonly #repositories = new RepositoryView({
    get: (name) => this.#views.get(name)?.stack,
    viewOf: (name) => this.#views.get(name),
    tipOf: (name) => this.statusOf(name)?.tip,
  });
  readonly #promotions = new PromotionView((name) => this.statusOf(name));
  readonly #calls = new CallView();
  readonly #listeners = new Set<() => void>();
  readonly #toPage = openPageMemo();
  readonly #withParent = memoize(
    (status: Masked<StackStatus>, parent: StackStatus, sharesCommit: boolean) => {
      const corrected = withParentStatus(status, parent, sharesCommit);
      return corrected === status ? status : this.#agent.mask.apply(corrected);
    },
  );
  #views = new Map<string, StackView>();
  #configs: ReadonlyMap<string, StackConfig> = new Map();

  constructor(agent: Agent) {
    this.#agent = agent;
  }

  read(): PageDocument {
    const calls = this.#calls.join(
      [...this.#configs.values()].flatMap((config) => {
        const graph = this.get(config.name)?.graph;
        return graph === undefined ? [] : { config, graph };
      }),
    );
    const stacks = [...this.#views].map(([name, each]) =>
      this.#toPage(
        each,
        this.#promotions.of(name),
        calls.get(name),
        this.#pageStatusOf(name, each),
      ),
    );
    return { cluster: this.#agent.clusterName, stacks };
  }

  watch(onChange: () => void): () => void {
    this.#listeners.add(onChange);
    return () => void this.#listeners.delete(onChange);
  }

  get(name: string): StackView | undefined {
    return this.#views.get(name);
  }

  statusOf(name: string): Masked<StackStatus> | undefined {
    return this.#views.get(name)?.readStatus();
  }

  /** Sets the stacks to show. A stack whose settings changed keeps only its passes, and a stored status. */
  setStacks(stacks: readonly StackConfig[]): void {
    const next = new Map(stacks.map((each) => [each.name, each]));
    this.#views = new Map(
      stacks.map((each) => [each.name, this.#viewOf(each, next.get(rootNameOf(each)) ?? each)]),
    );
    this.#configs = next;
    this.#promotions.setStacks(next);
    for (const onChange of this.#listeners) onChange();
  }

  showStartError(name: string, error: AgentError): void {
    const prefix = error instanceof InternalError ? "" : "the stack cannot start: ";
    const refusals = [{ id: "", code: error.code, message: prefix + error.message }];
    const status = { ...initialStatus(this.#configs.get(name) ?? { name }), refusals };
    this.#change(name, {
      ...this.#detailsOf(undefined),
      readStatus: once(() => this.#agent.mask.apply(status)),
      isStandby: false,
    });
  }

  /** Records the stack's current status, and the outcome of a pass if there is one. */
  update(stack: Reconciler, outcome: PassOutcome | undefined): void {
    const status = shownStatusOf(stack);
    // A child that is shown at its stored commit has its stored log too.
    const newest =
      status.revision === stack.status.revision ? stack.source.changes.text : undefined;
    this.#change(status.name, {
      ...this.#detailsOf(stack),
      readStatus: () => status,
      isStandby: false,
      ...(stack.state.current && {
        hasStoredRollback: Boolean(stack.state.current.content.rollback),
        changes: newest ?? stack.state.current.content.changes,
        rollouts: formatTreeHistory({
          ...stack.state.current.content,
          rollouts: stack.rollouts.historyToStore(stack.state.current.content),
        }),
      }),
      ...(outcome && {
        lastPassAt: new Date(outcome.startedAtMs + outcome.durationMs).toISOString(),
        passes: recordHistory(this.get(status.name)?.passes ?? [], outcome),
      }),
    });
  }

  /** Shows a stack that this process does not run. */
  showStored(name: string, stored: Partial<StackView>): void {
    this.#change(name, { ...this.#detailsOf(stored.stack), ...stored, isStandby: true });
  }

  /** Marks these stacks, or all, as not running here. Their last statuses stay, but no longer say "in sync". */
  withdraw(names: Iterable<string> = this.#views.keys()): void {
    for (const name of names) {
      const { readStatus } = this.get(name) ?? {};
      if (readStatus === undefined) continue;
      this.showStored(name, {
        readStatus: once(() => this.#agent.mask.apply(asUnconfirmed(readStatus()))),
      });
    }
  }

  #pageStatusOf(name: string, { readStatus }: StackView): Masked<StackStatus> {
    const { parent } = this.#configs.get(name) ?? {};
    const above = parent && this.get(parent.name);
    return parent && above
      ? this.#withParent(readStatus(), this.#pageStatusOf(parent.name, above), parent.sharesCommit)
      : readStatus();
  }

  #viewOf(config: StackConfig, root: StackConfig): StackView {
    const previous = this.get(config.name);
    if (previous !== undefined && this.#configs.get(config.name) === config) return previous;
    return {
      ...initialView(config, root, this.#agent),
      ...this.#repositories.open(config, root),
      passes: previous?.passes ?? [],
      ...(previous?.isStandby === true && { isStandby: true, readStatus: previous.readStatus }),
    };
  }

  #change(name: string, changes: Partial<StackView>): void {
    const previous = this.get(name);
    if (previous === undefined) return;
    this.#views.set(name, { ...previous, ...changes });
    for (const onChange of this.#listeners) onChange();
  }

  #detailsOf(stack: Reconciler | undefined): Partial<StackView> {
    const inspect = stack && ((id: string) => this.#inspector.inspect(stack, id));
    return { stack, inspect, graph: stack?.source.desired?.graph, load: undefined };
  }
}

/** A status that no leader keeps current at present. */
export function asUnconfirmed(status: StackStatus): StackStatus {
  return status.inSync ? withVerdict({ ...status, reconciling: true }, false) : status;
}

/** After a restart, a child is at its parent's tip, but keeps its stored commit if nothing else differs. */
function shownStatusOf({ setup, state, status }: Reconciler): Masked<StackStatus> {
  const revision = state.current?.content.revision ?? "";
  const isKept =
    setup.config.parent?.sharesCommit === true &&
    status.inSync &&
    ![status.revision, ""].includes(revision);
  return isKept ? setup.mask.apply(setup.workingSet.call(atCommit, status, revision)) : status;
}

/** Returns a function that keeps the page of a stack the same object until the stack changes. */
function openPageMemo(): (
  view: StackView,
  promotion: PageStack["promotion"],
  calls: readonly Edge[] | undefined,
  status: Masked<StackStatus>,
) => PageStack {
  const edgesOf = memoize(
    (graph: Graph, calls: readonly Edge[] | undefined) =>
      describeGraph(graph, undefined, undefined, calls).edges,
  );
  return memoize(
    (
      all: StackView,
      promotion: PageStack["promotion"],
      calls: readonly Edge[] | undefined,
      status: Masked<StackStatus>,
    ) => {
      const { graph, readStatus: _, stack: __, ...view } = all;
      // The page keeps a layout for as long as the edges are the same array.
      const edges = graph === undefined ? NO_EDGES : edgesOf(graph, calls);
      // A standby does not know that setting of a child.
      const isManual = view.isManual ?? status.suspended?.manual;
      return {
        ...view,
        status,
        edges,
        ...(promotion && { promotion }),
        ...(isManual && { isManual }),
      };
    },
  );
}

const NO_EDGES: PageStack["edges"] = [];

export function initialStatus({ name, parent }: Pick<StackConfig, "name" | "parent">): StackStatus {
  return { ...emptyStatus(name), ...(parent && { parent: parent.name }) };
}

function initialView(
  config: StackConfig,
  root: StackConfig,
  { agentNamespace, mask }: Agent,
): StackView {
  const { mode, source } = config;
  return {
    readStatus: once(() => mask.apply(initialStatus(config))),
    namespace: accessNamespaceOf(config, agentNamespace),
    forge: linksOf(config, root).forge,
    ...(config.apply.manual === true && { isManual: true }),
    mode,
    dependsOn: config.dependsOn,
    source: {
      url: maskCredentials(source.url),
      branch: source.branch,
      tag: source.tag,
      semver: source.semver,
      commit: source.commit,
      revision: source.revision,
      artifact: source.artifact,
      path: source.path,
    },
    lastPassAt: "",
    passes: [],
  };
}

/** The number of passes that are kept for each stack. */
const RECORDS_MAX = 50;
/** The number of steps that are kept for each pass. */
const STEPS_MAX = 50;

/**
 * Adds a pass to the history, which is sorted newest first. A pass with no steps and the same
 * result as the newest record is only counted there, so that idle passes do not evict others.
 */
export function recordHistory(
  history: readonly PassRecord[],
  outcome: PassOutcome,
): readonly PassRecord[] {
  const record = recordOf(outcome);
  const [newestRecord, ...olderRecords] = history;
  if (
    newestRecord !== undefined &&
    outcome.steps.length === 0 &&
    isSameResult(newestRecord, record)
  ) {
    return [{ ...newestRecord, quietPasses: newestRecord.quietPasses + 1 }, ...olderRecords];
  }
  return [record, ...history].slice(0, RECORDS_MAX);
}

function recordOf({ status, startedAtMs, durationMs, steps }: PassOutcome): PassRecord {
  const writtenSteps = steps.filter(({ kind }) => kind === "written");
  const revertedCount = writtenSteps.filter(({ why }) => why === "revert").length;
  // An `answer` step only removes the annotation of a completed revert request.
  const acknowledgedCount = writtenSteps.filter(({ why }) => why === "answer").length;
  return {
    at: new Date(startedAtMs).toISOString(),
    durationMs,
    revision: status.revision,
    inSync: status.inSync,
    steps: steps.slice(0, STEPS_MAX).map(recordStep),
    counts: {
      applied: writtenSteps.length - revertedCount - acknowledgedCount,
      reverted: revertedCount,
      refused: steps.filter(({ kind }) => kind === "refused").length,
      held: withoutReady(status.objects).filter(({ blockers }) => blockers.length > 0).length,
    },
    quietPasses: 0,
  };
}

function recordStep({ id, why, kind }: PassStep): PassStepRecord {
  if (kind === "refused") return { id, done: "refused" };
  if (kind === "conflict") return { id, done: "conflicted" };
  return { id, done: STEP_LABELS[why] };
}

/** The status page's word for each kind of step. */
const STEP_LABELS = {
  create: "created",
  change: "changed",
  revert: "reverted",
  prune: "deleted",
  recreate: "deleted",
  answer: "answered",
  release: "released",
  restart: "restarted",
  record: "noted",
} as const;

function isSameResult(a: PassRecord, b: PassRecord): boolean {
  return a.revision === b.revision && a.inSync === b.inSync && a.counts.held === b.counts.held;
}
