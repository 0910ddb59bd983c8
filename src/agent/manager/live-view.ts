import { accessNamespaceOf } from "../../core/config/access/stack-namespace.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import type { AgentError } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { memoize, once } from "../../core/model/base/memoize.ts";
import type { Masked, OutputMask } from "../../core/model/masking/output-mask.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { withoutReady } from "../../core/report/documents/status-predicates.ts";
import { linksOf } from "../../core/report/messages/forge-urls.ts";
import type {
  PageDocument,
  PageStack,
  PassRecord,
  PassStepRecord,
} from "../../core/report/page-document.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { withVerdict } from "../../core/report/verdict/assessment.ts";
import { describeGraph } from "../../core/rollout/graph/document.ts";
import type { Graph } from "../../core/rollout/graph/model/edge.ts";
import type { PassStep } from "../apply/executor.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { ObjectInspector } from "./inspection.ts";
import { PromotionView } from "./promotion-view.ts";
import { RepositoryView } from "./repository-view.ts";

/** The stacks as of their last passes, for the status page. It is kept in memory only. */
export interface LiveView {
  read(): PageDocument;
  /** Calls back after each update of the view. @returns a function that stops the calls. */
  watch(onChange: () => void): () => void;
}

/** A stack on the page. Its edges and its status are made only when the page is read. */
type StackView = Omit<PageStack, "edges" | "status"> & {
  readonly readStatus: () => Masked<StackStatus>;
  readonly graph?: Graph | undefined;
  readonly stack?: Reconciler | undefined;
};

/** The live view, and the methods that update it. */
export interface LiveViewStore {
  readonly view: LiveView;
  get(name: string): StackView | undefined;
  statusOf(name: string): StackStatus | undefined;
  /** Sets the stacks to show. A stack whose settings changed keeps only its passes, and a stored status. */
  setStacks(stacks: readonly StackConfig[]): void;
  showStartError(name: string, error: AgentError): void;
  /** Records the stack's current status, and the outcome of a pass if there is one. */
  update(stack: Reconciler, outcome: PassOutcome | undefined): void;
  /** Shows a stack that this process does not run. */
  showStored(
    name: string,
    stored: Pick<StackView, "load" | "readStatus" | "rollouts" | "stack">,
  ): void;
  /** Lets go of these stacks, or all. Their last statuses stay, but no longer say "in sync". */
  withdraw(names?: readonly string[]): void;
}

export function openLiveViewStore(
  cluster: string,
  mask: OutputMask,
  agentNamespace: string,
): LiveViewStore {
  let views = new Map<string, StackView>();
  let configs: ReadonlyMap<string, StackConfig> = new Map();
  const inspector = new ObjectInspector();
  const repositories = new RepositoryView((name) => views.get(name)?.stack);
  const promotions = new PromotionView((name) => views.get(name)?.readStatus());
  const listeners = new Set<() => void>();
  const toPage = openPageMemo();
  function notify(): void {
    for (const onChange of listeners) onChange();
  }
  function viewOf(config: StackConfig, root: StackConfig): StackView {
    const previous = views.get(config.name);
    if (previous !== undefined && configs.get(config.name) === config) return previous;
    return {
      ...initialView(config, root, mask, agentNamespace),
      ...repositories.open(config, root),
      passes: previous?.passes ?? [],
      ...(previous?.isStandby === true && { isStandby: true, readStatus: previous.readStatus }),
    };
  }
  function change(name: string, changeOf: (previous: StackView) => Partial<StackView>): void {
    const previous = views.get(name);
    if (previous === undefined) return;
    views.set(name, { ...previous, ...changeOf(previous) });
    notify();
  }
  function detailsOf(stack: Reconciler | undefined): Partial<StackView> {
    const inspect = stack && ((id: string) => inspector.inspect(stack, id));
    return { stack, inspect, graph: stack?.source.desired?.graph, load: undefined };
  }
  return {
    view: {
      read: () => ({
        cluster,
        stacks: [...views].map(([name, each]) => toPage(each, promotions.of(name))),
      }),
      watch(onChange) {
        listeners.add(onChange);
        return () => {
          listeners.delete(onChange);
        };
      },
    },
    get: (name) => views.get(name),
    statusOf: (name) => views.get(name)?.readStatus(),
    setStacks(stacks) {
      const next = new Map(stacks.map((each) => [each.name, each]));
      views = new Map(
        stacks.map((each) => [each.name, viewOf(each, next.get(rootNameOf(each)) ?? each)]),
      );
      configs = next;
      promotions.setStacks(next);
      notify();
    },
    showStartError(name, { code, message }) {
      const refusals = [{ id: "", code, message: `the stack cannot start: ${message}` }];
      const status = mask.apply({ ...initialStatus(configs.get(name) ?? { name }), refusals });
      change(name, () => ({ readStatus: () => status, isStandby: false }));
    },
    update(stack, outcome) {
      const status = shownStatusOf(stack);
      change(status.name, ({ passes }) => ({
        ...detailsOf(stack),
        readStatus: () => status,
        isStandby: false,
        ...(stack.state.current && {
          rollouts: stack.rollouts.historyToStore(stack.state.current.content),
        }),
        ...(outcome && {
          lastPassAt: new Date(outcome.startedAtMs + outcome.durationMs).toISOString(),
          passes: recordHistory(passes, outcome),
        }),
      }));
    },
    showStored(name, stored) {
      change(name, () => ({ ...detailsOf(stored.stack), ...stored, isStandby: true }));
    },
    withdraw(names = [...views.keys()]) {
      for (const name of names) {
        change(name, ({ readStatus }) => ({
          ...detailsOf(undefined),
          readStatus: once(() => mask.apply(asUnconfirmed(readStatus()))),
          isStandby: true,
        }));
      }
    },
  };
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

function atCommit(status: StackStatus, revision: string): StackStatus {
  return { ...status, revision, tip: revision };
}

/** Returns a function that keeps the page of a stack the same object until the stack changes. */
function openPageMemo(): (view: StackView, promotion: PageStack["promotion"]) => PageStack {
  const edgesOf = memoize((graph: Graph) => describeGraph(graph).edges);
  return memoize(
    ({ graph, readStatus, stack: _, ...view }: StackView, promotion: PageStack["promotion"]) => ({
      ...view,
      status: readStatus(),
      ...(promotion && { promotion }),
      edges: graph === undefined ? [] : edgesOf(graph),
    }),
  );
}

export function initialStatus({ name, parent }: Pick<StackConfig, "name" | "parent">): StackStatus {
  return { ...emptyStatus(name), ...(parent && { parent: parent.name }) };
}

function initialView(
  config: StackConfig,
  root: StackConfig,
  mask: OutputMask,
  agentNamespace: string,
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
