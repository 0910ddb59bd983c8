import {
  describeMark,
  findProtection,
  type ProtectionMark,
} from "../../catalogue/protections/matching.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { isMode, type Mode } from "../../model/base/mode.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";

/** The mode of one object, and what says so. */
export interface ChosenMode {
  readonly mode: Mode;
  readonly origin: "object" | "kind" | "stack";
  /** The other tool's label or annotation that sets it, in words. */
  readonly mark?: string;
}

/** What the config says of modes. */
export interface ModeRules {
  readonly mode: Mode;
  /** By kind key (`Deployment.apps`). */
  readonly modes: ReadonlyMap<string, Mode>;
}

/**
 * The mode of one object of Git: the most specific one wins, its annotation before that of its kind before that of the stack.
 * Only a stack that is `off` is off as a whole. An annotation that is no mode counts as none here: the object is refused for it.
 * Another tool's mark only restricts the mode of the kind or stack, so it creates nothing in a stack that observes.
 */
export function modeOf(
  manifest: { readonly id: ObjectId; readonly body: JsonObject },
  rules: ModeRules,
): ChosenMode {
  const chosen = chooseMode(manifest.id, annotatedMode(manifest.body), rules);
  const mark = chosen.origin === "object" ? undefined : findModeMark(manifest.body);
  if (mark === undefined || chosen.mode === "off") return chosen;
  const mode = modeOfMark(mark);
  if (chosen.mode === "observe" && mode === "create-only") return chosen;
  return { mode, origin: "object", mark: describeMark(mark) };
}

/** The same, where only the annotation is known. */
export function chooseMode(id: ObjectId, own: Mode | undefined, rules: ModeRules): ChosenMode {
  if (rules.mode === "off") return { mode: "off", origin: "stack" };
  if (own !== undefined) return { mode: own, origin: "object" };
  const ofKind = rules.modes.get(kindKey(id));
  if (ofKind !== undefined) return { mode: ofKind, origin: "kind" };
  return { mode: rules.mode, origin: "stack" };
}

/** The mode that a manifest asks for, by Lockstep's annotation or else by another tool's mark. */
export function modeIn(body: JsonObject): Mode | undefined {
  const mark = findModeMark(body);
  return annotatedMode(body) ?? (mark && modeOfMark(mark));
}

function findModeMark(body: JsonObject): ProtectionMark | undefined {
  return findProtection(body, ["unmanaged"]) ?? findProtection(body, ["create-once", "hands-off"]);
}

function modeOfMark({ effect }: ProtectionMark): Mode {
  return effect === "unmanaged" ? "off" : "create-only";
}

function annotatedMode(body: JsonObject): Mode | undefined {
  const text = annotationOf(body, CONTROL_KEYS.mode);
  return text !== undefined && isMode(text) ? text : undefined;
}

/** What says so, as the end of a sentence about the mode. */
export function originText({ origin, mark }: ChosenMode): string {
  if (mark !== undefined) return ` (set by ${mark})`;
  return { object: " (set by annotation)", kind: " (set for its kind)", stack: "" }[origin];
}
