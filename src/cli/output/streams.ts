import type { KnownCredentials } from "../../core/model/masking/known-credentials.ts";
import { OutputMask } from "../../core/model/masking/output-mask.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LogOptions, LogPort } from "../../ports/log-port.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { Environment } from "../context/environment.ts";
import { maskScreen, openLogScreen, openScreen } from "../context/screen.ts";
import { Spinner } from "../terminal/spinner.ts";
import { openUserFormat } from "./warnings.ts";

interface StreamOptions {
  readonly host: Readonly<Record<"stdout" | "stderr", Parameters<typeof openScreen>[0]>>;
  readonly environment: Pick<Environment, "debug" | "noColor" | "term">;
  readonly clock: ClockPort;
  readonly known: KnownCredentials;
  readonly createLog: (options: LogOptions, known: KnownCredentials) => LogPort;
}

interface Streams
  extends Pick<CommandContext, "log" | "redirectLog" | "stdout" | "stderr" | "window"> {
  /** Not started yet. It draws only if people can see it. */
  readonly spinner: Spinner;
}

/** Commands that print the user's own configuration as a file, which masking would damage. */
const FILE_COMMANDS: ReadonlySet<string> = new Set(["init", "install"]);

/** Commands that have a log without being asked. `demo` prints it only after a failure. */
const LOGGING_COMMANDS: ReadonlySet<string> = new Set(["run", "demo"]);

/** Decides what a command writes to stdout and stderr, and in which form. */
export function openStreams(
  { name, logFormat }: Pick<CommandOptions, "logFormat"> & { readonly name: string },
  { host, environment, clock, known, createLog }: StreamOptions,
): Streams {
  const screen = openScreen(host.stderr, environment);
  const canRedraw = host.stdout.isTTY && environment.term !== "dumb";
  // A pager at the end of stdout's pipe would draw on the same terminal.
  const canSpin = screen.isTerminal && canRedraw && logFormat !== "json";
  const spinner = new Spinner(canSpin ? screen : { ...screen, write: () => undefined }, clock);
  const write = spinner.share((text) => screen.write(text));
  const writeResult = spinner.share((text) => void host.stdout.write(text));

  const isDebug = (environment.debug ?? "") !== "";
  const format = logFormat ?? (isDebug || LOGGING_COMMANDS.has(name) ? "text" : undefined);
  let writeLog = write;
  const logOptions: LogOptions = {
    level: isDebug ? "debug" : "info",
    format: format ?? openUserFormat(screen.palette),
    showsDate: !screen.isTerminal,
    write: (line) => writeLog(line),
  };
  const log = createLog(logOptions, known);
  const mask = new OutputMask(known);
  const textScreen = { ...screen, write, ...(format === "text" && { textLog: log }) };
  return {
    spinner,
    log,
    stdout: FILE_COMMANDS.has(name) ? writeResult : (text) => writeResult(mask.apply(text)),
    stderr: format === "json" ? openLogScreen(log) : maskScreen(textScreen, mask),
    window: canRedraw ? openScreen(host.stdout, environment) : undefined,
    redirectLog(print) {
      const previous = writeLog;
      if (format !== "json") writeLog = print;
      return () => {
        writeLog = previous;
      };
    },
  };
}
