import type { PlannedDrift } from "../../plan/model/plan.ts";
import type { DriftStatus, StackStatus } from "../../state/status/status-document.ts";
import { type DriftMasks, describePlannedDrift } from "../entries/planned-drift.ts";

/** The objects that people made outside Git, as one pass saw them. */
export interface CreatedScan {
  readonly drifts: readonly PlannedDrift[];
  /**
   * Whether `drifts` is right about an object. `pending`: not yet, as just after a start. `unknowable`: not until a
   * right is granted, or the object is within the limit.
   */
  stateOf(key: string): "known" | "pending" | "unknowable";
}

interface Input extends DriftMasks {
  /** Absent if the pass did not search. */
  readonly created?: CreatedScan | undefined;
  readonly previous: StackStatus;
  /** RFC 3339. */
  readonly now: string;
}

/** The status entries of the objects made outside Git. An earlier one stays until a pass knows better. */
export function describeCreated(pass: Input): readonly DriftStatus[] {
  const { created, now, previous } = pass;
  const earlier = new Map(
    previous.drift.filter((each) => each.class === "created").map((each) => [each.id, each]),
  );
  const found = (created?.drifts ?? []).map((planned) => {
    const entry = describePlannedDrift(planned, pass);
    const seenAt = earlier.get(entry.id)?.seenAt ?? now;
    earlier.delete(entry.id);
    return { ...entry, seenAt };
  });
  const pending = earlier
    .values()
    .filter(({ id }) => (created?.stateOf(id) ?? "pending") === "pending");
  return [...found, ...pending];
}
