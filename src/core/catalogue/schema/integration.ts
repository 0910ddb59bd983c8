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
  readonly secrets?: { readonly references: readonly ReferenceEntry[] };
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
  readonly version?: {
    readonly declared: string;
    readonly running?: string;
    readonly container?: string;
    readonly podLabel?: string;
    readonly replicas?: string;
  };
}

/** An entry of `stacks[].associations`. */
export interface AssociationEntry {
  readonly kind: string;
  readonly field: string;
  readonly target: string;
  readonly gate?: string;
  readonly informational?: boolean;
  readonly optional?: boolean;
  readonly selector?: (typeof SELECTORS)[number];
}

/**
 * How an association's field is read. `any` is a name, or an object with a name. `labels` and `labelsInAllNamespaces`
 * are label selectors. The others restrict the fields of a reference, and are named after types of ECK's API.
 */
export const SELECTORS = [
  "any",
  "labels",
  "labelsInAllNamespaces",
  "name",
  "LocalObjectSelector",
  "ObjectSelector",
  "ElasticsearchSelector",
  "FleetServerSelector",
] as const;

/** An entry of `stacks[].secrets.references`. */
export interface ReferenceEntry {
  readonly kinds: readonly string[];
  /** Patterns of the fields that name a Secret. */
  readonly secrets?: readonly string[];
  readonly configMaps?: readonly string[];
  /** False where the operator copies labels to its pod templates, so that a new label would restart the pods. */
  readonly uidLabel?: boolean;
  readonly enabled?: boolean;
}

/** An entry of `stacks[].ownership.allow`. */
interface AllowEntry {
  /** In the catalogue, `*` matches any program, but no person. */
  readonly manager: string;
  readonly operation?: "Apply" | "Update";
  readonly kinds?: readonly string[];
  readonly paths?: readonly string[];
  readonly addsOnly?: boolean;
  readonly annotation?: string;
  readonly reason: string;
}
