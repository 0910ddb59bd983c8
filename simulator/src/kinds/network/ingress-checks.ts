import { isIPv4 } from "node:net";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, invalidOrAbsent, required } from "../../base/field-error.ts";
import {
  dns1035LabelErrors,
  dnsSubdomainErrors,
  portNameErrors,
  wildcardDomainErrors,
} from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  objectErrors,
  optionalStringErrors,
  portNumberErrors,
  requiredStringErrors,
} from "../syntax/field-checks.ts";

const PATH_TYPES = ["Exact", "ImplementationSpecific", "Prefix"];

/** Sequences that cannot occur in a normalized request path. */
const INVALID_PATH_SEQUENCES = ["//", "/./", "/../", "%2f", "%2F"];

const INVALID_PATH_SUFFIXES = ["/..", "/."];

const CLASS_ANNOTATION = "kubernetes.io/ingress.class";

/** @see https://kubernetes.io/docs/concepts/services-networking/ingress/ */
export function ingressErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const backend = objectAt(spec, "defaultBackend");
  const className = textAt(spec, "ingressClassName");
  const detail = "either `defaultBackend` or `rules` must be specified";
  const isEmpty = listAt(spec, "rules").length === 0 && backend === undefined;
  return [
    ...(isEmpty ? [invalidOrAbsent("spec", undefined, detail)] : []),
    ...objectErrors(spec, "spec.defaultBackend", backendErrors),
    ...itemErrors(spec, "spec.rules", ruleErrors),
    ...itemErrors(spec, "spec.tls", (tls, path) =>
      listAt(tls, "hosts").flatMap((each, index) =>
        hostNameErrors(typeof each === "string" ? each : "", `${path}.hosts[${index}]`),
      ),
    ),
    ...itemErrors(spec, "spec.tls", (tls, fieldPath) =>
      optionalStringErrors(tls, `${fieldPath}.secretName`, dnsSubdomainErrors),
    ),
    ...(className === undefined
      ? []
      : dnsSubdomainErrors(className).map((each) =>
          invalid("spec.ingressClassName", className, each),
        )),
    ...annotationErrors(object, className),
  ];
}

function annotationErrors(
  object: JsonObject,
  className: string | undefined,
): readonly FieldError[] {
  const annotatedClass = textAt(object, "metadata", "annotations", CLASS_ANNOTATION);
  if (className === undefined || annotatedClass === undefined || annotatedClass === className) {
    return [];
  }
  const detail = "must match `ingressClassName` when both are specified";
  return [invalid(`annotations.${CLASS_ANNOTATION}`, annotatedClass, detail)];
}

function ruleErrors(rule: JsonObject, fieldPath: string): readonly FieldError[] {
  const host = textAt(rule, "host") ?? "";
  const http = objectAt(rule, "http");
  return [
    ...(host === "" ? [] : hostErrors(host, `${fieldPath}.host`)),
    ...(http === undefined ? [] : pathsErrors(http, `${fieldPath}.http.paths`)),
  ];
}

function hostErrors(host: string, fieldPath: string): readonly FieldError[] {
  if (isIPv4(host)) return [invalid(fieldPath, host, "must be a DNS name, not an IP address")];
  return hostNameErrors(host, fieldPath);
}

function hostNameErrors(host: string, fieldPath: string): readonly FieldError[] {
  const validate = host.includes("*") ? wildcardDomainErrors : dnsSubdomainErrors;
  return validate(host).map((each) => invalid(fieldPath, host, each));
}

function pathsErrors(http: JsonObject, fieldPath: string): readonly FieldError[] {
  if (listAt(http, "paths").length === 0) return [required(fieldPath)];
  return itemErrors(http, fieldPath, (httpPath, itemPath) => [
    ...pathErrors(httpPath, itemPath),
    ...backendErrors(objectAt(httpPath, "backend") ?? {}, `${itemPath}.backend`),
  ]);
}

function pathErrors(httpPath: JsonObject, fieldPath: string): readonly FieldError[] {
  const path = textAt(httpPath, "path") ?? "";
  const type = textAt(httpPath, "pathType");
  const notAbsoluteError = invalid(`${fieldPath}.path`, path, "must be an absolute path");
  if (type === undefined) return [required(`${fieldPath}.pathType`, "pathType must be specified")];
  if (type === "ImplementationSpecific") {
    return path === "" || path.startsWith("/") ? [] : [notAbsoluteError];
  }
  if (!PATH_TYPES.includes(type)) return enumErrors(httpPath, `${fieldPath}.pathType`, PATH_TYPES);
  if (!path.startsWith("/")) return [notAbsoluteError];
  return [
    ...INVALID_PATH_SEQUENCES.filter((each) => path.includes(each)).map((each) =>
      invalid(`${fieldPath}.path`, path, `must not contain '${each}'`),
    ),
    ...INVALID_PATH_SUFFIXES.filter((each) => path.endsWith(each)).map((each) =>
      invalid(`${fieldPath}.path`, path, `cannot end with '${each}'`),
    ),
  ];
}

function backendErrors(backend: JsonObject, fieldPath: string): readonly FieldError[] {
  const service = objectAt(backend, "service");
  const resource = objectAt(backend, "resource");
  if (service !== undefined && resource !== undefined) {
    return [invalid(fieldPath, "", "cannot set both resource and service backends")];
  }
  if (service !== undefined) return serviceErrors(service, fieldPath);
  if (isJsonObject(resource)) {
    return ["kind", "name"].flatMap((field) =>
      requiredStringErrors(resource, `${fieldPath}.resource.${field}`),
    );
  }
  return [invalid(fieldPath, "", "resource or service backend is required")];
}

function serviceErrors(service: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...requiredStringErrors(service, `${fieldPath}.service.name`, dns1035LabelErrors),
    ...portErrors(objectAt(service, "port") ?? {}, fieldPath),
  ];
}

function portErrors(port: JsonObject, fieldPath: string): readonly FieldError[] {
  const name = textAt(port, "name") ?? "";
  const number = numberAt(port, "number") ?? 0;
  if (name !== "" && number !== 0) {
    return [invalid(fieldPath, "", "cannot set both port name & port number")];
  }
  if (name !== "") {
    return portNameErrors(name).map((each) =>
      invalid(`${fieldPath}.service.port.name`, name, each),
    );
  }
  return number === 0
    ? [required(fieldPath, "port name or number is required")]
    : portNumberErrors(`${fieldPath}.service.port.number`, number);
}
