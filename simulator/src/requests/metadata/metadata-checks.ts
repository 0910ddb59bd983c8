import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, required, tooManyBytes } from "../../base/field-error.ts";
import { pickFields } from "../../base/fields.ts";
import {
  dns1035LabelErrors,
  dnsLabelErrors,
  dnsSubdomainErrors,
  labelKeyErrors,
  pathSegmentErrors,
} from "../../base/name-syntax.ts";
import { groupKind } from "../../base/status-error.ts";
import type { Resource } from "../../kinds/model/resource.ts";
import { negativeErrors } from "../../kinds/syntax/field-checks.ts";
import { labelErrors } from "../../kinds/syntax/selector.ts";

/** The maximum total size of an object's annotations, in bytes. */
const ANNOTATIONS_BYTES_MAX = 262_144;
const STANDARD_FINALIZERS: ReadonlySet<string> = new Set([
  "kubernetes",
  "orphan",
  "foregroundDeletion",
]);

/** The built-in groups that accept finalizers without a domain. */
const GROUPS_ALLOWING_UNQUALIFIED_FINALIZERS: ReadonlySet<string> = new Set([
  "admissionregistration.k8s.io",
  "apiextensions.k8s.io",
  "apiregistration.k8s.io",
  "coordination.k8s.io",
  "node.k8s.io",
]);

/** Validates a new object's metadata, in the real server's order. */
export function checkMetadata(object: JsonObject, resource: Resource): readonly FieldError[] {
  const metadata = objectAt(object, "metadata") ?? {};
  return [
    ...nameErrors(metadata, nameRuleOf(resource)),
    ...labelAnnotationAndOwnerErrors(metadata),
    ...finalizerErrors(metadata),
    ...unqualifiedFinalizerErrors(metadata, resource),
  ];
}

/** Validates `name` and `generateName` by the kind's rule, and `generation`. */
export function nameErrors(metadata: JsonObject, rule: NameRule): readonly FieldError[] {
  const prefix = textAt(metadata, "generateName") ?? "";
  const name = textAt(metadata, "name") ?? "";
  // `generateName` may end in a dash, because a random suffix follows it. Replace that dash with "a" to
  // validate it as a name.
  const prefixErrors = prefix === "" ? [] : rule(prefix.replace(/-$/, "a"));
  return [
    ...prefixErrors.map((detail) => invalid("metadata.generateName", prefix, detail)),
    ...(name === ""
      ? [required("metadata.name", "name or generateName is required")]
      : rule(name).map((detail) => invalid("metadata.name", name, detail))),
    ...negativeErrors(metadata, "metadata.generation"),
  ];
}

/** Validates labels, annotations and owner references. */
export function labelAnnotationAndOwnerErrors(metadata: JsonObject): readonly FieldError[] {
  return [
    ...labelErrors(objectAt(metadata, "labels") ?? {}, "metadata.labels"),
    ...annotationErrors(objectAt(metadata, "annotations") ?? {}),
    ...ownerErrors(listAt(metadata, "ownerReferences").filter(isJsonObject)),
  ];
}

/** The finalizer rules for all kinds. */
export function finalizerErrors(metadata: JsonObject): readonly FieldError[] {
  const finalizers = textsAt(metadata, "finalizers");
  const hasConflictingFinalizers =
    finalizers.includes("orphan") && finalizers.includes("foregroundDeletion");
  return [
    ...finalizers.flatMap((name) =>
      labelKeyErrors(name).map((detail) => invalid("metadata.finalizers", name, detail)),
    ),
    ...(hasConflictingFinalizers
      ? [
          invalid(
            "metadata.finalizers",
            finalizers,
            "finalizer orphan and foregroundDeletion cannot be both set",
          ),
        ]
      : []),
  ];
}

/** Most built-in kinds require a domain in non-standard finalizers. */
export function unqualifiedFinalizerErrors(
  metadata: JsonObject,
  resource: Resource,
): readonly FieldError[] {
  if (resource.isCustom || GROUPS_ALLOWING_UNQUALIFIED_FINALIZERS.has(resource.group)) return [];
  return textsAt(metadata, "finalizers").flatMap((name, index) => {
    if (name.includes("/") || STANDARD_FINALIZERS.has(name)) return [];
    const field = `metadata.finalizers[${String(index)}]`;
    return [
      invalid(field, name, "name is neither a standard finalizer name nor is it fully qualified"),
    ];
  });
}

