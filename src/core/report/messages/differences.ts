import { readablePath } from "../../model/object/pointer.ts";
import { driftIdentity } from "../../state/status/drift-entries.ts";
import type { DriftStatus, StackStatus } from "../../state/status/status-document.ts";
import { isOpenDrift } from "../../state/status/status-predicates.ts";
import type { Difference, StackDifferences } from "../documents/difference.ts";
import { explainCertainty, explainDriftWithValues } from "./drift.ts";
import { explainOutcome } from "./outcomes.ts";

const UNAPPLIED_ACTIONS: ReadonlySet<string> = new Set(["apply", "recreate", "hold"]);

/**
 * Explains each difference. Validation errors (`problems`) and API errors (`refusals`) are passed
 * through.
 *
 * @param preview The plan of a sync. Drift that it marks as reverted is still in the cluster.
 * @param earlier The drift that passes found before. What was reverted and not adopted since is listed.
 */
export function describeDifferences(
  preview: StackStatus,
  earlier: readonly DriftStatus[],
): StackDifferences {
  const { name, revision, tip, problems, refusals, suspended } = preview;
  const present = preview.drift.filter(({ ended }) => ended === undefined);
  const currentDifferences = present.map((drift) =>
    describeDifference(drift, { state: "present", outcome: explainOutcome(drift, preview) }),
  );
  const presentIdentities = new Set(present.map(driftIdentity));
  const pastDifferences = earlier
    .filter(({ action, ended }) => action === "reverted" || ended === "reverted")
    .filter((drift) => !drift.adopted && !presentIdentities.has(driftIdentity(drift)))
    .map((drift) => describeDifference(drift, { state: "past", outcome: "it was reverted" }));
  const unapplied =
    preview.objects.filter(
      ({ action, phase }) => UNAPPLIED_ACTIONS.has(action) || phase === "Pending",
    ).length +
    preview.orphans.filter(({ action, hook }) => action !== "keep" && hook !== true).length;
  return {
    name,
    revision,
    tip,
    open: currentDifferences.filter(({ open }) => open).length,
    ...(unapplied > 0 && { unapplied }),
    differences: [...currentDifferences, ...pastDifferences],
    problems,
    refusals,
    ...(suspended === undefined ? {} : { suspended }),
  };
}

/** The differences that the agent last saw, for a command that cannot read Git. */
export function describeStoredDifferences(status: StackStatus): StackDifferences {
  const { drift, notEnforcing, watch } = status;
  const present = drift.filter(({ action }) => action !== "reverted");
  return {
    ...describeDifferences({ ...status, drift: present }, drift),
    stored: { ...(watch && { watch }), ...(notEnforcing && { notEnforcing }) },
  };
}

function describeDifference(
  drift: DriftStatus,
  { state, outcome }: Pick<Difference, "state"> & Pick<Difference["words"], "outcome">,
): Difference {
  return {
    ...drift,
    state,
    open: state === "present" && isUnresolved(drift),
    words: {
      what: explainDriftWithValues(drift),
      where: readablePath(drift.path),
      certainty: explainCertainty(drift),
      outcome,
    },
  };
}

/**
 * Whether drift in a preview is unresolved. There, `reverted` only means that a sync would revert
 * it.
 */
function isUnresolved(drift: DriftStatus): boolean {
  return isOpenDrift(drift.action === "reverted" ? { ...drift, action: "open" } : drift);
}
