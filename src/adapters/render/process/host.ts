import type { Variables } from "./program.ts";

/** What programs need from the machine that runs them. */
export interface Host {
  /** The agent's environment. A program receives only the variables that it needs. */
  readonly variables: Variables;
  /** Where scratch folders may go, in order of preference. */
  readonly scratchParents: readonly string[];
  /** The same for plaintext: memory first, and never the work folder. */
  readonly privateParents: readonly string[];
  /** For one run of a program. */
  readonly timeoutMs: number;
}
