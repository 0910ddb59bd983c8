import type { Manifest } from "../manifests/manifest.ts";
import { hashOf } from "../model/base/text.ts";
import { type ObjectKey, objectKey } from "../model/object/object-id.ts";

/** A group of more than this many characters of JSON is split, unless it is one object. */
const GROUP_LENGTH_MAX = 256 * 1024;

/** About the length of a manifest's JSON without its body. */
const OVERHEAD_LENGTH = 250;

const FILE_BITS = 16;
const ADDRESS_BITS = FILE_BITS + 32;

/** A manifest with its place in the partition. */
export interface PlacedManifest {
  readonly manifest: Manifest;
  readonly key: ObjectKey;
  readonly length: number;
  readonly fileHash: number;
  readonly keyHash: number;
}

export function placeManifest(manifest: Manifest): PlacedManifest {
  const key = objectKey(manifest.id);
  return {
    manifest,
    key,
    length: JSON.stringify(manifest.body).length + OVERHEAD_LENGTH,
    fileHash: hashOf(manifest.location.file),
    keyHash: hashOf(key),
  };
}

/**
 * Splits manifests into groups with stable boundaries, so that a commit changes few groups. A large
 * group is halved by one bit of a hash: first of the file, so that its objects stay together, and
 * then of the object's key. Each group keeps the order of `manifests`.
 */
export function partition(
  manifests: readonly PlacedManifest[],
  bit = 0,
): readonly (readonly PlacedManifest[])[] {
  if (manifests.length === 0) return [];
  const length = manifests.reduce((sum, each) => sum + each.length, 0);
  if (length <= GROUP_LENGTH_MAX || manifests.length === 1 || bit === ADDRESS_BITS) {
    return [manifests];
  }
  const zeros: PlacedManifest[] = [];
  const ones: PlacedManifest[] = [];
  for (const each of manifests) {
    const shifted = bit < FILE_BITS ? each.fileHash >> bit : each.keyHash >> (bit - FILE_BITS);
    ((shifted & 1) === 0 ? zeros : ones).push(each);
  }
  return [...partition(zeros, bit + 1), ...partition(ones, bit + 1)];
}
