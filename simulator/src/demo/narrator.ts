import { wrapText } from "../../../src/cli/terminal/fit.ts";
import { type Line, paintLines } from "../../../src/cli/terminal/line.ts";
import type { Palette } from "../../../src/cli/terminal/palette.ts";
import type { DemoEvent } from "./events.ts";

/** Prints the demo's text. */
export interface Narrator {
  /** Prints the heading of an act, which is one numbered part of the demo. */
  printTitle(text: string): void;
  /** Prints paragraphs, and pauses long enough to read them. */
  printParagraphs(paragraphs: readonly string[]): Promise<void>;
  /** Prints lines indented and without wrapping. */
  printLines(lines: readonly Line[]): void;
  /** Prints a shell command after a prompt. */
  printCommand(text: string): void;
  /** Prints quoted text, and wraps its long lines. */
  printQuote(text: string): void;
  /** Sets the elapsed time that `printEvents` shows back to zero. */
  resetClock(): void;
  /** Prints events, each with the time since `resetClock`. */
  printEvents(events: readonly DemoEvent[]): void;
}

interface NarratorOptions {
  readonly print: (text: string) => void;
  readonly palette: Palette;
  readonly columns: number;
  readonly now: () => number;
  readonly pause: (delayMs: number) => Promise<void>;
}

/** The pause for each word of narration. */
const WORD_MS = 130;
const LABEL_COLUMNS = 7;
const TIME_COLUMNS = 7;

export function openNarrator({ print, palette, columns, now, pause }: NarratorOptions): Narrator {
  let startedAtMs = now();

  function write(lines: readonly Line[]): void {
    print(paintLines(lines, palette));
  }

  function indentedLines(text: string, indent: string): readonly Line[] {
    return wrapText(text, columns - indent.length).map((line) => [`${indent}${line}`]);
  }

  function quotedLines(text: string): readonly Line[] {
    const quotePrefix = "    │ ";
    // Leave room for the two spaces that indent continuation lines.
    const [first = "", ...otherLines] = wrapText(text, columns - quotePrefix.length - 2);
    return [[quotePrefix, first], ...otherLines.map((line): Line => [quotePrefix, "  ", line])];
  }

  function eventLines({ label, text, tone }: DemoEvent): readonly Line[] {
    const time = `${((now() - startedAtMs) / 1000).toFixed(1)}s`.padStart(TIME_COLUMNS);
    const head: Line = [
      { text: `${time} `, tone: "faint" },
      { text: label.padEnd(LABEL_COLUMNS), tone },
      " ",
    ];
    const indent = " ".repeat(TIME_COLUMNS + LABEL_COLUMNS + 2);
    const [first = "", ...otherLines] = wrapText(text, columns - indent.length);
    return [[...head, first], ...otherLines.map((line): Line => [`${indent}${line}`])];
  }

  return {
    printTitle(text) {
      write([[], [{ text, tone: "strong" }], []]);
    },
    async printParagraphs(paragraphs) {
      write(paragraphs.flatMap((text) => [...indentedLines(text, "  "), []]));
      await pause(paragraphs.join(" ").split(" ").length * WORD_MS);
    },
    printLines(lines) {
      write([...lines.map((line): Line => ["      ", ...line]), []]);
    },
    printCommand(text) {
      write([["    ", { text: `$ ${text}`, tone: "strong" }]]);
    },
    printQuote(text) {
      const lines = text.trimEnd().split("\n");
      write([...lines.flatMap(quotedLines), []]);
    },
    resetClock() {
      startedAtMs = now();
    },
    printEvents(events) {
      write(events.flatMap(eventLines));
    },
  };
}
