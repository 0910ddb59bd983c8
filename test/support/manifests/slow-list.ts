/** A list in brackets, with three tokens for each item. The anchor keeps it from the fast parser. */
export function slowList(count: number): string {
  return `[&first ${"a,".repeat(count)}]`;
}
