const cleanups = new Set<() => void>();

/** Registers `cleanup` to be run by `abortRenders`. Returns a function that unregisters it. */
export function onAbortRenders(cleanup: () => void): () => void {
  cleanups.add(cleanup);
  return () => {
    cleanups.delete(cleanup);
  };
}

/** Kills running programs and removes their folders. Synchronous, so that it can run in an exit handler. */
export function abortRenders(): void {
  for (const cleanup of [...cleanups].toReversed()) cleanup();
}
