import type { SourceError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import type { PageAddress } from "../../ports/page-client.ts";
import { type COMMANDS } from "./definitions.ts";

export const DEFAULT_CONFIG = "agent.config.yaml";

/**
 * The commands for on-call engineers. Without a configuration file, they read the configuration of the
 * agent that is installed in the cluster.
 */
export const ON_CALL_COMMANDS: readonly string[] =
  "status history drift suspend resume rollback hotfix restart retry".split(" ");

/** The format of the result on stdout. */
type Output = "text" | "json";

/** The options of every command except `help`, `version` and `completion`. */
export interface CommandOptions {
  /** Path of the configuration file, relative to the working directory. */
  readonly config: string;
  readonly output: Output;
  /** `status --watch`. It runs until it is stopped, and each of its JSON documents is one line. */
  readonly isWatching?: boolean;
  readonly logFormat?: "text" | "json";
  /** From `findTypedFlags`, for error messages. */
  readonly typedFlags?: readonly string[];
  /** Limits the command to one stack. `undefined` selects all. */
  readonly stack: string | undefined;
  readonly namespace?: string | undefined;
  /** `context` and `kubeconfig` override the configuration file. */
  readonly context?: string | undefined;
  readonly kubeconfig?: string | undefined;
  /** `--agent`: the installed agent whose configuration to use, as `<namespace>[/<name>]`. */
  readonly agent?: string | undefined;
  /** `--server` or `LOCKSTEP_SERVER`. Only the commands of `SERVER_COMMANDS` have it. */
  readonly server?: PageAddress;
  /** `LOCKSTEP_SERVER`, where it counts only if there is no configuration file. */
  readonly fallbackServer?: PageAddress;
  /** Set if one of `ON_CALL_COMMANDS` has `--config`, and so must not look for an installed agent. */
  readonly needsConfigFile?: true;
  /** `--values`: the values files of the root's chart, without a configuration file. */
  readonly valuesFiles?: readonly string[];
  /** `--cluster-label`, `--cluster-name` and `--cluster-server`, as keys of `cluster`. */
  readonly cluster?: JsonObject;
}

/** What a stack reads instead of its branch tip, as for `plan --ref` or `plan --path`. */
export interface PreviewSource {
  /** A branch or tag of the source's repository, or a commit (40 hex digits). */
  readonly ref?: string;
  /** A local folder that replaces the stack's path. */
  readonly folder?: string;
  /**
   * Set if the source is a URL or folder on the command line, and says whether its commits or its
   * working tree are read. Such a source gets no branch for drift reports.
   */
  readonly adHoc?: "committed" | "working-tree";
  /**
   * The commit to use as the tip, or the error to throw, instead of fetching. With it, a command
   * sees one commit even if the branch moves.
   */
  readonly tip?: string | SourceError;
  /**
   * Overrides for individual parent and child stacks, by stack name. An entry replaces the fields
   * above.
   */
  readonly byStack?: ReadonlyMap<string, PreviewSource> | undefined;
}

/**
 * A parsed command line. `help`, `version` and `completion` carry the text to print on stdout, and
 * exit with code 0.
 */
export type Command =
  | { readonly name: "help" | "version" | "completion"; readonly text: string }
  | (CommandOptions & SpecificOptions);

export type CommandOf<Name extends Command["name"]> = Extract<Command, { readonly name: Name }>;

type Definitions = typeof COMMANDS;

/** The name of each command, with the options that are specific to it. */
type SpecificOptions = {
  [Name in keyof Definitions]: { readonly name: Name } & (Definitions[Name] extends {
    read(line: never): infer Options;
  }
    ? Readonly<Options>
    : unknown);
}[keyof Definitions];
