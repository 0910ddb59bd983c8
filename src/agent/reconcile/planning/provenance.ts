import { appliedDigestOf } from "../../../core/manifests/inputs/render-digest.ts";
import type { Warning } from "../../../core/manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { countText } from "../../../core/model/base/text.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { annotationOf } from "../../../core/model/object/live-object.ts";
import type { ObjectKey } from "../../../core/model/object/object-id.ts";
import type { EarlierManifest, Snapshot } from "../../../core/plan/model/snapshot.ts";
import { findLastWrite } from "../../../core/state/inventory/last-write.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { SlowRequests } from "../../runtime/slow-requests.ts";
import type { WorkQueue } from "../../runtime/work-queue.ts";
import type { SourceTracker } from "../../target/tracker.ts";

/** How long to wait before reading an unreachable commit again. No event says that Git is back. */
const RETRY_MS = 5_000;

/** The most objects that get a warning of their own. */
const NAMED_MAX = 20;

const KEPT =
  "kept: it has this stack's marks, but no record, revision or commit shows that the stack applied it; it may be a restored copy";

interface Deps {
  readonly source: Pick<SourceTracker, "earlierManifests">;
  readonly requests: Pick<SlowRequests, "run">;
  readonly queue: Pick<WorkQueue, "requestPass">;
  readonly history: Snapshot["history"];
}

/** Whether the commit that an object names has that object. */
interface Lookup {
  readonly commit: string;
  readonly result: "found" | "lost" | "unreachable";
  /** The stack's revision at the time. */
  readonly revision: string;
}

/** Live objects that have the stack's marks, and are not in Git. */
type Marked = ReadonlyMap<ObjectKey, JsonObject>;

/**
 * Tells orphans from copies. A restore copies labels and `managedFields`, so only the stack's own
 * records, a stored revision or a commit prove that it applied an object under that name.
 */
export class Provenance {
  retryAtMs = 0;
  isLookingUp = false;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #lookups = new Map<ObjectKey, Lookup>();
  #copies: ReadonlySet<ObjectKey> = new Set();
  #proven: ReadonlySet<ObjectKey> = new Set();
  #reviewed: ReadonlySet<ObjectKey> = new Set();

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  get warnings(): readonly Warning[] {
    return warnOfCopies([...this.#copies]);
  }

  /** The objects that do not count as members. @throws {ClusterError} */
  async findCopies(marked: Marked, revision: string): Promise<ReadonlySet<ObjectKey>> {
    for (const [key, { commit }] of this.#lookups) {
      const live = marked.get(key);
      if (live === undefined || commitOf(live) !== commit) this.#lookups.delete(key);
    }
    const due = [...marked].filter(([key, live]) => this.#needsLookup(key, live, revision));
    if (due.length > 0 && !this.isLookingUp) {
      await this.#deps.requests.run({ keys: [], send: async () => this.#lookUp(due, revision) });
    }
    const byOrigin = Map.groupBy([...marked], ([key, live]) => this.#assess(key, live));
    const copies = byOrigin.get("copy")?.map(([key]) => key) ?? [];
    for (const { where, what } of warnOfCopies(copies.filter((key) => !this.#copies.has(key)))) {
      this.#setup.ports.log.warn(`${where}: ${what}`, { stack: this.#setup.config.name });
    }
    this.#reviewed = new Set(marked.keys());
    this.#proven = new Set(byOrigin.get("ours")?.map(([key]) => key));
    this.#copies = new Set(copies);
    return this.#copies;
  }

  /** The orphans that a plan must hold. Requests a pass if one has appeared since `findCopies`. */
  deferUnproven(orphans: ReadonlySet<ObjectKey>): ReadonlySet<ObjectKey> {
    const unproven = [...orphans].filter((key) => !this.#proven.has(key));
    if (unproven.some((key) => !this.#reviewed.has(key))) this.#deps.queue.requestPass();
    return new Set(unproven);
  }

  #assess(key: ObjectKey, live: JsonObject): "ours" | "copy" | "unknown" {
    if (this.#isRecorded(key)) return "ours";
    switch (this.#lookups.get(key)?.result) {
      case "found":
        return "ours";
      case "lost":
        return "copy";
      case "unreachable":
        // An object that was created after its marks were written is a copy. Any other is held.
        return this.#isRestored(live) ? "copy" : "unknown";
      case undefined:
        return "unknown";
    }
  }

  #isRecorded(key: ObjectKey): boolean {
    return this.#proven.has(key) || this.#deps.history.get(key) !== undefined;
  }

  #isRestored(live: JsonObject): boolean {
    return findLastWrite(live, this.#setup.rules)?.isRestored === true;
  }

  #needsLookup(key: ObjectKey, live: JsonObject, revision: string): boolean {
    if (this.#isRecorded(key)) return false;
    const lookup = this.#lookups.get(key);
    if (lookup === undefined) return true;
    if (lookup.result === "unreachable") return this.#setup.ports.clock.now() >= this.retryAtMs;
    // The render may have failed only because a registry was down.
    return lookup.result === "lost" && lookup.revision !== revision && !this.#isRestored(live);
  }

  async #lookUp(objects: readonly [ObjectKey, JsonObject][], revision: string): Promise<void> {
    this.isLookingUp = true;
    try {
      for (const [commit, group] of Map.groupBy(objects, ([, live]) => commitOf(live))) {
        for (const [key, manifest] of await this.#readManifests(commit, group)) {
          const result = typeof manifest === "string" ? manifest : "found";
          this.#lookups.set(key, { commit, result, revision });
          if (result === "unreachable") this.retryAtMs = this.#setup.ports.clock.now() + RETRY_MS;
        }
      }
    } finally {
      this.isLookingUp = false;
    }
  }

  /** Any manifest with the object's key will do, but only a digest finds one from earlier inputs. */
  async #readManifests(
    commit: string,
    objects: readonly [ObjectKey, JsonObject][],
  ): Promise<ReadonlyMap<ObjectKey, EarlierManifest>> {
    const { earlierManifests } = this.#deps.source;
    const anyDigest = new Map(objects.map(([key]) => [key, undefined]));
    const found = await earlierManifests.read(commit, anyDigest);
    const digests = objects
      .map(([key, live]) => [key, appliedDigestOf(live)] as const)
      .filter(([key, digest]) => digest !== undefined && found.get(key) === "lost");
    return new Map([...found, ...(await earlierManifests.read(commit, new Map(digests)))]);
  }
}

function commitOf(live: JsonObject): string {
  return annotationOf(live, CONTROL_KEYS.revision) ?? "";
}

function warnOfCopies(keys: readonly ObjectKey[]): readonly Warning[] {
  const named = keys.toSorted().slice(0, NAMED_MAX);
  const others = {
    where: countText(keys.length - NAMED_MAX, "more object"),
    what: "kept likewise",
  };
  return [
    ...named.map((where) => ({ where, what: KEPT })),
    ...(keys.length > NAMED_MAX ? [others] : []),
  ];
}
