import { isDeepStrictEqual } from "node:util";
import pLimit from "p-limit";
import { refuseOpenPage } from "../../core/config/access/open-page.ts";
import { describeValidationError } from "../../core/model/base/problem.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { CommandContext } from "./command-context.ts";
import { type LoadedConfig, parseConfigFile } from "./config.ts";
import { type ConfigFiles, readConfigFiles } from "./config-files.ts";

const CONFIG_REJECTED = "the changed configuration was rejected, the previous one stays active";

type Context = Pick<CommandContext, "log" | "readConfig" | "watchConfig">;

/** Holds the newest valid configuration. An invalid file is rejected, and the old one stays active. */
export class ConfigWatcher {
  /** Called when `current` or `isRejected` has changed. */
  onChange: (() => void) | undefined;
  readonly #options: CommandOptions;
  readonly #context: Context;
  readonly #queue = pLimit(1);
  #current: LoadedConfig;
  /**
   * The last content of the files. Unchanged content is not parsed again, because they are read
   * before every prune.
   */
  #lastFiles: ConfigFiles | undefined;
  /** The function that stops watching each file, by path. */
  readonly #watches = new Map<string, () => void>();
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

  /** Reloads whenever the file or its `withheldValuesFile` changes. @returns a function that stops that. */
  watch(): () => void {
    this.#watch([this.#options.config]);
    return () => this.#watch([]);
  }

  #watch(paths: readonly string[]): void {
    for (const [path, stop] of this.#watches) {
      if (paths.includes(path)) continue;
      stop();
      this.#watches.delete(path);
    }
    for (const path of paths) {
      if (this.#watches.has(path)) continue;
      this.#watches.set(
        path,
        this.#context.watchConfig(path, async () => this.reload()),
      );
    }
  }

  /** Reads the file again. Calls run one at a time. @returns whether the file is valid. */
  async reload(): Promise<boolean> {
    return this.#queue(async () => {
      const [previous, wasRejected] = [this.#current, this.isRejected];
      const rejection = await this.#read().catch((error: unknown) => {
        // An unreadable file must not stop the agent.
        this.#lastFiles = undefined;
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
    const { log } = this.#context;
    const { config } = this.#options;
    const files = await readConfigFiles(config, this.#context, this.#lastFiles);
    if (isDeepStrictEqual(files, this.#lastFiles)) return this.#lastRejection;
    this.#lastFiles = files;
    if (this.#watches.size > 0) this.#watch([config, files.withheld?.path ?? config]);
    const warnings: string[] = [];
    const result = parseConfigFile(files, this.#options, {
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
