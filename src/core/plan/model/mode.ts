import {
  describeMark,
  findProtection,
  type ProtectionMark,
} from "../../catalogue/protections/matching.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { isMode, type Mode, weakerOf } from "../../model/base/mode.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";

/** The mode of one object, and where it is set. */
export interface ChosenMode {
  readonly mode: Mode;
  readonly origin: "object" | "kind" | "stack";
  /**
   * What set the mode, worded for messages: another tool's label or annotation,
   * `apply.selfHeal: false`, or a rollback. Absent for Lockstep's annotation and configured modes.
   */
  readonly mark?: string;
}

/** The configured modes. */
export interface ModeRules {
  readonly mode: Mode;
  /** By kind key (`Deployment.apps`). */
  readonly modes: ReadonlyMap<string, Mode>;
  /** The strongest mode that an annotation may set, such as the mode of a child's parent. */
  readonly modeMax?: Mode;
}

export function modeRulesOf({ mode, modes, parent }: StackConfig): ModeRules {
  return {
    mode,
    modes: new Map(modes.map((each) => [each.kind, each.mode])),
    ...(parent?.modeMax && { modeMax: parent.modeMax }),
  };
}

/**
 * Chooses an object's mode. The most specific wins: the object's annotation, then the kind's mode,
 * then the stack's. A stack in mode `off` overrides all. An invalid annotation is ignored here, and
 * fails validation elsewhere. Another tool's mark (label or annotation) can only restrict the mode,
 * so it never causes a create in a stack in mode `observe`.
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

/** The name of the self-heal setting in messages. */
export const NO_SELF_HEAL = "apply.selfHeal: false";

/** The mode of a deleted object that `apply.selfHeal: false` does not restore. */
export const LEFT_DELETED: ChosenMode = { mode: "observe", origin: "object", mark: NO_SELF_HEAL };

/** Like `modeOf`, for when only the object's annotation is known. */
export function chooseMode(
  id: ObjectId,
  objectMode: Mode | undefined,
  rules: ModeRules,
): ChosenMode {
  if (rules.mode === "off") return { mode: "off", origin: "stack" };
  if (objectMode !== undefined) {
    const mode = weakerOf(objectMode, rules.modeMax ?? "enforce");
    // If `modeMax` forbids an annotated `enforce`, the annotation is ignored. If it weakens
    // `create-only`, the origin stays `object`, which keeps the object from being pruned later.
    if (mode === objectMode || objectMode !== "enforce") return { mode, origin: "object" };
  }
  const kindMode = rules.modes.get(kindKey(id));
  if (kindMode !== undefined) return { mode: kindMode, origin: "kind" };
  return { mode: rules.mode, origin: "stack" };
}

/** The mode that a manifest asks for, by Lockstep's annotation or else by another tool's mark. */
export function modeInManifest(body: JsonObject): Mode | undefined {
  const mark = findModeMark(body);
  return annotatedMode(body) ?? (mark && modeOfMark(mark));
}

function findModeMark(body: JsonObject): ProtectionMark | undefined {
  // `unmanaged` marks forbid every write; `create-once` and `hands-off` marks forbid updates.
  return findProtection(body, ["unmanaged"]) ?? findProtection(body, ["create-once", "hands-off"]);
}

function modeOfMark({ effect }: ProtectionMark): Mode {
  return effect === "unmanaged" ? "off" : "create-only";
}

function annotatedMode(body: JsonObject): Mode | undefined {
  const text = annotationOf(body, CONTROL_KEYS.mode);
  return text !== undefined && isMode(text) ? text : undefined;
}

/** Where the mode is set, as a suffix for a message. */
export function originText({ origin, mark }: ChosenMode): string {
  if (mark !== undefined) return ` (set by ${mark})`;
  return { object: " (set by annotation)", kind: " (set for its kind)", stack: "" }[origin];
}
