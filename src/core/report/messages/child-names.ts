const NAMES_MAX = 10;

/** The first names of stacks, and how many there are besides. */
export function listNames(names: readonly string[], total = names.length): string {
  const listed = names.slice(0, NAMES_MAX);
  return listed.join(", ") + (total > listed.length ? ` and ${total - listed.length} more` : "");
}
