import { LRUCache } from "lru-cache";
import type { WaveCluster } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { estimateWriteTime, type WaveReport } from "../../../core/release/promotion/decision.ts";
import {
  type BranchReport,
  clusterOfBranch,
  selectReportBranches,
} from "../../../core/report/fleet/status-file.ts";
import type { StackPorts } from "../../runtime/setup.ts";
import type { MonitorDeps } from "./health-monitor.ts";
import { ReplayGuard, type SequenceStore } from "./replay-guard.ts";

const READ_INTERVAL_MS = 5_000;
const MISSING = { kind: "missing", message: "is missing; set reports.status there" } as const;
const VANISHED = {
  kind: "missing",
  message: "has vanished; if its stack was removed, list the other branches in promote.clusters",
} as const;

export interface WaveDeps extends Pick<MonitorDeps, "setup"> {
  readonly state: SequenceStore;
}

/** The reports of `promote.clusters`. */
export class WaveReports {
  readonly #clusters: readonly WaveCluster[];
  readonly #ports: StackPorts;
  readonly #replays: ReplayGuard;
  #reports: readonly WaveReport[] = [];
  /** The last reports that Git gave, by cluster, stack and branch. */
  #previous = new Map<string, Parameters<typeof estimateWriteTime>[2]>();
  readonly #neighbors = new LRUCache<string, NonNullable<WaveReport["neighbors"]>>({ max: 100 });
  #readAtMs = -Infinity;
  /** The branches `lockstep/<name>/*` that have had a report. The stack's status stores them. */
  knownBranches: readonly string[] = [];

  constructor(clusters: readonly WaveCluster[], { setup, state }: WaveDeps) {
    this.#clusters = clusters;
    this.#ports = setup.ports;
    this.#replays = new ReplayGuard(clusters, state);
  }

  /**
   * Every cluster has at least one result. A failed read is a result too.
   * @param candidates Newest first.
   */
  async read(candidates: readonly string[]): Promise<readonly WaveReport[]> {
    const { clock, statusReader } = this.#ports;
    const clusters = this.#clusters;
    const startedAtMs = clock.now();
    if (Math.abs(startedAtMs - this.#readAtMs) < READ_INTERVAL_MS) return this.#reports;
    try {
      const found = await statusReader?.read({
        prefix: clusters.some(({ branches }) => branches) ? "" : "lockstep/",
        select: (all) => clusters.flatMap((each) => selectBranches(each, all)),
        keysFiles: new Map(clusters.map(({ keysFile, name }) => [name, keysFile])),
      });
      const reports: WaveReport[] = [];
      for (const each of this.#match(found ?? [], startedAtMs)) {
        reports.push(await this.#withNeighbors(each, candidates));
      }
      this.#reports = reports;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      const content = { kind: "unreadable", message: `cannot be read: ${error.message}` } as const;
      this.#reports = clusters.map((each) => ({ ...locate(each), content }));
    }
    await this.#replays.store();
    this.#readAtMs = clock.now();
    return this.#reports;
  }

  async #withNeighbors(report: WaveReport, candidates: readonly string[]): Promise<WaveReport> {
    if (report.content.kind !== "valid") return report;
    const { commits } = report.content.file;
    // The report lists every stack of a commit that was healthy.
    const tips = commits.flatMap(({ commit, healthy }) => (healthy ? commit : []));
    const unfetched = candidates.filter((each) => commits.every(({ commit }) => commit !== each));
    if (unfetched.length === 0) return report;
    const key = [...unfetched, "in", ...tips].join();
    const neighbors =
      this.#neighbors.get(key) ?? (await this.#ports.promotion?.findNeighbors(unfetched, tips));
    this.#neighbors.set(key, neighbors);
    return { ...report, neighbors };
  }

  #match(found: readonly BranchReport[], readAtMs: number): readonly WaveReport[] {
    const nowMs = this.#ports.clock.now();
    const previous = this.#previous;
    this.#previous = new Map();
    const known = new Set<string>();
    const reports = this.#clusters.flatMap((settings) => {
      const { name: cluster, branches } = settings;
      // A cluster's file counts only on that cluster's branches.
      const own = found.filter(
        (each) => each.cluster === cluster && selectBranches(settings, [each.branch]).length > 0,
      );
      const present = own.map((each): WaveReport => {
        const content = this.#replays.admit(each);
        const { branch, stack } = content;
        const key = `${cluster} ${stack} ${branch}`;
        this.#previous.set(key, previous.get(key));
        if (content.kind !== "valid") return { cluster, branch, content };
        const writtenAtMs = estimateWriteTime(content.file, nowMs, previous.get(key));
        this.#previous.set(key, { file: content.file, writtenAtMs, readAtMs });
        return { cluster, branch, content, writtenAtMs };
      });
      const expected = branches ?? selectBranches(settings, this.knownBranches);
      const absent = expected
        .filter((branch) => own.every((each) => each.branch !== branch))
        .map((branch) => ({ cluster, branch, content: branches ? MISSING : VANISHED }));
      const all = [...present, ...absent];
      if (branches === undefined) for (const { branch } of all) known.add(branch);
      return all.length > 0 ? all : [{ ...locate(settings), content: MISSING }];
    });
    this.knownBranches = [...known].toSorted();
    return reports;
  }
}

function selectBranches({ branches, name }: WaveCluster, all: readonly string[]): string[] {
  return branches === undefined
    ? selectReportBranches(all).filter((each) => clusterOfBranch(each) === name)
    : all.filter((each) => branches.includes(each));
}

function locate({ branches, name }: WaveCluster): Pick<WaveReport, "branch" | "cluster"> {
  return { cluster: name, branch: branches?.join(", ") ?? `lockstep/${name}/*` };
}
