import type { CommandLine } from "./command-line.ts";
import type { OptionDefinition } from "./shared-options.ts";

export interface CommandDefinition {
  readonly description: string;
  readonly argument?: readonly [name: string, help: string];
  readonly options?: readonly OptionDefinition[];
  /** The positional argument, if it can only be a stack's name. `--stack` must then agree with it. */
  readonly stackOf?: (line: CommandLine) => string | undefined;
  /** Set if the argument is required. `--stack` or `--all` may take its place. */
  readonly requires?: string;
  /** Builds the options that are specific to the command, once they are validated. */
  readonly read?: (line: CommandLine) => object;
}

/** For the commands that take a stack's name as their only, optional argument. */
export const ON_STACK = {
  argument: ["[stack]", "limit to this stack"],
  stackOf: ({ args }: CommandLine) => args[0],
} as const;

export const ON_REQUIRED_STACK = {
  ...ON_STACK,
  argument: ["[stack]", "the name of the stack; required, here or with --stack"],
  requires: "<stack>",
} as const;

/** The object's id as typed. */
export function readId({ args: [id = ""] }: CommandLine): { readonly id: string } {
  return { id };
}
