import type { History } from "./observer/history.ts";
import type { Observation } from "./observer/observation.ts";

/**
 * The version changes in etcd's order, one per line, for debugging a failure. `wants` is the spec's
 * version, `says` the status's, and `unseen` marks a generation that is not observed yet.
 */
export function traceHistory(history: History): readonly string[] {
  const changes = history.names().flatMap((name) => history.changesOf(name));
  const lines = changes
    .toSorted((a, b) => a.revision - b.revision)
    .map((observation) => ({ observation, text: traceObservation(observation) }));
  const lastLineByUid = new Map<string, string>();
  return lines.flatMap(({ observation, text }) => {
    if (lastLineByUid.get(observation.uid) === text) return [];
    lastLineByUid.set(observation.uid, text);
    return [`${observation.revision} ${text}`];
  });
}

function traceObservation(observation: Observation): string {
  if (observation.kind === "Pod") {
    return `  ${observation.name} ${observation.isGone ? "gone" : `runs 9.${observation.version} ${observation.phase}`}`;
  }
  const { kind, name, version, replicas, commit, reportedVersion, phase } = observation;
  const isGenerationObserved = observation.observedGeneration === observation.generation;
  const reportedText = reportedVersion === undefined ? "" : ` says 9.${reportedVersion}`;
  const status = `${reportedText} ${phase}${isGenerationObserved ? "" : " unseen"}`;
  return `${kind} ${name} wants 9.${version} x${replicas} ${commit.slice(0, 6)}${status}`;
}
