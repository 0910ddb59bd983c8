import type { PassStep } from "../../agent/apply/executor.ts";
import { setOrDelete } from "../../core/model/base/collections.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { CommandContext, Screen } from "../context/command-context.ts";
import { wrapText } from "../terminal/fit.ts";
import { openTerminalFrame } from "../terminal/frame.ts";
import { type Line, paintLines } from "../terminal/line.ts";
import { progressFrame } from "./frame.ts";
import { describeNewDrift, progressLines } from "./lines.ts";
import { logPass } from "./log-entries.ts";

/**
 * Live progress of stacks. A terminal gets a frame (a block of lines that is redrawn in place), and
 * a pipe gets a line for each change.
 */
export interface ProgressDisplay {
  show(status: StackStatus, steps?: readonly PassStep[]): void;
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

/** The part of a display that depends on where the progress goes. */
interface ProgressOutput extends Pick<ProgressDisplay, "print"> {
  /** Shows what this process changed since the stack's previous status. */
  showPass(pass: Parameters<typeof logPass>[1]): void;
  remove?(stack: string): void;
  end?(): void;
}

export function openProgress(screen: Screen, now: () => number): ProgressDisplay {
  const output = openOutput(screen, now);
  const openedAtMs = now();
  const resetAtMsByStack = new Map<string, number>();
  const lastPrinted = new Map<string, StackStatus>();

  return {
    show(next, steps = []) {
      const previous = lastPrinted.get(next.name);
      lastPrinted.set(next.name, next);
      const times = { nowMs: now(), startedAtMs: resetAtMsByStack.get(next.name) ?? openedAtMs };
      output.showPass({ previous, next, times, steps });
    },
    remove(stack) {
      lastPrinted.delete(stack);
      resetAtMsByStack.set(stack, now());
      output.remove?.(stack);
    },
    print: (text) => output.print(text),
    end: () => output.end?.(),
  };
}

function openOutput(screen: Screen, now: () => number): ProgressOutput {
  const { log } = screen;
  if (log === undefined) return screen.isTerminal ? openTerminal(screen, now) : openPipe(screen);
  return { showPass: (pass) => logPass(log, pass), print: (text) => log.info(text.trim()) };
}

function openPipe(screen: Screen): ProgressOutput {
  return {
    showPass({ previous, next, times, steps }) {
      for (const { level, text } of progressLines(previous, next, times, steps)) {
        if (screen.textLog === undefined) screen.write(`${text}\n`);
        else screen.textLog[level](text);
      }
    },
    print: (text) => screen.write(text),
  };
}

function openTerminal(screen: Screen, now: () => number): ProgressOutput {
  const statuses = new Map<string, StackStatus>();
  const frame = openTerminalFrame(screen);

  function draw(stack: string, status?: StackStatus): void {
    setOrDelete(statuses, stack, status);
    const { palette } = screen;
    const size = { columns: screen.columns(), rows: screen.rows() };
    frame.draw(progressFrame([...statuses.values()], { nowMs: now(), palette, ...size }));
  }

  return {
    showPass({ previous, next, times }) {
      // New drift is printed above the frame, where it stays visible. The frame shows only the
      // current state.
      const newDrift = describeNewDrift(previous, next, times);
      const lines = newDrift.flatMap((text) => driftLines(next.name, text, screen.columns()));
      if (lines.length > 0) frame.print(paintLines(lines, screen.palette));
      draw(next.name, next);
    },
    remove: (stack) => draw(stack),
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
