import { findCoOwners } from "../../drift/ownership/co-owners.ts";
import {
  findEmptiedCollections,
  findOwnedAppliedPaths,
  findOwnerlessDroppedPaths,
  findRemovedPaths,
  isInDroppedSection,
} from "../../drift/ownership/dropped-paths.ts";
import { ownEntryOf } from "../../drift/ownership/field-owners.ts";
import {
  differenceSets,
  EMPTY_SET,
  type FieldSet,
  filterSet,
  intersectSets,
  isEmptySet,
  leavesOf,
  unionAll,
  unionSets,
} from "../../drift/ownership/fields/field-set.ts";
import {
  type ManagerEntry,
  readManagerEntries,
} from "../../drift/ownership/fields/manager-entry.ts";
import { type FieldPath, formatPath } from "../../drift/ownership/fields/path.ts";
import { setsPath } from "../../drift/ownership/fields/resolution.ts";
import { inferAllowance, isAllowedByRule } from "../../drift/ownership/rules/allow-rules.ts";
import { isDeployTool } from "../../drift/ownership/rules/field-managers.ts";
import {
  isPreservedPath,
  preservedPathOptionsOf,
} from "../../drift/ownership/rules/preserved-paths.ts";
import { type FieldTransfer, planTransfer } from "../../drift/ownership/transfer.ts";
import { describeRetainedPaths } from "../../drift/ownership-drift.ts";
import { readIgnoreMarkRules } from "../../drift/unmanaged/ignore-mark.ts";
import { filterUnmanaged } from "../../drift/unmanaged/unmanaged-path.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { kindKey, type ObjectKey } from "../../model/object/object-id.ts";
import type { CandidateWrite } from "../desired/desired-object.ts";
import { markedReleaseOf } from "../desired/helm-marks.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { DriftDecision } from "../drift/detection.ts";
import { withoutAllowedPaths } from "../drift/revert.ts";
import type { WriteStep } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { findBlockingDefaults, findBlockingLeftovers } from "./blocking-fields.ts";
import { defersRestart } from "./pod-replacement.ts";

/**
 * Builds the step of a write. The step first transfers to Lockstep the fields that its apply must
 * remove or take over, such as those that other managers added.
 */
export function planStep(
  item: ObjectState,
  write: CandidateWrite & { readonly drift: DriftDecision; readonly after: readonly ObjectKey[] },
  snapshot: Snapshot,
): WriteStep {
  const { ref, live } = item;
  const { body, expected } = withoutAllowedPaths(write.desired, item, write.drift);
  return {
    ref,
    why: live === undefined ? "create" : (write.why ?? write.kind),
    desired: live === undefined ? write.desired.created : body,
    expected,
    desiredHash: write.desired.hash,
    revision: write.desired.revision,
    live,
    ...(live === undefined
      ? NO_TRANSFERS
      : planOwnershipTransfers(item, { ...write, live }, snapshot)),
    after: write.after,
    restartsFor: write.kind === "change" && item.restart.isDue ? item.restart.changedSources : [],
    ...(item.restart.isDue && defersRestart(item) && { defersRestart: true }),
    ...(item.restart.isDue && item.restart.isFromCommit && { restartsForCommit: true }),
    // Several stacks may declare a Namespace, and the first to create it owns it.
    ...(live === undefined && kindKey(ref.id) === "Namespace" && { isOnlyIfAbsent: true }),
    ...(write.isPartial === true ? { isPartial: true } : {}),
  };
}

/**
 * A step that only gives up Lockstep's ownership of unmanaged paths: fields that are left to a
 * controller or ignored by a rule. No value changes, and the object stays in the stack.
 */
