import type { Manifest } from "../../core/manifests/manifest.ts";
import type { PlannedDrift } from "../../core/plan/model/plan.ts";
import type { PassSummary } from "../../core/report/status/summary.ts";
import type { StateConfigMap } from "../../core/state/objects/state-config-map.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { Execution } from "../apply/executor.ts";
import type { StackEditLog } from "../edits/stack-edit-log.ts";
import { FailureResponder } from "../failure/responder.ts";
import { HelmRecorder } from "../helm-records/recorder.ts";
import { CommitStatusPublisher } from "../publish/commit-statuses.ts";
import { Notifier } from "../publish/notifier.ts";
import { Promoter } from "../publish/promotion/promoter.ts";
import { PullRequestPublisher } from "../publish/pull-request/publisher.ts";
import { ReportPublisher } from "../publish/reports.ts";
import { VersionPromoter } from "../publish/versions/promoter.ts";
import type { PlannedPass } from "./planning/planner-state.ts";

/** The result of a pass with a complete plan. */
export interface AppliedPass extends PlannedPass, Omit<PassSummary, "status"> {
  /** With the generated values that were applied. */
  readonly manifests: readonly Manifest[];
  readonly results: Execution["results"];
  /** The status before the pass, with the stack's children. */
  readonly previous: StackStatus;
  /** The present status, without the stack's children. */
  readonly status: StackStatus;
}

/** A part that acts on what became of a stack's rollouts. It implements only what it needs. */
interface RolloutReader<Pass = AppliedPass> {
  /** Continues from what the last leader stored. It is called once, before the first pass. */
  restore?(status: StackStatus | undefined, state: StateConfigMap): void;
  /** @throws {ClusterError} */
  onPass?(pass: Pass): void | Promise<void>;
  /** When it needs a pass, if no event causes one first. */
  readonly requeueAtMs?: number | undefined;
  /** Waits until its background work is done, has failed or is due later. */
  settle?(): Promise<void>;
  /** Stops its timers and watches. It may be called again. */
  stop?(): void;
}

type DepsOf<Reader extends new (deps: never) => unknown> = ConstructorParameters<Reader>[0];

type Deps = DepsOf<typeof HelmRecorder> & { readonly edits: StackEditLog } & DepsOf<
    typeof ReportPublisher
  > &
  DepsOf<typeof CommitStatusPublisher> &
  DepsOf<typeof FailureResponder> &
  ConstructorParameters<typeof PullRequestPublisher>[0] &
  Omit<DepsOf<typeof Notifier>, "failures" | "pullRequests"> &
  Omit<DepsOf<typeof Promoter> & ConstructorParameters<typeof VersionPromoter>[0], "notifier">;

