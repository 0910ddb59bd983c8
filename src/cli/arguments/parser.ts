import { CommanderError, type Command as Program } from "commander";
import { withoutUnset } from "../../core/config/values/settings.ts";
import { didYouMean, type Parsed } from "../../core/model/base/problem.ts";
import { suggestKey } from "../../core/model/base/spelling.ts";
import { type Command, type CommandOptions, ON_CALL_COMMANDS } from "./command.ts";
import { CommandLine } from "./command-line.ts";
import { completionScript, SHELLS } from "./completion.ts";
import type { CommandDefinition } from "./definition.ts";
import { COMMANDS } from "./definitions.ts";
import { invalid } from "./problems.ts";
import { buildProgram, type CapturedOutput } from "./program.ts";
import { findFallbackServer, findServer, findServerProblems } from "./server-options.ts";
import { asTyped, findTypedFlags } from "./typed-flags.ts";
import { findProblems } from "./validation.ts";

/**
 * Parses the command line.
 *
 * @param argv The arguments after the program's name.
 * @param version Printed for `--version`.
 * @param serverVariable The value of `LOCKSTEP_SERVER`.
 */
export function parseArguments(
  argv: readonly string[],
  version: string,
  serverVariable?: string,
): Parsed<Command> {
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
    return handleCommanderExit(error, captured, program, argv);
  }
  const { command } = captured;
  if (command === undefined) return noCommandError(program, argv);
  if (command.name() === "completion") return completionOf(command.args[0] ?? "", program);
  if (command.name() !== "version") {
    return readCommand(new CommandLine(command), serverVariable, findTypedFlags(argv));
  }
  const text = program.opts()["output"] === "json" ? JSON.stringify({ version }) : version;
  return { ok: true, value: { name: "version", text: `${text}\n` } };
}

function completionOf(shell: string, program: Program): Parsed<Command> {
  if (!SHELLS.includes(shell)) {
    return argumentError(`unknown shell "${shell}"`, `one of ${SHELLS.join(", ")}`);
  }
  return { ok: true, value: { name: "completion", text: completionScript(shell, program) } };
}

/**
 * Turns Commander's exception into a result. Commander also throws after printing the help or the
 * version.
 */
function handleCommanderExit(
  error: CommanderError,
  { command, text }: CapturedOutput,
  program: Program,
  argv: readonly string[],
): Parsed<Command> {
  // Commander's message has the offending argument in single quotes.
  const argument = /'([\s\S]*)'/.exec(error.message)?.[1] ?? error.message;
  const selected = command ?? program;
  const help = `"lockstep ${command === undefined ? "" : `${command.name()} `}--help"`;
  if (error.exitCode === 0) {
    const name = error.code === "commander.version" ? "version" : "help";
    return { ok: true, value: { name, text } };
  }
  switch (error.code) {
    case "commander.help":
      return noCommandError(program, argv);
    case "commander.unknownCommand":
      return unknownCommandError(argument, program);
    case "commander.unknownOption": {
      const [flag = ""] = argument.split("=");
      const flags = [...program.options, ...selected.options].flatMap(({ long }) => long ?? []);
      return unknownWordError("option", flag, [...flags, "--help"], `an option listed by ${help}`);
    }
    case "commander.optionMissingArgument":
      return argumentError(`${argument} has no value`, "a value after it");
    case "commander.missingArgument":
      return argumentError(
        `${selected.name()} is missing the argument <${argument}>`,
        `${selected.name()} <${argument}>`,
      );
    case "commander.excessArguments": {
      const count = selected.registeredArguments.length === 0 ? "no arguments" : "one argument";
      return argumentError(`${selected.name()} takes ${count}`, `the arguments listed by ${help}`);
    }
    default:
      throw error;
  }
}

/** The error for a missing command, or for `help` with an unknown one. */
function noCommandError(program: Program, argv: readonly string[]): Parsed<Command> {
  const [first, second] = argv;
  return first === "help" && second !== undefined
    ? unknownCommandError(second, program)
    : argumentError("no command given", commandList(program));
}

function unknownCommandError(name: string, program: Program): Parsed<never> {
  const names = program.commands.map((command) => command.name());
  return unknownWordError("command", name, names, commandList(program));
}

function unknownWordError(
  noun: string,
  word: string,
  validWords: readonly string[],
  expected: string,
): Parsed<never> {
  const suggestion = suggestKey(word, validWords);
  const advice = suggestion === undefined ? { expected } : didYouMean(suggestion);
  return {
    ok: false,
    problems: [{ where: "arguments", what: `unknown ${noun} "${word}"`, ...advice }],
  };
}

function commandList(program: Program): string {
  return `one of ${program.commands.map((command) => command.name()).join(", ")}`;
}

function argumentError(what: string, expected: string): Parsed<never> {
  return invalid("arguments", what, expected);
}

/** Validates the options and builds the command. */
function readCommand(
  line: CommandLine,
  serverVariable: string | undefined,
  typedFlags: readonly string[],
): Parsed<Command> {
  const { name } = line;
  const definitions: Readonly<Record<string, CommandDefinition>> = COMMANDS;
  const definition = definitions[name] ?? { description: "" };
  const server = findServer(line, serverVariable);
  const serverProblems = findServerProblems(line, server);
  const problems = serverProblems.length > 0 ? serverProblems : findProblems(line, definition);
  if (problems.length > 0) {
    return { ok: false, problems: problems.map((each) => asTyped(each, typedFlags)) };
  }
  const fallbackServer = server ? undefined : findFallbackServer(line, serverVariable);
  const command = {
    ...optionsOf(line, definition.stackOf?.(line)),
    ...(typedFlags.length > 0 && { typedFlags }),
    ...(server && { server: { url: new URL(server.text).origin, caFile: line.text("caFile") } }),
    ...(fallbackServer && { fallbackServer }),
    name,
    ...definition.read?.(line),
    // An explicit `--config` turns off the fallback to the installed agent's configuration.
    ...(ON_CALL_COMMANDS.includes(name) && line.has("config") && { needsConfigFile: true }),
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `Command` pairs each name with what its `read` returns
  return { ok: true, value: command as Command };
}

function optionsOf(line: CommandLine, stackArgument: string | undefined): CommandOptions {
  const logFormat = line.text("logFormat");
  const valuesFiles = line.list("values");
  const argocd = withoutUnset({
    name: line.text("clusterName"),
    servers: line.list("clusterServer"),
  });
  const cluster = withoutUnset({ labels: Object.fromEntries(line.pairs("clusterLabel")), argocd });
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