export function planOwnershipRelease(
  item: ObjectState,
  live: JsonObject,
  snapshot: Snapshot,
): WriteStep {
  const { desired } =
    item.lastApplied.kind === "known" ? item.lastApplied : { desired: item.wanted };
  const ownEntry = ownEntryOf(live, snapshot.rules.manager);
  const releases = filterUnmanaged(ownEntry?.fields ?? EMPTY_SET, item.unmanaged.paths);
  const { apiVersion } = item.ref;
  const { manager } = snapshot.rules;
  return {
    ref: item.ref,
    why: "release",
    desired: desired.body,
    expected: desired.expected,
    desiredHash: desired.hash,
    revision: desired.revision,
    live,
    transfer: planTransfer({ live, manager, apiVersion, transfers: [], releases }).patch,
    releases: leavesOf(releases).map(formatPath),
    retainedFields: [],
    after: [],
    restartsFor: [],
  };
}

const NO_TRANSFERS = { transfer: [], retainedFields: [], releases: [] } as const;

function planOwnershipTransfers(
  item: ObjectState,
  write: CandidateWrite & { readonly drift: DriftDecision; readonly live: JsonObject },
  snapshot: Snapshot,
): Pick<WriteStep, "transfer" | "isTransferTentative" | "retainedFields" | "releases"> {
  const { live, drift, desired } = write;
  const { manager } = snapshot.rules;
  const { entries } = readManagerEntries(live);
  const ownEntry = ownEntryOf(live, manager);
  const unmanagedPaths = item.unmanaged.paths;
  const ownedUnmanagedPaths = filterUnmanaged(ownEntry?.fields ?? EMPTY_SET, unmanagedPaths);
  // A revert leaves the fields that it omits with their owners.
  const foreignOwned =
    write.kind === "revert" ? EMPTY_SET : findForeignOwnedPaths(item, live, snapshot);
  const ownPathSets = [
    ownEntry?.fields ?? drift.formerlyOwned,
    ...drift.transfers.map(({ paths }) => paths),
  ];
  // The paths that Lockstep owns or may claim.
  const owned = unionAll([...ownPathSets, foreignOwned]);
  const pathsMissingFromDesired = findRemovedPaths(owned, desired.body);
  const removed = differenceSets(pathsMissingFromDesired, filterUnmanaged(owned, unmanagedPaths));
  const emptiedCollections = findEmptiedCollections(owned, desired.body);
  const { id } = item.manifest;
  const object = { live, git: desired.created };
  const coOwners = findCoOwners({
    id,
    entries,
    removed,
    emptiedCollections,
    rules: { ...snapshot.rules, ...item.unmanaged.exemptions },
    object,
  });
  const previousToolTransfers =
    ownEntry === undefined && write.kind === "change"
      ? findTransfersFromPreviousTool(item, entries, snapshot)
      : [];
  const blockingDefaults = differenceSets(
    findBlockingDefaults(live, desired.expected, removed),
    ownEntry?.fields ?? EMPTY_SET,
  );
  const leftovers = findBlockingLeftovers(item, write, snapshot);
  // Unmanaged paths stay with their current owners.
  const transfers = [
    ...drift.transfers,
    ...coOwners.transfers,
    ...previousToolTransfers,
    // A client that updates whole objects owns the defaults that the API server filled in.
    ...findTransfersOf(blockingDefaults, entries),
  ].map((each) => withoutSet(each, filterUnmanaged(each.paths, unmanagedPaths)));
  // An apply removes only fields that the applier owns. If Lockstep's Apply entry was lost, it
  // must first claim the fields that Git dropped, or they would stay for ever.
  const ownerlessPaths = ownEntry === undefined ? differenceSets(removed, foreignOwned) : EMPTY_SET;
  const pathsToClaim = unionAll([
    drift.unownedPaths,
    ownerlessPaths,
    leftovers,
    findDroppedIgnoredPaths(item, write, snapshot),
    differenceSets(blockingDefaults, filterUnmanaged(blockingDefaults, unmanagedPaths)),
  ]);
  const releases = unionSets(coOwners.collectionsToStopOwning, ownedUnmanagedPaths);
  const retained = coOwners.retainedPaths.map((each) => withoutSet(each, leftovers));
  return {
    transfer: planTransfer({
      live,
      manager,
      apiVersion: item.ref.apiVersion,
      transfers: [...transfers, ...findTransfersOf(leftovers, entries)],
      unownedPaths: pathsToClaim,
      byVersion: drift.byVersion,
      releases: differenceSets(releases, leftovers),
    }).patch,
    ...(!isEmptySet(leftovers) && { isTransferTentative: true }),
    retainedFields: describeRetainedPaths(id, live, retained),
    releases: leavesOf(ownedUnmanagedPaths).map(formatPath),
  };
}

