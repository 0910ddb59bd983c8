// The status format has no field for these facts, so a fixed phrase in a text field records each one. Stored statuses contain
// the phrases, which makes them part of the format: do not reword them. All other message text is free to change, because no
// code reads it. Record a new fact in a field.

/** In the `have` of an `Unreadable` blocker: the stack's own limits forbid the read. */
export const POLICY_DENIAL = "denied by the configuration";

/** Starts the `reason` of an orphan that has a deletion timestamp. */
export const BEING_DELETED = "it is being deleted";

/** In the `reason` of an orphan: the rest of the line is the command that confirms its prune. */
export const CONFIRM_COMMAND = ", or run: ";

/** In the `have` of a `VersionUnknown` blocker, after `status` or the name of a pod. */
export const REPORTS_NO_VERSION = "reports no version";

/** The `want` of a blocker that accepts any known version. */
export const ANY_VERSION = "a version";

/** Starts the `expected` of a validation error that suggests a spelling. */
export const DID_YOU_MEAN = "did you mean";
