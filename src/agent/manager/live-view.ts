import { accessNamespaceOf } from "../../core/config/access/stack-namespace.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import type { AgentError } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { OutputMask } from "../../core/model/masking/output-mask.ts";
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
import { describeGraph } from "../../core/rollout/graph/document.ts";
import type { Graph } from "../../core/rollout/graph/model/edge.ts";
import type { PassStep } from "../apply/executor.ts";
import type { PassOutcome } from "../reconcile/pass.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { ObjectInspector } from "./inspection.ts";
import { PromotionView } from "./promotion-view.ts";
import { RepositoryView } from "./repository-view.ts";
import { type ShownStatus, showStatus } from "./shown-status.ts";

/** The stacks as of their last passes, for the status page. It is kept in memory only. */
export interface LiveView {
  read(): PageDocument;
  /** Calls back after each update of the view. @returns a function that stops the calls. */
  watch(onChange: () => void): () => void;
}

/** A stack with the status of this process. Its edges and the status to show are made only when the page is read. */
type StackView = Omit<PageStack, "edges"> & {
  readonly graph?: Graph | undefined;
  readonly shown?: ShownStatus | undefined;
};

/** The live view, and the methods that update it. */
export interface LiveViewStore {
  readonly view: LiveView;
  get(name: string): StackView | undefined;
  /** Sets the stacks to show. A stack whose settings changed keeps only its history of passes. */
  setStacks(stacks: readonly StackConfig[]): void;
  showStartError(name: string, error: AgentError): void;
  /** Records the stack's current status, and the outcome of a pass if there is one. */
  update(stack: Reconciler, outcome: PassOutcome | undefined): void;
}

export function openLiveViewStore(
  cluster: string,
  mask: OutputMask,
  agentNamespace: string,
): LiveViewStore {
  let views = new Map<string, StackView>();
  let configs: ReadonlyMap<string, StackConfig> = new Map();
  const inspector = new ObjectInspector();
  const repositories = new RepositoryView();
  const promotions = new PromotionView((name) => views.get(name)?.shown?.read());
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
    };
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
    setStacks(stacks) {
      const next = new Map(stacks.map((each) => [each.name, each]));
      views = new Map(
        stacks.map((each) => [each.name, viewOf(each, next.get(rootNameOf(each)) ?? each)]),
      );
      configs = next;
      for (const each of [repositories, promotions]) each.setStacks(next);
      notify();
    },
    showStartError(name, { code, message }) {
      const previous = views.get(name);
      if (previous === undefined) return;
      const refusals = [{ id: "", code, message: `the stack cannot start: ${message}` }];
      views.set(name, {
        ...previous,
        status: mask.apply({ ...initialStatus(configs.get(name) ?? { name }), refusals }),
        shown: undefined,
      });
      notify();
    },
    update(stack, outcome) {
      const { config } = stack.setup;
      const previous = views.get(config.name) ?? initialView(config, config, mask, agentNamespace);
      repositories.update(stack);
      views.set(config.name, {
        ...previous,
        status: stack.status,
        shown: showStatus(stack),
        inspect: (id) => inspector.inspect(stack, id),
        ...(stack.state.current && {
          rollouts: stack.rollouts.historyToStore(stack.state.current.content),
        }),
        graph: stack.source.desired?.graph,
        ...(outcome && {
          lastPassAt: new Date(outcome.startedAtMs + outcome.durationMs).toISOString(),
          passes: recordHistory(previous.passes, outcome),
        }),
      });
      notify();
    },
  };
}

/** Returns a function that keeps the page of a stack the same object until the stack changes. */
function openPageMemo(): (view: StackView, promotion: PageStack["promotion"]) => PageStack {
  const edgesOf = memoize((graph: Graph) => describeGraph(graph).edges);
  return memoize(({ graph, shown, ...view }: StackView, promotion: PageStack["promotion"]) => ({
    ...view,
    ...(shown && { status: shown.read(), isStandby: shown.isStandby }),
    ...(promotion && { promotion }),
    edges: graph === undefined ? [] : edgesOf(graph),
  }));
}

function initialStatus({ name, parent }: Pick<StackConfig, "name" | "parent">): StackStatus {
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
    status: mask.apply(initialStatus(config)),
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
