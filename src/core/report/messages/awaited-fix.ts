import { listText, shortCommit } from "../../model/base/text.ts";
import { changingCommit } from "../../state/status/named-commit.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { createObjectNamer } from "../../state/wording/objects.ts";
import { markdownCode } from "./markdown.ts";

const NAMES_MAX = 3;

/** What Git must change to end a stack's rollback: `Deployment/shop/web`, or else `the stack`. */
export function nameAwaitedFix(
  stack: StackStatus,
  countMax = NAMES_MAX,
  quote: (name: string) => string = String,
): string {
  const names =
    stack.rollback?.awaitedFix?.objects.map(createObjectNamer(stack)).map((name) => quote(name)) ??
    [];
  return `${names.length > 1 ? "one of " : ""}${listText(names, countMax) || "the stack"}`;
}

/** What a rollback took back, and why. It outlasts the failed pods. */
export function explainUndone({ undone }: StackStatus): string | undefined {
  if (undone === undefined) return undefined;
  const { cause, commit, subject } = undone;
  const versions = [...new Set(undone.versions.map((each) => each.version))];
  const version = versions.length === 0 ? "" : `version ${listText(versions, NAMES_MAX)} from `;
  const change = `${version}commit ${shortCommit(commit)}${subject && ` "${subject}"`}`;
  return cause === undefined ? `${change} was taken back` : `${change} failed: ${cause}`;
}

/** The newest commit that has changed a rolled-back stack, but not the cause of its rollback. */
export function findWaitingCommit(stack: StackStatus): string | undefined {
  const { children, rollback, tip, tipChange, window } = stack;
  const isTipValid = tipChange?.through === tip && tipChange.digest !== "";
  // The changes of a parent include those of its children, which do not wait.
  if (!rollback?.awaitedFix || children || window || !isTipValid) return undefined;
  const commit = changingCommit(stack, tip);
  return [rollback.from, rollback.fromChange].includes(commit) ? undefined : commit;
}

/** Whether a window holds the commit that ends a rollback. What an ancestor's window holds is not compared yet. */
export function isFixHeldByWindow({ window }: StackStatus): boolean {
  return window !== undefined && window.inheritedFrom === undefined;
}

/** For the preview of a pull request, in Markdown. Its effect is `unknown` if it changes encrypted values. */
export function explainMergeInRollback(
  stack: StackStatus,
  effect: "ends" | "waits" | "unknown",
): string {
  if (effect === "ends") {
    return "**Merging ends the stack's rollback**, and also deploys every other change that it holds.";
  }
  const cause = nameAwaitedFix(stack, NAMES_MAX, markdownCode);
  return `**The stack is rolled back, so this change ${effect === "waits" ? "would" : "may"} wait.** It is applied when Git changes ${cause}. Or run ${markdownCode(`lockstep resume ${stack.name}`)}, which also deploys the undone change again.`;
}
