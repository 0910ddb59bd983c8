import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { type JsonObject, textAt } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import type { ResourceWatch, Selection, WatchHandler } from "../../../ports/cluster-port.ts";
import type { LogPort } from "../../../ports/log-port.ts";
import type { DiscoveredKind } from "../discovery/documents.ts";
import type { ApiClient } from "../http/client.ts";
import { Informer, notify } from "./informer.ts";
import { SharedWatch } from "./shared-watch.ts";
import { WATCH_TIMES } from "./watch-stream.ts";

interface PoolOptions {
  readonly client: ApiClient;
  readonly findKind: (selection: Selection) => Promise<DiscoveredKind | undefined>;
  readonly log: LogPort;
}

interface Entry {
  readonly informer: Informer;
  readonly handlers: Set<{ readonly onChange: WatchHandler }>;
  readonly stop: () => void;
}

/** The informers that one wider watch could feed. */
interface InformerGroup {
  size: number;
  isShareable: boolean;
  watch?: SharedWatch;
}

interface SharedSelection {
  readonly wideSelection: Selection;
  /**
   * Up to this many selections use separate watches. A wide watch also carries unneeded events, so
   * it is used only above this number.
   */
  readonly separateWatchesMax: number;
  readonly matches: (object: JsonObject) => boolean;
}

/**
 * The informers of one API client. Equal selections share an informer, and similar ones share a
 * watch.
 */
export class InformerPool {
  readonly #options: PoolOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #groups = new Map<string, InformerGroup>();

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  watch(selection: Selection, onChange: WatchHandler): ResourceWatch {
    const { informer, handlers, stop } =
      this.#entries.get(keyOf(selection)) ?? this.#start(selection);
    const handler = { onChange };
    handlers.add(handler);
    if (informer.state().kind !== "syncing") {
      queueMicrotask(() => {
        if (handlers.has(handler)) notify(onChange, undefined, this.#options.log);
      });
    }
    return {
      selection,
      state: () => informer.state(),
      relist: () => informer.relist(),
      stop() {
        if (handlers.delete(handler) && handlers.size === 0) stop();
      },
    };
  }

  /** Retries the kinds that were not served. */
  retryUnservedKinds(): void {
    for (const { informer } of this.#entries.values()) informer.retryIfUnserved();
  }

  stop(): void {
    for (const { stop } of this.#entries.values()) stop();
  }

  #start(selection: Selection): Entry {
    const { client, findKind, log } = this.#options;
    const { wideSelection, separateWatchesMax, matches } = widen(selection);
    const group = this.#groups.get(keyOf(wideSelection)) ?? {
      size: 0,
      // Secrets that no stack uses should not reach this process.
      isShareable: wideSelection.kind !== "Secret" || wideSelection.labelSelector !== "",
    };
    this.#groups.set(keyOf(wideSelection), group);
    group.size += 1;
    const handlers: Entry["handlers"] = new Set();
    const informer = new Informer({
      client,
      selection,
      log,
      findKind: async () => findKind(selection),
      findSharedWatch: async (kind) =>
        group.size > separateWatchesMax
          ? this.#openSharedWatch(group, kind, wideSelection)
          : undefined,
      matches,
      onChange(key) {
        for (const { onChange } of handlers) notify(onChange, key, log);
      },
    });
    const stop = (): void => {
      handlers.clear();
      informer.stop();
      this.#entries.delete(keyOf(selection));
      group.size -= 1;
      if (group.size > 0) return;
      group.watch?.stop();
      this.#groups.delete(keyOf(wideSelection));
    };
    const entry = { informer, handlers, stop };
    this.#entries.set(keyOf(selection), entry);
    return entry;
  }

  async #openSharedWatch(
    group: InformerGroup,
    kind: DiscoveredKind,
    selection: Selection,
  ): Promise<SharedWatch | undefined> {
    if (!group.isShareable) return undefined;
    if (group.watch === undefined || group.watch.isStopped) {
      group.watch = new SharedWatch({
        client: this.#options.client,
        kind,
        selection,
        times: WATCH_TIMES,
      });
    }
    const { watch } = group;
    group.isShareable = await watch.opened;
    return group.isShareable ? watch : undefined;
  }
}

/** Drops the one part in which the selections of different stacks differ: the ApplySet, the name or the namespace. */
function widen(selection: Selection): SharedSelection {
  const { labelSelector, name, namespace } = selection;
  const [, label, applySet] = /^([^=]+)=([\w.-]+)$/.exec(labelSelector) ?? [];
  if (label === CONTROL_KEYS.partOf) {
    return {
      wideSelection: { ...selection, labelSelector: label },
      separateWatchesMax: 4,
      matches: (object) => labelOf(object, label) === applySet,
    };
  }
  if (name !== "") {
    return {
      wideSelection: { ...selection, name: "" },
      separateWatchesMax: 8,
      matches: (object) => textAt(object, "metadata", "name") === name,
    };
  }
  return {
    wideSelection: { ...selection, namespace: "" },
    separateWatchesMax: 16,
    matches: (object) =>
      namespace === "" || (textAt(object, "metadata", "namespace") ?? namespace) === namespace,
  };
}

function keyOf({ apiVersion, kind, namespace, labelSelector, name }: Selection): string {
  return [apiVersion, kind, namespace, labelSelector, name].join("\n");
}
