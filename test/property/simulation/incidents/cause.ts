import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import type { Commit } from "../commit.ts";

const SCALE_AND_PAUSE: ReadonlySet<string> = new Set(["replicas", "count", "paused"]);

/** The ids of the workloads that get other pods, or none, between two commits. */
export function listNewPods(before: Commit | undefined, after: Commit | undefined): string[] {
  const [a, b] = [podsOf(before), podsOf(after)];
  return [...new Set([...a.keys(), ...b.keys()])].filter((id) => a.get(id) !== b.get(id));
}

function podsOf(commit: Commit | undefined): ReadonlyMap<string, string> {
  return new Map(
    commit?.manifests.map(({ id, body }) => [
      objectKey(id),
      JSON.stringify(body["spec"], (key, value) => (SCALE_AND_PAUSE.has(key) ? undefined : value)),
    ]),
  );
}
