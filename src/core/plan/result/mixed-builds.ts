import { formatLocation, type Warning } from "../../manifests/manifest.ts";
import { listText } from "../../model/base/text.ts";
import { findOwnedWorkloads } from "../../rollout/owned/workloads.ts";
import { findMixedImages } from "../../rollout/pods/builds.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Snapshot } from "../model/snapshot.ts";

/** The most pods, builds and images that are named for one object. */
const NAMED_MAX = 3;
/** `sha256:` and the 12 digits that container tools print. */
const DIGEST_LENGTH = 19;

/** Warns of pods that run different builds of one tag. It holds nothing, because Git is met. */
export function warnOfMixedBuilds(
  { key, manifest, mode }: ObjectState,
  { rollouts }: Snapshot,
): readonly Warning[] {
  const rollout = rollouts.get(key);
  if (rollout === undefined || mode.mode === "off") return [];
  const workloads = rollout.owned === undefined ? [rollout] : findOwnedWorkloads(rollout);
  return workloads
    .flatMap(findMixedImages)
    .slice(0, NAMED_MAX)
    .map(({ image, builds }) => {
      const texts = builds.map(
        ({ digest, pods }) => `${digest.slice(0, DIGEST_LENGTH)} (${listText(pods, NAMED_MAX)})`,
      );
      return {
        where: formatLocation(manifest.location),
        what: `the pods of ${key} run different builds of ${image}: ${listText(texts, NAMED_MAX)}; give each build its own tag, or pin a digest`,
      };
    });
}
