import { rootNameOf } from "../../core/config/agent-config.ts";
import { hideInRollout, PrivateValues } from "../../core/edits/proposals/private-values.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import { linksOf } from "../../core/report/messages/forge-urls.ts";
import {
  countUnreported,
  reportedRolloutsMarkerOf,
  UNREPORTED_MAX,
} from "../../core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { Timer } from "../runtime/timers.ts";
import type { StateStore } from "../state/store.ts";
import type { PublisherContext } from "./context.ts";
import { HistoryBranch } from "./history-branch.ts";

const RETRY_MS = 30_000;

/** When this many rollouts are waiting, they are committed before `reports.every` has passed. */
const BATCH_MAX = UNREPORTED_MAX / 5;

export interface HistoryContext extends Omit<PublisherContext, "currentStatus" | "state"> {
  readonly state: Pick<StateStore, "current" | "writeOrThrow">;
  readonly rollouts: { readonly records: readonly RolloutRecord[] };
}

export function openHistoryBranch({ clusterName, config, mask, ports }: StackSetup): HistoryBranch {
  const location = { path: config.reports.path, cluster: clusterName, stack: config.name };
  return new HistoryBranch(
    {
      readFiles: async (paths) => ports.reportBranch.readFiles(paths),
      commit: async (change) => ports.reportBranch.commit(mask.apply(change)),
    },
    location,
  );
}

/**
 * Copies ended rollouts to the report branch if `reports.history` is set. The state ConfigMap is the queue:
 * it keeps each record until `reportedRollouts` says that the branch has it.
 */
export class HistoryPublisher {
  readonly #context: HistoryContext;
  readonly #timer: Timer;
  #delivery: Promise<void> | undefined;
  #committedAtMs = -Infinity;
  #retryAtMs = 0;
  /** Set by `publish`. A read-only command calls only `flush`, which must then write nothing. */
  #hasRecordedPass = false;

  constructor(context: HistoryContext) {
    this.#context = context;
    this.#timer = new Timer(context.setup.ports.clock);
  }

  get isDelivering(): boolean {
    return this.#delivery !== undefined;
  }

  /** Starts a commit if one is due, or else schedules it. */
  publish(): void {
    const { setup } = this.#context;
    this.#hasRecordedPass = true;
    if (this.isDelivering) return;
    const count = this.#unreportedCount;
    if (count === 0) return;
    const batchAtMs = count < BATCH_MAX ? this.#committedAtMs + setup.config.reports.everyMs : 0;
    const delayMs = Math.max(batchAtMs, this.#retryAtMs) - setup.ports.clock.now();
    if (delayMs > 0) this.#timer.set(delayMs, () => this.#context.queue.requestPass());
    else this.#start();
  }

  /** Commits the waiting rollouts now instead of when they are due. */
  async flush(): Promise<void> {
    await this.#delivery;
    this.stop();
    if (this.#hasRecordedPass && !this.isDelivering && this.#unreportedCount > 0) this.#start();
    await this.#delivery;
  }

  stop(): void {
    this.#timer.stop();
  }

  get #unreportedCount(): number {
    const { rollouts, setup, state } = this.#context;
    if (setup.config.reports.history !== true) return 0;
    return countUnreported(rollouts.records, state.current?.content.reportedRollouts);
  }

  #start(): void {
    this.stop();
    this.#delivery = this.#deliver().finally(() => {
      this.#delivery = undefined;
      // The next pass shows or clears the error in the status, and schedules the next commit.
      this.#context.queue.requestPass();
    });
    this.#context.setup.background.watch(this.#delivery);
  }

  async #deliver(): Promise<void> {
    const { errors, rollouts, setup, state } = this.#context;
    const { config, ports, stacks } = setup;
    const { records } = rollouts;
    try {
      const links = linksOf(config, stacks.current.get(rootNameOf(config)) ?? config);
      const branch = openHistoryBranch(setup);
      const commit = await branch.append(await this.#hidePrivateValues(records), links);
      if (commit !== undefined) {
        this.#committedAtMs = ports.clock.now();
        ports.log.debug("rollout history committed", { stack: config.name, commit });
      }
      const reportedRollouts = reportedRolloutsMarkerOf(records);
      await state.writeOrThrow(() => ({ reportedRollouts }));
      errors.clear("history");
    } catch (error) {
      if (!(error instanceof SourceError || error instanceof ClusterError)) throw error;
      const message = `the rollout history is queued: ${error.message}`;
      errors.set("history", { code: error.code, message });
      this.#retryAtMs = ports.clock.now() + RETRY_MS;
    }
  }

  /**
   * Hides values that must not reach Git. A record's versions and causes may quote current or
   * earlier values of variables.
   * @throws {ClusterError}
   */
  async #hidePrivateValues(records: readonly RolloutRecord[]): Promise<readonly RolloutRecord[]> {
    const { setup, source } = this.#context;
    const { inputs } = source;
    if (setup.config.reports.values === false) return records.map((each) => hideInRollout(each));
    const hasVariables = setup.config.substitute !== undefined;
    const values = [
      inputs.activeOptions,
      ...(hasVariables ? await inputs.readHistory() : []),
    ].flatMap(({ variables }) =>
      Object.values((variables?.ok === true && variables.value?.values) || {}),
    );
    const privateValues = new PrivateValues([], inputs.secrets, values);
    return records.map((each) => privateValues.hideInRollout(each));
  }
}
