import { appliedDigestOf, isAnyDigestSensitive } from "../../manifests/inputs/render-digest.ts";
import type { SecretValues } from "../../manifests/inputs/secret-values.ts";
import { countText, listText } from "../../model/base/text.ts";
import { isJsonEqual, type JsonObject } from "../../model/object/json.ts";
import { podTemplateOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { templateChangeRollsPods } from "../../plan/apply/pod-replacement.ts";
import { type OrphanPlan } from "../../plan/model/plan.ts";
import { type Snapshot } from "../../plan/model/snapshot.ts";
import { reasonInfo } from "../../rollout/reasons.ts";
import {
  type BlockerStatus,
  type ObjectStatus,
  type StackStatus,
} from "../../state/status/status-document.ts";
import { diffFields } from "../diff/fields.ts";
import { type PredictedFailure, type Review, reviewPlan } from "../diff/review.ts";
import { markdownCode } from "../messages/markdown.ts";
import { isMissingPermission } from "../messages/permissions.ts";
import { indexStatuses } from "../status/object-statuses.ts";
import { type PullRequestComparison, stableBody } from "./comparison.ts";

const WITHHELD_NOTICE =
  "the details are withheld, because they may quote secrets or objects outside the stack; run lockstep plan --ref to see them";

/**
 * Failure codes whose messages hold only names and text from Git. `refused-component` is a
 * validation error in the object or one connected to it in the graph. For blockers, see `isPublic`
 * in `REASONS`.
 */
const PUBLIC_CODES: ReadonlySet<string> = new Set(["refused-component", "prune-limit", "Deadlock"]);

const NAMES_MAX = 5;

interface PreviewInput {
  /** The plan of the merge, with diffs. */
  readonly planned: StackStatus;
  readonly orphanPlans: readonly OrphanPlan[];
  readonly snapshot: Pick<Snapshot, "observations" | "members">;
  /** The status of the running stack. */
  readonly current: StackStatus;
  readonly comparison: PullRequestComparison;
  readonly placeholders: SecretValues;
  /** Whether the pull request removes the stack, and with it all its live members. */
  readonly isRemoved?: boolean;
}

/**
 * The part of a plan that a pull request causes, and that its readers may see. Text is never masked
 * by comparing it with real secrets, because the author could then test a guess by seeing whether
 * it gets masked.
 */
export function reviewPullRequest(input: PreviewInput): Review {
  const { planned, current, comparison, snapshot } = input;
  const { changedKeys } = comparison;
  const liveObjects = new Map<string, JsonObject>();
  const nonMembers = new Set<string>();
  for (const [key, observation] of snapshot.observations) {
    if (observation.kind !== "present") continue;
    liveObjects.set(key, observation.object);
    if (!snapshot.members.has(key)) nonMembers.add(key);
  }
  /** Whether to hide the object's live state, because it may hold secrets or is not a member. */
  function isPrivate(id: string): boolean {
    return (
      nonMembers.has(id) ||
      comparison.holdsSecrets(id) ||
      isAnyDigestSensitive(appliedDigestOf(liveObjects.get(id)))
    );
  }
  const objects = planned.objects.map((each) => ({
    ...each,
    // Hide what a blocker quotes from a private target: its version or status.
    blockers: each.blockers
      .map(withoutCommand)
      .map((blocker) =>
        isPrivate(blocker.to) && quotesTargetState(blocker, comparison)
          ? withoutTargetState(blocker)
          : blocker,
      ),
  }));
  // If a prune needs confirmation, suggest only the commit trailer. `--confirm-prune` needs the id
  // of the merge commit, which does not exist yet.
  const trailerRequests = new Map<string, string | undefined>(
    input.orphanPlans.map(({ ref, trailerRequest }) => [objectKey(ref.id), trailerRequest]),
  );
  const previewOrphans = planned.orphans.map((each) => {
    const request = trailerRequests.get(each.id);
    return request === undefined ? each : { ...each, reason: `${request} to the merge commit` };
  });
  const review = reviewPlan({ ...planned, objects, orphans: previewOrphans });
  const { failures, notes } = filterFailures(review, input, isPrivate);
  const currentStatuses = indexStatuses(current.objects);
  const orphans = new Map(planned.orphans.map((each) => [each.id, each]));
  const uncomparedNames: string[] = [];
  const changes = objects
    .filter(({ id, action, phase }) => {
      // A hook that is not due is left as it is.
      if (phase === "Done" && comparison.after.get(id)?.hook !== undefined) return false;
      // Lockstep never updates the Namespace that `createNamespace` adds, once it exists.
      if (liveObjects.has(id) && comparison.after.get(id)?.isImplicit === true) return false;
      return changedKeys.has(id)
        ? action !== "keep" || isPrivate(id)
        : action === "restart" && currentStatuses.get(id)?.action !== "restart";
    })
    .map((each) => {
      const { id } = each;
      if (!isPrivate(id) && each.diff?.source === "server") return each;
      const object = withGitDiff(each, liveObjects.get(id), input);
      if (!liveObjects.has(id) || !changedKeys.has(id) || comparison.before.has(id)) return object;
      if (!comparison.movedManifests.has(id)) uncomparedNames.push(markdownCode(review.name(id)));
      return asTakenOver(object, comparison.movedManifests.has(id));
    });
  return {
    ...review,
    plan: assumeAccepted({ ...planned, objects }, comparison),
    changes,
    orphans: [...(input.isRemoved === true ? orphans.keys() : changedKeys)]
      .filter((id) => !comparison.after.has(id))
      .flatMap(
        (id) =>
          orphans.get(id) ??
          (comparison.hasPlaceholders(id) ? { id, action: "prune", reason: "" } : []),
      ),
    failures,
    ref: planned.revision,
    notes: [...review.notes, ...notes, ...describeUncompared(uncomparedNames)],
  };
}

/**
 * Marks an existing object as taken over by the stack. An object that moves from another stack is
 * shown as a change instead, if the two stacks' manifests differ.
 *
 * A Secret's fields are hidden. Without an earlier manifest the diff lists every field, and would
 * show its existing passwords as new.
 */
function asTakenOver({ takesOver = [], ...object }: ObjectStatus, isMoved: boolean): ObjectStatus {
  const { action, diff, id } = object;
  if (action === "recreate" || (isMoved && diff?.fields.length !== 0)) return object;
  const hidesFields = diff !== undefined && id.startsWith("Secret/");
  return { ...object, takesOver, ...(hidesFields && { diff: { ...diff, fields: [] } }) };
}

function describeUncompared(names: readonly string[]): readonly string[] {
  if (names.length === 0) return [];
  return [
    `**Not compared** with what is already in the cluster: ${listText(names, NAMES_MAX)}. Values from Git are applied, and those that a chart generates, such as passwords, stay.`,
  ];
}

/** Another stack's version comes from the same repository, and is never a secret. */
function quotesTargetState(
  { to, reason, have }: BlockerStatus,
  comparison: PullRequestComparison,
): boolean {
  const isFromOtherStack = reason === "VersionUnsatisfiable" && !comparison.after.has(to);
  return !isFromOtherStack && reason !== "NotServed" && !isMissingPermission(have);
}

/** The command names the merge commit, which does not exist yet. */
function withoutCommand(blocker: BlockerStatus): BlockerStatus {
  const { note: _, ...rest } = blocker;
  return blocker.confirm === undefined ? blocker : rest;
}

function withoutTargetState(quoting: BlockerStatus): BlockerStatus {
  const { denied: _, unreportedVersion: __, ...blocker } = quoting;
  return { ...blocker, have: "" };
}

/** Whether a placeholder may have caused the server to reject the object. */
function isUnverified(id: string, code: string, comparison: PullRequestComparison): boolean {
  return ["invalid", "immutable"].includes(code) && comparison.hasPlaceholders(id);
}

/** Such an object holds nothing back, so it gets a step like any other. */
function assumeAccepted(plan: StackStatus, comparison: PullRequestComparison): StackStatus {
  const unverified = plan.refusals.filter(({ code, id }) => isUnverified(id, code, comparison));
  const ids = new Set(unverified.map(({ id }) => id));
  return {
    ...plan,
    refusals: plan.refusals.filter(({ id }) => !ids.has(id)),
    objects: plan.objects.map((each) => (ids.has(each.id) ? { ...each, action: "apply" } : each)),
  };
}

/**
 * Drops failures that also occur without the pull request, and those that a placeholder may have
 * caused. Withholds messages that may quote a private object.
 */
function filterFailures(
  review: Review,
  { current, comparison, placeholders }: PreviewInput,
  isPrivate: (id: string) => boolean,
): Pick<Review, "failures" | "notes"> {
  const existingFailures = new Set(
    reviewPlan(current).failures.map(({ where, code }) => `${where} ${code}`),
  );
  const failures: PredictedFailure[] = [];
  const unverifiedNames: string[] = [];
  for (const failure of review.failures) {
    const { where, code, message } = failure;
    const isChanged = comparison.changedKeys.has(where);
    if (!isChanged && existingFailures.has(`${where} ${code}`)) continue;
    if (isUnverified(where, code, comparison)) {
      if (isChanged) unverifiedNames.push(`${markdownCode(review.name(where))} (${code})`);
      continue;
    }
    // Of a missing permission, only the user, verb, resource and namespace are shown.
    const isPublic =
      isMissingPermission(message) ||
      PUBLIC_CODES.has(code) ||
      reasonInfo(code).isPublic === true ||
      !isPrivate(where);
    failures.push({
      ...failure,
      message: isPublic ? placeholders.mask(message) : `${code}: ${WITHHELD_NOTICE}`,
    });
  }
  const note = `**Not verified:** the server rejected ${countText(unverifiedNames.length, "object")} with placeholders for secrets, which may be the cause: ${unverifiedNames.slice(0, NAMES_MAX).join(", ")}.`;
  return { failures, notes: unverifiedNames.length === 0 ? [] : [note] };
}

/** Replaces a diff with one that holds only what is in Git. */
function withGitDiff(
  planned: ObjectStatus,
  live: JsonObject | undefined,
  { comparison, placeholders }: PreviewInput,
): ObjectStatus {
  const { diff: _, restartsPods, ...object } = planned;
  const oldManifest =
    comparison.before.get(object.id) ?? (live && comparison.movedManifests.get(object.id));
  const manifest = comparison.after.get(object.id);
  if (manifest === undefined) return object;
  const [before, after] = [oldManifest && stableBody(oldManifest), stableBody(manifest)];
  const { id } = manifest;
  const fields = diffFields(before, after, {
    id,
    serverObjects: [live],
    isSensitive: false,
    mask: (text) => placeholders.mask(text),
  });
  const isNew =
    live === undefined && (before === undefined || !comparison.hasPlaceholders(object.id));
  const changesPods =
    live !== undefined &&
    before !== undefined &&
    !isJsonEqual(podTemplateOf(before), podTemplateOf(after)) &&
    templateChangeRollsPods(id, { live, desired: after, revertedPaths: [] }) === true;
  return {
    ...object,
    diff: { source: "git", fields, ...(isNew ? { isNew } : {}) },
    restartsPods: changesPods || (restartsPods === true && !comparison.hasPlaceholders(object.id)),
  };
}
