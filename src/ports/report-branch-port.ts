import type { Masked } from "../core/model/masking/output-mask.ts";
import type { ReportCommit } from "../core/report/messages/report-commits.ts";

/** The branch that holds drift reports, append-only. Every method throws `SourceError`. */
export interface ReportBranchPort {
  /**
   * The texts of these files at the branch's tip. Missing files are left out. With a signing key, so is a status
   * file that it has not signed.
   */
  readFiles(paths: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /**
   * Commits the files on the branch's tip and pushes. After a lost race, it fetches and retries a
   * limited number of times.
   *
   * @returns the new commit's id, or `undefined` if the tip already has these files.
   */
  commit(change: Masked<ReportBranchChange>): Promise<string | undefined>;
  close(): Promise<void>;
}

export interface ReportBranchChange extends ReportCommit {
  /** Text by path. `null` deletes the file. */
  readonly files: ReadonlyMap<string, string | null>;
}
