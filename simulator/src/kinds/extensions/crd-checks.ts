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
import { dns1035LabelName, subdomainName } from "../../base/name-syntax.ts";
import { withTimeLimit } from "../model/time-limit.ts";
import { requiredErrors, textErrors } from "../syntax/field-checks.ts";
import { crdSchemaErrors } from "./crd-schema-checks.ts";
import {
  columnErrors,
  conversionErrors,
  scaleErrors,
  selectableErrors,
} from "./crd-version-checks.ts";

const SCOPES = ["Cluster", "Namespaced"];

const APPROVAL = "api-approved.kubernetes.io";

const PROTECTED = /(?:^|\.)(?:k8s|kubernetes)\.io$/;

const PRESERVED =
  "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead";

const NOT_APPROVED = `protected groups must have approval annotation "${APPROVAL}", see https://github.com/kubernetes/enhancements/pull/1111`;

/** @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/ */
export function crdErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const versions = listAt(spec, "versions").filter(isJsonObject);
  return [
    ...groupErrors(textAt(spec, "group") ?? ""),
    ...scopeErrors(textAt(spec, "scope") ?? ""),
    ...(spec["preserveUnknownFields"] === true
      ? [invalid("spec.preserveUnknownFields", true, PRESERVED)]
      : []),
    ...versions.flatMap((version, index) => versionErrors(version, `spec.versions[${index}]`)),
    ...storageErrors(versions),
    ...versionNameErrors(versions[0]),
    ...namesErrors(objectAt(spec, "names") ?? {}, "spec.names"),
    ...sharedErrors(versions),
    ...conversionErrors(objectAt(spec, "conversion") ?? {}, "spec.conversion"),
    ...approvalErrors(object, spec),
    ...storedErrors(object, versions),
  ];
}

/** Checks that the name is `PLURAL.GROUP`. It runs only on create, because both are immutable. */
export function crdNameErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const name = textAt(object, "metadata", "name") ?? "";
  const expected = `${textAt(spec, "names", "plural") ?? ""}.${textAt(spec, "group") ?? ""}`;
  if (name === expected) return [];
  return [invalid("metadata.name", name, 'must be spec.names.plural+"."+spec.group')];
}

function groupErrors(group: string): readonly FieldError[] {
  if (group === "") return [required("spec.group")];
  const errors = subdomainName(group).map((each) => invalid("spec.group", group, each));
  if (errors.length > 0 || group.includes(".")) return errors;
  return [invalid("spec.group", group, "should be a domain with at least one dot")];
}

function scopeErrors(scope: string): readonly FieldError[] {
  if (scope === "") return [required("spec.scope")];
  return SCOPES.includes(scope) ? [] : [notSupported("spec.scope", scope, SCOPES)];
}

function approvalErrors(object: JsonObject, spec: JsonObject): readonly FieldError[] {
  const isProtected = PROTECTED.test(textAt(spec, "group") ?? "");
  const approval = textAt(object, "metadata", "annotations", APPROVAL) ?? "";
  return isProtected && approval === ""
    ? [required(`metadata.annotations[${APPROVAL}]`, NOT_APPROVED)]
    : [];
}

function versionErrors(version: JsonObject, at: string): readonly FieldError[] {
  const name = textAt(version, "name") ?? "";
  const warning = textAt(version, "deprecationWarning");
  return [
    ...dns1035LabelName(name).map((each) => invalid(`${at}.name`, name, each)),
    ...(objectAt(version, "schema", "openAPIV3Schema") === undefined
      ? [required(`${at}.schema.openAPIV3Schema`)]
      : []),
    ...(warning !== undefined && version["deprecated"] !== true
      ? [invalid(`${at}.deprecationWarning`, warning, "can only be set for deprecated versions")]
      : []),
    ...(warning === "" && version["deprecated"] === true
      ? [invalid(`${at}.deprecationWarning`, warning, "must not be an empty string")]
      : []),
  ];
}

