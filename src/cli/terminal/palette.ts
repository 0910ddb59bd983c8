/**
 * The meaning of a piece of text, which a palette maps to a colour. `wait` (yellow) marks warnings
 * and work in progress.
 */
export type Tone = "good" | "bad" | "wait" | "faint" | "strong";

/** The escape code that starts each tone. An empty string means no styling. */
export type Palette = Readonly<Record<Tone, string>>;

export const PLAIN: Palette = { good: "", bad: "", wait: "", faint: "", strong: "" };

const COLOURS: Palette = {
  good: "\u001B[32m",
  bad: "\u001B[31m",
  wait: "\u001B[33m",
  faint: "\u001B[2m",
  strong: "\u001B[1m",
};

interface TerminalEnvironment {
  readonly isTerminal: boolean;
  /** The variable `NO_COLOR`. Any non-empty value turns colour off. */
  readonly noColor: string | undefined;
  /** The variable `TERM`. */
  readonly term: string | undefined;
}

/** @see https://no-color.org/ */
export function choosePalette({ isTerminal, noColor, term }: TerminalEnvironment): Palette {
  return isTerminal && (noColor ?? "") === "" && term !== "dumb" ? COLOURS : PLAIN;
}

/** Display options. Ages are relative to `nowMs`, in epoch milliseconds. */
export interface View {
  readonly nowMs: number;
  readonly palette: Palette;
}
