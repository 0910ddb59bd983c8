import {
  isJsonEqual,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { dns1035LabelErrors, dnsSubdomainErrors } from "../../base/name-syntax.ts";
import { withTimeLimit } from "../model/time-limit.ts";
import { requiredStringErrors, stringListErrors } from "../syntax/field-checks.ts";
import { crdSchemaErrors } from "./crd-schema-checks.ts";
import {
  columnErrors,
  conversionErrors,
  scaleErrors,
  selectableFieldErrors,
} from "./crd-version-checks.ts";

const SCOPES = ["Cluster", "Namespaced"];

const APPROVAL_ANNOTATION = "api-approved.kubernetes.io";

const PROTECTED_GROUP = /(?:^|\.)(?:k8s|kubernetes)\.io$/;

const PRESERVE_UNKNOWN_MESSAGE =
  "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead";

const NOT_APPROVED_MESSAGE = `protected groups must have approval annotation "${APPROVAL_ANNOTATION}", see https://github.com/kubernetes/enhancements/pull/1111`;

/** @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/ */
export function crdErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const versions = listAt(spec, "versions").filter(isJsonObject);
  return [
    ...groupErrors(textAt(spec, "group") ?? ""),
    ...scopeErrors(textAt(spec, "scope") ?? ""),
    ...(spec["preserveUnknownFields"] === true
      ? [invalid("spec.preserveUnknownFields", true, PRESERVE_UNKNOWN_MESSAGE)]
      : []),
    ...versions.flatMap((version, index) => versionErrors(version, `spec.versions[${index}]`)),
    ...versionListErrors(versions),
    ...legacyVersionFieldErrors(versions[0]),
    ...namesErrors(objectAt(spec, "names") ?? {}, "spec.names"),
    ...perVersionFieldErrors(versions),
    ...conversionErrors(objectAt(spec, "conversion") ?? {}, "spec.conversion"),
    ...approvalErrors(object, spec),
    ...storedVersionsErrors(object, versions),
  ];
}

/**
 * Checks that the CRD's name is `PLURAL.GROUP`. It runs only on create, because the plural and the group
 * are immutable.
 */
export function crdNameErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const name = textAt(object, "metadata", "name") ?? "";
  const expected = `${textAt(spec, "names", "plural") ?? ""}.${textAt(spec, "group") ?? ""}`;
  if (name === expected) return [];
  return [invalid("metadata.name", name, 'must be spec.names.plural+"."+spec.group')];
}

function groupErrors(group: string): readonly FieldError[] {
  if (group === "") return [required("spec.group")];
  const errors = dnsSubdomainErrors(group).map((each) => invalid("spec.group", group, each));
  if (errors.length > 0 || group.includes(".")) return errors;
  return [invalid("spec.group", group, "should be a domain with at least one dot")];
}

function scopeErrors(scope: string): readonly FieldError[] {
  if (scope === "") return [required("spec.scope")];
  return SCOPES.includes(scope) ? [] : [notSupported("spec.scope", scope, SCOPES)];
}

function approvalErrors(object: JsonObject, spec: JsonObject): readonly FieldError[] {
  const isProtected = PROTECTED_GROUP.test(textAt(spec, "group") ?? "");
  const approval = textAt(object, "metadata", "annotations", APPROVAL_ANNOTATION) ?? "";
  return isProtected && approval === ""
    ? [required(`metadata.annotations[${APPROVAL_ANNOTATION}]`, NOT_APPROVED_MESSAGE)]
    : [];
}

function versionErrors(version: JsonObject, fieldPath: string): readonly FieldError[] {
  const name = textAt(version, "name") ?? "";
  const warning = textAt(version, "deprecationWarning");
  return [
    ...dns1035LabelErrors(name).map((each) => invalid(`${fieldPath}.name`, name, each)),
    ...(objectAt(version, "schema", "openAPIV3Schema") === undefined
      ? [required(`${fieldPath}.schema.openAPIV3Schema`)]
      : []),
    ...(warning !== undefined && version["deprecated"] !== true
      ? [
          invalid(
            `${fieldPath}.deprecationWarning`,
            warning,
            "can only be set for deprecated versions",
          ),
        ]
      : []),
    ...(warning === "" && version["deprecated"] === true
      ? [invalid(`${fieldPath}.deprecationWarning`, warning, "must not be an empty string")]
      : []),
  ];
}

function versionListErrors(versions: readonly JsonObject[]): readonly FieldError[] {
  const names = versions.map((each) => textAt(each, "name") ?? "");
  const storageVersions = versions.filter((each) => each["storage"] === true);
  const goVersions = versions.map(goVersion);
  return [
    ...(new Set(names).size < names.length
      ? [invalid("spec.versions", goVersions, "must contain unique version names")]
      : []),
    ...(storageVersions.length === 1
      ? []
      : [
          invalid(
            "spec.versions",
            goVersions,
            "must have exactly one version marked as storage version",
          ),
        ]),
  ];
}

/**
 * Validates the first version's name a second time, because the real server also reports its errors
 * under the legacy field `spec.version`.
 */
function legacyVersionFieldErrors(first: JsonObject | undefined): readonly FieldError[] {
  const name = textAt(first, "name") ?? "";
  return name === ""
    ? []
    : dns1035LabelErrors(name).map((each) => invalid("spec.version", name, each));
}

