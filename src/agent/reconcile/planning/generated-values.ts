import { isDeepStrictEqual } from "node:util";
import { serializeOwnedValues } from "../../../core/drift/owned-values.ts";
import {
  isOwnEntry,
  readManagerEntries,
} from "../../../core/drift/ownership/fields/manager-entry.ts";
import {
  findLiveField,
  findLiveValue,
  keepLiveValues,
  setField,
} from "../../../core/manifests/inputs/generated/generated-fields.ts";
import type { WriterOf } from "../../../core/manifests/inputs/kept/copies.ts";
import {
  chooseGeneratedValues,
  type KeptObject,
  toGenerated,
} from "../../../core/manifests/inputs/kept/kept-values.ts";
import {
  findFixedTexts,
  type RenderedObject,
} from "../../../core/manifests/inputs/kept/rendered-strings.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import type { Cryptography } from "../../../core/model/base/cryptography.ts";
import { memoizeScan, once } from "../../../core/model/base/memoize.ts";
import { isJsonEqual, type JsonObject, type PathSegment } from "../../../core/model/object/json.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import { modeOf } from "../../../core/plan/model/mode.ts";
import { findSkip } from "../../../core/plan/model/skip.ts";
import {
  type DesiredState,
  type EarlierManifest,
  findLive,
  type Snapshot,
} from "../../../core/plan/model/snapshot.ts";

/**
 * Copies live values into the fields that a chart generates, such as random passwords. This is done
 * per plan, not per render, so that the copied values come from the same resourceVersion that a
 * write uses as its precondition.
 */
export class GeneratedValues {
  readonly #cryptography: Cryptography;
  /**
   * Each object's last live state that had all its generated fields, or else its latest one. With
   * it, a deleted Secret is recreated with the same password.
   */
  #lastCompleteLiveObjects = new Map<ObjectKey, JsonObject>();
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
      }
    | undefined;

  constructor(cryptography: Cryptography) {
    this.#cryptography = cryptography;
  }

  addEarlierManifest(key: string, manifest: EarlierManifest): void {
    if (typeof manifest !== "string" && hasGeneratedFields(manifest)) {
      this.#earlierManifests.set(key, manifest);
    }
  }

  /**
   * Returns the snapshot with live values in its generated fields. Objects whose values differ from
   * the previous call are added to `changedKeys`.
   */
  async withLiveValues(snapshot: Snapshot, changedKeys: Set<ObjectKey>): Promise<Snapshot> {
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
    const [earlier = [], current = []] = [
      [...this.#earlierManifests.values()],
      active.manifestsWithGeneratedFields,
    ].map((manifests) => manifests.map((each) => this.#toRenderedObject(each, snapshot)));
    this.#rememberCompleteLiveObjects([...earlier, ...current]);
    if (earlier.length + current.length === 0) return snapshot;
    const { objects, held } = await this.#keepValues(current, snapshot);
    const copies = new Map([
      ...earlier.map((each) => [each.manifest, toEarlierCopy(each)] as const),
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

  async #keepValues(
    objects: readonly RenderedObject[],
    snapshot: Snapshot,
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
      fixedTexts,
      earlierManifests: [...this.#earlierManifests.values()],
      writerOf: ({ object, path }) => findWriter(object, path, snapshot),
    });
  }

  #toRenderedObject(manifest: Manifest, snapshot: Snapshot): RenderedObject {
    const key = objectKey(manifest.id);
    const liveObjects = [findLive(key, snapshot), this.#lastCompleteLiveObjects.get(key)];
    const live = liveObjects.filter((each) => each !== undefined);
    return { manifest, live, access: findAccess(manifest, snapshot) };
  }

  #rememberCompleteLiveObjects(objects: readonly RenderedObject[]): void {
    this.#lastCompleteLiveObjects = new Map();
    for (const each of objects) {
      const object = toGenerated(each);
      const completeLiveObject = object.live.find((live, index) =>
        object.fields.every((field) => {
          const value = findLiveField({ ...object, live: [live] }, field);
          const withOlder = findLiveField({ ...object, live: object.live.slice(index) }, field);
          return value !== undefined && value === withOlder;
        }),
      );
      const liveObject = completeLiveObject ?? object.live[0];
      if (liveObject !== undefined) {
        this.#lastCompleteLiveObjects.set(objectKey(each.manifest.id), liveObject);
      }
    }
  }
}

function hasGeneratedFields({ rendering }: Manifest): boolean {
  return (rendering?.generated.length ?? 0) > 0;
}

/** Whether a change to the object's generated values would be applied. */
function findAccess(manifest: Manifest, snapshot: Snapshot): RenderedObject["access"] {
  const { hook } = manifest;
  const { rules, nowMs, observations } = snapshot;
  const observation = observations.get(objectKey(manifest.id));
  const { mode } = modeOf(manifest, rules);
  if (observation?.kind === "unreadable") return "unknown";
  if (observation?.kind !== "present") {
    const mayStayAbsent =
      mode === "off" || mode === "observe" || hook?.isTask === true || isInstallOnly(manifest);
    return mayStayAbsent ? "optional" : "writable";
  }
  const { skip } = findSkip(observation.object, rules, nowMs, manifest.body);
  if (mode !== "enforce" || skip !== undefined) return "frozen";
  return isInstallOnly(manifest) ? "install-only" : "writable";
}

function isInstallOnly({ hook }: Manifest): boolean {
  return hook?.isTask === false && !hook.operations.includes("upgrade");
}

function toEarlierCopy(object: RenderedObject): Manifest {
  return { ...object.manifest, body: keepLiveValues(toGenerated(object)).body };
}

/**
 * The manifest with the values to apply. Replacing a value that Lockstep wrote is a pending change.
 * A wrong value that another client wrote is drift, so the rules for drift and fights apply to it.
 */
function toDesiredCopy(
  object: RenderedObject,
  { body, outdated }: KeptObject,
  snapshot: Snapshot,
): Manifest {
  const { manifest } = object;
  const outdatedOwnFields = outdated.filter(
    ({ path }) => findWriter(object, path, snapshot) !== "other",
  );
  if (outdatedOwnFields.length === 0 || findLive(objectKey(manifest.id), snapshot) === undefined) {
    return { ...manifest, body };
  }
  // `asApplied` keeps the old values, so the planner sees their replacement as a pending change.
  const appliedBody = outdatedOwnFields.reduce(
    (result, { path, live }) => setField(result, path, live),
    body,
  );
  return { ...manifest, body, asApplied: { ...manifest, body: appliedBody } };
}

/**
 * Who wrote a generated field. The field managers are found by the field's value, which is random enough to
 * identify it.
 */
function findWriter(
  { manifest, live: [live = {}] }: RenderedObject,
  path: readonly PathSegment[],
  { rules }: Snapshot,
): ReturnType<WriterOf> {
  const value = JSON.stringify(findLiveValue(manifest.body, live, path) ?? null);
  const owners = readManagerEntries(live).entries.filter((entry) =>
    serializeOwnedValues(live, entry).includes(value),
  );
  if (!owners.some((entry) => isOwnEntry(entry, rules.manager))) return "other";
  return owners.length > 1 ? "both" : "lockstep";
}

function isSameCopy(before: Manifest | undefined, copy: Manifest): boolean {
  return (
    isJsonEqual(before?.body, copy.body) &&
    isJsonEqual(before?.asApplied?.body, copy.asApplied?.body)
  );
}
