import { dequal } from "dequal";
import type { Digest } from "../../base/digest.ts";
import { isCertainlyAdded } from "../../drift/additions.ts";
import type { DriftInput, FoundDrift } from "../../drift/context.ts";
import type { Drift } from "../../drift/drift.ts";
import { findDrift } from "../../drift/finding.ts";
import { ownedText } from "../../drift/owned-text.ts";
import { isAtomicEdit } from "../../drift/seen-edits.ts";
import { appliedDigestOf, isSensitive } from "../../inputs/render-digest.ts";
import { ownEntryOf } from "../../inventory/membership.ts";
import type { Verification } from "../../inventory/receipts.ts";
import { isJsonEqual, type JsonObject, textAt } from "../../object/json.ts";
import { isBuiltInKind } from "../../object/kind-family.ts";
import { resourceVersionOf, uidOf } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";
import type { Sighting } from "../../object/sighting.ts";
import { EMPTY_SET, type FieldSet, leavesOf, unionAll } from "../../ownership/fields/field-set.ts";
import { readManagerEntries } from "../../ownership/fields/manager-entry.ts";
import type { FieldPath } from "../../ownership/fields/path.ts";
import { resolvePath } from "../../ownership/fields/resolution.ts";
import { isOfMainResource } from "../../ownership/rules/allow-rules.ts";
import type { Move, VersionReadings } from "../../ownership/transfer.ts";
import type { World } from "../context/world.ts";
import type { Intent } from "../desired/intent.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { bodyToTry, guardBody, probeBody } from "../desired/request-body.ts";
import type { DryRunAnswer, Look, ObjectMemory, ProbeAnswer, WriteRefusal } from "../model/look.ts";
import type { Question } from "../model/plan.ts";

/** What one look found out about the drift of one live object. */
export interface DriftDecision {
  readonly found: readonly FoundDrift[];
  /** What differs at paths that a rule ignores, or lets somebody change. */
  readonly ignored: readonly Drift[];
  /** Where a rule lets somebody hold another value than the last applied intent sets. */
  readonly letBe: readonly FieldPath[];
  /** An answer is missing: nothing about this object's drift can be said yet. */
  readonly isAsking: boolean;
  readonly queries: readonly Question[];
  readonly moves: readonly Move[];
  readonly claims: FieldSet;
  /** What our entry held, by the server's word, while it is lost: nobody needs to own it now. */
  readonly formerly: FieldSet;
  /** What is moved between API versions is judged by these. */
  readonly readings: VersionReadings;
  /** Why nobody can say what an apply of the last applied intent would change. */
  readonly refusal: WriteRefusal | undefined;
  /** The server does not let it be changed back: another object has its name. */
  readonly isUnchangeable: boolean;
  /** Somebody writes it faster than it can be judged: it may differ, and nobody knows how. */
  readonly isUnsettled: boolean;
  /** The live object carries the intent: to be remembered, so that the next look asks nothing. */
  readonly verified: ObjectMemory["verified"];
}

const NO_READINGS: VersionReadings = new Map();

export const NO_DRIFT: DriftDecision = {
  found: [],
  ignored: [],
  letBe: [],
  isAsking: false,
  queries: [],
  moves: [],
  claims: EMPTY_SET,
  formerly: EMPTY_SET,
  readings: NO_READINGS,
  refusal: undefined,
  isUnchangeable: false,
  isUnsettled: false,
  verified: undefined,
};

/**
 * Compares a live object with the last applied intent, or with Git's when it was never applied. What foreign
 * managers added is read off its ownership; what they changed or removed is the server's judgement: one dry-run apply,
 * asked for only when the values that we own are not those that were last verified.
 */
