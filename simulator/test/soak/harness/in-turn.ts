/** Runs an action for each item in sequence. */
export async function inTurn<T>(
  items: Iterable<T>,
  play: (item: T, index: number) => Promise<unknown>,
): Promise<void> {
  let index = 0;
  for (const item of items) {
    await play(item, index);
    index += 1;
  }
}
