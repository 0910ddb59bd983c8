import type { PassStep } from "../../agent/apply/executor.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { explainStandby } from "../../core/report/messages/stack-state.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { CommandContext, Screen } from "../context/command-context.ts";
import { wrapText } from "../terminal/fit.ts";
import { openTerminalFrame } from "../terminal/frame.ts";
import { type Line, paintLine, paintLines } from "../terminal/line.ts";
import { PLAIN } from "../terminal/palette.ts";
import { progressFrame } from "./frame.ts";
import { describeNewDrift, type ProgressTimes, progressLines } from "./lines.ts";
import { logPass } from "./log-entries.ts";

/**
 * Live progress of stacks. A terminal gets a frame (a block of lines that is redrawn in place), and
 * a pipe gets a line for each change.
 */
export interface ProgressDisplay {
  /**
   * Displays a stack's new status.
   * @param otherLeader The other agent that holds the stack's Lease, if any. Its writes are not shown as
   * ours.
   */
  show(status: StackStatus, otherLeader?: string, steps?: readonly PassStep[]): void;
  /** Stops showing a stack, and forgets its last status. */
  remove(stack: string): void;
  /** Prints a log line above the frame. */
  print(text: string): void;
  end(): void;
}

/** Progress on stderr. Log lines pass through it until it ends. */
export function startProgress(context: CommandContext): ProgressDisplay {
  const progress = openProgress(context.stderr, context.now);
  const restoreLog = context.redirectLog((line) => progress.print(line));
  return {
    ...progress,
    end() {
      progress.end();
      restoreLog();
    },
  };
}

export function openProgress(screen: Screen, now: () => number): ProgressDisplay {
  if (screen.log !== undefined) return openLogProgress(screen.log, now);
  return screen.isTerminal ? openTerminalProgress(screen, now) : openLineProgress(screen, now);
}

function openLogProgress(log: LogPort, now: () => number): ProgressDisplay {
  const history = openStatusHistory(now);
  return {
    show(next, otherLeader, steps = []) {
      if (otherLeader === undefined) logPass(log, { ...history.record(next), next, steps });
      else history.reset(next.name);
    },
    remove: (stack) => history.reset(stack),
    print: (text) => log.info(text.trim()),
    end: () => undefined,
  };
}

function openLineProgress(screen: Screen, now: () => number): ProgressDisplay {
  const printedLeaderByStack = new Map<string, string>();
  const history = openStatusHistory(now);

  function showStandby({ name }: StackStatus, otherLeader: string): void {
    const line = paintLine([`${name}: ${explainStandby(otherLeader)}`], PLAIN);
    if (printedLeaderByStack.get(name) !== otherLeader) screen.write(`${line}\n`);
    printedLeaderByStack.set(name, otherLeader);
    history.reset(name);
  }

  return {
    show(status, otherLeader, steps) {
      if (otherLeader !== undefined) {
        showStandby(status, otherLeader);
        return;
      }
      printedLeaderByStack.delete(status.name);
      const { previous, times } = history.record(status);
      for (const line of progressLines(previous, status, times, steps)) screen.write(`${line}\n`);
    },
    remove(stack) {
      printedLeaderByStack.delete(stack);
      history.reset(stack);
    },
    print(text) {
      screen.write(text);
    },
    end() {
      printedLeaderByStack.clear();
    },
  };
}

/**
 * The last status that was printed for each stack. It is reset while another agent leads the stack,
 * so that this process does not print that agent's work as its own.
 */
interface StatusHistory {
  /**
   * Records a stack's next status. `previous` is `undefined` for the first one, and after a reset.
   */
  record(status: StackStatus): {
    readonly previous: StackStatus | undefined;
    readonly times: ProgressTimes;
  };
  /** Forgets the stack's last status, and sets its start time to now. */
  reset(stack: string): void;
}

function openStatusHistory(now: () => number): StatusHistory {
  const openedAtMs = now();
  const resetAtMsByStack = new Map<string, number>();
  const lastPrinted = new Map<string, StackStatus>();
  return {
    record(status) {
      const { name } = status;
      const previous = lastPrinted.get(name);
      lastPrinted.set(name, status);
      return {
        previous,
        times: { nowMs: now(), startedAtMs: resetAtMsByStack.get(name) ?? openedAtMs },
      };
    },
    reset(stack) {
      lastPrinted.delete(stack);
      resetAtMsByStack.set(stack, now());
    },
  };
}

function openTerminalProgress(screen: Screen, now: () => number): ProgressDisplay {
  const statuses = new Map<string, StackStatus>();
  const holders = new Map<string, string>();
  const history = openStatusHistory(now);
  const frame = openTerminalFrame(screen);

  /**
   * Prints new drift above the frame, where it stays visible. The frame shows only the current
   * state.
   */
  function printNewDrift(status: StackStatus): void {
    const { previous, times } = history.record(status);
    const newDrift = describeNewDrift(previous, status, times);
    const lines = newDrift.flatMap((text) => driftLines(status.name, text, screen.columns()));
    if (lines.length > 0) frame.print(paintLines(lines, screen.palette));
  }

  function draw(): void {
    const { palette } = screen;
    const size = { columns: screen.columns(), rows: screen.rows() };
    frame.draw(progressFrame([...statuses.values()], { nowMs: now(), palette, holders, ...size }));
  }

  return {
    show(status, otherLeader) {
      if (otherLeader === undefined) {
        holders.delete(status.name);
        printNewDrift(status);
      } else {
        holders.set(status.name, otherLeader);
        history.reset(status.name);
      }
      statuses.set(status.name, status);
      draw();
    },
    remove(stack) {
      for (const map of [statuses, holders]) map.delete(stack);
      history.reset(stack);
      draw();
    },
    print: frame.print,
    end: frame.end,
  };
}

/**
 * The lines for one drift. They are wrapped rather than truncated, because a field path can be
 * longer than a row.
 */
function driftLines(stack: string, text: string, columns: number): readonly Line[] {
  const head: Line = [{ text: stack, tone: "strong" }, ": ", { text: "drift", tone: "bad" }, ": "];
  const indent = " ".repeat(4);
  const [first = "", ...more] = wrapText(text, columns - `${stack}: drift: `.length - 1);
  return [[...head, first], ...more.map((line): Line => [indent, line])];
}
