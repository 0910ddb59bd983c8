import pLimit from "p-limit";
import type { OutputMask } from "../../../core/model/masking/output-mask.ts";
import { joinReportMessages } from "../../../core/report/messages/report-commits.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { ReportBranchChange, ReportBranchPort } from "../../../ports/report-branch-port.ts";
import { pause } from "../../runtime/timers.ts";

/** The maximum number of requests that are combined into one commit or read. */
const BATCH_MAX = 200;

interface Batch<Item, Result> {
  readonly items: Item[];
  readonly result: Promise<Result>;
}

/**
 * The clone of the report branch that a top-level stack and its descendants share. It runs one
 * request at a time.
 */
export class SharedReportBranch implements ReportBranchPort {
  readonly #clock: ClockPort;
  readonly #mask: OutputMask;
  readonly #queue = pLimit(1);
  #branch: ReportBranchPort;
  readonly #readBatches: Batch<readonly string[], ReadonlyMap<string, string>>[] = [];
  readonly #commitBatches: Batch<ReportBranchChange, string | undefined>[] = [];

  constructor(branch: ReportBranchPort, clock: ClockPort, mask: OutputMask) {
    this.#mask = mask;
    this.#branch = branch;
    this.#clock = clock;
  }

  /**
   * Switches to another clone once the running request has ended, because both may use the same
   * folder.
   */
  replace(branch: ReportBranchPort): void {
    void this.#queue(async () => {
      const previous = this.#branch;
      this.#branch = branch;
      await previous.close();
    });
  }

  /** @param waitMs How long to wait for the requests of other stacks. */
  async readFiles(paths: readonly string[], waitMs = 0): Promise<ReadonlyMap<string, string>> {
    const files = await this.#addToBatch(this.#readBatches, { item: paths, waitMs }, async (all) =>
      this.#branch.readFiles(all.flat()),
    );
    return new Map([...files].filter(([path]) => paths.includes(path)));
  }

  /** Commits the change together with those of other stacks. Each stack has its own files. */
  async commit(change: ReportBranchChange, waitMs = 0): Promise<string | undefined> {
    return this.#addToBatch(this.#commitBatches, { item: change, waitMs }, async (all) =>
      this.#branch.commit(
        this.#mask.apply({
          files: new Map(all.flatMap(({ files }) => [...files])),
          message: joinReportMessages(all),
        }),
      ),
    );
  }

  async close(): Promise<void> {
    await this.#queue(async () => this.#branch.close());
  }

  /** Adds an item to the last unsent batch, or to a new one if that is missing or full. */
  async #addToBatch<Item, Result>(
    batches: Batch<Item, Result>[],
    { item, waitMs }: { readonly item: Item; readonly waitMs: number },
    send: (items: readonly Item[]) => Promise<Result>,
  ): Promise<Result> {
    const last = batches.at(-1);
    if (last !== undefined && last.items.length < BATCH_MAX) {
      last.items.push(item);
      return last.result;
    }
    const items = [item];
    const wait = waitMs === 0 ? Promise.resolve() : pause(this.#clock, waitMs);
    const result = wait.then(async () =>
      this.#queue(async () => {
        batches.splice(batches.indexOf(batch), 1);
        return send(items);
      }),
    );
    const batch: Batch<Item, Result> = { items, result };
    batches.push(batch);
    return result;
  }
}
