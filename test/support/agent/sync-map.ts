/** Makes `target` equal to `source` in place, and returns the keys that changed. */
export function syncMap<Key, Value>(
  target: Map<Key, Value>,
  source: ReadonlyMap<Key, Value>,
): Key[] {
  const changed = [...target.keys()].filter((key) => !source.has(key));
  for (const key of changed) target.delete(key);
  for (const [key, value] of source) {
    if (target.get(key) === value) continue;
    target.set(key, value);
    changed.push(key);
  }
  return changed;
}
