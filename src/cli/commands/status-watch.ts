import { isDeepStrictEqual } from "node:util";
import { pause, withDeadline } from "../../agent/runtime/timers.ts";
import { findChildrenFromState } from "../../core/children/recorded.ts";
import { AgentError, ClusterError } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { durationText } from "../../core/model/base/text.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import { NOTICE } from "../../ports/log-port.ts";
import { listChildStates } from "../context/children/recorded.ts";
import { selectStacks } from "../context/config.ts";
import { type CommandRun, Invocation, type InvocationOf } from "../invocation/invocation.ts";
import { renderJson } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type ListRow, listRows, tabulate } from "../status/list.ts";
import { fitLine } from "../terminal/fit.ts";
import { openTerminalFrame } from "../terminal/frame.ts";
import { paintLine, paintLines } from "../terminal/line.ts";
import { readStatusReport, type StatusReport } from "./status.ts";

const POLL_MS = 2_000;
/** Each read transfers the whole status of every stack, so many are read less often. */
const SLOW_POLL = { aboveStacks: 50, intervalMs: 5_000 } as const;
const READ_TIMEOUT_MS = 30_000;

/** The problems are those of the user's selection. @throws {AgentError} */
type StatusReader = (signal: AbortSignal) => Promise<Parsed<StatusReport>>;

/** `status --watch` with a kubeconfig. It polls, because the roles for people need not allow a watch. */
export async function watchCluster(invocation: InvocationOf<"status">): Promise<number> {
  const { command, context, loaded } = invocation;
  const { clock } = await context.openManagerPorts(loaded.config);
  const configured = loaded.config.stacks.filter(({ parent }) => parent === undefined);
  return watchStatuses(invocation, clock, async () => {
    // Children come and go, and their statuses are part of this list.
    const childStates = loaded.childStates && (await listChildStates(loaded.config, context));
    const { namespace } = loaded.config.agent;
    const children = findChildrenFromState(configured, childStates ?? new Map(), namespace);
    const config = { ...loaded.config, stacks: [...configured, ...children] };
    const selected = selectStacks(config.stacks, command);
    if (!selected.ok) return selected;
    const current = { ...loaded, config, stacks: selected.value, childStates };
    return { ok: true, value: await readStatusReport(new Invocation(command, current, context)) };
  });
}

/**
 * Prints the list of stacks, and follows it until the command is interrupted.
 * @returns the exit code.
 * @throws {AgentError} if the first read fails, or a retry would not fix the error.
 */
export async function watchStatuses(
  run: CommandRun<"status">,
  clock: ClockPort,
  read: StatusReader,
): Promise<number> {
  const { command, context } = run;
  const { log, signal } = context;
  /** `undefined` after an interrupt. */
  async function readInTime(): Promise<Parsed<StatusReport> | undefined> {
    const answer = await withDeadline(clock, { timeoutMs: READ_TIMEOUT_MS, signal }, read);
    if (answer !== undefined || signal.aborted) return answer;
    const message = `the status could not be read within ${durationText(READ_TIMEOUT_MS)}`;
    throw new ClusterError("unreachable", message);
  }
  const first = await readInTime();
  if (first === undefined) return EXIT_CODES.success;
  if (!first.ok) return showValidationErrors(command, first.problems, context);
  using list = new WatchedList(run);
  list.show(first.value);
  let lastFailure: string | undefined;
  for (;;) {
    const intervalMs = list.size > SLOW_POLL.aboveStacks ? SLOW_POLL.intervalMs : POLL_MS;
    await pause(clock, intervalMs, signal);
    const result = signal.aborted ? undefined : await readAgain(readInTime, signal);
    if (result === undefined) return EXIT_CODES.success;
    if (typeof result === "string") {
      const advice = `The list may be stale; retrying every ${durationText(intervalMs)}`;
      if (result !== lastFailure) log.warn(`${result}. ${advice}`);
      lastFailure = result;
      continue;
    }
    if (lastFailure !== undefined) log.info("the list is current again", NOTICE);
    lastFailure = undefined;
    list.show(result);
  }
}

/** @returns the report, the text of a failure that may pass, or `undefined` after an interrupt. */
async function readAgain(
  read: () => Promise<Parsed<StatusReport> | undefined>,
  signal: AbortSignal,
): Promise<StatusReport | string | undefined> {
  try {
    const answer = await read();
    // The selected stack may return, and a replica that has just started may not know it yet.
    return answer?.ok === false
      ? answer.problems.map(({ what }) => what).join("; ")
      : answer?.value;
  } catch (error) {
    if (signal.aborted) return undefined;
    if (error instanceof AgentError && error.retry === "after-wait") return error.message;
    throw error;
  }
}

/** Redraws the list in a terminal that has room for it. Anywhere else, it prints a line for each change. */
class WatchedList implements Disposable {
  readonly #run: CommandRun<"status">;
  readonly #frame: ReturnType<typeof openTerminalFrame>;
  #rows: ReadonlyMap<string, ListRow> = new Map();
  #restoreLog: (() => void) | undefined;

  constructor(run: CommandRun<"status">) {
    const { stdout, window } = run.context;
    this.#run = run;
    this.#frame = openTerminalFrame({
      write: stdout,
      columns: () => window?.columns() ?? Infinity,
    });
  }

  get size(): number {
    return this.#rows.size;
  }

  show(report: StatusReport): void {
    const rows = listRows(report);
    const earlier = this.#rows;
    this.#rows = new Map(rows.map((row) => [row.name, row]));
    const changed = rows.filter((row) => !isDeepStrictEqual(row, earlier.get(row.name)));
    const removed = [...earlier.keys()].filter((name) => !this.#rows.has(name));
    const { command, context } = this.#run;
    if (command.output === "json") {
      const names = new Set(changed.map(({ name }) => name));
      const documents = [
        ...report.stacks.filter(({ name }) => names.has(name)).map((each) => ({ stacks: [each] })),
        ...removed.map((name) => ({ stacks: [], removed: [name] })),
      ];
      for (const each of documents) context.stdout(renderJson(each, true));
    } else if (!this.#redraw(rows) && changed.length + removed.length > 0) {
      const lines = tabulate([...changed, ...removed.map(removedRow)], [...earlier.values()]);
      context.stdout(paintLines(lines.slice(earlier.size === 0 ? 0 : 1), context.palette));
    }
  }

  /** @returns false if there is no window, or the cursor could not return to the top of the list. */
  #redraw(rows: readonly ListRow[]): boolean {
    const { context } = this.#run;
    const { palette, stderr, window } = context;
    // The headings and the cursor take a row each.
    if (window === undefined || rows.length + 2 > window.rows()) {
      this.#endFrame();
      return false;
    }
    if (stderr.isTerminal) this.#restoreLog ??= context.redirectLog(this.#frame.print);
    const columns = window.columns() - 1;
    this.#frame.draw(tabulate(rows).map((line) => paintLine(fitLine(line, columns), palette)));
    return true;
  }

  #endFrame(): void {
    this.#frame.end();
    this.#restoreLog?.();
    this.#restoreLog = undefined;
  }

  [Symbol.dispose](): void {
    this.#endFrame();
  }
}

function removedRow(name: string): ListRow {
  return { name, state: "removed", tone: "faint", commit: "", versions: [] };
}
