import type { Line } from "../terminal/line.ts";

/** The lines of a unified diff, in their colours. */
export function diffLines(diff: string): readonly Line[] {
  return diff
    .trimEnd()
    .split("\n")
    .map((text) => {
      if (/^(?:---|\+\+\+|@@) ?/.test(text)) return [{ text, tone: "faint" }];
      return [{ text, tone: text.startsWith("+") ? "good" : "bad" }];
    });
}
