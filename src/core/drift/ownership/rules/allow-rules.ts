import { CATALOGUE } from "../../../catalogue/catalogue.ts";
import { ECK } from "../../../catalogue/datastores/eck.ts";
import type { JsonObject } from "../../../model/object/json.ts";
import { annotationOf } from "../../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../../model/object/object-id.ts";
import { hasPath } from "../fields/field-set.ts";
import { isOwnEntry, type ManagerEntry } from "../fields/manager-entry.ts";
import { type FieldPath, formatPath, metadataPath } from "../fields/path.ts";
import { matchesPattern } from "../fields/pattern.ts";
import { explainAllowedAddition, type LiveAndManifest } from "./controller-fields.ts";
import {
  compileManagerPattern,
  isAutomatedManager,
  type KnownManagers,
  type ManagerPattern,
  matchesManager,
} from "./field-managers.ts";

/** Allows another manager to own fields, so that they are not drift. */
export interface AllowRule {
  /**
   * The manager may add fields, but not change values that Git sets. Most built-in rules set this.
   * Otherwise, any client could override Git by using a controller's manager name.
   */
  readonly addsOnly?: boolean | undefined;
  readonly manager: ManagerPattern;
  readonly operation: "Apply" | "Update" | undefined;
  /** Kinds such as `Deployment.apps`. Empty means every kind. */
  readonly kinds: readonly string[];
  /** Patterns for `matchesPattern`. Empty means every path. */
  readonly paths: readonly string[];
  /** The rule applies only to objects that have this annotation in Git. */
  readonly annotation?: string | undefined;
  /** The rule applies only while the manager owns this annotation on the live object. */
  readonly marker?: string | undefined;
  readonly reason?: string | undefined;
  /** The rule's source: an entry in the catalogue of known operators and tools. */
  readonly integration?: string;
}

/** How the rules differ for one live object. */
export interface ObjectExemptions {
  /** The platform that the object belongs to. Anyone may then add fields. */
  readonly platform?: string | undefined;
  /** Field managers whose catalogue rules have ended, because the resource that they acted for is gone. */
  readonly formerOperators?: readonly string[];
}

/** Lockstep's field manager names, and the user's ownership settings. */
export interface OwnershipRules extends KnownManagers, ObjectExemptions {
  readonly allow: readonly AllowRule[];
  /**
   * `ownership.strict`: disables most catalogue rules, and `inferAllowance`, which allows a
   * controller's fields without a rule.
   */
  readonly isStrict?: boolean;
  /**
   * `ownership.revert`: path patterns for which catalogue rules and inferred allowances do not
   * apply.
   */
  readonly revertPaths?: readonly string[];
}

/**
 * How Lockstep treats a `managedFields` entry.
 *
 * - `own`: Lockstep's Apply entry.
 * - `subresource`: a subresource whose fields Lockstep never owns, such as `status`.
 * - `legacy`: from a client-side apply, `before-first-apply`, or an earlier name of Lockstep.
 * - `other`: foreign, unless `isAllowedByRule` or `inferAllowance` allows it.
 */
export type ManagerRole = "own" | "subresource" | "legacy" | "other";

/**
 * The managers that own an object's fields before its first server-side apply.
 *
 * @see
 * https://kubernetes.io/docs/reference/using-api/server-side-apply/#upgrading-from-client-side-apply-to-server-side-apply
 */
const LEGACY_MANAGERS: readonly string[] = ["kubectl-client-side-apply", "before-first-apply"];

export function managerRoleOf(entry: ManagerEntry, rules: OwnershipRules): ManagerRole {
  if (!canOwnManifestFields(entry)) return "subresource";
  if (entry.subresource !== "") return "other";
  if (isOwnEntry(entry, rules.manager)) return "own";
  if (rules.renamedFrom.includes(entry.manager)) return "legacy";
  const isLegacy = LEGACY_MANAGERS.includes(entry.manager) && entry.operation === "Update";
  return isLegacy ? "legacy" : "other";
}

/**
 * Whether an entry can own fields that Git sets. `scale` writes the replicas, and `resize` the
 * resources of a Pod's containers. Other subresources have separate fields.
 */
