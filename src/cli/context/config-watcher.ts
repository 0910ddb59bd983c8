import { isDeepStrictEqual } from "node:util";
import pLimit from "p-limit";
import { refuseOpenPage } from "../../core/config/access/open-page.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { describeValidationError } from "../../core/report/messages/errors.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { CommandContext } from "./command-context.ts";
import { type LoadedConfig, parseConfigFile } from "./config.ts";

const CONFIG_REJECTED = "the changed configuration was rejected, the previous one stays active";

type Context = Pick<CommandContext, "log" | "readConfig">;

/** Holds the newest valid configuration. An invalid file is rejected, and the old one stays active. */
export class ConfigWatcher {
  /** Called when `current` or `isRejected` has changed. */
  onChange: (() => void) | undefined;
  readonly #options: CommandOptions;
  readonly #context: Context;
  readonly #queue = pLimit(1);
  #current: LoadedConfig;
  /**
   * The last content of the file. Unchanged content is not parsed again, because the file is read
   * before every prune.
   */
  #lastFile: Parsed<string | undefined> | undefined;
  /** The errors of the last read as text, or empty if the file was valid. */
  #lastRejection = "";

  constructor(options: CommandOptions, initial: LoadedConfig, context: Context) {
    this.#options = options;
    this.#current = initial;
    this.#context = context;
  }

  get current(): LoadedConfig {
    return this.#current;
  }

  /** Whether the file is invalid or unreadable, so that `current` is from an earlier version. */
  get isRejected(): boolean {
    return this.#lastRejection !== "";
  }

  /** Reads the file again. Calls run one at a time. @returns whether the file is valid. */
  async reload(): Promise<boolean> {
    return this.#queue(async () => {
      const [previous, wasRejected] = [this.#current, this.isRejected];
      const rejection = await this.#read().catch((error: unknown) => {
        // An unreadable file must not stop the agent.
        this.#lastFile = undefined;
        return error instanceof Error ? error.message : String(error);
      });
      if (rejection !== "" && rejection !== this.#lastRejection) {
        this.#context.log.error(CONFIG_REJECTED, { problems: rejection });
      }
      this.#lastRejection = rejection;
      if (this.#current !== previous || this.isRejected !== wasRejected) this.onChange?.();
      return rejection === "";
    });
  }

  /** @returns the errors as text, which is empty for a valid file. */
  async #read(): Promise<string> {
    const { log, readConfig } = this.#context;
    const file = await readConfig(this.#options.config);
    if (isDeepStrictEqual(file, this.#lastFile)) return this.#lastRejection;
    this.#lastFile = file;
    const warnings: string[] = [];
    const result = parseConfigFile(file, this.#options, {
      log: { ...log, warn: (warning) => void warnings.push(warning) },
    });
    const problems = result.ok
      ? refuseOpenPage(result.value.config, this.#options.config)
      : result.problems;
    if (!result.ok || problems.length > 0) return problems.map(describeValidationError).join("; ");
    if (!isDeepStrictEqual(result.value, this.#current)) {
      for (const warning of warnings) log.warn(warning);
      log.info("the configuration changed; reloading");
      this.#current = result.value;
    }
    return "";
  }
}
