import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import {
  configKey,
  environmentName,
  labelKeyErrors,
  subdomainName,
} from "../../base/name-syntax.ts";
import {
  itemErrors,
  objectErrors,
  optionalErrors,
  requiredErrors,
} from "../syntax/field-checks.ts";

/** Fields that an environment variable may take its value from. */
const POD_FIELDS = [
  "metadata.name",
  "metadata.namespace",
  "metadata.uid",
  "spec.nodeName",
  "spec.serviceAccountName",
  "status.hostIP",
  "status.hostIPs",
  "status.podIP",
  "status.podIPs",
];

const ONE_OF =
  "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef` or `secretKeyRef`";

const MORE_THAN_ONE = "may not have more than one field specified at a time";

/** Validates a container's `env` and `envFrom`. */
export function environmentErrors(container: JsonObject, at: string): readonly FieldError[] {
  return [
    ...itemErrors(container, `${at}.env`, variableErrors),
    ...itemErrors(container, `${at}.envFrom`, (source, path) =>
      sourceErrors(source, path, `${at}.envFrom`),
    ),
  ];
}

function variableErrors(variable: JsonObject, at: string): readonly FieldError[] {
  return [
    ...requiredErrors(variable, `${at}.name`, environmentName),
    ...valueFromErrors(variable, `${at}.valueFrom`),
  ];
}

function valueFromErrors(variable: JsonObject, at: string): readonly FieldError[] {
  const from = objectAt(variable, "valueFrom");
  if (from === undefined) return [];
  const sources = [
    ...objectErrors(from, `${at}.fieldRef`, (each, path) =>
      fieldReferenceErrors(each, path, POD_FIELDS),
    ),
    ...objectErrors(from, `${at}.resourceFieldRef`, (each, path) =>
      resourceReferenceErrors(each, path, { isContainerNamed: false }),
    ),
    ...objectErrors(from, `${at}.configMapKeyRef`, keyErrors),
    ...objectErrors(from, `${at}.secretKeyRef`, keyErrors),
  ];
  const count = Object.keys(from).length;
  return [
    ...sources,
    ...(count === 0 ? [invalid(at, "", ONE_OF)] : []),
    ...(count > 0 && (textAt(variable, "value") ?? "") !== ""
      ? [invalid(at, "", "may not be specified when `value` is not empty")]
      : []),
    ...(count > 1 ? [invalid(at, "", MORE_THAN_ONE)] : []),
  ];
}

function keyErrors(reference: JsonObject, at: string): readonly FieldError[] {
  const name = textAt(reference, "name") ?? "";
  return [
    ...subdomainName(name).map((each) => invalid(`${at}.name`, name, each)),
    ...requiredErrors(reference, `${at}.key`, configKey),
  ];
}

function sourceErrors(source: JsonObject, at: string, list: string): readonly FieldError[] {
  const references = ["configMapRef", "secretRef"].filter((each) => objectAt(source, each));
  return [
    ...optionalErrors(source, `${at}.prefix`, environmentName),
    ...references.flatMap((field) =>
      requiredErrors(objectAt(source, field) ?? {}, `${at}.${field}.name`, subdomainName),
    ),
    ...(references.length === 0
      ? [invalid(list, "", "must specify one of: `configMapRef` or `secretRef`")]
      : []),
    ...(references.length > 1 ? [invalid(list, "", MORE_THAN_ONE)] : []),
  ];
}

/** All pod fields that the server recognizes in a `fieldRef`. */
const KNOWN_FIELDS = new Set([
  "metadata.annotations",
  "metadata.labels",
  "metadata.name",
  "metadata.namespace",
  "metadata.uid",
  "spec.nodeName",
  "spec.restartPolicy",
  "spec.schedulerName",
  "spec.serviceAccountName",
  "spec.hostNetwork",
  "status.hostIP",
  "status.hostIPs",
  "status.nominatedNodeName",
  "status.phase",
  "status.podIP",
  "status.podIPs",
]);

const SUBSCRIPT = /^(?<path>metadata\.(?:annotations|labels))\['(?<key>.*)'\]$/;

const RESOURCES = [
  "limits.cpu",
  "limits.ephemeral-storage",
  "limits.memory",
  "requests.cpu",
  "requests.ephemeral-storage",
  "requests.memory",
];

/**
 * Validates a `fieldRef`.
 *
 * @param supported The fields that are allowed here, in the error message's order.
 */
export function fieldReferenceErrors(
  reference: JsonObject,
  at: string,
  supported: readonly string[],
): readonly FieldError[] {
  const path = textAt(reference, "fieldPath") ?? "";
  if ((textAt(reference, "apiVersion") ?? "") === "") return [required(`${at}.apiVersion`)];
  if (path === "") return [required(`${at}.fieldPath`)];
  const subscript = SUBSCRIPT.exec(path)?.groups;
  if (subscript !== undefined) {
    const key = (subscript["key"] ?? "").toLowerCase();
    return labelKeyErrors(key).map((each) => invalid(at, key, each));
  }
  if (!KNOWN_FIELDS.has(path)) {
    const detail = `error converting fieldPath: field label not supported: ${path}`;
    return [invalid(`${at}.fieldPath`, path, detail)];
  }
  return supported.includes(path) ? [] : [notSupported(`${at}.fieldPath`, path, supported)];
}

/** Validates a `resourceFieldRef`. */
export function resourceReferenceErrors(
  reference: JsonObject,
  at: string,
  { isContainerNamed }: { readonly isContainerNamed: boolean },
): readonly FieldError[] {
  const resource = textAt(reference, "resource") ?? "";
  if (isContainerNamed && (textAt(reference, "containerName") ?? "") === "") {
    return [required(`${at}.containerName`)];
  }
  if (resource === "") return [required(`${at}.resource`)];
  const isKnown = RESOURCES.includes(resource) || /^(?:limits|requests)\.hugepages-/.test(resource);
  return isKnown ? [] : [notSupported(`${at}.resource`, resource, RESOURCES)];
}
