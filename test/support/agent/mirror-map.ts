/** Makes `target` equal to `source` in place, and returns the keys that changed. */
export function mirrorMap<Key, Value>(
  target: Map<Key, Value>,
  source: ReadonlyMap<Key, Value>,
): Key[] {
  const changedKeys = [...target.keys()].filter((key) => !source.has(key));
  for (const key of changedKeys) target.delete(key);
  for (const [key, value] of source) {
    if (target.get(key) === value) continue;
    target.set(key, value);
    changedKeys.push(key);
  }
  return changedKeys;
}