export function decideDrift(item: ObjectCase, live: JsonObject, world: World): DriftDecision {
  const base = item.lastApplied.kind === "known" ? item.lastApplied.intent : item.wanted;
  const seen = { item, base, live, world };
  const judgement = judge(seen);
  if (isMissing(judgement)) return { ...NO_DRIFT, isAsking: true, queries: judgement.queries };
  if (judgement === "stale") return { ...NO_DRIFT, isUnsettled: true };
  const applied =
    typeof judgement === "object" && judgement.kind === "applied" ? judgement.object : undefined;
  const searched = findWithAnswers(driftInput(seen, applied), seen);
  if (isMissing(searched)) return { ...NO_DRIFT, isAsking: true, queries: searched.queries };
  const { found: differences, ignored, letBe, readings } = searched;
  const found = differences.filter((each) =>
    counts(each, { isNew: item.lastApplied.kind === "none", isVerified: judgement === "verified" }),
  );
  const isJudged = judgement === "verified" || applied !== undefined;
  const isSettled = isJudged && !found.some(isToRevert);
  return {
    found,
    ignored,
    letBe,
    isAsking: false,
    queries: [],
    moves: found.flatMap((each) => each.moves),
    refusal: refusalOf(judgement, found),
    isUnchangeable: refusalIn(judgement)?.code === "immutable",
    isUnsettled: false,
    claims: unionAll(found.map((each) => each.claims)),
    formerly: formerlyOwned(seen, applied),
    readings,
    verified: isSettled
      ? { intentHash: base.hash, ownedDigest: ownedDigest(live, world.look) }
      : undefined,
  };
}

/** The dry run of the last applied intent says what our entry would hold; empty unless we lost it. */
function formerlyOwned({ live, world }: Base, applied: JsonObject | undefined): FieldSet {
  const { manager } = world.look.rules;
  if (applied === undefined || ownEntryOf(live, manager) !== undefined) return EMPTY_SET;
  return ownEntryOf(applied, manager)?.fields ?? EMPTY_SET;
}

/** The server no longer takes the last applied intent; unless what is to be taken back is in its way. */
function refusalOf(judgement: Judgement, found: readonly FoundDrift[]): WriteRefusal | undefined {
  return found.some(isToRevert) ? undefined : refusalIn(judgement);
}

function refusalIn(judgement: Judgement): WriteRefusal | undefined {
  return typeof judgement === "object" && judgement.kind === "refused"
    ? judgement.refusal
    : undefined;
}

/** A write can take the difference back, or our ownership. */
export function isToRevert({ concerns, isRevertible }: FoundDrift): boolean {
  return concerns !== "ownership" && isRevertible;
}

/**
 * From an object that was never ours nothing of ours can have been removed: what it lacks is what Git brings. Where
 * ownership stays lost after our write (a proxy leaves it out), writing again would never end.
 */
function counts(
  { concerns, drift }: FoundDrift,
  object: { readonly isNew: boolean; readonly isVerified: boolean },
): boolean {
  if (object.isNew && drift.class === "removed") return false;
  return !(object.isVerified && concerns === "lost");
}

/**
 * What the server says an apply of the last applied intent would make of the live object. `verified`: what we own is as it
 * was when that was last asked. `unknown`: there is no such intent, or a webhook did not answer. `stale`: somebody wrote
 * meanwhile, and again after a fresh look.
 */
function judge(seen: Base): Judgement | Missing {
  const { item, base, live, world } = seen;
  if (item.lastApplied.kind !== "known") return "unknown";
  const present = { intentHash: base.hash, ownedDigest: ownedDigest(live, world.look) };
  if (isJsonEqual(item.memory.verified ?? null, present)) return "verified";
  const verification = { uid: uidOf(live), verified: present, receipt: receiptKindOf(item) };
  if (world.look.hasReceipt?.(verification) === true) return "verified";
  const freshRead: Missing = { queries: [{ ask: "object", ref: item.ref }] };
  if (lacksOwnedField(seen) && !isFreshlySeen(seen)) return freshRead;
  const answer = answerDryRun(seen);
  if (isMissing(answer)) return answer;
  if (answer.kind === "accepted") return { kind: "applied", object: answer.object };
  const { refusal } = answer;
  if (refusal.code === "conflict") return isFreshlySeen(seen) ? "stale" : freshRead;
  return refusal.code === "webhook-failed" ? "unknown" : { kind: "refused", refusal };
}

