import { type Manifest, withoutSideHooks } from "../../manifests/manifest.ts";
import type { Digest } from "../../model/base/digest.ts";
import type { Memos } from "../../model/base/memoize.ts";
import { canonicalText } from "../../model/object/json.ts";
import type { Snapshot } from "../model/snapshot.ts";

interface Digests {
  /** Covers all manifests except tests, hook Jobs and Pods, and the Namespace of `createNamespace`. */
  readonly nonTask: string;
  /** Also covers the hook Jobs and Pods. */
  readonly all: string;
  /** Also covers the tests. They are apart, so that turning them on reruns no other hook. */
  readonly withTests: string;
}

export function digestsOf({ desired, digest, memos }: Snapshot): Digests {
  return memos.call(digestManifests, desired.manifests, digest, memos);
}

function digestManifests(desired: readonly Manifest[], digest: Digest, memos: Memos): Digests {
  const manifests = withoutSideHooks(desired);
  const tests = desired.filter(({ hook }) => hook?.isTest);
  const nonTasks = manifests.filter(
    ({ hook, isImplicit }) => hook?.isTask !== true && isImplicit !== true,
  );
  const tasks = manifests.filter(({ hook }) => hook?.isTask === true);
  const nonTask = digest(nonTasks.map((each) => memos.call(digestManifest, each, digest)).join());
  const all = shortDigest({ digest }, nonTask + tasks.map(serializeManifest).join());
  return {
    nonTask,
    all,
    withTests: shortDigest({ digest }, all + tests.map(serializeManifest).join()),
  };
}

function digestManifest(manifest: Manifest, digest: Digest): string {
  return digest(serializeManifest(manifest));
}

export function serializeManifest(manifest: Manifest): string {
  return manifest.digest ?? canonicalText(manifest.body);
}

export function shortDigest({ digest }: Pick<Snapshot, "digest">, text: string): string {
  return digest(text).slice(0, 16);
}
