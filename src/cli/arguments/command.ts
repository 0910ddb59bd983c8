import type { TypedSource } from "../../ports/source-locator.ts";

export const DEFAULT_CONFIG = "agent.config.yaml";

/** How the result on stdout is written. */
type Output = "text" | "json";

/** What every command that does something takes. */
export interface CommandOptions {
  /** Path of the configuration file, relative to the working directory. */
  readonly config: string;
  readonly output: Output;
  readonly logFormat?: "text" | "json";
  /** Only this stack; `undefined`: all of the configuration. */
  readonly stack: string | undefined;
  readonly namespace?: string | undefined;
  /** These two replace the settings of the configuration. */
  readonly context?: string | undefined;
  readonly kubeconfig?: string | undefined;
}

/** The argument of `plan` and `sync`. */
export interface SourceOptions {
  /** Used instead of a configuration file. */
  readonly source?: TypedSource;
  /** The argument is a plain name: a stack if there is a configuration file, and otherwise a folder. */
  readonly mayBeStack?: boolean;
}

/** What a plan is of, in place of the branch's tip. */
export interface PreviewOf {
  /** A branch of the source's repository, or a commit (40 hex digits). */
  readonly ref?: string;
  /** A folder of the working tree in place of the stack's path. */
  readonly folder?: string;
  /** The source comes from the command line, and gets no report branch. */
  readonly adHoc?: "committed" | "working-tree";
}

/** What a person asked for. `help`, `version` and `completion` hold the text to print on stdout; they end with exit code 0. */
export type Command =
  | { readonly name: "help" | "version" | "completion"; readonly text: string }
  | (CommandOptions & OwnOptions);

export type CommandOf<Name extends Command["name"]> = Extract<Command, { readonly name: Name }>;

/** Each command with what only it takes. */
type OwnOptions =
  | { readonly name: "run" | "status" | "drift" }
  | {
      readonly name: "blame";
      /** The object's id as typed. */
      readonly id: string;
    }
  | {
      readonly name: "consumers";
      /** The id of a Secret or ConfigMap as typed. */
      readonly id: string;
    }
  | {
      readonly name: "disown";
      /** The id of a Secret or ConfigMap as typed. */
      readonly id: string;
      readonly isDryRun: boolean;
    }
  | {
      readonly name: "adopt";
      /** Ids of objects as typed; empty: all. */
      readonly ids: readonly string[];
      /** The root of a working tree; `undefined`: the source's, or the present folder. */
      readonly folder: string | undefined;
      readonly isDryRun: boolean;
      readonly includesRights: boolean;
    }
  | { readonly name: "cluster" }
  | {
      readonly name: "demo";
      /** Without the time to read. */
      readonly isFast: boolean;
    }
  | (SourceOptions & {
      readonly name: "init";
      /** The tool to import from, if there is no `source`. */
      readonly from: string | undefined;
      readonly filename: string | undefined;
      readonly isDryRun: boolean;
    })
  | {
      readonly name: "check";
      readonly user: string | undefined;
      readonly isSelf: boolean;
    }
  | {
      readonly name: "install";
      readonly image: string | undefined;
      readonly format: string;
    }
  | (SourceOptions & {
      readonly name: "sync";
      readonly isOnePass: boolean;
      /** The revision whose deletes a person confirms, or how it begins. */
      readonly confirmedPrune: string | undefined;
      /** The tip to apply although it may be older than the recorded revision, or how it begins. */
      readonly confirmedReset: string | undefined;
      readonly timeoutMs: number;
    })
  | {
      readonly name: "suspend";
      readonly reason: string;
      /** RFC 3339 or a duration such as `2h`; `undefined`: until somebody resumes it. */
      readonly until: string | undefined;
    }
  | { readonly name: "resume" }
  | {
      readonly name: "wait";
      readonly commit: string;
      readonly timeoutMs: number;
    }
  | {
      readonly name: "release";
      /** An object's id, or the name of a stack. */
      readonly target: string;
      readonly isDryRun: boolean;
      readonly timeoutMs: number;
    }
  | (PreviewOf &
      SourceOptions & {
        readonly name: "plan";
        readonly isMarkdown?: true;
        readonly showsContent?: true;
      })
  | { readonly name: "graph"; readonly format: Output | "mermaid" }
  | {
      readonly name: "validate";
      /** The folder to check in the working tree; `undefined`: the sources of the configuration. */
      readonly path: string | undefined;
      /** Nothing that was typed asks for one: a folder can be checked without. */
      readonly isConfigOptional: boolean;
    };
