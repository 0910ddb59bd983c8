import { formatLocation, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { labelOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { type RestartRules, restartChoice, templateOf } from "./rules.ts";
import type { ConfigSourceView } from "./source-view.ts";
import { searchConfigSources } from "./sources.ts";

/**
 * Warns that restarts will be missed because of a failed list, an unreadable source or unavailable
 * digest keys.
 */
export function warnOfUnwatchedSources(sources: ConfigSourceView | undefined): readonly Warning[] {
  if (sources === undefined) return [];
  const { leftOut } = sources;
  const failedLists = [...sources.lists].filter(([, reason]) => reason !== "");
  return [
    ...(sources.reason === "" ? [] : [warning("Secrets and ConfigMaps", sources.reason)]),
    ...failedLists.map(([list, reason]) => {
      const [kind = "", namespace = ""] = list.split("/");
      return warning(`${kind}s in namespace ${namespace}`, reason);
    }),
    ...[...sources.read].flatMap(([key, { observation }]) =>
      observation.kind === "unreadable" ? [warning(key, observation.reason)] : [],
    ),
    ...(leftOut === 0 ? [] : [{ where: "", what: explainWatchLimit(leftOut) }]),
  ];
}

/** The warning for workloads that reference more sources than can be watched individually. */
export function explainWatchLimit(leftOut: number): string {
  return `workloads with ${CONTROL_KEYS.restart}: "on" reference too many Secrets and ConfigMaps to watch individually: changes to ${leftOut} of them do not restart pods; label those ${CONTROL_KEYS.watchedBy}, or set secrets.watch: all`;
}

function warning(what: string, reason: string): Warning {
  const advice = "grant the agent read access, or set secrets.watch: off";
  return { where: "", what: `changes to ${what} do not restart pods: ${reason}; ${advice}` };
}

/**
 * Warns about Secrets and ConfigMaps in Git whose `watched-by` label names another agent, which may
 * be a typo.
 */
export function warnOfOtherAgents(
  manifests: readonly Manifest[],
  agent: string,
): readonly Warning[] {
  return manifests.flatMap(({ id, body, location: place }): readonly Warning[] => {
    const isSource = id.group === "" && (id.kind === "Secret" || id.kind === "ConfigMap");
    const labelled = isSource ? labelOf(body, CONTROL_KEYS.watchedBy) : undefined;
    if (labelled === undefined || labelled === agent) return [];
    const what = `${objectKey(id)}: label ${CONTROL_KEYS.watchedBy} is "${labelled}", but this agent is "${agent}", so it restarts no pods when the object changes`;
    return [{ where: formatLocation(place), what }];
  });
}

/** Warns about workloads that exceed the limit of watched sources. */
export function warnOfSourceLimit(
  manifests: readonly Manifest[],
  restarts: RestartRules,
): readonly Warning[] {
  if (restarts.watch === "off") return [];
  return manifests.flatMap(({ id, body, location: place }): readonly Warning[] => {
    const template = templateOf(id, restarts);
    if (template === undefined || restartChoice(body) === "off") return [];
    const { leftOut } = searchConfigSources(body, template, restarts);
    if (leftOut === 0) return [];
    const what = `${objectKey(id)} exceeds the limit of watched Secrets and ConfigMaps per workload: changes to the last ${leftOut} that it references do not restart pods`;
    return [{ where: formatLocation(place), what }];
  });
}
