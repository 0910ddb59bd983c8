import { isScaledToZero, REPLICAS_PATH } from "../../drift/drift.ts";
import { listText } from "../../model/base/text.ts";
import type { RedactedValue } from "../../model/masking/redaction.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { isRevertDelayed, isSetByAgent } from "../../state/status/drift-entries.ts";
import type { DriftStatus, ObjectStatus } from "../../state/status/status-document.ts";

/** Display text for each drift action. An action that is not listed is shown as it is. */
const ACTION_TEXTS: ReadonlyMap<string, string> = new Map([
  ["reverted", "reverted"],
  ["observed", "left unchanged"],
  ["ignored", "ignored by a rule"],
  ["skipped", "left unchanged (skipped)"],
  ["contested", "reverted, but another client keeps changing it"],
  ["failed", "the revert failed"],
  ["hotfix", "kept by a hot-fix"],
  ["open", "not reverted yet"],
]);

/**
 * Describes what was done about a drift: `reverted`, `left unchanged (mode create-only)`.
 * @param nextRevert When a delayed revert is due, such as `in 47s`. Empty to leave that out.
 */
export function explainAction(
  drift: Pick<
    DriftStatus,
    "action" | "adopted" | "mode" | "rollsPods" | "rule" | "ended" | "leftInPlace" | "nextRevertAt"
  >,
  nextRevert: string = drift.nextRevertAt === undefined ? "" : `at ${drift.nextRevertAt}`,
): string {
  const { action, mode, rollsPods, rule } = drift;
  if (drift.adopted === true) return "adopted into Git";
  if (isRevertDelayed(drift)) {
    const due = nextRevert === "" ? "" : `; next revert ${nextRevert}`;
    return `not reverted yet, because another client keeps changing it${due}`;
  }
  if (drift.leftInPlace === true) return `not reverted: ${rule}`;
  const actionText = ACTION_TEXTS.get(action) ?? action;
  if (rollsPods === true) return `${actionText}, which may have restarted its pods`;
  if (rule !== undefined) return `${actionText} (${rule})`;
  return mode === undefined ? actionText : `${actionText} (mode ${mode})`;
}

/** Describes a drift with its values: `kubectl-edit changed spec.replicas from 3 to 5`. */
export function explainDriftWithValues(drift: DriftStatus): string {
  const path = readablePath(drift.path);
  const who = describeWriter(drift).replace(/^helm$/, "helm upgrade or helm rollback");
  if (isLeftCount(drift)) return `${who} scaled it to ${countWord(drift.live)}`;
  // Two long values often start alike.
  const looksSame = hasLongChange(drift) && valueText(drift.desired) === valueText(drift.live);
  if (looksSame) {
    return mayComeFromGit(drift) ? `${path} differs from Git` : `${who} changed ${path}`;
  }
  if (mayComeFromGit(drift)) {
    const live = drift.class === "removed" ? "not set" : valueText(drift.live);
    return `${path} is ${live}, but Git says ${valueText(drift.desired)}`;
  }
  return explainByClass(drift, who, path);
}

function explainByClass(drift: DriftStatus, who: string, path: string): string {
  switch (drift.class) {
    case "changed":
      return `${who} changed ${path} from ${valueText(drift.desired)} to ${valueText(drift.live)}`;
    case "added":
      return `${who} added ${path}: ${valueText(drift.live)}`;
    case "removed":
      return `${who} removed ${path} (${desiredValuePrefix(drift)} ${valueText(drift.desired)})`;
    case "missing":
      return `${who} deleted it`;
    case "created":
      return `${who} created it outside Git`;
    case "coowned":
      return `${ownerOf(drift)} owns ${fieldNameOf(drift)} too`;
    // An earlier writer still owns fields, or Lockstep's `managedFields` entry is gone.
    case "legacy":
      return drift.manager === "" && path === ""
        ? `${who} removed Lockstep's field ownership`
        : `${ownerOf(drift)} still owns ${fieldNameOf(drift)} from an earlier write`;
    default:
      return `${drift.class} ${path} by ${who}`;
  }
}

function isLeftCount({ leftInPlace, path }: DriftStatus): boolean {
  return leftInPlace === true && path === REPLICAS_PATH;
}

function countWord(count: RedactedValue): string {
  return count === 0 ? "zero" : valueText(count);
}

/** Whether a sentence is too short for the change, so that its lines should follow. */
export function hasLongChange({ class: kind, desired, live }: DriftStatus): boolean {
  return (
    kind === "changed" && [desired, live].some((each) => valueText(each) !== JSON.stringify(each))
  );
}

/**
 * Whether an ignored value differs without a known writer. The cause may be a commit that was
 * not applied, instead of an edit.
 */
function mayComeFromGit({ action, attribution, class: kind }: DriftStatus): boolean {
  return (
    action === "ignored" && attribution === "unknown" && (kind === "changed" || kind === "removed")
  );
}

/** Says where the desired value comes from. Lockstep's labels and annotations are not in Git. */
function desiredValuePrefix({ path }: DriftStatus): string {
  return isSetByAgent(path) ? "Lockstep sets it to" : "Git says";
}