function namesErrors(names: JsonObject, fieldPath: string): readonly FieldError[] {
  const kind = textAt(names, "kind") ?? "";
  const listKind = textAt(names, "listKind") ?? "";
  return [
    ...requiredStringErrors(names, `${fieldPath}.plural`, dns1035LabelErrors),
    ...requiredStringErrors(names, `${fieldPath}.singular`, dns1035LabelErrors),
    ...kindNameErrors(kind, `${fieldPath}.kind`),
    ...kindNameErrors(listKind, `${fieldPath}.listKind`),
    ...stringListErrors(names, `${fieldPath}.shortNames`, dns1035LabelErrors),
    ...(kind !== "" && kind === listKind
      ? [invalid(`${fieldPath}.listKind`, listKind, "kind and listKind may not be the same")]
      : []),
    ...stringListErrors(names, `${fieldPath}.categories`, dns1035LabelErrors),
  ];
}

function kindNameErrors(name: string, fieldPath: string): readonly FieldError[] {
  if (name === "") return [required(fieldPath)];
  return dns1035LabelErrors(name.toLowerCase()).map((each) =>
    invalid(fieldPath, name, `may have mixed case, but should otherwise match: ${each}`),
  );
}

/**
 * Validates each version's schema, subresources, columns and selectable fields. A field that is
 * equal in all versions is validated once, and reported under its v1beta1 path, such as
 * `spec.validation`.
 */
function perVersionFieldErrors(versions: readonly JsonObject[]): readonly FieldError[] {
  return [
    ...versionFieldErrors(versions, "schema", versionSchemaErrors),
    ...versionFieldErrors(versions, "subresources", (fieldValue, fieldPath) =>
      scaleErrors(objectAt(fieldValue, "scale"), `${fieldPath}.scale`),
    ),
    ...versionFieldErrors(versions, "additionalPrinterColumns", columnErrors),
    ...versions.flatMap((version, index) =>
      selectableFieldErrors(
        version,
        versions.length === 1
          ? "spec.selectableFields"
          : `spec.versions[${index}].selectableFields`,
      ),
    ),
  ];
}

function versionSchemaErrors(fieldValue: Json, fieldPath: string): readonly FieldError[] {
  const schema = objectAt(fieldValue, "openAPIV3Schema");
  if (schema === undefined) return [];
  return withTimeLimit(() => crdSchemaErrors(schema, `${fieldPath}.openAPIV3Schema`));
}

function versionFieldErrors(
  versions: readonly JsonObject[],
  field: string,
  check: (fieldValue: Json, fieldPath: string) => readonly FieldError[],
): readonly FieldError[] {
  const valuesByVersion = versions.map((each) => each[field] ?? null);
  const [first = null] = valuesByVersion;
  const isShared = valuesByVersion.every((each) => isJsonEqual(each, first));
  if (isShared) return check(first, field === "schema" ? "spec.validation" : `spec.${field}`);
  return valuesByVersion.flatMap((fieldValue, index) =>
    check(fieldValue, `spec.versions[${index}].${field}`),
  );
}

function storedVersionsErrors(
  object: JsonObject,
  versions: readonly JsonObject[],
): readonly FieldError[] {
  const storedVersions = listAt(object, "status", "storedVersions");
  const field = "status.storedVersions";
  if (storedVersions.length === 0) {
    return [{ kind: "invalid", field, detail: "must have at least one stored version" }];
  }
  const storageVersion = versions.findLast((each) => each["storage"] === true);
  const name = textAt(storageVersion, "name");
  if (name === undefined || storedVersions.includes(name)) return [];
  return [invalid(field, storedVersions, `must have the storage version ${name}`)];
}

/**
 * A CRD version as the Go struct that the real server prints in errors. The schema, subresources,
 * columns and selectable fields are always null here. The real server prints them as null when all
 * versions share them.
 */
function goVersion(version: JsonObject): JsonObject {
  return {
    Name: version["name"] ?? "",
    Served: version["served"] ?? false,
    Storage: version["storage"] ?? false,
    Deprecated: version["deprecated"] ?? false,
    DeprecationWarning: version["deprecationWarning"] ?? null,
    Schema: null,
    Subresources: null,
    AdditionalPrinterColumns: null,
    SelectableFields: null,
  };
}

/** The fields that are immutable once a CRD is established. */
const IMMUTABLE_FIELDS = ["group", "names.plural", "scope", "names.kind"];

export function crdUpdateErrors(next: JsonObject, live: JsonObject): readonly FieldError[] {
  if (!isEstablished(live)) return [];
  return IMMUTABLE_FIELDS.flatMap((path) => {
    const value = valueAt(next, "spec", ...path.split("."));
    const isUnchanged = isJsonEqual(value, valueAt(live, "spec", ...path.split(".")));
    return isUnchanged ? [] : [invalid(`spec.${path}`, value ?? "", "field is immutable")];
  });
}

export function isEstablished(crd: JsonObject): boolean {
  return listAt(crd, "status", "conditions").some(
    (each) => textAt(each, "type") === "Established" && textAt(each, "status") === "True",
  );
}