function storageErrors(versions: readonly JsonObject[]): readonly FieldError[] {
  const names = versions.map((each) => textAt(each, "name") ?? "");
  const stored = versions.filter((each) => each["storage"] === true);
  const shown = versions.map(goVersion);
  return [
    ...(new Set(names).size < names.length
      ? [invalid("spec.versions", shown, "must contain unique version names")]
      : []),
    ...(stored.length === 1
      ? []
      : [
          invalid(
            "spec.versions",
            shown,
            "must have exactly one version marked as storage version",
          ),
        ]),
  ];
}

/** The real server reports the first version's name again under the legacy `spec.version`. */
function versionNameErrors(first: JsonObject | undefined): readonly FieldError[] {
  const name = textAt(first, "name") ?? "";
  return name === ""
    ? []
    : dns1035LabelName(name).map((each) => invalid("spec.version", name, each));
}

function namesErrors(names: JsonObject, at: string): readonly FieldError[] {
  const kind = textAt(names, "kind") ?? "";
  const listKind = textAt(names, "listKind") ?? "";
  return [
    ...requiredErrors(names, `${at}.plural`, dns1035LabelName),
    ...requiredErrors(names, `${at}.singular`, dns1035LabelName),
    ...mixedNameErrors(kind, `${at}.kind`),
    ...mixedNameErrors(listKind, `${at}.listKind`),
    ...textErrors(names, `${at}.shortNames`, dns1035LabelName),
    ...(kind !== "" && kind === listKind
      ? [invalid(`${at}.listKind`, listKind, "kind and listKind may not be the same")]
      : []),
    ...textErrors(names, `${at}.categories`, dns1035LabelName),
  ];
}

function mixedNameErrors(name: string, at: string): readonly FieldError[] {
  if (name === "") return [required(at)];
  return dns1035LabelName(name.toLowerCase()).map((each) =>
    invalid(at, name, `may have mixed case, but should otherwise match: ${each}`),
  );
}

/** A part that is equal in all versions is validated once, and reported under its legacy field. */
function sharedErrors(versions: readonly JsonObject[]): readonly FieldError[] {
  return [
    ...partErrors(versions, "schema", schemaPartErrors),
    ...partErrors(versions, "subresources", (part, at) =>
      scaleErrors(objectAt(part, "scale"), `${at}.scale`),
    ),
    ...partErrors(versions, "additionalPrinterColumns", columnErrors),
    ...versions.flatMap((version, index) =>
      selectableErrors(
        version,
        versions.length === 1
          ? "spec.selectableFields"
          : `spec.versions[${index}].selectableFields`,
      ),
    ),
  ];
}

function schemaPartErrors(part: Json, at: string): readonly FieldError[] {
  const schema = objectAt(part, "openAPIV3Schema");
  if (schema === undefined) return [];
  return withTimeLimit(() => crdSchemaErrors(schema, `${at}.openAPIV3Schema`));
}

function partErrors(
  versions: readonly JsonObject[],
  field: string,
  check: (part: Json, at: string) => readonly FieldError[],
): readonly FieldError[] {
  const parts = versions.map((each) => each[field] ?? null);
  const [first = null] = parts;
  const isShared = parts.every((each) => isJsonEqual(each, first));
  if (isShared) return check(first, field === "schema" ? "spec.validation" : `spec.${field}`);
  return parts.flatMap((part, index) => check(part, `spec.versions[${index}].${field}`));
}

function storedErrors(object: JsonObject, versions: readonly JsonObject[]): readonly FieldError[] {
  const stored = listAt(object, "status", "storedVersions");
  const field = "status.storedVersions";
  if (stored.length === 0) {
    return [{ kind: "invalid", field, detail: "must have at least one stored version" }];
  }
  const last = versions.findLast((each) => each["storage"] === true);
  const name = textAt(last, "name");
  if (name === undefined || stored.includes(name)) return [];
  return [invalid(field, stored, `must have the storage version ${name}`)];
}

/**
 * A version as the real server's internal Go struct, which its error message shows without the
 * parts that all versions share.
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
    const isSame = isJsonEqual(value, valueAt(live, "spec", ...path.split(".")));
    return isSame ? [] : [invalid(`spec.${path}`, value ?? "", "field is immutable")];
  });
}

export function isEstablished(crd: JsonObject): boolean {
  return listAt(crd, "status", "conditions").some(
    (each) => textAt(each, "type") === "Established" && textAt(each, "status") === "True",
  );
}