function fieldNameOf({ path }: DriftStatus): string {
  return path === "" ? "some of its fields" : readablePath(path);
}

/** Names the owner of the `managedFields` entry, who may not be the one that set the value. */
function ownerOf({ manager, sharedWith = [] }: DriftStatus): string {
  return describeWriter({ manager, sharedWith, attribution: "recorded" });
}

/**
 * Explains how reliable a drift's manager name is. Any client that can write an object can also
 * forge its `managedFields`.
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#managers
 */
export function explainCertainty(drift: DriftStatus): string {
  if (drift.user !== undefined) return "recorded: the API server named the user of this write";
  switch (drift.attribution) {
    case "recorded":
      return `recorded: ${explainRecorded(drift)}`;
    case "shared":
      return "shared: several field managers own the field, and which one set it first is unknown";
    default:
      return mayComeFromGit(drift)
        ? "unknown: the field is ignored, so a change in Git may not have been applied"
        : `unknown: ${explainUnknown(drift)}`;
  }
}

function explainRecorded({ class: kind, operation }: DriftStatus): string {
  if (kind === "created") {
    return "managedFields records this manager as its author, and no owner; manager names can be forged";
  }
  if (kind === "coowned" || kind === "legacy") {
    return "this manager owns the field in managedFields, but may not have set the value";
  }
  if (kind === "removed") {
    return "the agent observed this manager's write removing the field; manager names can be forged";
  }
  return operation === "Apply"
    ? "the agent observed this manager's write setting the value; manager names can be forged"
    : "managedFields records this manager as the last to change the value; manager names can be forged";
}

function explainUnknown(drift: DriftStatus): string {
  const { class: kind, manager, operation } = drift;
  if (manager !== "" && operation === "Apply") {
    return `${manager} applies this value, but another client may have set it first`;
  }
  if (manager !== "") return `the server merged the entries of several managers into ${manager}`;
  if (kind === "missing") return "the cluster does not record who deletes an object";
  if (kind === "removed") return "managedFields does not record who removes a field";
  if (kind === "legacy") return "the cluster does not record who resets or strips managedFields";
  if (drift.leftInPlace === true) {
    return "probably kubectl scale, which leaves no trace in managedFields for this count";
  }
  if (isScaledToZero(drift)) {
    return "probably kubectl scale or an autoscaler: scaling to 0 leaves no trace in managedFields";
  }
  return "only Lockstep owns the field: an admission webhook or server default changed it on admission, or ownership was reset";
}

/**
 * Describes a drift without values, for logs and notifications: `kubectl-edit changed
 * spec.replicas`.
 */
export function explainDriftWithoutValues(drift: DriftStatus): string {
  const { class: kind, path, manager, user, attribution, sharedWith = [] } = drift;
  if (!["changed", "added", "removed"].includes(kind) || drift.leftAtZero === true) {
    return explainDriftWithValues(drift);
  }
  if (mayComeFromGit(drift)) return `${readablePath(path)} differs from Git, and is ignored`;
  const isNamed = manager !== "" && attribution !== "unknown";
  const who = isNamed ? [manager, ...sharedWith].join(" or ") : "an unknown field manager";
  return `${user === undefined ? who : userWithTool(user, manager)} ${kind} ${readablePath(path)}`;
}

/** Precedes each entry of `FightStatus.allow`. */
export const ALLOW_HINT = "to accept these changes, add to ownership.allow: ";

/** The maximum number of paths that one sentence names. */
const PATHS_MAX = 5;

/** Lists the paths that the sync stops managing; empty if there are none. */
export function explainUnmanagedPaths({ releases = [] }: Pick<ObjectStatus, "releases">): string {
  if (releases.length === 0) return "";
  return `${listText(releases.map(readablePath), PATHS_MAX)} left to other field managers`;
}

/**
 * Names the writer of a drifted value for use in a sentence: `kubectl-edit`, `kubectl-edit (or
 * k9s)`, `alice (kubectl-edit)`.
 */
export function describeWriter(
  drift: Pick<DriftStatus, "manager" | "user" | "attribution" | "sharedWith">,
): string {
  const { manager, user, attribution, sharedWith = [] } = drift;
  if (user !== undefined) return userWithTool(user, manager);
  if (manager === "") return "an unknown field manager";
  const others = sharedWith.join(", ");
  if (attribution === "unknown") {
    return `an unknown client (field manager ${manager}${others === "" ? "" : `, or ${others}`})`;
  }
  return others === "" ? manager : `${manager} (or ${others})`;
}

/** `alice (kubectl-set)`. A write that only removes fields has no manager. */
export function userWithTool(user: string, manager: string): string {
  return manager === "" ? user : `${user} (${manager})`;
}

/** The maximum number of characters of a value that are shown. */
const LENGTH_MAX = 60;

/** Formats a value as JSON, truncated for use in a sentence. */
export function valueText(value: RedactedValue): string {
  const text = JSON.stringify(value);
  const characters = Array.from(text);
  return characters.length <= LENGTH_MAX ? text : `${characters.slice(0, LENGTH_MAX).join("")}…`;
}
