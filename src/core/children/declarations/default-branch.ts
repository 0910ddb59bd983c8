import { childProfilesOf, profileOf } from "../../catalogue/profiles/profiles.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { followsBranch } from "../../config/git/ref.ts";

/**
 * Whether a stack must ask its server for the default branch, to tell whether an Application's `HEAD`
 * is the stack's own branch. An Application that shares its parent's commit inherits the answer.
 */
export function needsDefaultBranch({ children, parent, source }: StackConfig): boolean {
  if (parent?.sharesCommit === true && profileOf({ parent }).defaultRef === "HEAD") return false;
  const mayNameHead = childProfilesOf(children?.from).some((each) => each.defaultRef === "HEAD");
  return mayNameHead && followsBranch(source);
}

export function withDefaultBranch(
  stack: StackConfig,
  defaultBranch: string | undefined,
): StackConfig {
  if (defaultBranch === undefined) return stack;
  return { ...stack, source: { ...stack.source, defaultBranch } };
}
