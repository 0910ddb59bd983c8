import type { StackStatus, StatusDocument } from "../../core/state/status/status-document.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { EFFECTS } from "../../core/state/verdict/effects.ts";
import { reasonOfError } from "../../core/state/verdict/reasons.ts";

/** The exit codes, for scripts. */
export const EXIT_CODES = {
  /** Success, even when drift was found and reverted. */
  success: 0,
  /** Unresolved drift, or an object that is held, stalled, rejected or not rolled out. */
  notInSync: 1,
  /** Invalid arguments, configuration or manifests. */
  invalidInput: 2,
  /** An API, Git or forge error that affects a whole stack or command. */
  requestFailed: 3,
  /** An internal error. */
  internalError: 70,
} as const;

type ExitCode = (typeof EXIT_CODES)[keyof typeof EXIT_CODES];

/** The worst exit code among the stacks. */
export function chooseExitCode({ stacks }: StatusDocument): ExitCode {
  return stacks.reduce<ExitCode>((worst, each) => {
    const { exitCode } = assess(each);
    return exitCode > worst ? exitCode : worst;
  }, EXIT_CODES.success);
}

/**
 * Whether `refusals`, the stack's API and Git errors, has one that is not about a single object. The
 * code `held-by-parent` does not count: the child only waits for its parent, whose status has the
 * cause.
 */
export function hasStackError({ refusals }: Pick<StackStatus, "refusals">): boolean {
  return refusals.some(
    (each) => EFFECTS[reasonOfError(each)].exitCode === EXIT_CODES.requestFailed,
  );
}
