import type { Manifest } from "../../core/manifests/manifest.ts";
import { indexOfKey } from "../../core/manifests/parsing/reassembly.ts";
import { findDifferingIndexes, haveSameItems, memoize } from "../../core/model/base/memoize.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { decodeObjects, encodeObjects, type ManifestGroup } from "../../core/revisions/codec.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import { type PlacedManifest, partition, placeManifest } from "../../core/revisions/partition.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import { type CommitsSnapshot, findChangedCommits } from "./applied-commits.ts";
import { partObjectOf } from "./index-secret.ts";
import { mapLimited } from "./part-reader.ts";

/** A commit asks for few objects. Only more lookups than this pay for a map of all. */
const SEARCHES_MAX = 32;

/** A commit changes few groups. The texts of all would take as much memory as the manifests. */
const KEPT_TEXTS_MAX = 4;

interface IdentifiedGroup extends ManifestGroup {
  readonly id: string;
}

interface Layout {
  readonly manifests: readonly Manifest[];
  /** In the order of `manifests`. */
  readonly placed: readonly PlacedManifest[];
  readonly groups: readonly (readonly PlacedManifest[])[];
}

interface GroupEncoding {
  readonly group: IdentifiedGroup;
  /** Whether an object may have got its commit from `CommitsSnapshot.fallback`. */
  readonly mayUseFallback: boolean;
}

interface LastEncoding {
  readonly layout: Layout;
  readonly commits: CommitsSnapshot | undefined;
  /** In the order of `layout.groups`. */
  readonly encodings: readonly GroupEncoding[];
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
  #last: LastEncoding | undefined;
  readonly #groupsById = new Map<string, WeakRef<IdentifiedGroup>>();
  readonly #objectsByEntry = new WeakMap<RevisionEntry, WeakRef<RevisionObjects>>();
  /** Each group under its first manifest, for as long as a checkout has that. */
  readonly #groupsByManifest = new WeakMap<Manifest, IdentifiedGroup>();

  /** @returns also the texts of the first few new groups, by id. */
  encode(
    manifests: readonly Manifest[],
    use: { appliedAt(key: ObjectKey): string; snapshotCommits?(): CommitsSnapshot },
    keys: ContentDigester,
  ): { readonly objects: RevisionObjects; readonly texts: ReadonlyMap<string, string> } {
    const last = this.#last;
    const layout = last?.layout.manifests === manifests ? last.layout : this.#layOut(manifests);
    const commits = use.snapshotCommits?.();
    const unchanged = last && commits ? findUnchanged(last, layout, commits) : [];
    const texts = new Map<string, string>();
    const encodings = layout.groups.map((placed, index) => {
      const reused = unchanged[index];
      if (reused !== undefined) return reused;
      const content = {
        manifests: placed.map(({ manifest }) => manifest),
        appliedAt: placed.map(({ key }) => use.appliedAt(key)),
      };
      const mayUseFallback = content.appliedAt.includes(commits?.fallback ?? "");
      const known = this.#findKnown(content);
      if (known !== undefined) return { group: known, mayUseFallback };
      const text = encodeObjects(content);
      const group = this.#remember({ ...content, id: keys.digest(partObjectOf(text)) });
      if (texts.size < KEPT_TEXTS_MAX) texts.set(group.id, text);
      return { group, mayUseFallback };
    });
    this.#last = { layout, commits, encodings };
    return { objects: new RevisionObjects(encodings.map(({ group }) => group)), texts };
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

  #layOut(manifests: readonly Manifest[]): Layout {
    const last = this.#last?.layout;
    const placed = last?.placed.slice(0, manifests.length) ?? [];
    for (const index of findDifferingIndexes(last?.manifests ?? [], manifests)) {
      const manifest = manifests[index];
      if (manifest !== undefined) placed[index] = this.#place(manifest);
    }
    return { manifests, placed, groups: partition(placed) };
  }

  #findKnown({ manifests, appliedAt }: ManifestGroup): IdentifiedGroup | undefined {
    const known = manifests[0] && this.#groupsByManifest.get(manifests[0]);
    const isSame =
      known !== undefined &&
      haveSameItems(known.manifests, manifests) &&
      haveSameItems(known.appliedAt, appliedAt);
    return isSame ? known : undefined;
  }

  #remember(group: IdentifiedGroup): IdentifiedGroup {
    const [first] = group.manifests;
    if (first !== undefined) this.#groupsByManifest.set(first, group);
    this.#groupsById.set(group.id, new WeakRef(group));
    return group;
  }
}

/** For each group of `layout`, its last encoding if neither its manifests nor their commits have changed. */
function findUnchanged(
  last: LastEncoding,
  layout: Layout,
  commits: CommitsSnapshot,
): readonly (GroupEncoding | undefined)[] {
  if (last.commits === undefined) return [];
  const keys = [...findChangedCommits(last.commits.slices, commits.slices).keys()];
  if (keys.length > SEARCHES_MAX) return [];
  const rewritten = keys.flatMap((key) => layout.placed[indexOfKey(layout.manifests, key)] ?? []);
  const hasNewFallback = last.commits.fallback !== commits.fallback;
  return layout.groups.map((placed, index) => {
    const encoding = last.encodings[index];
    const isStale =
      findDifferingIndexes(last.layout.groups[index] ?? [], placed).length > 0 ||
      rewritten.some((each) => placed.includes(each)) ||
      (hasNewFallback && encoding?.mayUseFallback === true);
    return isStale ? undefined : encoding;
  });
}