export function canOwnManifestFields({ subresource }: Pick<ManagerEntry, "subresource">): boolean {
  return ["", "scale", "resize"].includes(subresource);
}

/** Whether a configured or built-in rule lets the entry own the path on this object. */
export function isAllowedByRule(
  entry: ManagerEntry,
  target: RuleTarget,
  rules: OwnershipRules,
): boolean {
  return findAllowRule(entry, target, rules) !== undefined;
}

/**
 * The first rule that lets the entry own the path. The user's rules come before the built-in ones.
 */
export function findAllowRule(
  entry: ManagerEntry,
  target: RuleTarget,
  rules: OwnershipRules,
): AllowRule | undefined {
  const userRule = rules.allow.find((rule) => matchesRule(rule, entry, target));
  // Only the user's rules apply to subresources. Autoscaled paths need no rule, because the caller
  // already treats them as unmanaged.
  if (userRule !== undefined || entry.subresource !== "") return userRule;
  const builtInRule = BUILT_IN_RULES.find((rule) => matchesRule(rule, entry, target));
  if (builtInRule !== undefined || isInRevertPaths(target.path, rules)) return builtInRule;
  if (rules.formerOperators?.includes(entry.manager) === true) return undefined;
  const catalogueRule = (rules.isStrict === true ? STRICT_RULES : CATALOGUE_RULES).find(
    (rule) =>
      matchesRule(rule, entry, target) &&
      (formatManagerPattern(rule.manager) !== "*" || isAutomatedManager(entry, rules)),
  );
  if (catalogueRule !== undefined || target.isSetByGit === true || rules.platform === undefined) {
    return catalogueRule;
  }
  const reason = "Git only amends this object";
  return { ...controllerRule(entry.manager), integration: rules.platform, reason };
}

/** The user's rule that lets a manager write the path without further conditions. */
export function findUnconditionalRule(
  manager: string,
  { id, path }: RuleTarget,
  { allow }: OwnershipRules,
): AllowRule | undefined {
  return allow.find(
    (rule) =>
      rule.addsOnly !== true &&
      (rule.operation ?? rule.annotation ?? rule.marker) === undefined &&
      matchesManager(rule.manager, manager) &&
      matchesKindAndPath(rule, { id, path }),
  );
}

/**
 * Why the entry may keep a field that Git does not set, inferred from the object instead of a rule.
 */
export function inferAllowance(
  entry: ManagerEntry,
  path: FieldPath,
  { object, rules }: { readonly object: LiveAndManifest; readonly rules: OwnershipRules },
): string | undefined {
  return mayInferAllowance(entry, formatPath(path), rules)
    ? explainAllowedAddition(entry, path, object)
    : undefined;
}

/** Whether the entry can be allowed at this path without a rule. */
export function mayInferAllowance(
  entry: ManagerEntry,
  path: string,
  rules: OwnershipRules,
): boolean {
  if (rules.isStrict === true || entry.subresource !== "") return false;
  return isAutomatedManager(entry, rules) && !isInRevertPaths(path, rules);
}

export function isInRevertPaths(path: string, { revertPaths = [] }: OwnershipRules): boolean {
  return revertPaths.some((pattern) => matchesPattern(pattern, path));
}

interface RuleTarget {
  readonly id: ObjectId;
  /** The path as `formatPath` writes it. */
  readonly path: string;
  /** Excludes `addsOnly` rules, for example because the entry has changed a value that Git sets. */
  readonly isSetByGit?: boolean;
  readonly git?: JsonObject | undefined;
}

function matchesRule(rule: AllowRule, entry: ManagerEntry, target: RuleTarget): boolean {
  return (
    (rule.addsOnly !== true || target.isSetByGit !== true) &&
    matchesManager(rule.manager, entry.manager) &&
    (rule.operation === undefined || rule.operation === entry.operation) &&
    (rule.annotation === undefined ||
      annotationOf(target.git ?? {}, rule.annotation) !== undefined) &&
    (rule.marker === undefined || ownsAnnotation(entry, rule.marker)) &&
    matchesKindAndPath(rule, target)
  );
}