function findTransfersOf(
  set: FieldSet,
  entries: readonly ManagerEntry[],
): readonly FieldTransfer[] {
  return entries
    .map((entry) => ({ entry, paths: intersectSets(entry.fields, set) }))
    .filter(({ paths }) => !isEmptySet(paths));
}

function withoutSet({ entry, paths }: FieldTransfer, set: FieldSet): FieldTransfer {
  return { entry, paths: differenceSets(paths, set) };
}

/** Lockstep does not own what a `driftOnly` rule covers, so it must claim a field to remove it. */
function findDroppedIgnoredPaths(
  { lastApplied }: ObjectState,
  { desired, live }: CandidateWrite & { readonly live: JsonObject },
  { rules }: Snapshot,
): FieldSet {
  if (lastApplied.kind !== "known") return EMPTY_SET;
  const own = readIgnoreMarkRules(lastApplied.desired.body, rules.ignoreMarks);
  if (![...rules.ignore, ...own].some(({ driftOnly }) => driftOnly === true)) return EMPTY_SET;
  const bodies = { before: lastApplied.desired.body, after: desired.body, live };
  return findOwnerlessDroppedPaths(readManagerEntries(live).entries, bodies);
}

/**
 * Other managers' paths that Git's change may remove: those that Lockstep last applied, and those
 * that a controller added to a section that Git now drops. The previous deploy tool owns the
 * defaults in such a section, so its paths count too.
 */
function findForeignOwnedPaths(
  { lastApplied, wanted, manifest: { id } }: ObjectState,
  live: JsonObject,
  { rules }: Snapshot,
): FieldSet {
  if (lastApplied.kind !== "known") return EMPTY_SET;
  const { entries } = readManagerEntries(live);
  const lastAppliedBody = lastApplied.desired.body;
  const options = preservedPathOptionsOf(rules);
  function isPreserved(path: FieldPath): boolean {
    return isPreservedPath(id, formatPath(path), options);
  }
  const droppedSectionPaths = entries.map((entry) =>
    filterSet(
      entry.fields,
      (path) =>
        isInDroppedSection(path, lastAppliedBody, wanted.created) &&
        !isPreserved(path) &&
        (isDeployTool(entry) ||
          inferAllowance(entry, path, { object: { live, git: lastAppliedBody }, rules }) !==
            undefined),
    ),
  );
  return unionAll([
    findOwnedAppliedPaths(entries, lastAppliedBody, isPreserved),
    ...droppedSectionPaths,
  ]);
}

/**
 * The fields that a take-over moves out of the previous deploy tool's entry. That entry is dropped
 * if no value remains in it.
 */
function findTransfersFromPreviousTool(
  { wanted, manifest: { id } }: ObjectState,
  entries: readonly ManagerEntry[],
  { rules }: Snapshot,
): readonly FieldTransfer[] {
  // Once Helm's annotations are transferred, no rule allows Helm to own its `managed-by` label. So
  // transfer the label too: `isSetByGit` turns off the rules that only allow added fields.
  const target = { id, git: wanted.body, isSetByGit: markedReleaseOf(rules) !== undefined };
  return entries.filter(isDeployTool).map((entry) => ({
    entry,
    paths: filterSet(
      entry.fields,
      (path) =>
        setsPath(wanted.body, path) &&
        !isAllowedByRule(entry, { ...target, path: formatPath(path) }, rules),
    ),
  }));
}
