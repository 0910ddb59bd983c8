import type { JsonObject } from "../../model/object/json.ts";
import { generationOf } from "../../model/object/live-object.ts";
import { findWriteTime } from "../write-times.ts";
import { type ContainerState, listContainers, reportedImageOf } from "./containers.ts";
import { controllerOf } from "./owned-pods.ts";

export interface OutdatedContainer extends ContainerState {
  readonly reportedImage: string;
}

/**
 * A container that still runs although its image was changed in place. The kubelet reports the new
 * generation before it stops that container, so the Pod stays Ready for up to its grace period.
 *
 * A node may report any tag of an image, so another name counts only if the spec has changed and
 * the container has run since before its last write. A controller reports such updates itself.
 *
 * @see https://github.com/helm/helm/issues/12861
 * @see https://github.com/kubernetes/kubernetes/issues/74081
 */
export function findOutdatedContainer(pod: JsonObject): OutdatedContainer | undefined {
  // Before Kubernetes 1.33, a Pod has no generation.
  const hasSpecChanged = (generationOf(pod) ?? 1) > 1;
  if (!hasSpecChanged || controllerOf(pod) !== undefined) return undefined;
  const writtenAtMs = findWriteTime(pod, "spec") ?? 0;
  return listContainers(pod)
    .map((each) => ({ ...each, reportedImage: reportedImageOf(pod, each.name) }))
    .find((each) => (each.runningSinceMs ?? Infinity) <= writtenAtMs && reportsOtherImage(each));
}

function reportsOtherImage({ image, reportedImage, imageId }: OutdatedContainer): boolean {
  const [, digest] = image.split("@");
  if (digest !== undefined) {
    return imageId !== "" && ![imageId, reportedImage].some((each) => each.endsWith(digest));
  }
  // The node knows no tag of an image if the tag has since moved to a newer build.
  const hasTag = reportedImage !== "" && !reportedImage.includes("sha256:");
  return hasTag && nameAndTagOf(reportedImage) !== nameAndTagOf(image);
}

/** The node adds the default registry and path, so those are left out. */
function nameAndTagOf(image: string): string {
  const name = image.slice(image.lastIndexOf("/") + 1);
  return name.includes(":") ? name : `${name}:latest`;
}
