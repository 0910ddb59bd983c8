/**
 * The built-in rules for one operator or platform. Apart from `name` and `sources`, it has the same
 * form as a stack's configuration. A test validates every entry, so that startup does not have to.
 */
export interface Integration {
  readonly name: string;
  /** URLs of the project's own CRDs, source files and documentation that state these facts. */
  readonly sources: readonly string[];
  readonly health?: readonly HealthEntry[];
  readonly associations?: readonly AssociationEntry[];
  readonly secrets?: { readonly references: readonly ReferenceEntry[] };
  readonly ownership?: {
    readonly allow: readonly AllowEntry[];
    readonly autoscalers?: readonly AutoscalerEntry[];
  };
  readonly apply?: { readonly neverRecreate: readonly NeverRecreateEntry[] };
  readonly external?: { readonly endpoints: readonly EndpointEntry[] };
}

/** An entry of `stacks[].health`. */
export interface HealthEntry {
  /** `Kind.group`, `Kind.*.group` or `*.group`. */
  readonly kind: string;
  /** `ready`, `progressing` and `failed` are expressions about the live object. */
  readonly ready?: string;
  readonly progressing?: string;
  readonly failed?: string;
  /**
   * How `status.observedGeneration` is checked. If `optional`, it may be absent but not outdated.
   */
  readonly observedGeneration?: "required" | "optional" | "ignored";
  readonly version?: {
    /** The field with the desired version. */
    readonly declared: string;
    /** The field with the running version. If absent, it is read from the pods. */
    readonly running?: string;
    /** The container whose image tag is a pod's version. */
    readonly container?: string;
    /** The pod label that holds the resource's name. If absent, owner references are followed. */
    readonly podLabel?: string;
    /** The pod field that holds the version, if the image tag does not. */
    readonly podField?: string;
    /** The field to read instead of `spec.replicas`. */
    readonly replicas?: string;
    /** The fields to read instead of `status.replicas`. */
    readonly runningReplicas?: readonly string[];
    /** An expression that is true when the version fields cannot be trusted. */
    readonly unless?: string;
  };
}

/**
 * An entry of `stacks[].associations`: an object of `kind` depends on the object of the kind
 * `target` that its `field` names.
 */
export interface AssociationEntry {
  readonly kind: string;
  readonly field: string;
  readonly target: string;
  readonly gate?: string;
  /** Shows the dependency without waiting for it. */
  readonly informational?: boolean;
  /**
   * The dependency applies only to targets in the same stack, and is dropped if it forms a cycle.
   */
  readonly optional?: boolean;
  /** The format of the value in `field`. See `REFERENCE_FORMATS`. */
  readonly selector?: (typeof REFERENCE_FORMATS)[number];
}

/**
 * The formats of an association's field. `any` is a name, or an object with a name. `labels` and
 * `labelsInAllNamespaces` are label selectors. The others are named after API types of ECK and Argo
 * Rollouts.
 */
export const REFERENCE_FORMATS = [
  "any",
  "labels",
  "labelsInAllNamespaces",
  "name",
  "LocalObjectSelector",
  "ObjectSelector",
  "ElasticsearchSelector",
  "FleetServerSelector",
  "AnalysisTemplateRef",
  "IstioVirtualService",
] as const;

/** An entry of `stacks[].secrets.references`. */
export interface ReferenceEntry {
  readonly kinds: readonly string[];
  /** Patterns of the fields that name a Secret. */
  readonly secrets?: readonly string[];
  readonly configMaps?: readonly string[];
  /** The namespace for references that name none. Defaults to the resource's own namespace. */
  readonly namespace?: string | undefined;
  /** Limits the entry to Secrets and ConfigMaps that have this annotation. */
  readonly annotation?: string | undefined;
  /**
   * Whether Lockstep may label the resource with the uid of each Secret or ConfigMap that it uses.
   * Set it to false if the operator copies labels to pod templates, where a new label restarts the
   * pods.
   */
  readonly uidLabel?: boolean;
  readonly enabled?: boolean;
}

/** An entry of `stacks[].ownership.allow`. */
interface AllowEntry {
  /**
   * In the catalogue, `*` matches any field manager except those that stand for a person, such as
   * kubectl.
   */
  readonly manager: string;
  readonly operation?: "Apply" | "Update";
  readonly kinds?: readonly string[];
  readonly paths?: readonly string[];
  /** The manager may add fields, but not change values that Git sets. */
  readonly addsOnly?: boolean;
  /** Limits the rule to objects that have this annotation in Git. */
  readonly annotation?: string;
  /** Limits the rule to a manager that owns this annotation on the live object. */
  readonly marker?: string;
  readonly reason: string;
}

/** An entry of `stacks[].ownership.autoscalers`: a kind that scales its target without the scale subresource. */
export interface AutoscalerEntry {
  readonly kind: string;
  /** The API version to watch, without the group. */
  readonly version: string;
  /** The kind that the autoscaler scales. */
  readonly target: string;
  /** The autoscaler's field that names the target. */
  readonly targetName: string;
  /**
   * The autoscaler's field that lists its policies. If absent, the autoscaler itself is the only
   * policy.
   */
  readonly policies?: string | undefined;
  /**
   * The target's field that lists the scaled items. If absent, the target itself is the only item.
   */
  readonly items?: string | undefined;
  /**
   * Matches a policy to items: the `policy` field and the first `item` field that is set must hold
   * the same set of values.
   */
  readonly match?: { readonly policy: string; readonly item: readonly string[] } | undefined;
  /**
   * The scaled fields. `paths` are relative to the item, and `when` is an expression about the
   * policy.
   */
  readonly fields: readonly {
    readonly paths: readonly string[];
    readonly when?: string | undefined;
  }[];
}

/** An entry of `stacks[].apply.neverRecreate`. */
export interface NeverRecreateEntry {
  readonly kind: string;
  /** An expression about the live object. If it is true, recreating is allowed. */
  readonly unless?: string | undefined;
  readonly reason: string;
}

/** An entry of `stacks[].external.endpoints`: where a service outside the cluster reports its version. */
export interface EndpointEntry {
  readonly kind: string;
  /** Appended to the service's URL, which comes from the Secret that the dependent refers to. */
  readonly path: string;
  /** The field of the JSON response that holds the version. */
  readonly version: string;
  /**
   * An expression about the response. If true, the target is always up to date and its version is
   * ignored.
   */
  readonly serverless?: string | undefined;
}
