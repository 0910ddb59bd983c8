import type { WaveCluster } from "../../../core/config/agent-config.ts";
import { ClusterError, tolerate } from "../../../core/model/base/errors.ts";
import {
  compareSequences,
  type ReportSequence,
  sequenceOf,
} from "../../../core/report/fleet/sequence.ts";
import type { BranchReport } from "../../../core/report/fleet/status-file.ts";
import type { StateStore } from "../../state/store.ts";

/** The most reports whose sequence is stored. They take about 100 kB. */
const STORED_MAX = 2_000;

const REPLAYED = {
  kind: "unverified",
  message: "is older than one that was already read; waiting for the cluster's next report",
} as const;

export type SequenceStore = Pick<StateStore, "current" | "write">;

/** Refuses a signed report that is older than one already read. */
export class ReplayGuard {
  readonly #state: SequenceStore;
  /** By `<cluster>/<stack>`. An entry outlasts its file and its branch. */
  readonly #newest = new Map<string, ReportSequence>();

  /** @param state It must have been read. */
  constructor(clusters: readonly WaveCluster[], state: SequenceStore) {
    const listed = new Set(clusters.map(({ name }) => name));
    this.#state = state;
    for (const entry of state.current?.content.waveReports ?? []) {
      const [, cluster = "", stack, epoch, count] = /^(.+)\/(\S+) (\d+) (\d+)$/.exec(entry) ?? [];
      if (!listed.has(cluster)) continue;
      this.#newest.set(`${cluster}/${stack}`, { epoch: Number(epoch), count: Number(count) });
    }
  }

  admit(report: BranchReport): BranchReport {
    const { branch, cluster, stack } = report;
    if (report.kind !== "valid") return report;
    const [key, sequence] = [`${cluster}/${stack}`, sequenceOf(report.file)];
    if (compareSequences(sequence, this.#newest.get(key) ?? sequence) < 0) {
      return { branch, cluster, stack, ...REPLAYED };
    }
    this.#newest.set(key, sequence);
    return report;
  }

  /** Stores what has changed. If that fails, the next call tries again. */
  async store(): Promise<void> {
    const entries = [...this.#newest]
      .slice(-STORED_MAX)
      .map(([key, { epoch, count }]) => `${key} ${epoch} ${count}`);
    if (entries.join() === (this.#state.current?.content.waveReports ?? []).join()) return;
    const waveReports = entries.length === 0 ? undefined : entries;
    await this.#state.write(() => ({ waveReports })).catch(tolerate(ClusterError));
  }
}
