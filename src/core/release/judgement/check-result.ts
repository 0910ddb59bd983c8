/** The result of one run of an entry of `gates.analysis`. */
export interface CheckResult {
  readonly outcome: "passed" | "failed" | "unknown";
  /** The value and the bound, or why there is no value. It never quotes a response's body. */
  readonly message: string;
  readonly startedAtMs: number;
}
