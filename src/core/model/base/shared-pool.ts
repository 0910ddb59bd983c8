export interface PoolShare<Resource> {
  readonly resource: Resource;
  /** Closes the resource if this was its last user. Further calls do nothing. */
  readonly leave: () => Promise<void>;
}

/** Opens one resource for the first user of a key, and closes it after the last. */
export class SharedPool<Resource extends { close(): Promise<void> }> {
  readonly #entries = new Map<string, { resource: Resource; users: Set<object> }>();

  join(key: string, open: () => Resource): PoolShare<Resource> {
    const { resource, users } = this.#entries.get(key) ?? { resource: open(), users: new Set() };
    const share = {
      resource,
      leave: async (): Promise<void> => {
        if (!users.delete(share) || users.size > 0) return;
        this.#entries.delete(key);
        await resource.close();
      },
    };
    this.#entries.set(key, { resource, users: users.add(share) });
    return share;
  }
}
