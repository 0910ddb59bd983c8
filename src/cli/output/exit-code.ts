import type { StackStatus, StatusDocument } from "../../core/report/documents/status-document.ts";
import { isTipRejected } from "../../core/report/documents/status-predicates.ts";

/** The exit codes, for scripts. */
export const EXIT_CODES = {
  /** Success, also when drift was found and reverted. */
  inSync: 0,
  /** Unresolved drift, or an object that is held, stalled, rejected or not rolled out. */
  open: 1,
  /** Invalid arguments, configuration or manifests. */
  problem: 2,
  /** An API, Git or forge error that affects a whole stack or command. */
  refused: 3,
  /** An internal error. */
  defect: 70,
} as const;

type ExitCode = (typeof EXIT_CODES)[keyof typeof EXIT_CODES];

/** The worst exit code among the stacks. */
export function chooseExitCode({ stacks }: StatusDocument): ExitCode {
  if (stacks.some(hasStackError)) return EXIT_CODES.refused;
  if (stacks.some(isTipRejected)) return EXIT_CODES.problem;
  return stacks.every(({ inSync }) => inSync) ? EXIT_CODES.inSync : EXIT_CODES.open;
}

/** Whether the stack has an API or Git error that is not about a single object. */
export function hasStackError({ refusals }: Pick<StackStatus, "refusals">): boolean {
  return refusals.some(({ id }) => id === "");
}
