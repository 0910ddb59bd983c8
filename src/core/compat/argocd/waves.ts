import { PROFILES } from "../../catalogue/profiles/profiles.ts";
import { hasSkipHealthOption } from "../../catalogue/protections/health-mark.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { findRoot } from "../../config/roots.ts";
import { type ArgoCluster, findOtherCluster } from "../../config/surroundings/cluster.ts";
import { isExcluded } from "../exclusion.ts";
import type { MappingContext, ToolObject } from "../tool.ts";
import { readsSameFolder } from "./own-application.ts";
import { splitIntoStacks } from "./sources.ts";
import { argoAnnotationOf, syncsAutomatically } from "./sync-policy.ts";

/** The stacks of the nearest earlier sync wave, among the Applications with the same parent. */
export function findPreviousWaveStacks(
  application: ToolObject,
  { argo, parent, siblings, memos }: MappingContext,
): readonly string[] {
  // Argo CD ignores the waves of generated Applications: an ApplicationSet creates them without a sync.
  if (parent.parent?.tool?.id.kind === "ApplicationSet") return [];
  const ownWave = waveOf(application);
  return (
    memos.call(wavesOf, siblings, parent, argo.cluster).findLast(({ wave }) => wave < ownWave)
      ?.names ?? []
  );
}

/**
 * The siblings' stacks by sync wave, in ascending order. Applications that do not sync automatically
 * are left out, because they would hold the later waves forever.
 */
function wavesOf(
  siblings: readonly ToolObject[],
  parent: StackConfig,
  cluster: ArgoCluster,
): readonly { readonly wave: number; readonly names: readonly string[] }[] {
  const applications = siblings.filter(
    (each) =>
      each.id.kind === "Application" &&
      syncsAutomatically(each.body) &&
      !hasSkipHealthOption(each.body, PROFILES.Application) &&
      findOtherCluster(each.body, cluster) === undefined &&
      !isExcluded(each.id, parent) &&
      // No sync orders the roots, and a stack below one cannot wait for it.
      findRoot(each.id, parent) === undefined &&
      !declaresParent(each, parent),
  );
  return Array.from(Map.groupBy(applications, waveOf), ([wave, members]) => ({
    wave,
    names: members.flatMap((each) => splitIntoStacks(each).map(({ name }) => name)).toSorted(),
  })).toSorted((a, b) => a.wave - b.wave);
}

function waveOf({ body }: ToolObject): number {
  const text = argoAnnotationOf(body, "sync-wave");
  return /^[+-]?\d+$/.test(text) ? Number(text) : 0;
}

/** Whether the Application has the parent's name or folder, like a self-managing app of apps. */
function declaresParent(application: ToolObject, parent: StackConfig): boolean {
  return splitIntoStacks(application).some(
    ({ name, source }) => name === parent.name || readsSameFolder(parent, source),
  );
}
