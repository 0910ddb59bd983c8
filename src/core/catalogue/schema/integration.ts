/**
 * What Lockstep knows about one operator or platform. Apart from `name` and `sources`, it is a fragment of a stack's
 * configuration, as a user writes it. A test validates every entry, so that start-up does not have to.
 */
export interface Integration {
  readonly name: string;
  /** URLs of the project's own CRDs, source files and documentation that state these facts. */
  readonly sources: readonly string[];
  readonly health?: readonly HealthEntry[];
  readonly associations?: readonly AssociationEntry[];
  readonly ownership?: { readonly allow: readonly AllowEntry[] };
}

/** An entry of `stacks[].health`. */
export interface HealthEntry {
  /** `Kind.group`, `Kind.*.group` or `*.group`. */
  readonly kind: string;
  readonly ready?: string;
  readonly progressing?: string;
  readonly failed?: string;
  readonly observedGeneration?: "required" | "optional" | "ignored";
  readonly version?: { readonly declared: string; readonly running: string };
}

/** An entry of `stacks[].associations`. */
interface AssociationEntry {
  readonly kind: string;
  readonly field: string;
  readonly target: string;
  readonly gate?: string;
  readonly informational?: boolean;
}

/** An entry of `stacks[].ownership.allow`. */
interface AllowEntry {
  readonly manager: string;
  readonly operation?: "Apply" | "Update";
  readonly kinds?: readonly string[];
  readonly paths?: readonly string[];
}
