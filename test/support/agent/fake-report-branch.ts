import type { SourceError } from "../../../src/core/model/base/errors.ts";
import type {
  ReportBranchChange,
  ReportBranchPort,
} from "../../../src/ports/report-branch-port.ts";

/** An in-memory report branch. */
export class FakeReportBranch implements ReportBranchPort {
  readonly files = new Map<string, string>();
  /** The subject of each commit. */
  readonly commits: string[] = [];
  readonly requests: string[] = [];
  /** While set, every request fails with this error. */
  error: SourceError | undefined;
  /** Each commit waits for this promise, so that a test can delay it. */
  commitBarrier: Promise<void> = Promise.resolve();

  async readFiles(paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
    this.requests.push("read");
    await Promise.resolve();
    if (this.error !== undefined) throw this.error;
    return new Map([...this.files].filter(([path]) => paths.includes(path)));
  }

  async commit({ files, message }: ReportBranchChange): Promise<string | undefined> {
    this.requests.push("commit");
    await this.commitBarrier;
    if (this.error !== undefined) throw this.error;
    const isSame = [...files].every(([path, text]) => (this.files.get(path) ?? null) === text);
    if (isSame) return undefined;
    for (const [path, text] of files) {
      if (text === null) this.files.delete(path);
      else this.files.set(path, text);
    }
    this.commits.push(message.split("\n")[0] ?? "");
    return `commit-${this.commits.length}`;
  }

  async close(): Promise<void> {
    await Promise.resolve();
  }
}