function annotationErrors(annotations: JsonObject): readonly FieldError[] {
  const size = Object.keys(annotations)
    .map((key) => Buffer.byteLength(key) + Buffer.byteLength(textAt(annotations, key) ?? ""))
    .reduce((sum, each) => sum + each, 0);
  return [
    ...Object.keys(annotations).flatMap((key) =>
      labelKeyErrors(key.toLowerCase()).map((detail) =>
        invalid("metadata.annotations", key, detail),
      ),
    ),
    ...(size > ANNOTATIONS_BYTES_MAX
      ? [tooManyBytes("metadata.annotations", ANNOTATIONS_BYTES_MAX)]
      : []),
  ];
}

/** Returns the real server's error messages for a name. Empty if it is valid. */
type NameRule = (name: string) => readonly string[];

const NAME_RULES: ReadonlyMap<string, NameRule> = new Map<string, NameRule>([
  ["Namespace", dnsLabelErrors],
  ["StatefulSet.apps", dnsLabelErrors],
  ["Service", dns1035LabelErrors],
  ["Role.rbac.authorization.k8s.io", pathSegmentErrors],
  ["ClusterRole.rbac.authorization.k8s.io", pathSegmentErrors],
  ["RoleBinding.rbac.authorization.k8s.io", pathSegmentErrors],
  ["ClusterRoleBinding.rbac.authorization.k8s.io", pathSegmentErrors],
  ["APIService.apiregistration.k8s.io", pathSegmentErrors],
]);

/** @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/ */
function nameRuleOf(resource: Resource): NameRule {
  return NAME_RULES.get(groupKind(resource)) ?? dnsSubdomainErrors;
}

const OWNERS_PATH = "metadata.ownerReferences";

const OWNER_FIELDS = ["apiVersion", "kind", "name", "uid", "controller", "blockOwnerDeletion"];

/** The kinds that cannot be owners. */
const BANNED_OWNER_KINDS: ReadonlySet<string> = new Set(["v1/Event"]);

/** Validates owner references. At most one may be the controller. */
function ownerErrors(owners: readonly JsonObject[]): readonly FieldError[] {
  const controllers = owners
    .filter((owner) => owner["controller"] === true)
    .map((owner) => `${textAt(owner, "kind") ?? ""}/${textAt(owner, "name") ?? ""}`);
  const extraControllerErrors = controllers.slice(1).map((name, index): FieldError => {
    const detail = `Only one reference can have Controller set to true. Found "true" in references for ${controllers[index] ?? ""} and ${name}`;
    return invalid(OWNERS_PATH, owners.map(inGoFieldOrder), detail);
  });
  return [...owners.flatMap(ownerReferenceErrors), ...extraControllerErrors];
}

function ownerReferenceErrors(owner: JsonObject): readonly FieldError[] {
  const apiVersion = textAt(owner, "apiVersion") ?? "";
  const kind = textAt(owner, "kind") ?? "";
  const isValidVersion = apiVersion !== "" && apiVersion.split("/").length <= 2;
  const isBanned = BANNED_OWNER_KINDS.has(`${apiVersion}/${kind}`);
  const bannedMessage = `/${apiVersion}, Kind=${kind} is disallowed from being an owner`;
  return [
    ...(isValidVersion ? [] : [ownerError("apiVersion", apiVersion, "version must not be empty")]),
    ...["kind", "name", "uid"].flatMap((field) =>
      (textAt(owner, field) ?? "") === "" ? [ownerError(field, "", "must not be empty")] : [],
    ),
    ...(isBanned ? [invalid(OWNERS_PATH, inGoFieldOrder(owner), bannedMessage)] : []),
  ];
}

/** Orders the fields as in the Go struct, which the error message shows. */
function inGoFieldOrder(owner: JsonObject): JsonObject {
  return pickFields(owner, OWNER_FIELDS);
}

function ownerError(field: string, value: string, detail: string): FieldError {
  return invalid(`${OWNERS_PATH}.${field}`, value, detail);
}