/** A real removal also ends our ownership. This is how an event looks that was sent under a CRD's previous schema. */
function lacksOwnedField({ live, world }: Base): boolean {
  const own = isBuiltInKind(live) ? undefined : ownEntryOf(live, world.look.rules.manager);
  return (
    own !== undefined &&
    leavesOf(own.fields).some((path) => resolvePath(live, path).kind === "missing")
  );
}

function isFreshlySeen({ item, world }: Base): boolean {
  return world.look.freshlySeen.has(item.key);
}

/** Stands in for a result that these queries have yet to provide. */
interface Missing {
  readonly queries: readonly Question[];
}

function isMissing(result: object | string | undefined): result is Missing {
  return typeof result === "object" && "queries" in result;
}

type Judgement =
  | "verified"
  | "unknown"
  | "stale"
  | { readonly kind: "applied"; readonly object: JsonObject }
  | { readonly kind: "refused"; readonly refusal: WriteRefusal };

/** The digest of the values that our Apply entry owns in a live object; empty when we own nothing. */
export function ownedDigest(live: JsonObject, { memos, rules, digest }: Look): string {
  return memos.call(digestOwned, live, rules.manager, digest);
}

function digestOwned(live: JsonObject, manager: string, digest: Digest): string {
  const own = ownEntryOf(live, manager);
  return own === undefined ? "" : digest(ownedText(live, own));
}

interface Base {
  readonly item: ObjectCase;
  readonly base: Intent;
  readonly live: JsonObject;
  readonly world: World;
}

/** One dry-run apply onto exactly this live object: another resourceVersion is another question. */
function answerDryRun({ item, base, live, world }: Base): DryRunAnswer | Missing {
  const key = [item.key, base.hash, uidOf(live), resourceVersionOf(live)].join("\n");
  const answer = world.look.dryRuns.get(key);
  if (answer !== undefined) return answer;
  const body = guardBody(bodyToTry(item, base), live);
  return { queries: [{ ask: "dry-run", ref: item.ref, key, body }] };
}

function driftInput(
  { item, base, live, world }: Base,
  applied: JsonObject | undefined,
): DriftInput {
  const { rules } = world.look;
  return {
    id: item.manifest.id,
    live,
    intent: item.lastApplied.kind === "lost" ? "unknown" : base.body,
    applied,
    pending: item.wanted.body,
    rules,
    neverTouched: { revert: rules.revertPaths, labels: rules.skipLabels },
    released: item.released.paths,
    created: item.wanted.created,
    atomicEdits: item.seen.edits.filter(isAtomicEdit),
  };
}

/**
 * Foreign fields that a clean object has, too, are defaults: a dry-run create tells, once for each intent. What is owned at
 * another API version can be moved once it is known how the object reads there.
 */
function findWithAnswers(
  input: DriftInput,
  seen: Base,
): Pick<DriftDecision, "found" | "ignored" | "letBe" | "readings"> | Missing {
  const { item, live } = seen;
  const first = findDrift(input);
  const reported = first.allowed.filter(({ by }) => by !== "serialization");
  const ignored = [...first.ignored, ...reported.map(({ drift }) => drift)];
  // The first sync applies all of Git, except values that a known operator manages.
  const letBe = first.allowed
    .filter(({ by }) => item.lastApplied.kind === "known" || by === "integration")
    .map(({ place }) => place);
  const readings = readVersions(seen, first.found);
  const probe = first.needsProbe ? findProbe(seen) : undefined;
  if (isMissing(readings) || isMissing(probe)) {
    return { queries: [readings, probe].filter(isMissing).flatMap(({ queries }) => queries) };
  }
  const clean = probe?.kind === "clean" ? probe.object : undefined;
  const isKnownAsIs = readings.size === 0 && clean === undefined;
  const { found } = isKnownAsIs ? first : findDrift({ ...input, clean, readings });
  if (probe?.kind !== "impossible") return { found, ignored, letBe, readings };
  const certain = found.filter(
    (each) => each.drift.class !== "added" || isCertainlyAdded(each, live),
  );
  return { found: certain, ignored, letBe, readings };
}

