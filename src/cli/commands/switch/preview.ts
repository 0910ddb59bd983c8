import { describeValidationError } from "../../../core/model/base/problem.ts";
import { countText, listText } from "../../../core/model/base/text.ts";
import { findLastingHolds } from "../../../core/report/diff/lasting-holds.ts";
import { findSwitchEffects, type SwitchEffects } from "../../../core/report/diff/switch-effects.ts";
import { describeApiError } from "../../../core/report/messages/errors.ts";
import type { ObjectStatus, StackStatus } from "../../../core/state/status/status-document.ts";
import type { Invocation } from "../../invocation/invocation.ts";
import { hasStackError } from "../../output/exit-code.ts";
import { listSwitchEffects } from "../../status/switch-effects.ts";
import { type Line, paintSections } from "../../terminal/line.ts";
import { planStacks } from "../plan.ts";
import { findDifferences, type SwitchDifference } from "./differences.ts";

/** A stack that must not be switched as it is. */
interface BlockedStack {
  readonly stack: string;
  /** `CannotRun`: it is invalid, or its plan would never finish. `NotPlanned`: its effects are unknown. */
  readonly code: "CannotRun" | "NotPlanned";
  readonly message: string;
}

export interface SwitchPreview extends SwitchEffects {
  readonly differences: readonly SwitchDifference[];
  readonly blocked: readonly BlockedStack[];
}

/** How many stacks a line names, and how many blocked ones are explained, unless all are asked for. */
const STACKS_MAX = 3;

/** With more differences than this, those without a key get one line each, so that all fit on a screen. */
const ADVISED_DIFFERENCES_MAX = 8;

/**
 * Plans the named stacks as they will run after the switch, and writes nothing.
 * @param invocation Loaded as for `plan`, so that it has the children that Git declares.
 * @param showsAll Whether the text names every object and stack, as the document always does.
 * @throws {AgentError}
 */
export async function previewSwitch(
  invocation: Invocation,
  names: readonly string[],
  showsAll = false,
): Promise<{ readonly document: SwitchPreview; readonly text: string }> {
  const { loaded, context } = invocation;
  const selected = invocation.select(
    loaded.config.stacks.filter(({ name }) => names.includes(name)),
  );
  const { stacks, contents } = await selected.withAllStacks(async (opened) =>
    planStacks(selected.loaded, opened, { assumesSwitch: true }),
  );
  const document = {
    ...findSwitchEffects(stacks.filter(mayDeploy), contents),
    differences: findDifferences(selected.loaded, stacks, contents),
    blocked: findBlockedStacks(stacks),
  };
  const sections = [
    listSwitchEffects(document, stacks.length, showsAll),
    listBlocked(document.blocked, showsAll),
    listDifferences(document.differences, showsAll),
  ].filter((lines) => lines.length > 0);
  return { document, text: paintSections(sections, context.palette) };
}

/** A suspended stack is switched too, and deploys nothing until it is resumed. */
function mayDeploy({ suspended }: StackStatus): boolean {
  return suspended === undefined || suspended.manual === true;
}

function findBlockedStacks(plans: readonly StackStatus[]): readonly BlockedStack[] {
  const holds = findLastingHolds(plans.filter(mayDeploy), () => true);
  return plans.flatMap((plan): BlockedStack | [] => {
    const { name: stack, children, problems, refusals } = plan;
    const [problem] = [...problems, ...(children?.rejected ?? [])];
    if (problem) return { stack, code: "CannotRun", message: describeValidationError(problem) };
    if (plan.revision === "" || hasStackError(plan)) {
      const message = refusals[0] ? describeApiError(refusals[0]) : "it has no plan";
      return { stack, code: "NotPlanned", message };
    }
    const hold = holds.find((each) => each.stack === stack);
    if (hold !== undefined) {
      const message = hold.id === "" ? hold.message : `${hold.id}: ${hold.message}`;
      return { stack, code: "CannotRun", message };
    }
    const unknown = plan.objects.find(lacksDryRun);
    return unknown
      ? { stack, code: "NotPlanned", message: `${unknown.id}: its dry run failed` }
      : [];
  });
}

/** A plan does not report the error of a dry run that only its diff has needed. */
function lacksDryRun({ action, diff, takesOver }: ObjectStatus): boolean {
  return action !== "recreate" && takesOver !== undefined && diff?.source === "git";
}

function listBlocked(blocked: readonly BlockedStack[], showsAll: boolean): readonly Line[] {
  if (blocked.length === 0) return [];
  const text = `${countText(blocked.length, "stack")} cannot run, or could not be planned:`;
  const shown = showsAll ? blocked : blocked.slice(0, STACKS_MAX);
  return [
    [{ text, tone: "bad" }],
    ...shown.map(({ stack, message }) => [`  ${stack}: ${message}`]),
  ];
}

function listDifferences(
  differences: readonly SwitchDifference[],
  showsAll: boolean,
): readonly Line[] {
  const showsAdvice = showsAll || differences.length <= ADVISED_DIFFERENCES_MAX;
  const rest = `every object and stack${showsAdvice ? "" : ", and what to do where there is no key"}`;
  return [
    [{ text: "From then on, unlike before:", tone: "strong" }],
    ...differences.flatMap(({ what, stacks, keep, instead }): readonly Line[] => [
      [
        `  ${what} `,
        { text: `(${listText(stacks, showsAll ? Infinity : STACKS_MAX)})`, tone: "faint" },
      ],
      ...(keep === undefined ? [] : [[`    to keep it as it was: ${keep}`]]),
      ...(instead !== undefined && showsAdvice ? [[`    instead: ${instead}`]] : []),
    ]),
    ...(showsAll ? [] : [[`  --dry-run lists ${rest}.`]]),
  ];
}
