import type { ObjectKey } from "../../../src/core/model/object/object-id.ts";
import { findDifferentKeys } from "../../../src/core/plan/incremental/entries.ts";
import { subjectOf } from "../../../src/core/plan/incremental/reads.ts";
import type { Snapshot } from "../../../src/core/plan/model/snapshot.ts";
import { keyFrom } from "./snapshot-builder.ts";

/** The `changed` argument that the planner needs to get from one snapshot to another. */
export function findChangedKeys(before: Snapshot, after: Snapshot): ReadonlySet<ObjectKey> {
  const known = keyedParts(before);
  const keys = keyedParts(after).flatMap((part, index) =>
    findDifferentKeys(known[index] ?? new Map<string, unknown>(), part),
  );
  // Skips the manifests of the newly active commit, because no object has read them yet.
  const read = keys.filter((key) => !key.endsWith(`\n${after.desired.revision}`));
  return new Set(read.map((key) => keyFrom(subjectOf(key) ?? key)));
}

function keyedParts(snapshot: Snapshot): readonly ReadonlyMap<string, unknown>[] {
  const {
    observations,
    rollouts: readings,
    members,
    gone,
    edits,
    freshlyRead: freshlySeen,
    stackChecks,
    dependents,
  } = snapshot;
  const { history: memory, dryRuns, probes, versions, earlier, sources } = snapshot;
  const observed = [observations, readings, members, gone, edits, sources?.followed, memory];
  const answers = [
    freshlySeen,
    stackChecks,
    dependents,
    dryRuns,
    probes,
    versions,
    earlier,
    sources?.read,
  ];
  return [...observed, ...answers].map((part) => new Map<string, unknown>(part?.entries()));
}
