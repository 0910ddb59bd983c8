import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { haveSameItems, memoize, memoizeLast } from "../../core/model/base/memoize.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { decodeObjects, encodeObjects, type ManifestGroup } from "../../core/revisions/codec.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import { partition, placeManifest } from "../../core/revisions/partition.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import { partObjectOf } from "./index-secret.ts";
import { mapLimited } from "./part-reader.ts";

/** A commit asks for few objects. Only more lookups than this pay for a map of all. */
const SEARCHES_MAX = 32;

interface IdentifiedGroup extends ManifestGroup {
  readonly id: string;
}

/** The objects of one stored revision. */
export class RevisionObjects {
  readonly groups: readonly IdentifiedGroup[];
  #searchCount = 0;
  #byKey: ReadonlyMap<ObjectKey, readonly [manifest: Manifest, appliedAt: string]> | undefined;

  constructor(groups: readonly IdentifiedGroup[]) {
    this.groups = groups;
  }

  /** Sorted by key. */
  listManifests(): readonly Manifest[] {
    return this.groups
      .flatMap(({ manifests }) => manifests.map((each) => ({ each, key: objectKey(each.id) })))
      .toSorted((a, b) => (a.key < b.key ? -1 : 1))
      .map(({ each }) => each);
  }

  get(key: ObjectKey): readonly [manifest: Manifest, appliedAt: string] | undefined {
    this.#searchCount += 1;
    if (this.#searchCount <= SEARCHES_MAX) return this.#search(key);
    this.#byKey ??= new Map(
      this.groups.flatMap(({ manifests, appliedAt }) =>
        manifests.map(
          (each, index) => [objectKey(each.id), [each, appliedAt[index] ?? ""]] as const,
        ),
      ),
    );
    return this.#byKey.get(key);
  }

  #search(key: ObjectKey): readonly [manifest: Manifest, appliedAt: string] | undefined {
    for (const { manifests, appliedAt } of this.groups) {
      const index = indexOfKey(manifests, key);
      const manifest = manifests[index];
      if (manifest !== undefined) return [manifest, appliedAt[index] ?? ""];
    }
    return undefined;
  }
}

/**
 * Encodes and decodes the objects of revisions, each group at most once while a checkout uses its
 * manifests. The garbage collector may drop the other groups.
 */
export class ObjectGroups {
  readonly #place = memoize(placeManifest);
  readonly #partition = memoizeLast((manifests: readonly Manifest[]) =>
    partition(manifests.map((each) => this.#place(each))),
  );
  readonly #groupsById = new Map<string, WeakRef<IdentifiedGroup>>();
  readonly #objectsByEntry = new WeakMap<RevisionEntry, WeakRef<RevisionObjects>>();
  /** Each group under its first manifest, for as long as a checkout has that. */
  readonly #groupsByManifest = new WeakMap<Manifest, IdentifiedGroup>();

  encode(
    manifests: readonly Manifest[],
    use: { appliedAt(key: ObjectKey): string },
    keys: ContentDigester,
  ): RevisionObjects {
    const groups = this.#partition(manifests).map((placed) => {
      const group = {
        manifests: placed.map(({ manifest }) => manifest),
        appliedAt: placed.map(({ key }) => use.appliedAt(key)),
      };
      const [first] = group.manifests;
      const known = first && this.#groupsByManifest.get(first);
      return known !== undefined &&
        haveSameItems(known.manifests, group.manifests) &&
        haveSameItems(known.appliedAt, group.appliedAt)
        ? known
        : this.#remember({ ...group, id: keys.digest(partObjectOf(encodeObjects(group))) });
    });
    return new RevisionObjects(groups);
  }

  async decode(
    entry: RevisionEntry,
    readPart: (id: string) => Promise<string>,
  ): Promise<RevisionObjects> {
    const objects =
      this.#objectsByEntry.get(entry)?.deref() ??
      new RevisionObjects(
        await mapLimited(
          entry.parts.objects,
          async (id) =>
            this.#groupsById.get(id)?.deref() ??
            this.#remember({ ...decodeObjects(await readPart(id)), id }),
        ),
      );
    this.#objectsByEntry.set(entry, new WeakRef(objects));
    return objects;
  }

  /** Forgets the groups that no entry has any more. */
  retain(entries: readonly RevisionEntry[]): void {
    const ids = new Set(entries.flatMap(({ parts }) => parts.objects));
    for (const id of this.#groupsById.keys()) if (!ids.has(id)) this.#groupsById.delete(id);
  }

  #remember(group: IdentifiedGroup): IdentifiedGroup {
    const [first] = group.manifests;
    if (first !== undefined) this.#groupsByManifest.set(first, group);
    this.#groupsById.set(group.id, new WeakRef(group));
    return group;
  }
}
