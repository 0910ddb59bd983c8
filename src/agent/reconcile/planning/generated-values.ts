import { isDeepStrictEqual } from "node:util";
import { setField } from "../../../core/manifests/inputs/generated/generated-fields.ts";
import {
  chooseGeneratedValues,
  type KeptObject,
  type KeptValues,
  withLiveValues,
} from "../../../core/manifests/inputs/kept/kept-values.ts";
import {
  findFixedTexts,
  type RenderedObject,
} from "../../../core/manifests/inputs/kept/rendered-strings.ts";
import { hasGeneratedFields } from "../../../core/manifests/inputs/render-digest.ts";
import type { Manifest, Warning } from "../../../core/manifests/manifest.ts";
import type { Cryptography } from "../../../core/model/base/cryptography.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { memoizeScan, once } from "../../../core/model/base/memoize.ts";
import { isJsonEqual } from "../../../core/model/object/json.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../../core/model/object/object-id.ts";
import { type EarlierUse, findEarlierUse } from "../../../core/plan/desired/earlier-use.ts";
import { findWriter, toRenderedObject } from "../../../core/plan/desired/rendered-object.ts";
import type { Query } from "../../../core/plan/model/plan.ts";
import { type EarlierManifest, type Snapshot } from "../../../core/plan/model/snapshot.ts";
import { type DesiredState } from "../../../core/revisions/desired-state.ts";
import type { KeptValueStore } from "../../revisions/kept-values.ts";

/** The delay before an unreadable workload or claim is read again. */
const RETRY_MS = 5_000;

/**
 * Copies live values into the fields that a chart generates, such as random passwords. This is done
 * per plan, not per render, so that the copied values come from the same resourceVersion that a
 * write uses as its precondition.
 */
