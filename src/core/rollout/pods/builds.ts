import { type JsonObject, textAt } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { listContainers } from "./containers.ts";
import { findPodRevisions } from "./revisions.ts";

/** An image tag that stands for different builds in different pods, because it was pushed again. */
export interface MixedImage {
  readonly image: string;
  readonly builds: readonly { readonly digest: string; readonly pods: readonly string[] }[];
}

/** The tags of which a workload's current pods run more than one build. */
export function findMixedImages(rollout: RolloutStatus): readonly MixedImage[] {
  // Each run of a CronJob may be meant to pull the newest build.
  if (rollout.pods.length < 2 || workloadFamilyOf(rollout.object) === "CronJob") return [];
  const pods = findPodRevisions(rollout).updated.filter((pod) => !isTerminating(pod));
  return [...Map.groupBy(pods.flatMap(listBuilds), ({ scope }) => scope).values()].flatMap(
    (group): MixedImage | [] => {
      const builds = [...Map.groupBy(group, ({ digest }) => digest)].map(([digest, each]) => ({
        digest,
        pods: each.map(({ pod }) => pod),
      }));
      return builds.length < 2 ? [] : { image: group[0]?.image ?? "", builds };
    },
  );
}

interface Build {
  readonly pod: string;
  readonly image: string;
  readonly digest: string;
  /** Only digests of the same scope can be compared. */
  readonly scope: string;
}

/**
 * Of an `imageID`, only the digest counts, because a node may know one image under several names.
 * containerd reports the digest of the index, which all architectures share. CRI-O may report that
 * of one architecture, and so does any runtime for an image without a repository. Pods do not show
 * their architecture, so those digests are compared within a node.
 *
 * @see https://github.com/kubernetes/kubernetes/issues/108689
 * @see https://github.com/cri-o/cri-o/pull/6924
 */
function listBuilds(pod: JsonObject): readonly Build[] {
  return listContainers(pod).flatMap(({ name, image, role, imageId, runtime }): Build | [] => {
    const [, at, digest] = /(@?)(sha\d+:[\da-f]+)$/.exec(imageId) ?? [];
    if (digest === undefined || role === "init" || image.includes("@")) return [];
    const node = at === "" || runtime === "cri-o" ? textAt(pod, "spec", "nodeName") : "";
    if (node === undefined) return [];
    return { pod: idOf(pod).name, image, digest, scope: [name, image, at, node].join(" ") };
  });
}
