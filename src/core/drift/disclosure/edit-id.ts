// The id of a withheld edit starts with its stack's name, so that a command reads only that stack's Secret.

const SUFFIX = /-[\da-f]{8}$/;

/** @param digest In hex. It must not depend on the edit's values, because a reader could then test guesses. */
export function formatEditId(stack: string, digest: string): string {
  return `${stack}-${digest.slice(-8)}`;
}

/** `undefined` if the text is not the id of an edit. */
export function stackOfEditId(id: string): string | undefined {
  return SUFFIX.test(id) ? id.replace(SUFFIX, "") : undefined;
}