export class GeneratedValues {
  /** What must be read before the last choice of values counts. */
  queries: readonly Query[] = [];
  /** The objects whose creation or deletion may end a hold. They need not have the stack's label. */
  awaitedRefs: readonly ObjectRef[] = [];
  retryAtMs = 0;
  readonly #cryptography: Cryptography;
  readonly #store: KeptValueStore;
  readonly #matchesRecord: (commit: string) => Promise<boolean | undefined>;
  /** The outcome of the last call of `withLiveValues`. */
  #chosen: KeptValues | undefined;
  readonly #earlierUses = new Map<Manifest, EarlierUse>();
  /** Each manifest's copy with live values. It is reused because the planner caches by identity. */
  readonly #copiesWithLiveValues = new WeakMap<Manifest, Manifest>();
  readonly #findWithGeneratedFields = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(hasGeneratedFields),
  );

  /** Earlier manifests that have generated fields, keyed by `manifestAtKey`. */
  readonly #earlierManifests = new Map<string, Manifest>();
  #active:
    | {
        readonly desired: DesiredState;
        readonly manifestsWithGeneratedFields: readonly Manifest[];
        desiredWithLiveValues: DesiredState;
        record?: { readonly matches: boolean | undefined };
      }
    | undefined;

  constructor(
    cryptography: Cryptography,
    store: KeptValueStore,
    matchesRecord: (commit: string) => Promise<boolean | undefined>,
  ) {
    this.#matchesRecord = matchesRecord;
    this.#cryptography = cryptography;
    this.#store = store;
  }

  /** When the next certificate is due or expires. */
  get renewAtMs(): number {
    const { renewAtMs = Infinity } = this.#chosen ?? {};
    return Number.isFinite(renewAtMs) ? renewAtMs : 0;
  }

  /**
   * Updates the second copy of the values. Call it only for a complete plan, which knows the applied manifests.
   * @param willWrite Until the stack writes, a restore may still show that a new value is wrong, so none is kept.
   * @returns warnings about stale fields.
   */
  commit(willWrite = true): readonly Warning[] {
    const { objects = [], warnings = [] } = this.#chosen ?? {};
    this.#store.update(
      [...objects]
        .filter(([{ manifest }]) => {
          const use = this.#earlierUses.get(manifest);
          return use === undefined || use.kind === "added" || (use.kind === "none" && willWrite);
        })
        .map(([{ manifest }, { kept }]) => [objectKey(manifest.id), kept]),
    );
    return warnings;
  }

  addEarlierManifest(key: string, manifest: EarlierManifest): void {
    if (typeof manifest !== "string" && hasGeneratedFields(manifest)) {
      this.#earlierManifests.set(key, manifest);
    }
  }

  /**
   * Returns the snapshot with live values in its generated fields. Objects whose values differ from
   * the previous call are added to `changedKeys`.
   * @param renewsSinceMs See `findRenewalTime`.
   */
  async withLiveValues(
    snapshot: Snapshot,
    changedKeys: Set<ObjectKey>,
    renewsSinceMs = 0,
  ): Promise<Snapshot> {
    const { desired } = snapshot;
    if (this.#active?.desired !== desired) {
      this.#active = {
        desired,
        manifestsWithGeneratedFields: this.#findWithGeneratedFields(desired.manifests),
        desiredWithLiveValues: desired,
      };
    }
    const active = this.#active;
    for (const [key, each] of this.#earlierManifests) {
      if (snapshot.earlierManifests.get(key) !== each) this.#earlierManifests.delete(key);
    }
    const earlier = [...this.#earlierManifests.values()];
    this.#earlierUses.clear();
    const current = active.manifestsWithGeneratedFields.map((each) =>
      this.#checkEarlierUse(this.#toRenderedObject(each, snapshot), snapshot),
    );
    const isEmpty = earlier.length + current.length === 0;
    this.#chosen = isEmpty ? undefined : await this.#keepValues(current, snapshot, renewsSinceMs);
    this.#updateReads(current, snapshot);
    if (this.#chosen === undefined) return snapshot;
    const { objects, held } = this.#chosen;
    const copies = new Map([
      ...earlier.map((each) => [each, this.#toEarlierCopy(each, snapshot)] as const),
      ...[...objects].map(
        ([object, kept]) => [object.manifest, toDesiredCopy(object, kept, snapshot)] as const,
      ),
    ]);
    let hasCurrentCopies = active.desiredWithLiveValues !== desired;
    for (const [manifest, copy] of copies) {
      if (isSameCopy(this.#copiesWithLiveValues.get(manifest), copy)) continue;
      this.#copiesWithLiveValues.set(manifest, copy);
      changedKeys.add(objectKey(manifest.id));
      hasCurrentCopies = false;
    }
    // `held` objects have a generated field whose correct value is unknown. Adding them to `graph.refused`
    // keeps them from being written.
    const refused = new Map([...desired.graph.refused, ...held]);
    if (
      !hasCurrentCopies ||
      !isDeepStrictEqual(refused, active.desiredWithLiveValues.graph.refused)
    ) {
      active.desiredWithLiveValues = {
        ...desired,
        graph: held.size === 0 ? desired.graph : { ...desired.graph, refused },
        manifests: desired.manifests.map((each) => this.#copiesWithLiveValues.get(each) ?? each),
      };
    }
    const copiesByManifest = this.#copiesWithLiveValues;
    function get(key: string): EarlierManifest | undefined {
      const each = snapshot.earlierManifests.get(key);
      return typeof each === "object" ? (copiesByManifest.get(each) ?? each) : each;
    }
    return {
      ...snapshot,
      desired: active.desiredWithLiveValues,
      earlierManifests: { get, keys: () => snapshot.earlierManifests.keys() },
    };
  }

  #checkEarlierUse(object: RenderedObject, snapshot: Snapshot): RenderedObject {
    const use = findEarlierUse(object, snapshot);
    if (use === undefined) return object;
    this.#earlierUses.set(object.manifest, use);
    if (!("ref" in use)) return object;
    const earlierUser = { key: objectKey(use.ref.id), kind: use.kind };
    return { ...object, earlierUser };
  }

  #updateReads(objects: readonly RenderedObject[], { freshlyRead, nowMs }: Snapshot): void {
    const uses = [...this.#earlierUses.values()];
    const missing = objects
      .filter(({ live, manifest }) => !live && this.#chosen?.held.has(objectKey(manifest.id)))
      .map(({ manifest: { id, apiVersion } }) => ({ id, apiVersion }));
    this.queries = [
      ...uses.flatMap((use) => (use.kind === "unread" ? use.queries : [])),
      // The cache cannot tell an absent object from one without the stack's label.
      ...missing
        .filter(({ id }) => !freshlyRead.has(objectKey(id)))
        .map((ref): Query => ({ type: "object", ref })),
    ];
    this.awaitedRefs = [
      ...missing,
      ...uses.flatMap((use) =>
        use.kind === "found" || use.kind === "foreign-data" ? use.ref : [],
      ),
    ];
    this.retryAtMs = uses.some(({ kind }) => kind === "unreadable") ? nowMs + RETRY_MS : 0;
  }

  async #keepValues(
    objects: readonly RenderedObject[],
    snapshot: Snapshot,
    renewsSinceMs: number,
  ): ReturnType<typeof chooseGeneratedValues> {
    const { desired, digest, memos, nowMs } = snapshot;
    const byManifest = new Map(objects.map((each) => [each.manifest, each]));
    const fixedTexts = once(() =>
      desired.manifests
        .filter(({ rendering }) => rendering?.isBuilt === true)
        .map((manifest) => ({
          ...memos.call(findFixedTexts, manifest),
          object: byManifest.get(manifest) ?? this.#toRenderedObject(manifest, snapshot),
        })),
    );
    return chooseGeneratedValues(objects, {
      cryptography: this.#cryptography,
      digest,
      nowMs,
      renewsSinceMs,
      fixedTexts,
      matchesRecord: async () => this.#compareRecord(desired.revision),
      writerOf: ({ object, path }) => findWriter(object, path, snapshot),
    });
  }

  /** The result is cached for the revision. If the chart cannot be read, it returns `false` without caching it. */
  async #compareRecord(commit: string): Promise<boolean | undefined> {
    const active = this.#active;
    try {
      if (active) active.record ??= { matches: await this.#matchesRecord(commit) };
      return active?.record?.matches;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      return false;
    }
  }

  #toRenderedObject(manifest: Manifest, snapshot: Snapshot): RenderedObject {
    return toRenderedObject(manifest, this.#store.of(objectKey(manifest.id)), snapshot);
  }

  #toEarlierCopy(manifest: Manifest, snapshot: Snapshot): Manifest {
    const kept = this.#store.of(objectKey(manifest.id));
    const object = { ...toRenderedObject(manifest, kept, snapshot), applied: manifest, kept };
    return { ...manifest, body: withLiveValues(object) };
  }
}

/**
 * The manifest with the values to apply. Replacing a value that Lockstep wrote is a pending change.
 * A wrong value that another client wrote is drift, so the rules for drift and fights apply to it.
 */
function toDesiredCopy(
  object: RenderedObject,
  { body, isRenewal, outdated }: KeptObject,
  snapshot: Snapshot,
): Manifest {
  const { manifest } = object;
  const outdatedOwnFields = outdated.filter(
    ({ path }) => findWriter(object, path, snapshot) !== "other",
  );
  if (outdatedOwnFields.length === 0) return { ...manifest, body };
  // `asApplied` keeps the old values, so the planner sees their replacement as a pending change.
  const appliedBody = outdatedOwnFields.reduce(
    (result, { path, live }) => setField(result, path, live),
    body,
  );
  return { ...manifest, body, isRenewal, asApplied: { ...manifest, body: appliedBody } };
}

function isSameCopy(before: Manifest | undefined, copy: Manifest): boolean {
  return (
    before?.digest === copy.digest &&
    before?.isRenewal === copy.isRenewal &&
    isJsonEqual(before?.body, copy.body) &&
    isJsonEqual(before?.asApplied?.body, copy.asApplied?.body)
  );
}
