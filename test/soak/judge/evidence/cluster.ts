import type { Span, Write } from "./audit.ts";
import type { KubeObject } from "./objects.ts";

export type State = KubeObject | "absent" | "unknown";

/** A state of an object, the write that produced it, and the longest span in which it may have held. */
export interface Change extends Span {
  readonly write: Write;
  readonly state: State;
}

/**
 * The cluster's history, rebuilt from the audit log. Concurrent requests have no known order, so
 * each method answers either what was possible or what was certain in a time span. The checks
 * report only violations that are certain.
 */
export class Cluster {
  /** Every write of a replica, including the rejected ones. */
  readonly agentWrites: readonly Write[];
  readonly #namespaces = new Map<string, Map<string, readonly Change[]>>();
  readonly #objectsBefore = new Map<Write, KubeObject | undefined>();

  /** @param writes In the order of the log. */
  constructor(writes: readonly Write[]) {
    this.agentWrites = writes.filter(({ agent }) => agent !== undefined);
    const histories = new Map<string, Write[]>();
    for (const write of writes.filter(isInformative)) {
      const id = `${write.namespace}/${write.key}`;
      const history = histories.get(id) ?? [];
      histories.set(id, history);
      insert(history, write);
    }
    for (const history of histories.values()) {
      const [first] = history;
      if (first === undefined) continue;
      const objects = this.#namespaces.get(first.namespace) ?? new Map();
      this.#namespaces.set(first.namespace, objects.set(first.key, changesOf(history)));
      let last: KubeObject | undefined;
      for (const write of history) {
        this.#objectsBefore.set(write, last);
        if (write.outcome !== "unknown") last = write.object;
      }
    }
  }

  namespaces(): readonly string[] {
    return [...this.#namespaces.keys()];
  }

  /** The keys of all objects that the namespace ever had. */
  keys(namespace: string): readonly string[] {
    return [...(this.#namespaces.get(namespace)?.keys() ?? [])];
  }

  changes(namespace: string, key: string): readonly Change[] {
    return this.#namespaces.get(namespace)?.get(key) ?? [];
  }

  /** The changes whose state may have held at some time in the span. */
  changesDuring(namespace: string, key: string, span: Span): readonly Change[] {
    const changes = this.changes(namespace, key);
    return changes.slice(
      findFirst(changes, ({ endMs }) => endMs >= span.startMs),
      findFirst(changes, ({ startMs }) => startMs > span.endMs),
    );
  }

  /** The states that the object may have had at some time in the span. Never empty. */
  statesDuring(namespace: string, key: string, span: Span): readonly State[] {
    const states = this.changesDuring(namespace, key, span).map(({ state }) => state);
    const [first] = this.changes(namespace, key);
    const mayBeNew = first === undefined || first.write.endMs >= span.startMs;
    return mayBeNew ? ["absent", ...states] : states;
  }

  /** The objects that existed and passed the test during the whole span. */
  certainly(namespace: string, span: Span, test: (object: KubeObject) => boolean): KubeObject[] {
    return this.keys(namespace).flatMap((key) => {
      const states = this.statesDuring(namespace, key, span);
      const objects = states.filter(exists).filter(test);
      return objects.length === states.length ? objects.slice(-1) : [];
    });
  }

  /** The objects that may have existed and passed the test at some time in the span. */
  possibly(namespace: string, span: Span, test: (object: KubeObject) => boolean): KubeObject[] {
    return this.keys(namespace).flatMap((key) =>
      this.statesDuring(namespace, key, span).filter(exists).filter(test).slice(-1),
    );
  }

  /** The last known form of the object that a write replaced or deleted. */
  objectBefore(write: Write): KubeObject | undefined {
    return this.#objectsBefore.get(write);
  }
}

export function exists(state: State): state is KubeObject {
  return typeof state !== "string";
}

function isInformative({ key, object, outcome }: Write): boolean {
  if (key.startsWith("events/") || outcome === "rejected") return false;
  // A Lease renewal with an unknown outcome is ignored, because its replica may not rely on it.
  if (key.startsWith("leases/") && outcome === "unknown") return false;
  return outcome !== "stored" || object !== undefined;
}

/**
 * Inserts a write into an object's history, in the order of storage. The log is in the order of the
 * responses, so resource versions and uids decide between overlapping requests.
 */
function insert(history: Write[], write: Write): void {
  const last = history.at(-1);
  if (write.outcome === "not-found") {
    // A 404 shows that the object is gone, for example after a delete with an unknown outcome. If
    // it overlaps the last write, it may have come before the create, so it is ignored.
    if (last !== undefined && last.endMs < write.startMs) history.push(write);
    return;
  }
  const index = history.findLastIndex((other) => !isStoredAfter(other, write));
  history.splice(index + 1, 0, write);
}

function isStoredAfter(other: Write, write: Write): boolean {
  if (other.endMs < write.startMs) return false;
  if (other.object !== undefined && write.object !== undefined) {
    const [a, b] = [other.object, write.object].map(({ metadata }) => metadata.resourceVersion);
    return Number(a) > Number(b);
  }
  if (write.outcome === "removed") {
    return other.object !== undefined && write.uid !== undefined && other.uid !== write.uid;
  }
  return other.outcome === "removed" && other.uid === write.uid;
}

function changesOf(history: readonly Write[]): readonly Change[] {
  // A state cannot begin before an earlier one does, or outlast a later one.
  let startMs = Number.NEGATIVE_INFINITY;
  const changes = history.map((write) => {
    startMs = Math.max(startMs, write.startMs);
    const state: State = write.object ?? (write.outcome === "unknown" ? "unknown" : "absent");
    return { write, state, startMs, endMs: 0 };
  });
  let endMs = Number.POSITIVE_INFINITY;
  for (const change of changes.toReversed()) {
    change.endMs = endMs;
    endMs = Math.min(endMs, change.write.endMs);
  }
  return changes;
}

/** A binary search for the first index at which the test holds. */
function findFirst(changes: readonly Change[], test: (change: Change) => boolean): number {
  let [low, high] = [0, changes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const change = changes[middle];
    if (change !== undefined && test(change)) high = middle;
    else low = middle + 1;
  }
  return low;
}