function findProbe({ item, base, world }: Base): ProbeAnswer | Missing {
  const key = `${item.key}\n${base.hash}`;
  const probe = world.look.probes.get(key);
  if (probe !== undefined) return probe;
  return { queries: [{ ask: "probe", ref: item.ref, key, body: probeBody(base.created) }] };
}

/**
 * How a live object reads at the API versions at which its managers wrote, asked for only when something has to be moved
 * between versions: Git drops something, or an addition of another version is to be taken back. `undefined`: while it is
 * asked. A version that cannot be read, or shows another state of the object by now, is left out.
 */
function readVersions(seen: Base, found: readonly FoundDrift[]): VersionReadings | Missing {
  const { item, live } = seen;
  const isNeeded = item.isPending || found.some(isLeftAddition);
  const wanted = isNeeded ? otherVersionsOf(live) : [];
  if (wanted.length === 0) return NO_READINGS;
  const answers = wanted.map((apiVersion) => answerVersion(seen, apiVersion));
  const queries = answers.filter(isMissing).flatMap((each) => each.queries);
  if (queries.length > 0) return { queries };
  const read = answers.flatMap((sighting, index): readonly (readonly [string, JsonObject])[] => {
    const isUsable =
      !isMissing(sighting) && sighting.kind === "present" && isSameState(sighting.object, live);
    return isUsable ? [[wanted[index] ?? "", sighting.object]] : [];
  });
  return new Map([[item.ref.apiVersion, live], ...read]);
}

function answerVersion({ item, live, world }: Base, apiVersion: string): Sighting | Missing {
  const ref = { id: item.ref.id, apiVersion };
  const key = [item.key, apiVersion, uidOf(live), resourceVersionOf(live)].join("\n");
  return world.look.versions.get(key) ?? { queries: [{ ask: "at-version", ref, key }] };
}

function isLeftAddition({ drift, isRevertible }: FoundDrift): boolean {
  return drift.class === "added" && !isRevertible;
}

/** Of the main resource, beside the one at which it is read; none where all write at one. */
function otherVersionsOf(live: JsonObject): readonly string[] {
  const entries = readManagerEntries(live).entries.filter(isOfMainResource);
  const versions = new Set(entries.map(({ apiVersion }) => apiVersion));
  versions.delete(textAt(live, "apiVersion") ?? "");
  return [...versions];
}

function isSameState(object: JsonObject, live: JsonObject): boolean {
  return resourceVersionOf(object) === resourceVersionOf(live) && uidOf(object) === uidOf(live);
}

/** `keyed` if the object may hold secret or generated values. An earlier render is not at hand, so it counts as one that does. */
function receiptKindOf({ manifest, live, memory }: ObjectCase): Verification["receipt"] {
  const isSecret =
    kindKey(manifest.id) === "Secret" ||
    isSensitive(manifest.digest) ||
    (manifest.rendering?.generated.length ?? 0) > 0 ||
    (appliedDigestOf(live) ?? memory.appliedDigest ?? manifest.digest) !== manifest.digest;
  return isSecret ? "keyed" : undefined;
}

/**
 * An object gets no receipt while others hold some of its desired fields: their removal would not change the owned values. That
 * lasts until it is verified with other values.
 */
export function learnReceiptKind(item: ObjectCase, drift: DriftDecision): Verification["receipt"] {
  const { memory } = item;
  const isPartlyOwned =
    drift.letBe.length > 0 ||
    drift.found.some(({ concerns, isRevertible }) => concerns !== "ownership" && !isRevertible) ||
    (memory.receipt === "none" && dequal(memory.verified, drift.verified));
  return isPartlyOwned ? "none" : receiptKindOf(item);
}
