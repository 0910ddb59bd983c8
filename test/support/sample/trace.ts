import type { History } from "./observer/history.ts";
import type { Observation } from "./observer/observation.ts";

/** The version changes in etcd's order, one per line, for debugging a failure. */
export function traceHistory(history: History): readonly string[] {
  const changes = history.names().flatMap((name) => history.changesOf(name));
  const lines = changes
    .toSorted((a, b) => a.revision - b.revision)
    .map((observation) => ({ sight: observation, text: traceObservation(observation) }));
  const last = new Map<string, string>();
  return lines.flatMap(({ sight: observation, text }) => {
    if (last.get(observation.uid) === text) return [];
    last.set(observation.uid, text);
    return [`${observation.revision} ${text}`];
  });
}

function traceObservation(observation: Observation): string {
  if (observation.kind === "Pod") {
    return `  ${observation.name} ${observation.isGone ? "gone" : `runs 9.${observation.version} ${observation.phase}`}`;
  }
  const { kind, name, version, size, commit, reportedVersion: saidVersion, phase } = observation;
  const isSeen = observation.observedGeneration === observation.generation;
  const said = saidVersion === undefined ? "" : ` says 9.${saidVersion}`;
  const status = `${said} ${phase}${isSeen ? "" : " unseen"}`;
  return `${kind} ${name} wants 9.${version} x${size} ${commit.slice(0, 6)}${status}`;
}
