import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import {
  configMapKeyErrors,
  dnsSubdomainErrors,
  envVarNameErrors,
  labelKeyErrors,
} from "../../base/name-syntax.ts";
import {
  itemErrors,
  objectErrors,
  optionalStringErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";

/** The pod fields that an environment variable may take its value from. */
const ENV_VAR_SOURCE_FIELDS = [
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

const ONE_OF_MESSAGE =
  "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef` or `secretKeyRef`";

const MORE_THAN_ONE_MESSAGE = "may not have more than one field specified at a time";

/** Validates a container's `env` and `envFrom`. */
export function environmentErrors(container: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...itemErrors(container, `${fieldPath}.env`, variableErrors),
    ...itemErrors(container, `${fieldPath}.envFrom`, (source, path) =>
      envFromSourceErrors(source, path, `${fieldPath}.envFrom`),
    ),
  ];
}

function variableErrors(variable: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...requiredStringErrors(variable, `${fieldPath}.name`, envVarNameErrors),
    ...valueFromErrors(variable, `${fieldPath}.valueFrom`),
  ];
}

function valueFromErrors(variable: JsonObject, fieldPath: string): readonly FieldError[] {
  const valueFrom = objectAt(variable, "valueFrom");
  if (valueFrom === undefined) return [];
  const referenceErrors = [
    ...objectErrors(valueFrom, `${fieldPath}.fieldRef`, (each, path) =>
      fieldReferenceErrors(each, path, ENV_VAR_SOURCE_FIELDS),
    ),
    ...objectErrors(valueFrom, `${fieldPath}.resourceFieldRef`, (each, path) =>
      resourceReferenceErrors(each, path, { requiresContainerName: false }),
    ),
    ...objectErrors(valueFrom, `${fieldPath}.configMapKeyRef`, keySelectorErrors),
    ...objectErrors(valueFrom, `${fieldPath}.secretKeyRef`, keySelectorErrors),
  ];
  const sourceCount = Object.keys(valueFrom).length;
  return [
    ...referenceErrors,
    ...(sourceCount === 0 ? [invalid(fieldPath, "", ONE_OF_MESSAGE)] : []),
    ...(sourceCount > 0 && (textAt(variable, "value") ?? "") !== ""
      ? [invalid(fieldPath, "", "may not be specified when `value` is not empty")]
      : []),
    ...(sourceCount > 1 ? [invalid(fieldPath, "", MORE_THAN_ONE_MESSAGE)] : []),
  ];
}

function keySelectorErrors(reference: JsonObject, fieldPath: string): readonly FieldError[] {
  const name = textAt(reference, "name") ?? "";
  return [
    ...dnsSubdomainErrors(name).map((each) => invalid(`${fieldPath}.name`, name, each)),
    ...requiredStringErrors(reference, `${fieldPath}.key`, configMapKeyErrors),
  ];
}

function envFromSourceErrors(
  source: JsonObject,
  fieldPath: string,
  listPath: string,
): readonly FieldError[] {
  const referenceFields = ["configMapRef", "secretRef"].filter((each) => objectAt(source, each));
  return [
    ...optionalStringErrors(source, `${fieldPath}.prefix`, envVarNameErrors),
    ...referenceFields.flatMap((field) =>
      requiredStringErrors(
        objectAt(source, field) ?? {},
        `${fieldPath}.${field}.name`,
        dnsSubdomainErrors,
      ),
    ),
    ...(referenceFields.length === 0
      ? [invalid(listPath, "", "must specify one of: `configMapRef` or `secretRef`")]
      : []),
    ...(referenceFields.length > 1 ? [invalid(listPath, "", MORE_THAN_ONE_MESSAGE)] : []),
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

/** Matches a reference to one label or annotation, such as `metadata.labels['app']`. */
const SUBSCRIPTED_FIELD = /^(?<path>metadata\.(?:annotations|labels))\['(?<key>.*)'\]$/;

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
  fieldPath: string,
  supported: readonly string[],
): readonly FieldError[] {
  const path = textAt(reference, "fieldPath") ?? "";
  if ((textAt(reference, "apiVersion") ?? "") === "") return [required(`${fieldPath}.apiVersion`)];
  if (path === "") return [required(`${fieldPath}.fieldPath`)];
  const subscript = SUBSCRIPTED_FIELD.exec(path)?.groups;
  if (subscript !== undefined) {
    const key = (subscript["key"] ?? "").toLowerCase();
    return labelKeyErrors(key).map((each) => invalid(fieldPath, key, each));
  }
  if (!KNOWN_FIELDS.has(path)) {
    const detail = `error converting fieldPath: field label not supported: ${path}`;
    return [invalid(`${fieldPath}.fieldPath`, path, detail)];
  }
  return supported.includes(path) ? [] : [notSupported(`${fieldPath}.fieldPath`, path, supported)];
}

/** Validates a `resourceFieldRef`. */
export function resourceReferenceErrors(
  reference: JsonObject,
  fieldPath: string,
  { requiresContainerName }: { readonly requiresContainerName: boolean },
): readonly FieldError[] {
  const resource = textAt(reference, "resource") ?? "";
  if (requiresContainerName && (textAt(reference, "containerName") ?? "") === "") {
    return [required(`${fieldPath}.containerName`)];
  }
  if (resource === "") return [required(`${fieldPath}.resource`)];
  const isKnown = RESOURCES.includes(resource) || /^(?:limits|requests)\.hugepages-/.test(resource);
  return isKnown ? [] : [notSupported(`${fieldPath}.resource`, resource, RESOURCES)];
}
