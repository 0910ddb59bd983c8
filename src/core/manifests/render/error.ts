import type { Problem } from "../../model/base/problem.ts";

/** A failed render. It is reported as a validation error of the revision. */
export class RenderError extends Error {
  override readonly name = "RenderError";
  readonly problem: Problem;
  /**
   * Whether a retry of the same commit may succeed, for example once a decryption key or the helm
   * binary is available.
   */
  readonly isTransient: boolean;

  constructor(problem: Problem, options: ErrorOptions & { readonly isTransient?: boolean } = {}) {
    super(`${problem.where}: ${problem.what}`, options);
    this.problem = problem;
    this.isTransient = options.isTransient ?? false;
  }
}
