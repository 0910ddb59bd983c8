import { dequal } from "dequal";
import type { Declarations } from "../children/declarations/declarations.ts";
import { overlayDeclarations } from "../children/declarations/newest-declarations.ts";
import type { Problem } from "../model/base/problem.ts";
import type { JsonObject } from "../model/object/json.ts";
import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import { type DescribeOptions, describeChangedObjects, type Rendered } from "./changed-objects.ts";
import {
  type Cause,
  type ChangeLog,
  isMadeBy,
  isRejected,
  type LoggedChange,
  limitChanges,
  OBJECTS_MAX,
  UNRECORDED_ID,
} from "./log.ts";

/** A render that has failed. A parent's has what could still be read. */
export interface Rejected {
  readonly problems: readonly Problem[];
  readonly readable?: readonly JsonObject[] | undefined;
  readonly declarations?: Declarations | undefined;
}

export type RenderOutcome = Rendered | Rejected;

/** A commit or input that may have changed a stack. */
export interface ChangeStep {
  readonly cause: Cause;
  /** Absent if it touched none of the stack's own files. */
  readonly outcome?: RenderOutcome | undefined;
  /** The children whose files it touched, or those of their descendants. */
  readonly children?: readonly string[];
  /** It changed the stack's declaration. */
  readonly isDeclaring?: boolean;
}

/** A stack's tip, with the digests of the settings and the id of the inputs that it was rendered with. */
export interface ExaminedTip {
  readonly commit: string;
  readonly outcome: RenderOutcome;
  readonly inputs?: string | undefined;
  readonly settings: string;
  readonly gates: string;
  readonly hasInvalidDeclaration: boolean;
}

/** What a stack has found at a new tip, or with new inputs. */
interface Extension extends DescribeOptions, Pick<LoggedChange, "arrival" | "seenAt"> {
  readonly tip: ExaminedTip;
  /** Oldest first. */
  readonly steps: readonly ChangeStep[];
  /** The render of the log's `valid`, if it can be had. */
  readonly before: Rendered | undefined;
  /** The outcome of the previous tip, if this process has seen it. */
  readonly previous: RenderOutcome | undefined;
  readonly explain: (problem: Problem) => string;
}

/** What a stack is between two steps. */
interface Position {
  readonly changes: readonly LoggedChange[];
  readonly before: Rendered | undefined;
  readonly rejected?: Rejected | undefined;
}

type Effect = Pick<LoggedChange, "content" | "declared" | "error" | "more" | "objects" | "only">;

export function isRendered(outcome: RenderOutcome): outcome is Rendered {
  return "id" in outcome;
}

export function declarationsOf(outcome: RenderOutcome): Declarations | undefined {
  return (isRendered(outcome) ? outcome.checkout : outcome).declarations;
}

/**
 * Adds a change for each step that made one. A render may fail for a passing reason, so the steps of a valid
 * tip replace the rejections that they repeat.
 */
export function extendLog(log: ChangeLog, extension: Extension): ChangeLog {
  const { arrival, before, previous, seenAt, steps, tip } = extension;
  const { commit, gates, inputs, outcome, settings } = tip;
  const kept = isRendered(outcome) ? withoutRepeated(log.changes, steps) : log.changes;
  const start = moveTo(kept[0] && isRejected(kept[0]) ? previous : undefined, {
    changes: kept,
    before,
  });
  const { changes } = steps.reduce((position, step) => {
    const effect =
      describeEffect(step, position, log, extension) ?? describeChildren(step, position);
    const added = effect ? [{ ...step.cause, ...effect, arrival, seenAt }] : [];
    return moveTo(step.outcome, { ...position, changes: [...added, ...position.changes] });
  }, start);
  const ended = changes.map((each, index) =>
    index > 0 && each === kept[0] ? { through: log.through, ...each } : each,
  );
  const valid = isRendered(outcome)
    ? { commit, inputs, content: outcome.id, settings, gates }
    : log.valid;
  const isSame = dequal(ended, log.changes);
  return {
    through: commit,
    ...(valid && { valid }),
    changes: isSame ? log.changes : limitChanges(ended),
  };
}

