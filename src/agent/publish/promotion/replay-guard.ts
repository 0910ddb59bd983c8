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

/**
 * Refuses a signed report that is older than one already read. Unsigned reports are not compared: anyone could
 * forge a newer one, and so lock the cluster out.
 */
export class ReplayGuard {
  readonly #signedClusters: ReadonlySet<string>;
  readonly #state: SequenceStore;
  /** By `<cluster>/<stack>`. An entry outlasts its file and its branch. */
  readonly #newest = new Map<string, ReportSequence>();

  /** @param state It must have been read. */
  constructor(clusters: readonly WaveCluster[], state: SequenceStore) {
    this.#signedClusters = new Set(
      clusters.flatMap(({ keysFile, name }) => (keysFile ? name : [])),
    );
    this.#state = state;
    for (const entry of state.current?.content.waveReports ?? []) {
      const [, cluster = "", stack, epoch, count] = /^(.+)\/(\S+) (\d+) (\d+)$/.exec(entry) ?? [];
      if (!this.#signedClusters.has(cluster)) continue;
      this.#newest.set(`${cluster}/${stack}`, { epoch: Number(epoch), count: Number(count) });
    }
  }

  admit(report: BranchReport): BranchReport {
    const { branch, cluster, stack } = report;
    if (report.kind !== "valid" || !this.#signedClusters.has(cluster)) return report;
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
