import { CONTROL_KEYS } from "../base/control-keys.ts";
import { type Lint, type Manifest, placeText } from "../manifest/manifest.ts";
import { labelOf } from "../object/live-object.ts";
import { objectKey } from "../object/object-id.ts";
import { type RestartRules, restartChoice, templateOf } from "./rules.ts";
import type { SourceView } from "./source-view.ts";
import { searchSources } from "./sources.ts";

/**
 * Warns that restarts will be missed because of a failed list, an unreadable source or unavailable
 * digest keys.
 */
export function describeUnseenSources(sources: SourceView | undefined): readonly Lint[] {
  if (sources === undefined) return [];
  const { leftOut } = sources;
  const unseen = [...sources.lists].filter(([, reason]) => reason !== "");
  return [
    ...(sources.reason === "" ? [] : [lint("Secrets and ConfigMaps", sources.reason)]),
    ...unseen.map(([list, reason]) => {
      const [kind = "", namespace = ""] = list.split("/");
      return lint(`${kind}s in namespace ${namespace}`, reason);
    }),
    ...[...sources.read].flatMap(([key, { sighting }]) =>
      sighting.kind === "unreadable" ? [lint(key, sighting.reason)] : [],
    ),
    ...(leftOut === 0 ? [] : [{ where: "", what: explainUnnamed(leftOut) }]),
  ];
}

/** The warning for workloads that reference more sources than can be watched individually. */
export function explainUnnamed(leftOut: number): string {
  return `workloads with ${CONTROL_KEYS.restart}: "on" reference too many Secrets and ConfigMaps to watch individually: changes to ${leftOut} of them do not restart pods; label those ${CONTROL_KEYS.watchedBy}, or set secrets.watch: all`;
}

function lint(what: string, reason: string): Lint {
  const way = "grant the agent read access, or set secrets.watch: off";
  return { where: "", what: `changes to ${what} do not restart pods: ${reason}; ${way}` };
}

/**
 * Warns about Secrets and ConfigMaps in Git whose `watched-by` label names another agent, which may
 * be a typo.
 */
export function describeOtherAgents(
  manifests: readonly Manifest[],
  agent: string,
): readonly Lint[] {
  return manifests.flatMap(({ id, body, place }): readonly Lint[] => {
    const isSource = id.group === "" && (id.kind === "Secret" || id.kind === "ConfigMap");
    const asked = isSource ? labelOf(body, CONTROL_KEYS.watchedBy) : undefined;
    if (asked === undefined || asked === agent) return [];
    const what = `${objectKey(id)}: label ${CONTROL_KEYS.watchedBy} is "${asked}", but this agent is "${agent}", so it restarts no pods when the object changes`;
    return [{ where: placeText(place), what }];
  });
}

/** Warns about workloads that exceed the limit of watched sources. */
export function describeLeftOut(
  manifests: readonly Manifest[],
  restarts: RestartRules,
): readonly Lint[] {
  if (restarts.watch === "off") return [];
  return manifests.flatMap(({ id, body, place }): readonly Lint[] => {
    const template = templateOf(id, restarts);
    if (template === undefined || restartChoice(body) === "off") return [];
    const { leftOut } = searchSources(body, template, restarts);
    if (leftOut === 0) return [];
    const what = `${objectKey(id)} exceeds the limit of watched Secrets and ConfigMaps per workload: changes to the last ${leftOut} that it references do not restart pods`;
    return [{ where: placeText(place), what }];
  });
}
