import type { FoundDrift } from "../../drift/analysis.ts";
import { isOwnAnnotation } from "../../drift/own-annotations.ts";
import { EMPTY_SET } from "../../drift/ownership/fields/field-set.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { isPersonLike } from "../../drift/ownership/rules/field-managers.ts";
import { CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import { isLastAppliedAnnotationPath, isSetByAgent } from "../../state/status/drift-entries.ts";
import type { CandidateWrite } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { AnnotatedRequest } from "../model/hotfix.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { findHotfixRequest, isNewRequest } from "../policy/hotfix-request.ts";
import type { DriftDecision } from "./detection.ts";
import { attributeDrift } from "./fights.ts";
import { withoutAllowedPaths } from "./revert.ts";

/** What a hot-fix means for one object. */
export interface HotfixDecision {
  /** The edits that stay live. */
  readonly kept: readonly FoundDrift[];
  /** The edits of a hot-fix that has ended. */
  readonly ended: readonly FoundDrift[];
  /** An annotation's request that is not stored yet. One that starts a hot-fix applies at once. */
  readonly newRequest: AnnotatedRequest | undefined;
  /** The hot-fix annotation is to be removed: it was already used, or `rollout undo` wrote it. */
  readonly hasUsedRequest: boolean;
}

export const NO_HOTFIX: HotfixDecision = {
  kept: [],
  ended: [],
  newRequest: undefined,
  hasUsedRequest: false,
};

/**
 * Separates people's edits of a hot-fixed object from the drift that is still reverted. The edits
 * count as allowed changes, which every write preserves unless Git changes the same value.
 */
export function decideHotfix(
  item: ObjectState,
  drift: DriftDecision,
  snapshot: Snapshot,
): { readonly hotfix: HotfixDecision; readonly drift: DriftDecision } {
  const { request } = findHotfixRequest(item.live, snapshot);
  // Return before reading `snapshot.hotfixes`, so that this object is not replanned whenever a
  // hot-fix changes.
  if (request === undefined && drift.found.length === 0) return { hotfix: NO_HOTFIX, drift };
  const { objects, requests } = snapshot.hotfixes ?? {};
  const isNew = request !== undefined && isNewRequest(request, requests ?? new Map());
  const use = isNew ? { newRequest: request } : { hasUsedRequest: request !== undefined };
  const requestDecision = { ...NO_HOTFIX, ...use };
  // A new request with an end time activates the hot-fix. Otherwise the stored state applies.
  const hotfixState = isNew && request.end !== undefined ? "active" : objects?.get(item.key);
  if (hotfixState === undefined) return { hotfix: requestDecision, drift };
  const edits = drift.found.filter((each) => isEditByPerson(each, item, snapshot));
  if (hotfixState === "ended") return { hotfix: { ...requestDecision, ended: edits }, drift };
  return { hotfix: { ...requestDecision, kept: edits }, drift: withoutEdits(drift, edits) };
}

function withoutEdits(drift: DriftDecision, edits: readonly FoundDrift[]): DriftDecision {
  if (edits.length === 0) return drift;
  // Leave out drift in ownership and in the last-applied annotation: taking over the fields of
  // `kubectl apply` would take over the edited fields too.
  const found = drift.found.filter(
    (each) =>
      each.category === "value" &&
      !edits.includes(each) &&
      !isLastAppliedAnnotationPath(each.drift.path),
  );
  return {
    ...drift,
    found,
    transfers: found.flatMap(({ transfers }) => transfers),
    unownedPaths: EMPTY_SET,
    allowedPaths: [...drift.allowedPaths, ...edits.map(({ parsedPath }) => parsedPath)],
  };
}

/**
 * Whether a person probably made the change. Kubernetes does not record who removed a field, so a
 * removal counts unless the watch saw a program make it.
 */
function isEditByPerson(found: FoundDrift, item: ObjectState, { rules }: Snapshot): boolean {
  if (found.category !== "value" || isToolMetadata(found)) return false;
  const { class: kind, manager, sharedWith } = attributeDrift(found, item);
  if (manager === "") return kind === "removed";
  return [manager, ...sharedWith].some((each) => isPersonLike(each, rules.people ?? []));
}

/**
 * Whether the drift is in a label or annotation that Lockstep or kubectl keeps on the object
 * itself. Restart marks on the pod template count as part of the hot-fix instead, because restoring
 * them would restart pods.
 */
function isToolMetadata({ drift }: FoundDrift): boolean {
  const [top, field, key] = pointerSegments(drift.path);
  if (top !== "metadata") return false;
  if (key === undefined) return field === "labels" || isOwnAnnotation(drift);
  return (
    isSetByAgent(drift.path) ||
    isOwnAnnotation(drift) ||
    isLastAppliedAnnotationPath(drift.path) ||
    key.startsWith(CONTROL_PREFIXES.source)
  );
}

/**
 * Adapts a write to the kept edits, so that the gates see the values that will run. Without the
 * last applied state, we cannot tell which values Git has changed, so a write that would overwrite
 * an edit is dropped.
 */
export function withKeptEdits(
  write: CandidateWrite,
  item: ObjectState,
  { drift, hotfix }: { readonly drift: DriftDecision; readonly hotfix: HotfixDecision },
): readonly CandidateWrite[] {
  if (hotfix.kept.length === 0) return [write];
  if (item.lastApplied.kind !== "known") {
    const writesEditedValues = hotfix.kept.every((each) =>
      isJsonEqual(valueIn(write.desired.body, each.parsedPath), each.drift.live),
    );
    return writesEditedValues ? [write] : [];
  }
  const { expected } = withoutAllowedPaths(write.desired, item, drift);
  return [{ ...write, desired: { ...write.desired, expected }, isPartial: true }];
}
