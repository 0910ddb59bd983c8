import { stripVTControlCharacters } from "node:util";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { textWidth } from "./fit.ts";

interface Terminal {
  write(text: string): void;
  /** The current width, which changes with the window. */
  columns(): number;
}

/** Lines at the end of a terminal's output that are redrawn in place. */
interface TerminalFrame {
  /** Replaces the frame's lines. Writes nothing if they are unchanged. */
  readonly draw: (lines: readonly string[]) => void;
  /** Writes whole lines (such as those of a log) above the frame. */
  readonly print: (text: string) => void;
  /** Leaves the last lines on screen. The next `draw` starts a new frame below them. */
  readonly end: () => void;
}

const CLEAR_REST_OF_LINE = "\u001B[K";
const CLEAR_BELOW = "\u001B[J";

/**
 * Opens a frame. Each redraw is a single write that overwrites line by line and clears only the
 * remainder, which avoids flicker. The cursor stays visible, so that a killed process leaves a
 * usable terminal.
 * @see https://www.ecma-international.org/publications-and-standards/standards/ecma-48/
 */
export function openTerminalFrame(terminal: Terminal): TerminalFrame {
  let currentLines: readonly string[] = [];

  function cursorToFrameStart(): string {
    const rows = rowsOf(currentLines, terminal.columns());
    return rows === 0 ? "\r" : `\u001B[${rows}A\r`;
  }

  return {
    draw(lines) {
      if (haveSameItems(lines, currentLines)) return;
      terminal.write(`${cursorToFrameStart()}${linesText(lines)}${CLEAR_BELOW}`);
      currentLines = lines;
    },
    print(text) {
      const end = text.endsWith("\n") ? "" : "\n";
      terminal.write(
        `${cursorToFrameStart()}${CLEAR_BELOW}${text}${end}${linesText(currentLines)}`,
      );
    },
    end() {
      currentLines = [];
    },
  };
}

function linesText(lines: readonly string[]): string {
  return lines.map((line) => `${line}${CLEAR_REST_OF_LINE}\n`).join("");
}

/** Counts screen rows. A line takes several if the window became narrower after it was drawn. */
function rowsOf(lines: readonly string[], columns: number): number {
  return lines.reduce((sum, line) => {
    const width = textWidth(stripVTControlCharacters(line));
    return sum + Math.max(1, Math.ceil(width / Math.max(1, columns)));
  }, 0);
}
