import { CONTROL_KEYS } from "../../base/control-keys.ts";
import { isJsonEqual, objectAt } from "../../object/json.ts";
import { annotationOf } from "../../object/live-object.ts";
import type { Queried, World } from "../context/world.ts";
import type { IntendedWrite, Intent } from "../desired/intent.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { probeBody, withoutHeld } from "../desired/request-body.ts";
import { type ProbeAnswer, RECREATION, type StackRules, type WriteRefusal } from "../model/look.ts";
import { findDataLoss } from "../policy/data-loss.ts";
import { findKeepingMark, isProtectedKind } from "../policy/keep.ts";
import { canKeepPods, replaceCommand } from "../statefulsets/claims.ts";

/**
 * Whether Git lets an object be deleted and made anew where the server does not let it be changed. Only for what Git changed:
 * a revert deletes nothing.
 */
export function mayRecreate(item: ObjectCase, write: IntendedWrite, rules: StackRules): boolean {
  return (
    write.kind === "change" &&
    item.live !== undefined &&
    annotationOf(item.manifest.body, CONTROL_KEYS.recreate) === "allowed" &&
    findProtection(item, rules) === undefined
  );
}

/** Why an object is never deleted to be made anew, whatever its annotation allows; `undefined`: nothing forbids it. */
function findProtection(
  { manifest, live, isMember }: ObjectCase,
  rules: StackRules,
): string | undefined {
  if (live !== undefined && !isMember) {
    return "there is no record that this stack applied it; delete it manually to have it replaced";
  }
  if (isProtectedKind(manifest.id)) {
    return `deleting a ${manifest.id.kind} also deletes other objects or data`;
  }
  const mark = [manifest.body, live].map((each) => each && findKeepingMark(each)).find(Boolean);
  if (mark !== undefined) return mark;
  return live === undefined ? undefined : findDataLoss(live, rules);
}

/** A dry-run create of the new one beside the old one, of this very pass: a delete rests on nothing older. */
export function probeRecreation(
  { key, ref, live }: ObjectCase,
  { created, hash }: Intent,
  world: World,
): Queried<ProbeAnswer | undefined> {
  const probeKey = [RECREATION, key, hash].join("\n");
  const value = world.look.probes.get(probeKey);
  if (value !== undefined) return { value, queries: [] };
  const free = live === undefined ? created : withoutHeld(created, live);
  return { value, queries: [{ ask: "probe", ref, key: probeKey, body: probeBody(free) }] };
}

const ALLOWED = `${CONTROL_KEYS.recreate}: "allowed"`;

/** The refusal of a change that the server does not let through says which field it is, and what would help. */
export function explainImmutable(
  item: ObjectCase,
  write: IntendedWrite,
  refusal: WriteRefusal,
  rules: StackRules,
): WriteRefusal {
  if (refusal.code !== "immutable" || refusal.keepsOld === true) return refusal;
  if (item.live === undefined) return asOfCreate(refusal);
  if (write.kind === "revert") return refusal;
  const parts = [refusal.message, ...changedText(item, refusal.message), helpText(item, rules)];
  return { ...refusal, message: parts.join("; ") };
}

/** What is not there has no value that cannot be changed: the manifest itself is wrong. */
export function asOfCreate(refusal: WriteRefusal): WriteRefusal {
  return refusal.code === "immutable" ? { ...refusal, code: "invalid" } : refusal;
}

function helpText(item: ObjectCase, rules: StackRules): string {
  const protection = findProtection(item, rules);
  const help =
    protection === undefined
      ? `this ${item.manifest.id.kind} field is immutable; set ${ALLOWED} in Git to delete and recreate the object`
      : `Lockstep will not recreate it: ${protection}`;
  return item.live !== undefined && canKeepPods(item)
    ? `${help}; to replace it by hand and keep its pods and claims, run: ${replaceCommand(item.live)}`
    : help;
}

/** The server says of some kinds only that their spec cannot be changed: which field Git changed is said here. */
function changedText({ lastApplied, wanted }: ObjectCase, message: string): readonly string[] {
  if (lastApplied.kind !== "known" || !/(?:^|[:;] )spec: /.test(message)) return [];
  const before = objectAt(lastApplied.intent.body, "spec") ?? {};
  const after = objectAt(wanted.body, "spec") ?? {};
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].toSorted();
  const changed = names.filter(
    (name) =>
      // What the server quotes is what it lets be changed.
      !message.includes(`'${name}'`) && !isJsonEqual(before[name] ?? null, after[name] ?? null),
  );
  return changed.length === 0 ? [] : [`Git changed ${changed.map((n) => `spec.${n}`).join(", ")}`];
}

/** The old one stays, because the new one would not be let in. */
export function explainKept(
  refusal: WriteRefusal,
  { message, retry }: Extract<ProbeAnswer, { kind: "impossible" }>,
): WriteRefusal {
  const kept = `it was not recreated, because the replacement would be rejected: ${message}`;
  return { ...refusal, retry, message: `${refusal.message}; ${kept}`, keepsOld: true };
}
