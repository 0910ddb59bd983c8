import type { ObjectKey } from "../../../src/core/model/object/object-id.ts";
import { findDifferentKeys } from "../../../src/core/plan/incremental/entries.ts";
import { subjectOf } from "../../../src/core/plan/incremental/reads.ts";
import type { Snapshot } from "../../../src/core/plan/model/snapshot.ts";
import { keyFrom } from "./snapshot-builder.ts";

/**
 * The keys of the objects that differ between two snapshots, for the planner's `changed` argument.
 */
export function findChangedKeys(before: Snapshot, after: Snapshot): ReadonlySet<ObjectKey> {
  const mapsBefore = perObjectMaps(before);
  const keys = perObjectMaps(after).flatMap((part, index) =>
    findDifferentKeys(mapsBefore[index] ?? new Map<string, unknown>(), part),
  );
  // The keys of `earlierManifests` end in a commit id. Those of the newly active commit are
  // skipped, because no object's plan depends on them yet.
  const relevantKeys = keys.filter((key) => !key.endsWith(`\n${after.desired.revision}`));
  return new Set(relevantKeys.map((key) => keyFrom(subjectOf(key) ?? key)));
}

function perObjectMaps(snapshot: Snapshot): readonly ReadonlyMap<string, unknown>[] {
  const {
    observations,
    rollouts,
    members,
    deletedJobs,
    edits,
    freshlyRead,
    stackChecks,
    dependents,
  } = snapshot;
  const { history, dryRunCreates, versions, earlierManifests, sources } = snapshot;
  const observedParts = [
    observations,
    rollouts,
    members,
    deletedJobs,
    edits,
    sources?.watched,
    history,
  ];
  const queryResults = [
    freshlyRead,
    stackChecks,
    dependents,
    dryRunCreates,
    versions,
    earlierManifests,
    sources?.read,
  ];
  return [...observedParts, ...queryResults].map(
    (part) => new Map<string, unknown>(part?.entries()),
  );
}