export function matchesKindAndPath(rule: AllowRule, target: RuleTarget): boolean {
  return (
    (rule.kinds.length === 0 || rule.kinds.includes(kindKey(target.id))) &&
    (rule.paths.length === 0 || rule.paths.some((path) => matchesPattern(path, target.path)))
  );
}

function ownsAnnotation({ fields }: ManagerEntry, key: string): boolean {
  return hasPath(fields, metadataPath("annotations", key));
}

/**
 * Rules for Kubernetes' own controllers, which would only write their fields again after a revert.
 * A controller's manager name is its User-Agent up to the first slash, or is fixed in its source.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#managers
 */
const BUILT_IN_RULES: readonly AllowRule[] = [
  // Finalizers, claim bindings, Job and ReplicaSet metadata, load balancer state and token Secrets.
  controllerRule("kube-controller-manager"),
  // Aggregated `rules` of a ClusterRole with an `aggregationRule`, by server-side apply.
  // https://kubernetes.io/docs/reference/access-authn-authz/rbac/#aggregated-clusterroles
  {
    ...controllerRule("clusterrole-aggregation-controller"),
    kinds: ["ClusterRole.rbac.authorization.k8s.io"],
    paths: ["/rules"],
    addsOnly: false,
  },
  // The node chosen for a pod, and for a claim (`volume.kubernetes.io/selected-node`).
  controllerRule("kube-scheduler"),
  // Nodes and pods.
  controllerRule("kubelet"),
  // Default classes, reconciled RBAC, flow schemas and other objects that the server maintains.
  controllerRule("kube-apiserver"),
  // Service load balancers, node addresses and their finalizers.
  controllerRule("cloud-controller-manager"),
  // Taints and annotations on nodes and pods.
  controllerRule("cluster-autoscaler"),
  // Helm adds this label with its release annotations, and needs the label to manage the object
  // again. Helm writes under the name of the program that embeds it, so the rule matches any
  // manager that owns the release annotation.
  {
    ...controllerRule("helm"),
    manager: compileManagerPattern("*"),
    marker: "meta.helm.sh/release-name",
    paths: ["/metadata/labels/app.kubernetes.io~1managed-by"],
    reason: "Helm's release label",
  },
];

/**
 * The catalogue's rules. In them, the manager `*` matches any automated manager, but not
 * interactive tools such as kubectl.
 */
const CATALOGUE_RULES: readonly AllowRule[] = CATALOGUE.flatMap(({ name, ownership }) =>
  (ownership?.allow ?? []).map(({ manager, operation, kinds = [], paths = [], ...rest }) => ({
    ...rest,
    manager: compileManagerPattern(manager),
    operation,
    kinds,
    paths,
    integration: name,
  })),
);

/**
 * The catalogue rules that still apply under `ownership.strict`: those for Elastic's operator
 * (ECK).
 */
const STRICT_RULES = CATALOGUE_RULES.filter((rule) => rule.integration === ECK.name);

function controllerRule(name: string): AllowRule {
  const manager = { kind: "exact", text: name } as const;
  return { manager, operation: undefined, kinds: [], paths: [], addsOnly: true };
}

/** Describes a rule for messages, such as `ownership.allow helm on /data/*`. */
export function describeAllowRule(rule: AllowRule): string {
  const name = formatManagerPattern(rule.manager);
  if (BUILT_IN_RULES.includes(rule)) return `built-in rule for ${rule.reason ?? name}`;
  const reason = rule.reason === undefined ? "" : `: ${rule.reason}`;
  if (rule.integration !== undefined) return `built-in rule for ${rule.integration}${reason}`;
  const paths = rule.paths.length === 0 ? "" : ` on ${rule.paths.join(", ")}`;
  return `ownership.allow ${name}${paths}${reason}`;
}

/** Formats a manager pattern as in the configuration: `helm`, `flux*` or `/^gke-/`. */
export function formatManagerPattern(pattern: ManagerPattern): string {
  if (pattern.kind === "regex") return `/${pattern.pattern.source}/`;
  return pattern.kind === "prefix" ? `${pattern.text}*` : pattern.text;
}
