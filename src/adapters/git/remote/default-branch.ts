import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import { readTextOrEmpty } from "../local/ref-files.ts";
import { atomicFs } from "../store/atomic-fs.ts";

/**
 * The branch that a server's `HEAD` names. The last answer is kept in a file beside the clone, so that
 * an agent that restarts during an outage can still render the commits that it has.
 */
export class DefaultBranch {
  readonly #file: string;
  readonly #ask: () => Promise<string | undefined>;
  #answer: { readonly branch: string | undefined } | undefined;

  constructor(file: string, ask: () => Promise<string | undefined>) {
    this.#file = file;
    this.#ask = ask;
  }

  /** The last answer. The server is asked only if there is none. */
  async find(): Promise<string | undefined> {
    try {
      if (this.#answer === undefined) await this.#update();
    } catch (error) {
      const stored = error instanceof SourceError ? await readTextOrEmpty(this.#file) : "";
      if (!stored.endsWith("\n")) throw error;
      this.#answer = { branch: stored.trim() || undefined };
    }
    return this.#answer?.branch;
  }

  /** Asks the server again, if the branch was ever read. */
  async refresh(): Promise<void> {
    if (this.#answer !== undefined) await this.#update();
  }

  async #update(): Promise<void> {
    const branch = await this.#ask();
    if (this.#answer !== undefined && this.#answer.branch === branch) return;
    try {
      await mkdir(dirname(this.#file), { recursive: true });
      await atomicFs.promises.writeFile(this.#file, `${branch ?? ""}\n`);
    } catch (error) {
      throw translateFileError(error, this.#file);
    }
    this.#answer = { branch };
  }
}
