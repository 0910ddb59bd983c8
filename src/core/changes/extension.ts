import { dequal } from "dequal";
import type { Declarations } from "../config/children/declarations.ts";
import { overlayDeclarations } from "../config/children/newest-declarations.ts";
import type { Problem } from "../model/base/problem.ts";
import type { JsonObject } from "../model/object/json.ts";
import { toCauseLine } from "../report/history/transitions.ts";
import { describeValidationError } from "../report/messages/errors.ts";
import { type DescribeOptions, describeChangedObjects, type Rendered } from "./changed-objects.ts";
import {
  type Cause,
  type Change,
  type ChangeLog,
  isMadeBy,
  isRejected,
  limitChanges,
  OBJECTS_MAX,
  STACK_PREFIX,
} from "./log.ts";

/** A render that has failed. A parent's has what could still be read. */
export interface Rejected {
  readonly problems: readonly Problem[];
  readonly readable?: readonly JsonObject[] | undefined;
  readonly declarations?: Declarations | undefined;
}

export type Outcome = Rendered | Rejected;

/** A commit or input that may have changed a stack. */
export interface Step {
  readonly cause: Cause;
  /** Absent if it touched none of the stack's own files. */
  readonly outcome?: Outcome | undefined;
  /** The children whose files it touched, or those of their descendants. */
  readonly children?: readonly string[];
  /** It changed the stack's declaration. */
  readonly isDeclaring?: boolean;
}

/** What a stack has found at a new tip, or with new inputs. */
export interface Extension extends DescribeOptions, Pick<Change, "arrival" | "seenAt"> {
  readonly through: string;
  /** Set if the tip is valid. */
  readonly valid: ChangeLog["valid"];
  /** The render of the log's `valid`, if it can be had. */
  readonly before: Rendered | undefined;
  /** The previous tip's errors, if this process has seen them. */
  readonly rejected?: Rejected | undefined;
  /** Oldest first. */
  readonly steps: readonly Step[];
}

export function isRendered(outcome: Outcome): outcome is Rendered {
  return "id" in outcome;
}

export function declarationsOf(outcome: Outcome): Declarations | undefined {
  return (isRendered(outcome) ? outcome.checkout : outcome).declarations;
}

/**
 * Adds a change for each step that made one. A render may fail for a passing reason, so the steps of a valid
 * tip replace the rejections that they repeat.
 */
export function extendLog(log: ChangeLog, extension: Extension): ChangeLog {
  const { arrival, seenAt, steps, through, valid = log.valid } = extension;
  const changes = [...(extension.valid ? withoutRepeated(log.changes, steps) : log.changes)];
  const [head] = changes;
  let rejected = head && isRejected(head) && !extension.valid ? extension.rejected : undefined;
  let before = rejected ? withDeclarationsOf(rejected, extension.before) : extension.before;
  for (const step of steps) {
    const { cause, children = [], outcome } = step;
    const previous = { before, newest: changes[0], log, rejected };
    const own = outcome && describeStep({ ...step, outcome }, previous, extension);
    const change = own ?? describeChildren(children, changes[0]);
    if (change) changes.unshift({ ...cause, ...change, arrival, seenAt });
    if (outcome === undefined) continue;
    rejected = isRendered(outcome) ? undefined : outcome;
    before = isRendered(outcome) ? outcome : withDeclarationsOf(outcome, before);
  }
  const ended = changes.map((each, index) =>
    each === head && index > 0 ? { through: log.through, ...each } : each,
  );
  const isSame = dequal(ended, log.changes);
  return { through, ...(valid && { valid }), changes: isSame ? log.changes : limitChanges(ended) };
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
  children: readonly string[],
  newest: Change | undefined,
): Pick<Change, "content" | "objects" | "only"> | undefined {
  const objects = children.slice(0, OBJECTS_MAX).map((name) => ({ id: STACK_PREFIX + name }));
  const { content = "unknown" } = newest ?? {};
  return objects.length > 0 ? { content, objects, only: "children" } : undefined;
}

function withoutRepeated(changes: readonly Change[], steps: readonly Step[]): readonly Change[] {
  const count = changes.findIndex((each) => !isRejected(each));
  return changes.filter(
    (each, index) =>
      (count >= 0 && index >= count) ||
      !(each.isInput ?? steps.some(({ cause }) => isMadeBy(each, cause.commit))),
  );
}

interface Previous {
  readonly log: ChangeLog;
  readonly newest: Change | undefined;
  readonly before: Rendered | undefined;
  readonly rejected: Rejected | undefined;
}

/** `undefined` if the stack is as before. */
function describeStep(
  { isDeclaring, outcome }: Step & { readonly outcome: Outcome },
  previous: Previous,
  extension: Extension,
): Pick<Change, "content" | "error" | "more" | "objects" | "only"> | undefined {
  if (!isRendered(outcome)) return describeRejection(outcome, previous, extension);
  const { before, log, newest } = previous;
  const content = outcome.id;
  const isRepair = newest === undefined || isRejected(newest);
  if (before === undefined) {
    return isRepair || content !== log.valid?.content ? { content } : undefined;
  }
  const changed = describeChangedObjects(before, outcome, extension);
  const { gates = extension.valid?.gates } = log.valid ?? {};
  const hasNewGates =
    before.id === extension.before?.id && gates !== (extension.valid?.gates ?? gates);
  if (changed.objects.length > 0 || isRepair || hasNewGates) return { content, ...changed };
  return isDeclaring && content !== log.valid?.content
    ? { content, ...changed, only: "settings" }
    : undefined;
}

/** Only a parent shows what it has besides its errors, so only there a commit can be known to leave it alone. */
function describeRejection(
  outcome: Rejected,
  { before, rejected }: Previous,
  options: DescribeOptions,
): Pick<Change, "content" | "error" | "more" | "objects"> | undefined {
  const { declarations, problems, readable } = outcome;
  const after = declarations && withDeclarationsOf(outcome, before);
  const changed = before && after && describeChangedObjects(before, after, options);
  const isSame = dequal([problems, readable], [rejected?.problems, rejected?.readable]);
  if (isSame && changed?.objects.length === 0) return undefined;
  const error = problems[0] && toCauseLine(describeValidationError(problems[0]), options.mask);
  return { content: "", ...(error && { error }), ...changed };
}
