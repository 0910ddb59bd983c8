import { formatLocation, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { listText } from "../../model/base/text.ts";
import { labelOf } from "../../model/object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { ReadFailure } from "../../model/object/observation.ts";
import { podTemplatePathOf, type RestartRules, restartAnnotationOf, WATCH_OFF } from "./rules.ts";
import type { ConfigSourceView } from "./source-view.ts";
import { findAllConfigSources, SOURCES_MAX } from "./sources.ts";

/**
 * Warns that restarts will be missed because of a failed list, an unreadable Secret or ConfigMap (a
 * source), unavailable digest keys, or the limit on individual watches.
 */
export function warnOfUnwatchedSources(sources: ConfigSourceView | undefined): readonly Warning[] {
  if (sources === undefined) return [];
  const { unwatchedCount } = sources;
  const failedLists = [...sources.lists].filter(([, reason]) => reason !== "");
  return [
    ...(sources.reason === "" ? [] : [failedReadWarning("Secrets and ConfigMaps", sources)]),
    ...failedLists.map(([list, reason]) => {
      const [kind = "", namespace = ""] = list.split("/");
      const isForbidden = sources.forbiddenLists?.has(list) === true;
      return failedReadWarning(`${kind}s in namespace ${namespace}`, { reason, isForbidden });
    }),
    ...[...sources.read].flatMap(([key, { observation }]) =>
      observation.kind === "unreadable" ? [failedReadWarning(key, observation)] : [],
    ),
    ...(unwatchedCount === 0 ? [] : [{ where: "", what: explainWatchLimit(unwatchedCount) }]),
  ];
}

/** A Secret or ConfigMap that was watched for a workload, and has lost its label or was deleted. */
export interface LostSource {
  readonly id: ObjectId;
  readonly consumer: ObjectKey;
  /** `optional`: it was deleted, but the pods can start without it. */
  readonly loss: "unlabelled" | "deleted" | "optional";
}

/** The maximum number of workloads that one warning names. */
const CONSUMERS_MAX = 10;

/** Warns once about each lost source, and names its consumers. */
export function warnOfLostSources(lost: readonly LostSource[], agent: string): readonly Warning[] {
  const reported = lost.filter(({ loss }) => loss !== "optional");
  return [...Map.groupBy(reported, ({ id }) => objectKey(id))].map(([key, group]) => {
    const consumers = listText(group.map(({ consumer }) => consumer).toSorted(), CONSUMERS_MAX);
    const label = CONTROL_KEYS.watchedBy;
    const what = group.some(({ loss }) => loss === "deleted")
      ? `${key} was deleted, so new pods of ${consumers} cannot start; create it again`
      : `${key} has lost its label ${label}, so further changes do not restart ${consumers}; label it ${label}=${agent} again, or ${label}=${WATCH_OFF} to end this warning`;
    return { where: "", what };
  });
}

/** The warning for workloads that reference more sources than can be watched individually. */
export function explainWatchLimit(unwatchedCount: number): string {
  return `the workloads reference too many Secrets and ConfigMaps to watch individually: changes to ${unwatchedCount} of them do not restart pods; label those ${CONTROL_KEYS.watchedBy}, or set secrets.watch: all`;
}

/**
 * The warning for a failed read. Only a denied permission gets advice, because other failures may
 * end with a retry.
 */
function failedReadWarning(subject: string, failure: ReadFailure): Warning {
  const advice =
    failure.isForbidden === true ? "; grant the agent read access, or set secrets.watch: off" : "";
  return {
    where: "",
    what: `changes to ${subject} do not restart pods: ${failure.reason}${advice}`,
  };
}

/**
 * Warns about Secrets and ConfigMaps in Git whose `watched-by` label names another agent, which may
 * be a typo.
 */
export function warnOfWatchLabelMismatch(
  manifests: readonly Manifest[],
  agent: string,
): readonly Warning[] {
  return manifests.flatMap(({ id, body, location }): readonly Warning[] => {
    const isSecretOrConfigMap =
      id.group === "" && (id.kind === "Secret" || id.kind === "ConfigMap");
    const labelValue = isSecretOrConfigMap ? labelOf(body, CONTROL_KEYS.watchedBy) : undefined;
    if (labelValue === undefined || labelValue === agent || labelValue === WATCH_OFF) return [];
    const what = `${objectKey(id)}: label ${CONTROL_KEYS.watchedBy} is "${labelValue}", but this agent is "${agent}", so it restarts no pods when the object changes`;
    return [{ where: formatLocation(location), what }];
  });
}

/** Warns about workloads that exceed the limit of watched sources. */
export function warnOfSourceLimit(
  manifests: readonly Manifest[],
  restarts: RestartRules,
): readonly Warning[] {
  if (restarts.watch === "off") return [];
  return manifests.flatMap(({ id, body, location }): readonly Warning[] => {
    const templatePath = podTemplatePathOf(id, restarts);
    if (templatePath === undefined || restartAnnotationOf(body) === "off") return [];
    const unwatchedCount = findAllConfigSources(body, templatePath, restarts).length - SOURCES_MAX;
    if (unwatchedCount <= 0) return [];
    const what = `${objectKey(id)} exceeds the limit of watched Secrets and ConfigMaps per workload: changes to the last ${unwatchedCount} that it references do not restart pods`;
    return [{ where: formatLocation(location), what }];
  });
}
