import type { BranchReport } from "../core/report/fleet/status-file.ts";

/** Reads the status files at the tips of a repository's branches, without their history. */
export interface StatusReaderPort {
  /**
   * A branch is fetched only if it has moved since the last call. A bad file or branch is a result.
   *
   * @param select Chooses among the names of all branches that start with `prefix`.
   * @throws {SourceError} if the repository cannot be read.
   */
  read(request: {
    readonly prefix: string;
    readonly select: (branches: readonly string[]) => readonly string[];
    /** By cluster: the file of the keys, one of which must have signed each of its reports. */
    readonly keysFiles?: ReadonlyMap<string, string>;
  }): Promise<readonly BranchReport[]>;
  close(): Promise<void>;
}
