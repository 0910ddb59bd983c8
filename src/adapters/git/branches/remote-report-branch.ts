import type { ClockPort } from "../../../ports/clock-port.ts";
import type { LedgerChange, LedgerPort } from "../../../ports/ledger-port.ts";
import type { RemoteClone } from "../remote/clone.ts";
import type { Authorship } from "../signing/commit-signer.ts";
import { readFilesAt, writeCommit } from "../store/commit-writer.ts";
import { type LedgerTry, retryLedgerCommit } from "./retry.ts";

interface GitLedgerParts extends Authorship {
  readonly clone: RemoteClone;
  readonly clock: ClockPort;
  /** For messages: which branch of which repository. */
  readonly where: string;
}

/** A ledger branch behind Git's smart HTTP protocol. A new branch begins with a commit of its own, not on the source's history. */
export class GitLedger implements LedgerPort {
  readonly #parts: GitLedgerParts;

  constructor(parts: GitLedgerParts) {
    this.#parts = parts;
  }

  async readFiles(paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const { clone } = this.#parts;
    const tip = await clone.findTip();
    if (tip === undefined) return new Map();
    return await clone.reading(async () => await readFilesAt(clone.store, tip, paths));
  }

  async commit(change: LedgerChange): Promise<string | undefined> {
    const { clone, clock, where } = this.#parts;
    return await retryLedgerCommit(
      clock,
      async () => await clone.reading(async () => await this.#try(change)),
      `${where}: push failed because the branch kept moving`,
    );
  }

  async close(): Promise<void> {
    await this.#parts.clone.close();
  }

  async #try(change: LedgerChange): Promise<LedgerTry> {
    const { clone, clock, committer, sign } = this.#parts;
    const tip = await clone.findTip();
    if (tip === undefined) await clone.prepare();
    const { store } = clone;
    const written = await writeCommit({
      store,
      parent: tip,
      change,
      committer,
      sign,
      atMs: clock.now(),
    });
    if (written === undefined) return { kind: "done", commit: undefined };
    const outcome = await clone.push({ commit: written, expected: tip });
    return outcome === "pushed" ? { kind: "done", commit: written.commit } : { kind: "lost" };
  }
}
