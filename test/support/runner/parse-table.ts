/** Parses a text table with one row per line and ` | ` between cells. Empty lines are skipped. */
export function parseTable(text: string): readonly (readonly string[])[] {
  return text
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map((line) => line.split(/(?:^|\s)\|(?:\s|$)/).map((cell) => cell.trim()));
}
