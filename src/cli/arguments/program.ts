import { Command as Program } from "commander";
import { DEFAULT_CONFIG } from "./command.ts";
import { COMMANDS, type CommandDefinition, REPEATED } from "./definitions.ts";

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
    .helpCommand("help [command]", "print help for a command")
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
    .option("--server <url>", "use the page of a running agent, instead of a file and a kubeconfig")
    .option("--ca-file <file>", "with --server, more CA certificates to trust")
    .configureHelp({ showGlobalOptions: true })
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
  for (const [name, definition] of Object.entries(COMMANDS)) addCommand(program, name, definition);
  addCommand(program, "version", { description: "print the version" });
  addCommand(program, "completion", {
    description: "print a shell completion script",
    argument: ["<shell>", "bash, zsh or fish"],
  });
  return program;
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
