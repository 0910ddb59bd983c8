import {
  appendRollouts,
  type HistoryLocation,
  type HistoryPage,
  indexPath,
  mergeRollouts,
  PAGE_LINES_MAX,
  pagePaths,
  parseIndex,
} from "../../core/report/history/branch-files.ts";
import type { LinkedStack } from "../../core/report/messages/forge-urls.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { ReportBranchChange, ReportBranchPort } from "../../ports/report-branch-port.ts";

interface Branch extends Pick<ReportBranchPort, "readFiles"> {
  readonly commit: (change: ReportBranchChange) => Promise<string | undefined>;
}

/** The maximum number of pages in one read. */
const READ_PAGES_MAX = 20;

/**
 * The rollouts of one stack on the report branch. They are stored in numbered files (pages), and an index file
 * names the last page. Every method throws `SourceError`.
 */
export class HistoryBranch {
  readonly #branch: Branch;
  readonly #location: HistoryLocation;

  constructor(branch: Branch, location: HistoryLocation) {
    this.#branch = branch;
    this.#location = location;
  }

  /** Adds the records that the branch lacks. @returns the commit, if one was needed. */
  async append(records: readonly RolloutRecord[], links: LinkedStack): Promise<string | undefined> {
    const lastPage = await this.#readLastPage();
    const change = appendRollouts(lastPage, records, { location: this.#location, links });
    return change && this.#branch.commit(change);
  }

  /** The newest rollouts, newest first. */
  async read(limit: number): Promise<readonly RolloutRecord[]> {
    const lastPage = await this.#readLastPage();
    let lines = parseRollouts(lastPage.json);
    let records = mergeRollouts(lines);
    for (let unreadPages = lastPage.number - 1; unreadPages > 0 && records.length < limit;) {
      const neededPages = Math.ceil((limit - records.length) / PAGE_LINES_MAX);
      const length = Math.min(neededPages, unreadPages, READ_PAGES_MAX);
      unreadPages -= length;
      const firstPage = unreadPages + 1;
      const paths = Array.from(
        { length },
        (_, offset) => pagePaths(this.#location, firstPage + offset).json,
      );
      const files = await this.#branch.readFiles(paths);
      // The older pages were deleted from the branch.
      if (files.size === 0) break;
      lines = [...paths.flatMap((path) => parseRollouts(files.get(path))), ...lines];
      records = mergeRollouts(lines);
    }
    return records.slice(0, limit);
  }

  /**
   * Reads the last page. It also checks for a later page, so that a wrong index never causes a page to be
   * overwritten.
   */
  async #readLastPage(): Promise<HistoryPage> {
    const index = indexPath(this.#location);
    const indexedPage = parseIndex((await this.#branch.readFiles([index])).get(index));
    for (let number = indexedPage; ; number += 1) {
      const { json, markdown } = pagePaths(this.#location, number);
      const next = pagePaths(this.#location, number + 1).json;
      const files = await this.#branch.readFiles([json, markdown, next]);
      if (files.has(next)) continue;
      return { number, json: files.get(json) ?? "", markdown: files.get(markdown) ?? "" };
    }
  }
}
