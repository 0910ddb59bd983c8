import { CommanderError, type Command as Program } from "commander";
import { withoutUnset } from "../../core/config/values/settings.ts";
import { didYouMean, type Parsed } from "../../core/model/base/problem.ts";
import { suggestKey } from "../../core/model/base/spelling.ts";
import { type Command, type CommandOptions, ON_CALL_COMMANDS } from "./command.ts";
import { CommandLine } from "./command-line.ts";
import { completionScript, SHELLS } from "./completion.ts";
import { COMMANDS, type CommandDefinition } from "./definitions.ts";
import { invalid } from "./problems.ts";
import { buildProgram, type CapturedOutput } from "./program.ts";
import { findProblems } from "./validation.ts";

/**
 * Parses the command line.
 *
 * @param argv The arguments after the program's name.
 * @param version Printed for `--version`.
 */
export function parseArguments(argv: readonly string[], version: string): Parsed<Command> {
  const captured: CapturedOutput = { command: undefined, text: "" };
  const program = buildProgram(version, captured);
  try {
    // kubectl accepts -o=json, where Commander would read the value "=json".
    program.parse(
      argv.flatMap((word) => /^(-[nof])=(.*)$/.exec(word)?.slice(1) ?? word),
      { from: "user" },
    );
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return handleCommanderExit(error, { captured, program, argv });
  }
  const { command } = captured;
  if (command === undefined) return noCommandError(program, argv);
  if (command.name() === "completion") return completionOf(command.args[0] ?? "", program);
  if (command.name() !== "version") return readCommand(new CommandLine(command));
  const text = program.opts()["output"] === "json" ? JSON.stringify({ version }) : version;
  return { ok: true, value: { name: "version", text: `${text}\n` } };
}

function completionOf(shell: string, program: Program): Parsed<Command> {
  if (!SHELLS.includes(shell)) {
    return argumentError(`unknown shell "${shell}"`, `one of ${SHELLS.join(", ")}`);
  }
  return { ok: true, value: { name: "completion", text: completionScript(shell, program) } };
}

interface ParseState {
  readonly captured: CapturedOutput;
  readonly program: Program;
  readonly argv: readonly string[];
}

/**
 * Turns Commander's exception into a result. Commander also throws after printing the help or the
 * version.
 */
function handleCommanderExit(error: CommanderError, state: ParseState): Parsed<Command> {
  const { text } = state.captured;
  switch (error.code) {
    case "commander.version":
      return { ok: true, value: { name: "version", text } };
    case "commander.helpDisplayed":
      return { ok: true, value: { name: "help", text } };
    case "commander.help":
      return error.exitCode === 0
        ? { ok: true, value: { name: "help", text } }
        : noCommandError(state.program, state.argv);
    case "commander.unknownCommand":
      return unknownCommandError(quotedArgument(error), state.program);
    case "commander.unknownOption":
      return unknownOptionError(quotedArgument(error), state);
    case "commander.optionMissingArgument":
      return argumentError(`${quotedArgument(error)} has no value`, "a value after it");
    case "commander.missingArgument":
      return missingArgumentError(quotedArgument(error), state);
    case "commander.excessArguments":
      return excessArgumentsError(state);
    default:
      throw error;
  }
}

/** The offending argument, which Commander's message has in single quotes. */
function quotedArgument({ message }: CommanderError): string {
  return /'([\s\S]*)'/.exec(message)?.[1] ?? message;
}

/** The error for a missing command, or for `help` with an unknown one. */
function noCommandError(program: Program, argv: readonly string[]): Parsed<Command> {
  const [first, second] = argv;
  return first === "help" && second !== undefined
    ? unknownCommandError(second, program)
    : argumentError("no command given", commandList(program));
}

function missingArgumentError(name: string, state: ParseState): Parsed<never> {
  const command = state.captured.command?.name() ?? state.program.name();
  return argumentError(`${command} is missing the argument <${name}>`, `${command} <${name}>`);
}

function excessArgumentsError(state: ParseState): Parsed<never> {
  const selectedCommand = state.captured.command ?? state.program;
  const count = selectedCommand.registeredArguments.length === 0 ? "no arguments" : "one argument";
  const what = `${selectedCommand.name()} takes ${count}`;
  return argumentError(what, `the arguments listed by "${helpCommand(state)}"`);
}

function unknownCommandError(name: string, program: Program): Parsed<never> {
  const names = program.commands.map((command) => command.name());
  return unknownArgumentError(
    `unknown command "${name}"`,
    suggestKey(name, names),
    commandList(program),
  );
}

function unknownOptionError(argument: string, state: ParseState): Parsed<never> {
  const [flag = ""] = argument.split("=");
  const commands = [state.program, state.captured.command].filter((each) => each !== undefined);
  const validNames = commands
    .flatMap(({ options }) => options.filter(({ hidden }) => !hidden))
    .flatMap(({ long }) => long ?? [])
    .concat("--help");
  const expected = `an option listed by "${helpCommand(state)}"`;
  return unknownArgumentError(`unknown option "${flag}"`, suggestKey(flag, validNames), expected);
}

function unknownArgumentError(
  what: string,
  suggestion: string | undefined,
  expected: string,
): Parsed<never> {
  if (suggestion === undefined) return argumentError(what, expected);
  return { ok: false, problems: [{ where: "arguments", what, ...didYouMean(suggestion) }] };
}

function commandList(program: Program): string {
  return `one of ${program.commands.map((command) => command.name()).join(", ")}`;
}

function helpCommand(state: ParseState): string {
  const selectedCommand = state.captured.command;
  return [
    "lockstep",
    ...(selectedCommand === undefined ? [] : [selectedCommand.name()]),
    "--help",
  ].join(" ");
}

function argumentError(what: string, expected: string): Parsed<never> {
  return invalid("arguments", what, expected);
}

/** Validates the options and builds the command. */
function readCommand(line: CommandLine): Parsed<Command> {
  const { name } = line;
  const definitions: Readonly<Record<string, CommandDefinition>> = COMMANDS;
  const stack = definitions[name]?.stackOf?.(line);
  const problems = findProblems(line, stack);
  if (problems.length > 0) return { ok: false, problems };
  const command = {
    ...optionsOf(line, stack),
    name,
    ...definitions[name]?.read?.(line),
    // An explicit `--config` turns off the fallback to the installed agent's configuration.
    ...(ON_CALL_COMMANDS.includes(name) && line.has("config") && { needsConfigFile: true }),
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `Command` pairs each name with what its `read` returns
  return { ok: true, value: command as Command };
}

function optionsOf(line: CommandLine, stackArgument: string | undefined): CommandOptions {
  const logFormat = line.text("logFormat");
  const valuesFiles = line.list("values");
  const labels = line.list("clusterLabel").map((each) => {
    const [key = "", ...value] = each.split("=");
    return [key, value.join("=")] as const;
  });
  const argocd = withoutUnset({
    name: line.text("clusterName"),
    servers: line.list("clusterServer"),
  });
  const cluster = withoutUnset({ labels: Object.fromEntries(labels), argocd });
  return {
    ...(valuesFiles.length > 0 && { valuesFiles }),
    ...(Object.keys(cluster).length > 0 && { cluster }),
    ...((logFormat === "text" || logFormat === "json") && { logFormat }),
    config: line.text("config") ?? "",
    output: line.text("output") === "json" ? "json" : "text",
    stack: stackArgument ?? line.text("stack"),
    namespace: line.text("namespace"),
    context: line.text("context"),
    kubeconfig: line.text("kubeconfig"),
    agent: line.text("agent"),
  };
}