function moveTo(outcome: RenderOutcome | undefined, position: Position): Position {
  const { before, changes } = position;
  if (outcome === undefined) return position;
  return isRendered(outcome)
    ? { changes, before: outcome }
    : { changes, before: withDeclarationsOf(outcome, before), rejected: outcome };
}

/** Children follow the declarations that can be read in an invalid commit. */
function withDeclarationsOf(
  { declarations: readable }: Rejected,
  before: Rendered | undefined,
): Rendered | undefined {
  const declarations = overlayDeclarations(before?.checkout.declarations, readable);
  return before && { ...before, checkout: { ...before.checkout, declarations } };
}

function describeChildren(
  { children = [] }: ChangeStep,
  { changes }: Position,
): Effect | undefined {
  const objects = children.slice(0, OBJECTS_MAX).map((name) => ({ id: STACK_PREFIX + name }));
  const { content = UNRECORDED_ID } = changes[0] ?? {};
  return objects.length > 0 ? { content, objects, only: "children" } : undefined;
}

function withoutRepeated(
  changes: readonly LoggedChange[],
  steps: readonly ChangeStep[],
): readonly LoggedChange[] {
  function isRepeated(change: LoggedChange): boolean {
    if (change.isInput === true) return isRejected(change);
    return steps.some(({ cause }) => !cause.isInput && isMadeBy(change, cause.commit));
  }
  if (changes[0] === undefined || !isRejected(changes[0])) return changes;
  const count = changes.findIndex((each) => !isRejected(each) && !isRepeated(each));
  return changes.filter((each, index) => (count >= 0 && index >= count) || !isRepeated(each));
}

/** `undefined` if the stack itself is as before. */
function describeEffect(
  step: ChangeStep,
  position: Position,
  { valid }: ChangeLog,
  extension: Extension,
): Effect | undefined {
  const { isDeclaring, outcome } = step;
  if (outcome === undefined) return undefined;
  if (!isRendered(outcome)) return describeRejection(outcome, position, extension);
  const {
    before,
    changes: [newest],
  } = position;
  const content = outcome.id;
  const isRepair = newest === undefined || isRejected(newest);
  const isNew = content !== valid?.content;
  if (before === undefined) return isRepair || isNew ? { content } : undefined;
  const changed = { content, ...describeChangedObjects(before, outcome, extension) };
  if (changed.objects.length > 0 || isRepair || hasNewGates(step, extension, valid)) return changed;
  return isDeclaring && isNew ? { ...changed, only: "settings" } : undefined;
}

/** Such settings may let the same objects roll out. They count for the last step that may have changed them. */
function hasNewGates(
  step: ChangeStep,
  { steps, tip }: Extension,
  valid: ChangeLog["valid"],
): boolean {
  const last =
    steps.findLast(({ isDeclaring }) => isDeclaring) ??
    steps.findLast(({ outcome }) => outcome === tip.outcome);
  return step === last && isRendered(tip.outcome) && (valid?.gates ?? tip.gates) !== tip.gates;
}

/** Only a parent shows what it has besides its errors, so only there a commit can be known to leave it alone. */
function describeRejection(
  outcome: Rejected,
  { before, rejected }: Position,
  extension: Extension,
): Effect | undefined {
  const { declarations, problems, readable } = outcome;
  const after = declarations && withDeclarationsOf(outcome, before);
  const changed = before && after && describeChangedObjects(before, after, extension);
  const isSame = dequal([problems, readable], [rejected?.problems, rejected?.readable]);
  if (isSame && changed?.objects.length === 0) return undefined;
  return { content: "", ...(problems[0] && { error: extension.explain(problems[0]) }), ...changed };
}
