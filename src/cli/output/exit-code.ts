import type { StackStatus, StatusDocument } from "../../core/report/documents/status-document.ts";
import { isTipRejected } from "../../core/report/documents/status-predicates.ts";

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
  if (stacks.some(hasStackError)) return EXIT_CODES.requestFailed;
  const hasRejectedChild = stacks.some(({ children }) => (children?.rejected.length ?? 0) > 0);
  if (hasRejectedChild || stacks.some(isTipRejected)) return EXIT_CODES.invalidInput;
  return stacks.every(({ inSync }) => inSync) ? EXIT_CODES.success : EXIT_CODES.notInSync;
}

/**
 * Whether `refusals`, the stack's API and Git errors, has one that is not about a single object. The
 * code `held-by-parent` does not count: the child only waits for its parent, whose status has the
 * cause.
 */
export function hasStackError({ refusals }: Pick<StackStatus, "refusals">): boolean {
  return refusals.some(({ id, code }) => id === "" && code !== "held-by-parent");
}
