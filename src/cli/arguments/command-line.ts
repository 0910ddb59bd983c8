import type { Command as Program } from "commander";
import { CONVENTIONS, type ToolName } from "../../core/catalogue/delivery/tool-names.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { parseDuration } from "../../core/model/values/duration.ts";
import type { SourceArgument } from "../../ports/source-locator.ts";

/** The argument of `plan` and `sync`. */
interface SourceArgumentOptions {
  /** A URL or folder to use instead of a configuration file. */
  readonly source?: SourceArgument;
  /**
   * Whether the argument is a plain name. Such a name means a stack if the configuration file
   * exists, and a folder otherwise.
   */
  readonly mayBeStack?: boolean;
}

export const STACK_NAME = /^[a-z0-9][a-z0-9-]*$/;

/** The arguments and options that Commander read for one command. An option's key is its long name in camel case. */
export class CommandLine {
  readonly name: string;
  readonly args: readonly string[];
  readonly #command: Program;
  readonly #values: Readonly<Record<string, unknown>>;

  constructor(command: Program) {
    this.name = command.name();
    this.args = command.args;
    this.#command = command;
    this.#values = command.optsWithGlobals();
  }

  /** Whether the user gave the option. A default does not count. */
  has(key: string): boolean {
    return this.#command.getOptionValueSourceWithGlobals(key) === "cli";
  }

  text(key: string): string | undefined {
    const value = this.#values[key];
    return typeof value === "string" ? value : undefined;
  }

  /** The values of an option that may be repeated. */
  list(key: string): readonly string[] {
    const value = this.#values[key];
    return Array.isArray(value) ? [...new Set(value.map(String))] : [];
  }

  /** The values of a repeated option of the form `key=value`. */
  pairs(key: string): readonly (readonly [key: string, value: string])[] {
    return this.list(key).map((each) => {
      const [name = "", ...value] = each.split("=");
      return [name, value.join("=")];
    });
  }

  /** The value of `--timeout` in milliseconds, or 0 if it is missing or invalid. */
  get timeoutMs(): number {
    const timeoutMs = parseDuration(this.text("timeout") ?? "") ?? 0;
    // Node.js fires a timer of 2^31 ms or more immediately, so such a value counts as invalid.
    return timeoutMs < 2 ** 31 ? timeoutMs : 0;
  }

  /** The value of `--from`: Flux or Argo CD. `undefined` if it is missing or invalid. */
  get tool(): ToolName | undefined {
    return CONVENTIONS.find((each) => each === this.text("from"));
  }

  /** Reads the positional argument as a URL or folder. Empty if it is missing or must be a stack's name. */
  get sourceOptions(): SourceArgumentOptions {
    const [location] = this.args;
    if (location === undefined) return {};
    const mayBeStack = this.name !== "init" && !this.has("from") && STACK_NAME.test(location);
    if (mayBeStack && (this.has("config") || this.has("stack"))) return {};
    const [ref, path, tokenEnv] = ["ref", "path", "tokenEnv"].map((key) => this.text(key));
    const [sshKeyFile, knownHostsFile, caFile] = ["sshKey", "knownHosts", "caFile"].map((key) =>
      this.text(key),
    );
    return {
      source: { location, ref, path, tokenEnv, sshKeyFile, knownHostsFile, caFile },
      mayBeStack,
    };
  }

  /** An error for each option in `keys` that the user gave. */
  reject(keys: readonly string[], what: string, expected: string): readonly Problem[] {
    return keys
      .filter((key) => this.has(key))
      .map((key) => ({
        where: `--${key.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`,
        what,
        expected,
      }));
  }

  /** Rejects the options in `keys`. `conflictsWith` names what rules them out. */
  exclude(keys: readonly string[], conflictsWith: string): readonly Problem[] {
    const expected = "the command without this option";
    return this.reject(keys, `cannot be combined with ${conflictsWith}`, expected);
  }

  /** Rejects the options in `keys` if the user gave the option `other` too. */
  excludeWith(other: string, keys: readonly string[]): readonly Problem[] {
    const what = `cannot be combined with --${other}`;
    return this.reject(this.has(other) ? keys : [], what, "only one of the two options");
  }

  /** Rejects the value of an option unless it has the format. */
  check(key: string, { noun, test, expected }: ValueFormat): readonly Problem[] {
    const value = this.text(key);
    if (value === undefined || test(value)) return [];
    return this.reject([key], `invalid ${noun} ${JSON.stringify(value)}`, expected);
  }
}

interface ValueFormat {
  /** What an error calls the value. */
  readonly noun: string;
  readonly test: (value: string) => boolean;
  readonly expected: string;
}