/** The readers of one stack. It has those that it configures, and those whose stored state is left. */
export class RolloutReaders {
  readonly reports: ReportPublisher;
  readonly pullRequests: PullRequestPublisher;
  readonly commitStatuses: CommitStatusPublisher | undefined;
  readonly notifier: Notifier | undefined;
  readonly versionPromoter: VersionPromoter | undefined;
  helmRecords: HelmRecorder | undefined;
  failures: FailureResponder | undefined;
  promoter: Promoter | undefined;
  readonly #deps: Deps;
  readonly #driftReports: RolloutReader;
  readonly #announcer: Pick<Notifier, "announce"> = {
    announce: (change) => this.notifier?.announce(change),
  };

  constructor(deps: Deps) {
    const { proposals, receivers = [] } = deps.setup.ports;
    const reports = new ReportPublisher(deps);
    const pullRequests = new PullRequestPublisher(deps, reports);
    this.#deps = deps;
    this.reports = reports;
    this.pullRequests = pullRequests;
    this.#driftReports = {
      settle: async () => reports.flush(),
      stop: () => reports.stop(),
    };
    this.#addNeeded();
    this.commitStatuses = proposals && new CommitStatusPublisher(deps);
    this.notifier =
      receivers.length === 0
        ? undefined
        : new Notifier({ ...deps, pullRequests, failures: this.failures });
    const { parent, versionPromotion } = deps.setup.config;
    const promotes =
      versionPromotion?.to.includes("{name}") === false && parent?.isRemoved !== true;
    this.versionPromoter = promotes
      ? new VersionPromoter({ ...deps, notifier: this.#announcer }, versionPromotion)
      : undefined;
  }

  get requeueTimesMs(): readonly number[] {
    return [...this.#all, this.#deps.disclosure.keeper].flatMap(
      ({ requeueAtMs }) => requeueAtMs ?? [],
    );
  }

  restore(status: StackStatus | undefined, state: StateConfigMap): void {
    this.#deps.edits.restore(state.content.edits);
    this.#addNeeded(status);
    for (const reader of this.#all) reader.restore?.(status, state);
  }

  /** Records the manual edits that the plan reverts, because only the cluster has them. */
  async beforeWrites(
    planned: PlannedPass,
    secrets: { collectBeforeRevert(planned: PlannedPass): Promise<ReadonlySet<PlannedDrift>> },
  ): Promise<void> {
    const { disclosure, edits, holds } = this.#deps;
    const { active } = planned.plan;
    const drifts = active
      .filter(({ step, hookPause }) => step !== undefined && hookPause !== "drifted")
      .flatMap((each) =>
        each.drifts.some(({ action }) => action === "reverted") ? each.drifts : [],
      );
    const willRevert = holds.allowsReverts && drifts.length > 0;
    const unchecked = willRevert ? await secrets.collectBeforeRevert(planned) : undefined;
    // A value that cannot be checked for secrets yet is withheld, so it must go into the Secret of edits.
    const found = active
      .flatMap((each) => each.drifts)
      .map((each) =>
        unchecked?.has(each) ? { ...each, drift: { ...each.drift, isSensitive: true } } : each,
      );
    await disclosure.keeper.keep(found, edits.restoredEdits);
    if (unchecked !== undefined) await edits.recordBeforeRevert(drifts, unchecked);
  }

  /** Call it before other readers see the status: Helm's records may reveal orphans that it lacks. */
  async onApplied(pass: AppliedPass): Promise<void> {
    this.#addNeeded();
    await show(pass, [this.helmRecords]);
  }

  /**
   * Call it before the status is stored together with what these readers have queued.
   * @param pass `undefined` if there was no revision to enforce.
   */
  async onJudged(pass: AppliedPass | undefined): Promise<void> {
    // The pull request comes first, so that a notification knows whether to wait for its link.
    if (pass !== undefined) this.pullRequests.publish();
    await show(pass, [this.notifier, this.commitStatuses]);
  }

  /** Call it after the pass is stored. */
  async onStored(pass: AppliedPass): Promise<void> {
    this.#addNeeded();
    await show(pass, [this.failures, this.versionPromoter]);
  }

  async settle(): Promise<void> {
    for (const reader of this.#all) await reader.settle?.();
  }

  stop(): void {
    for (const reader of this.#all) reader.stop?.();
  }

  get #all(): readonly RolloutReader[] {
    return [
      this.helmRecords,
      this.notifier,
      this.#driftReports,
      this.pullRequests,
      this.commitStatuses,
      this.failures,
      this.promoter,
      this.versionPromoter,
    ].filter((each) => each !== undefined);
  }

  /** Whether a stack needs these readers also depends on its revision and its stored state. */
  #addNeeded(stored?: StackStatus): void {
    const deps = this.#deps;
    const { onFailure, promote, reports } = deps.setup.config;
    const { failure = "", helmRecords } = deps.state.current?.content ?? {};
    if (deps.source.inputs.release !== undefined || helmRecords !== undefined) {
      this.helmRecords ??= new HelmRecorder(deps);
    }
    if (onFailure !== undefined || failure !== "") this.failures ??= new FailureResponder(deps);
    // Commits that were rolled back must stay unpromoted if `promote` is removed for a while.
    if (promote !== undefined || reports.status === true || stored?.rolledBackCommits) {
      this.promoter ??= new Promoter({ ...deps, notifier: this.#announcer });
    }
  }
}

async function show<Pass>(
  pass: Pass,
  readers: readonly (RolloutReader<Pass> | undefined)[],
): Promise<void> {
  for (const reader of readers) await reader?.onPass?.(pass);
}
