import { dequal } from "dequal";
import { isCertainlyAdded } from "../../drift/additions.ts";
import type { DriftInput, FoundDrift } from "../../drift/analysis.ts";
import type { Drift } from "../../drift/drift.ts";
import { findDrift } from "../../drift/finding.ts";
import { findLeftInPlace, type LeftChange, mayBeDefaultCount } from "../../drift/left-in-place.ts";
import { serializeOwnedValues } from "../../drift/owned-values.ts";
import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import {
  EMPTY_SET,
  type FieldSet,
  leavesOf,
  unionAll,
} from "../../drift/ownership/fields/field-set.ts";
import { readManagerEntries } from "../../drift/ownership/fields/manager-entry.ts";
import type { FieldPath } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { canOwnManifestFields } from "../../drift/ownership/rules/allow-rules.ts";
import { preservedPathOptionsOf } from "../../drift/ownership/rules/preserved-paths.ts";
import type { FieldTransfer, ObjectByVersion } from "../../drift/ownership/transfer.ts";
import { isAtomicEdit } from "../../drift/watched-edits.ts";
import { appliedDigestOf, isAnyDigestSensitive } from "../../manifests/inputs/render-digest.ts";
import type { Digest } from "../../model/base/digest.ts";
import { isJsonEqual, type JsonObject, textAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { resourceVersionOf, uidOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { Verification } from "../../state/records/receipts.ts";
import { type PlanContext, type Queried, withoutQueries } from "../context/plan-context.ts";
import type { DesiredObject } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import {
  dryRunBody,
  dryRunCreateBody,
  withoutAllocatedAddresses,
  withPreconditions,
} from "../desired/request-body.ts";
import type { Query } from "../model/plan.ts";
import type { DryRunResult, ObjectHistory, Snapshot, WriteError } from "../model/snapshot.ts";

/** The drift of one live object. */
export interface DriftDecision {
  readonly found: readonly FoundDrift[];
  /** Differences at paths that an ignore or allow rule covers. */
  readonly ignored: readonly Drift[];
  readonly leftInPlace: readonly LeftChange[];
  /**
   * Paths where another manager is allowed to change the last applied value. `decideHotfix` adds
   * the edits of a hot-fix.
   */
  readonly allowedPaths: readonly FieldPath[];
  /** A query is outstanding, so the drift is unknown. */
  readonly hasQueries: boolean;
  readonly queries: readonly Query[];
  /** The paths to transfer from other field managers to our Apply entry before a revert. */
  readonly transfers: readonly FieldTransfer[];
  /** The unowned paths to add to our Apply entry, if that entry was lost. */
  readonly unownedPaths: FieldSet;
  /**
   * If our Apply entry was lost: the fields that it held, according to the dry run. They may now
   * have no owner.
   */
  readonly formerlyOwned: FieldSet;
  /** The object at other API versions, for transferring fields that are owned at those versions. */
  readonly byVersion: ObjectByVersion;
  /** The error of dry-running the last applied state. */
  readonly error: WriteError | undefined;
  /**
   * Like `error`, but also if there is drift to revert. The code `immutable` means that someone has
   * replaced the object, and an apply cannot revert that.
   */
  readonly dryRunError: WriteError | undefined;
  /** Another client wrote during the check, so the drift is unknown. */
  readonly isDriftUnknown: boolean;
  /**
   * Set if the check found nothing to revert. It is kept in the history, so that the next pass
   * needs no dry run.
   */
  readonly verified: ObjectHistory["verified"];
}

const NO_VERSIONS: ObjectByVersion = new Map();

export const NO_DRIFT: DriftDecision = {
  found: [],
  ignored: [],
  leftInPlace: [],
  allowedPaths: [],
  hasQueries: false,
  queries: [],
  transfers: [],
  unownedPaths: EMPTY_SET,
  formerlyOwned: EMPTY_SET,
  byVersion: NO_VERSIONS,
  error: undefined,
  dryRunError: undefined,
  isDriftUnknown: false,
  verified: undefined,
};

/**
 * Compares a live object with the last applied state, or with Git if it was never applied. Added
 * fields are found in `managedFields`. Changed and removed ones are found by a dry-run apply, which
 * is needed only if our owned values differ from those last verified.
 */
export function decideDrift(
  item: ObjectState,
  live: JsonObject,
  context: PlanContext,
): DriftDecision {
  const baseline = item.lastApplied.kind === "known" ? item.lastApplied.desired : item.wanted;
  const subject = { item, baseline, live, context };
  const result = verifyLiveObject(subject);
  if (isPendingQueries(result)) return { ...NO_DRIFT, hasQueries: true, queries: result.queries };
  if (result === "stale") return { ...NO_DRIFT, isDriftUnknown: true };
  const dryRun = typeof result === "object" ? result : undefined;
  const dryRunApplied = dryRun?.kind === "accepted" ? dryRun.object : undefined;
  const error = dryRun?.kind === "refused" ? dryRun.error : undefined;
  const confirmedDrift = findConfirmedDrift(subject, dryRunApplied);
  if (isPendingQueries(confirmedDrift)) {
    return { ...NO_DRIFT, hasQueries: true, queries: confirmedDrift.queries };
  }
  const found = confirmedDrift.found.filter((each) =>
    isReportable(each, {
      isNew: item.lastApplied.kind === "none",
      isVerified: result === "verified",
      isSharedCrd: item.sharing !== undefined,
    }),
  );
  const isChecked = result === "verified" || dryRunApplied !== undefined;
  const hasNothingToRevert = isChecked && !found.some(needsRevert);
  return {
    ...NO_DRIFT,
    ...confirmedDrift,
    found,
    transfers: found.flatMap((each) => each.transfers),
    // Revertible drift may be the cause of the error.
    error: found.some(needsRevert) ? undefined : error,
    dryRunError: error,
    unownedPaths: unionAll(found.map((each) => each.unownedPaths)),
    formerlyOwned: findFormerlyOwned(subject, dryRunApplied),
    verified: hasNothingToRevert
      ? { desiredHash: baseline.hash, ownedDigest: ownedDigest(live, context.snapshot) }
      : undefined,
  };
}

/**
 * If our Apply entry was lost, the dry run of the last applied state shows what it held. Otherwise
 * empty.
 */
function findFormerlyOwned(
  { live, context }: DriftSubject,
  dryRunApplied: JsonObject | undefined,
): FieldSet {
  const { manager } = context.snapshot.rules;
  if (dryRunApplied === undefined || ownEntryOf(live, manager) !== undefined) return EMPTY_SET;
  return ownEntryOf(dryRunApplied, manager)?.fields ?? EMPTY_SET;
}

/** Whether a write can revert the difference or restore our lost ownership. */
export function needsRevert({ category, isRevertible }: FoundDrift): boolean {
  return category !== "ownership" && isRevertible;
}

/**
 * Whether a difference is reported. All are, except:
 *
 * - A field that is missing from an object that was never applied. It is a pending change.
 * - The schemas that a chart's first apply adds to a shared CRD, for the same reason.
 * - The loss of our Apply entry, if it is still missing after our write, as when a proxy strips
 *   `managedFields`. Writing again would loop.
 */
function isReportable(
  { category, drift }: FoundDrift,
  object: { readonly isNew: boolean; readonly isVerified: boolean; readonly isSharedCrd: boolean },
): boolean {
  if (object.isNew && drift.class === "removed") return false;
  if (object.isNew && object.isSharedCrd && drift.path === "/spec/versions") return false;
  return !(object.isVerified && category === "lost");
}

/**
 * Dry-runs the last applied state against the live object. `verified`: our owned values are
 * unchanged since the last check. `unknown`: the last applied state is unknown, or a webhook did
 * not answer. `stale`: the dry run conflicted even after a fresh read.
 */
function verifyLiveObject(subject: DriftSubject): VerificationResult | PendingQueries {
  const { item, baseline, live, context } = subject;
  if (item.lastApplied.kind !== "known") return "unknown";
  const currentHashes = {
    desiredHash: baseline.hash,
    ownedDigest: ownedDigest(live, context.snapshot),
  };
  if (isJsonEqual(item.history.verified ?? null, currentHashes)) return "verified";
  const verification = { uid: uidOf(live), verified: currentHashes, receipt: receiptKindOf(item) };
  if (context.snapshot.hasReceipt?.(verification) === true) return "verified";
  const freshRead: PendingQueries = { queries: [{ type: "object", ref: item.ref }] };
  if (lacksOwnedField(subject) && !isFreshlyRead(subject)) return freshRead;
  const key = [item.key, baseline.hash, stateKeyOf(live)].join("\n");
  const result = context.snapshot.dryRuns.get(key);
  if (result === undefined) {
    const body = withPreconditions(dryRunBody(item, baseline), live);
    return { queries: [{ type: "dry-run", ref: item.ref, key, body }] };
  }
  if (result.kind === "accepted") return result;
  const { error } = result;
  if (error.code === "conflict") return isFreshlyRead(subject) ? "stale" : freshRead;
  return error.code === "webhook-failed" ? "unknown" : result;
}

/**
 * Whether a custom resource lacks a field that we own. A real removal also ends our ownership, so
 * this suggests that the cached object is incomplete: its watch used the CRD's previous schema.
 */
function lacksOwnedField({ live, context }: DriftSubject): boolean {
  const ownEntry = isBuiltInKind(live)
    ? undefined
    : ownEntryOf(live, context.snapshot.rules.manager);
  return (
    ownEntry !== undefined &&
    leavesOf(ownEntry.fields).some((path) => valueIn(live, path) === undefined)
  );
}

function isFreshlyRead({ item, context }: DriftSubject): boolean {
  return context.snapshot.freshlyRead.has(item.key);
}

/** Returned in place of a result until these queries are answered. */
interface PendingQueries {
  readonly queries: readonly Query[];
}

function isPendingQueries(result: object | string | undefined): result is PendingQueries {
  return typeof result === "object" && "queries" in result;
}

type VerificationResult = "verified" | "unknown" | "stale" | DryRunResult;

/** The digest of the live values that our Apply entry owns; empty if there is no such entry. */
export function ownedDigest(live: JsonObject, { memos, rules, digest }: Snapshot): string {
  return memos.call(digestOwned, live, rules.manager, digest);
}

function digestOwned(live: JsonObject, manager: string, digest: Digest): string {
  const ownEntry = ownEntryOf(live, manager);
  return ownEntry === undefined ? "" : digest(serializeOwnedValues(live, ownEntry));
}

interface DriftSubject {
  readonly item: ObjectState;
  /** The last applied state, or the state in Git if that is unknown. */
  readonly baseline: DesiredObject;
  readonly live: JsonObject;
  readonly context: PlanContext;
}

/**
 * Finds the drift, without server defaults. A foreign field is a default if a dry-run create of the
 * desired object has it too. If fields are owned at another API version, this also reads the object
 * at that version, so that they can be transferred.
 */
function findConfirmedDrift(
  subject: DriftSubject,
  dryRunApplied: JsonObject | undefined,
):
  | Pick<DriftDecision, "found" | "ignored" | "leftInPlace" | "allowedPaths" | "byVersion">
  | PendingQueries {
  const { item, baseline, live, context } = subject;
  const { rules, dryRunCreates, nowMs } = context.snapshot;
  const { exemptions, scaling } = item.unmanaged;
  const input: DriftInput = {
    id: item.manifest.id,
    live,
    desired: item.lastApplied.kind === "lost" ? "unknown" : baseline.body,
    dryRunApplied,
    pending: item.wanted.body,
    rules: exemptions === undefined ? rules : { ...rules, ...exemptions },
    preservedPaths: preservedPathOptionsOf(rules),
    unmanaged: item.unmanaged.paths,
    fullDesired: item.wanted.created,
    atomicEdits: item.watchedEdits.edits.filter(isAtomicEdit),
  };
  const initialResult = findDrift(input);
  // `serialization`: a client only wrote Git's value in another form, so nothing is reported.
  const reportedAllowances = initialResult.allowed.filter(({ by }) => by !== "serialization");
  const ignored = [...initialResult.ignored, ...reportedAllowances.map(({ drift }) => drift)];
  // If the last applied state is unknown, as at the first sync, only a known operator's values
  // count as allowed.
  const allowedPaths = initialResult.allowed
    .filter(({ by }) => item.lastApplied.kind === "known" || by === "integration")
    .map(({ parsedPath: path }) => path);
  const { value: byVersion, queries } = readAtOtherApiVersions(subject, initialResult.found);
  const key = `${item.key}\n${baseline.hash}`;
  const needsDryRunCreate = initialResult.needsDryRunCreate || mayBeDefaultCount(scaling);
  const dryRunCreate = needsDryRunCreate ? dryRunCreates.get(key) : undefined;
  if (needsDryRunCreate && dryRunCreate === undefined) {
    const body = dryRunCreateBody(withoutAllocatedAddresses(baseline.created, live));
    return { queries: [...queries, { type: "dry-run-create", ref: item.ref, key, body }] };
  }
  if (queries.length > 0) return { queries };
  const dryRunCreated = dryRunCreate?.kind === "created" ? dryRunCreate.object : undefined;
  const isFirstResultFinal = byVersion.size === 0 && dryRunCreated === undefined;
  const { found } = isFirstResultFinal
    ? initialResult
    : findDrift({ ...input, dryRunCreated, byVersion });
  const leftInPlace = findLeftInPlace({ ...input, dryRunCreated }, { found, scaling, nowMs });
  const others = { ignored, leftInPlace, allowedPaths, byVersion };
  if (dryRunCreate?.kind !== "rejected") return { found, ...others };
  const certainDrift = found.filter(
    (each) => each.drift.class !== "added" || isCertainlyAdded(each, live),
  );
  return { found: certainDrift, ...others };
}

/**
 * Reads the object at the other API versions that its managers used. That is needed only to
 * transfer fields: when Git has a change, or an addition cannot be reverted at this version. A
 * version that is unreadable, or shows another resourceVersion, is left out.
 */
function readAtOtherApiVersions(
  { item, live, context }: DriftSubject,
  found: readonly FoundDrift[],
): Queried<ObjectByVersion> {
  const isNeeded =
    item.isPending || found.some((each) => each.drift.class === "added" && !each.isRevertible);
  const apiVersions = isNeeded ? otherApiVersionsOf(live) : [];
  if (apiVersions.length === 0) return withoutQueries(NO_VERSIONS);
  const value = new Map([[item.ref.apiVersion, live]]);
  const queries: Query[] = [];
  for (const apiVersion of apiVersions) {
    const key = [item.key, apiVersion, stateKeyOf(live)].join("\n");
    const read = context.snapshot.versions.get(key);
    if (read === undefined) {
      queries.push({ type: "at-version", ref: { id: item.ref.id, apiVersion }, key });
    } else if (read.kind === "present" && stateKeyOf(read.object) === stateKeyOf(live)) {
      value.set(apiVersion, read.object);
    }
  }
  return { value, queries };
}

/** Identifies one state of an object. */
function stateKeyOf(object: JsonObject): string {
  return `${uidOf(object)}\n${resourceVersionOf(object)}`;
}

/**
 * The API versions of the object's field managers, other than the one at which it was read.
 * Subresources do not count.
 */
function otherApiVersionsOf(live: JsonObject): readonly string[] {
  const entries = readManagerEntries(live).entries.filter(canOwnManifestFields);
  const versions = new Set(entries.map(({ apiVersion }) => apiVersion));
  versions.delete(textAt(live, "apiVersion") ?? "");
  return [...versions];
}

/**
 * A receipt is `keyed` (salted with a secret) if the object may hold secret or generated values.
 * That is assumed if the object came from an earlier render, which can no longer be inspected.
 */
function receiptKindOf({ manifest, live, history }: ObjectState): Verification["receipt"] {
  const mayHoldSecrets =
    kindKey(manifest.id) === "Secret" ||
    isAnyDigestSensitive(manifest.digest) ||
    (manifest.rendering?.generated.length ?? 0) > 0 ||
    (appliedDigestOf(live) ?? history.appliedDigest ?? manifest.digest) !== manifest.digest;
  return mayHoldSecrets ? "keyed" : undefined;
}

/**
 * Chooses the kind of the object's receipt. It gets none while other managers own some of its
 * desired fields: a receipt covers only the values that we own, so it would miss the removal of
 * those fields. `none` then stays until the verified hashes change.
 */
export function chooseReceiptKind(
  item: ObjectState,
  drift: DriftDecision,
): Verification["receipt"] {
  const { history, manifest } = item;
  // A hook Job or Pod is never checked for drift, so its receipt would never be used.
  if (manifest.hook?.isTask === true) return "none";
  const isOrWasPartlyOwned =
    drift.allowedPaths.length > 0 ||
    drift.found.some(({ category, isRevertible }) => category !== "ownership" && !isRevertible) ||
    (history.receipt === "none" && dequal(history.verified, drift.verified));
  return isOrWasPartlyOwned ? "none" : receiptKindOf(item);
}
