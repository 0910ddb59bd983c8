import { z } from "zod";
import {
  DIGEST_VERSION,
  hasGeneratedFields,
} from "../../../core/manifests/inputs/render-digest.ts";
import { type Manifest, withoutSideHooks } from "../../../core/manifests/manifest.ts";
import type { Lookup } from "../../../core/manifests/render/lookup.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import type { Digest } from "../../../core/model/base/digest.ts";
import { takeFitting } from "../../../core/model/base/encoding.ts";
import type { Release } from "../../../ports/renderer.ts";
import type { Lookups } from "./lookups.ts";

/**
 * The size limit for one revision's lookups in the inputs Secret. Responses that do not fit are read again.
 */
const STORED_LOOKUPS_BYTES_MAX = 400_000;

/** What is needed to render one revision of a Helm release again. */
export interface StoredRelease extends Omit<Release, "lookups"> {
  /** See `releaseIdOf`. */
  readonly id?: string | undefined;
  /** A digest of the charts and their values. */
  readonly key: string;
  /** A digest of the rendered objects. */
  readonly outputDigest?: string | undefined;
  readonly lookups?: readonly Lookup[] | undefined;
}

export const releaseSchema = z.object({
  revision: z.int().positive(),
  counter: z.int().optional(),
  id: z.string().optional(),
  key: z.string(),
  outputDigest: z.string().optional(),
  lookups: z
    .array(
      z.object({
        apiVersion: z.string(),
        kind: z.string(),
        namespace: z.string(),
        name: z.string(),
        objects: z.array(z.record(z.string(), z.json())),
        denial: z.string().optional(),
      }),
    )
    .optional(),
});

/** A revision of a stack's Helm release, as it is kept in memory. */
export interface ReleaseRevision extends Omit<StoredRelease, "lookups"> {
  readonly lookups: Lookups;
}

/** As in Helm, a release with another name or namespace is another release. */
export function releaseIdOf(namespace: string, { releaseName }: HelmSettings): string {
  return `${namespace}/${releaseName}`;
}

export function toStoredRelease({ lookups, ...release }: ReleaseRevision): StoredRelease {
  const smallestFirst = lookups.responses
    .map((response) => ({ response, size: JSON.stringify(response).length }))
    .toSorted((a, b) => a.size - b.size)
    .map(({ response }) => response);
  return { ...release, lookups: takeFitting(smallestFirst, STORED_LOOKUPS_BYTES_MAX) };
}

/**
 * Identifies the rendered objects of the release. `undefined` if any of them has no digest. Tests do not
 * count, because turning them on starts no Helm revision.
 */
export function digestOutput(desired: readonly Manifest[], digest: Digest): string | undefined {
  const manifests = withoutSideHooks(desired);
  const digests = manifests
    .filter(({ rendering }) => rendering?.isInRelease === true)
    .map((each) => each.digest);
  const version = manifests.some(hasGeneratedFields) ? DIGEST_VERSION : "";
  return digests.includes(undefined) ? undefined : version + digest(digests.join());
}
