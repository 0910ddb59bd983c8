import { dequal } from "dequal";
import { isScaledToZero } from "../../drift/drift.ts";
import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import { hasPath } from "../../drift/ownership/fields/field-set.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { CONTROLLER_ANNOTATIONS } from "../../manifests/parsing/normalization.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { Snapshot } from "../model/snapshot.ts";
import type { DriftDecision } from "./detection.ts";

/** Giving these up deploys nothing. */
const HARMLESS_PATHS = CONTROLLER_ANNOTATIONS.map((key) => metadataPath("annotations", key));

/**
 * Without a stored revision, the last applied state is rendered again from its commit, and after an upgrade of the
 * agent the result may differ from what was applied. An edit takes a field's ownership, so a value that differs while
 * we still own it shows that. The difference is then a pending change, not drift.
 *
 * @returns the object with an unknown last applied state, or `undefined` if it has no such value.
 */
export function findRenderDifference(
  item: ObjectState,
  { found }: DriftDecision,
  { upgrade, rules }: Snapshot,
): ObjectState | undefined {
  const { live, lastApplied } = item;
  if (upgrade === undefined || live === undefined || lastApplied.kind !== "known") return undefined;
  const owned = ownEntryOf(live, rules.manager)?.fields;
  const differs =
    owned !== undefined &&
    found.some(
      ({ category, drift, parsedPath }) =>
        category === "value" &&
        !isScaledToZero(drift) &&
        hasPath(owned, parsedPath) &&
        !HARMLESS_PATHS.some((each) => dequal(each, parsedPath)),
    );
  const { revision } = lastApplied.desired;
  return differs
    ? { ...item, isPending: true, lastApplied: { kind: "lost", revision } }
    : undefined;
}
