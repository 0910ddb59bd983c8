import { type ChangeStep, type ExaminedTip, isRendered } from "./extension.ts";
import { type ChangeLog, isRejected } from "./log.ts";
import { toSummary } from "./status-fields.ts";

interface TipComparison {
  /** The commit after which to search. A valid tip has the invalid commits before it examined again. */
  readonly base: string;
  readonly isAsBefore: boolean;
  /** Whether only the stack's own files can have changed it. */
  readonly isFromGit: boolean;
}

/** What the log alone says about a new tip. */
export function compareTip(log: ChangeLog, tip: ExaminedTip): TipComparison {
  const { commit, outcome } = tip;
  const { content, inputs } = log.valid ?? {};
  if (!isRendered(outcome)) {
    return { base: log.through, isAsBefore: false, isFromGit: !isRedeclared(log, tip) };
  }
  if (endsRejected(log)) {
    return { base: log.valid?.commit ?? log.through, isAsBefore: false, isFromGit: false };
  }
  return {
    base: log.through,
    isAsBefore: content === undefined ? commit === log.through : content === outcome.id,
    isFromGit: !isRedeclared(log, tip) && tip.inputs === inputs,
  };
}

/** Adds a step for a change that no commit to the stack's own files or declaration explains. */
export function withUnexplained(
  steps: readonly ChangeStep[],
  log: ChangeLog,
  tip: ExaminedTip,
): readonly ChangeStep[] {
  const { commit, outcome } = tip;
  const { isAsBefore, isFromGit } = compareTip(log, tip);
  const isChanged = isRendered(outcome) ? !isAsBefore : !isFromGit && !endsRejected(log);
  if (!isChanged || steps.some((each) => each.outcome !== undefined)) return steps;
  // A parent may read the files of a child.
  const last = isFromGit ? steps.findLast(({ children }) => children?.length) : undefined;
  if (last !== undefined) return steps.with(steps.indexOf(last), { ...last, outcome });
  // A stack's first commit may have lacked only a variable.
  const first =
    log.valid || !isRendered(outcome) ? undefined : log.changes.find(({ isInput }) => !isInput);
  const cause = first
    ? toSummary(first)
    : ({ commit, subject: "", author: "", isInput: true } as const);
  return [...steps, { cause, outcome }];
}

function isRedeclared({ changes, valid }: ChangeLog, tip: ExaminedTip): boolean {
  const hasOtherSettings = (valid?.settings ?? tip.settings) !== tip.settings;
  return changes.length === 0 || tip.hasInvalidDeclaration || hasOtherSettings;
}

function endsRejected({ changes: [newest] }: ChangeLog): boolean {
  return newest !== undefined && isRejected(newest);
}
