/**
 * A validation error in the configuration, arguments or manifests. It is returned, never thrown.
 */
export interface Problem {
  /** The location, such as `shop/web.yaml:12:5` or `agent.config.yaml: stacks[0].source`. */
  readonly where: string;
  /** What is wrong, as one sentence without a full stop. */
  readonly what: string;
  /** What would be valid, or how to fix it. Empty if `what` says so already. */
  readonly expected: string;
  /** `expected` is a complete question that suggests a spelling. */
  readonly isSuggestion?: true;
  /** The input may be valid, but only a command with a cluster can tell. */
  readonly needsCluster?: true;
  /** `expected` names a change of the agent's configuration, which a commit cannot make. */
  readonly needsConfiguration?: true;
  readonly code?: FindingCode;
}

/** Set for the errors and warnings that a command acts on. */
export type FindingCode =
  | "Downgrade"
  | "LoginRefused"
  | "MissingPath"
  | "NoDecryptionKey"
  | "Notifications"
  | "RollbackHook"
  | "UnknownAddress"
  | "UnsetVariable"
  | "UnusedMetadata"
  | "VersionKept";

/** The advice for a probable misspelling of one of the names. */
export function didYouMean(...names: string[]): Pick<Problem, "expected" | "isSuggestion"> {
  return { expected: `did you mean "${names.join('" or "')}"?`, isSuggestion: true };
}

/** The advice for what only the administrator can allow. */
export function inConfiguration(setting: string): Pick<Problem, "expected" | "needsConfiguration"> {
  return { expected: `${setting}, in the agent's configuration`, needsConfiguration: true };
}

/** A problem as one sentence, without its location. */
export function explainProblem({ what, expected }: Problem): string {
  return expected === "" ? what : `${what}; expected ${expected}`;
}

/** The result of a parser: a value, or all validation errors. */
export type Parsed<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly problems: readonly Problem[] };

/**
 * Formats a validation error so that editors can link to its location:
 * `shop/web.yaml:12:5: what; expected …`.
 */
export function describeValidationError({ where, what, expected, isSuggestion }: Problem): string {
  const hint = isSuggestion ? `; ${expected}` : `; expected ${expected}`;
  return `${where === "" ? "" : `${where}: `}${what}${expected === "" ? "" : hint}`;
}
