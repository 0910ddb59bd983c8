/** Runs an action for each item in sequence. */
export async function forEachInOrder<T>(
  items: Iterable<T>,
  action: (item: T, index: number) => Promise<unknown>,
): Promise<void> {
  let index = 0;
  for (const item of items) {
    await action(item, index);
    index += 1;
  }
}
