import { Help, Command as Program } from "commander";
import { DEFAULT_CONFIG } from "./command.ts";
import type { CommandDefinition } from "./definition.ts";
import { COMMANDS } from "./definitions.ts";
import { REPEATED } from "./shared-options.ts";

/**
 * What Commander produced: the selected command, and the help or version text that it would print.
 */
export interface CapturedOutput {
  command: Program | undefined;
  text: string;
}

/**
 * The width of the help. It is fixed, so that the help matches the documentation on any terminal.
 */
const HELP_COLUMNS = 100;

const DEFINITIONS = {
  ...COMMANDS,
  version: { description: "print the version" },
  completion: {
    description: "print a shell completion script",
    argument: ["<shell>", "bash, zsh or fish"],
  },
} satisfies Record<string, CommandDefinition>;

/** The headings of the help and their commands, in its order. A command that is not here does not exist. */
const GROUPS: Readonly<Record<string, readonly (keyof typeof DEFINITIONS)[]>> = {
  "Every day:": [
    "status",
    "plan",
    "sync",
    "fetch",
    "wait",
    "promote",
    "history",
    "validate",
    "explain",
  ],
  "During an incident:": ["rollback", "suspend", "resume", "hotfix", "restart", "retry", "restore"],
  "Look closer:": ["drift", "blame", "graph", "consumers", "fleet"],
  "Change what Lockstep manages:": ["switch", "adopt", "release", "disown"],
  "Set up:": ["init", "check", "install", "run", "login", "logout", "completion"],
  "Try it without a cluster:": ["demo", "cluster"],
  "About Lockstep:": ["version"],
};

/** Commander lists the options before the commands, but a reader looks for a command first. */
function formatHelp(command: Program, help: Help): string {
  const parts = Help.prototype.formatHelp.call(help, command, help).trimEnd().split("\n\n");
  const options = parts.filter((part) => command.parent === null && part.startsWith("Options:"));
  return `${[...parts.filter((part) => !options.includes(part)), ...options].join("\n\n")}\n`;
}

function collectRepeated(value: string, earlier: readonly string[] | undefined): readonly string[] {
  return [...(earlier ?? []), value];
}

/**
 * Declares the commands and options. Commander neither exits nor prints; its results go to
 * `captured`.
 */
export function buildProgram(version: string, captured: CapturedOutput): Program {
  const program = new Program("lockstep")
    .description("Syncs a Kubernetes cluster with a Git repository, in dependency order.")
    .version(version, "--version", "print the version")
    .helpOption("-h, --help", "print this help")
    .option("--config <file>", "path to the configuration file", DEFAULT_CONFIG)
    .option(
      "-o, --output <format>",
      "text or json; markdown for plan and fleet; mermaid for graph; helm-values for install",
      "text",
    )
    .option("--stack <name>", "limit the command to this stack")
    .option(
      "-n, --namespace <name>",
      "the namespace of an object or source, or of the stacks to select",
    )
    .option("--context <name>", "the kubeconfig context to use")
    .option("--kubeconfig <file>", "the kubeconfig file to use")
    .option(
      "--agent <namespace>",
      "use the agent installed there, or namespace/name, instead of a file",
    )
    .option("--server <url>", "use an agent's status page, instead of a file and a kubeconfig")
    .option("--ca-file <file>", "more CA certificates, for --server or init")
    .configureHelp({ showGlobalOptions: true, formatHelp })
    .configureOutput({
      writeOut: (text) => {
        captured.text += text;
      },
      writeErr: () => {},
      getOutHelpWidth: () => HELP_COLUMNS,
      getOutHasColors: () => false,
    })
    .showSuggestionAfterError(false)
    .exitOverride()
    .hook("preSubcommand", (_program, command) => {
      captured.command = command;
    });
  for (const [heading, names] of Object.entries(GROUPS)) {
    program.commandsGroup(heading);
    for (const name of names) addCommand(program, name, DEFINITIONS[name]);
  }
  return program.helpCommand("help [command]", "print help for a command");
}

function addCommand(program: Program, name: string, definition: CommandDefinition): void {
  const command = program.command(name).description(definition.description);
  if (definition.argument !== undefined) command.argument(...definition.argument);
  for (const [flags, help, fallback] of definition.options ?? []) {
    if (fallback === REPEATED) command.option(flags, help, collectRepeated);
    else command.option(flags, help, fallback);
  }
  // Commander checks the arguments of a command only when it has an action.
  command.action(() => {});
}
