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
import { dns1035LabelName, portName, subdomainName, wildcardName } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  objectErrors,
  optionalErrors,
  portNumberErrors,
  requiredErrors,
} from "../syntax/field-checks.ts";

const PATH_TYPES = ["Exact", "ImplementationSpecific", "Prefix"];

/** Sequences that cannot occur in a normalized request path. */
const NEVER_IN_PATHS = ["//", "/./", "/../", "%2f", "%2F"];

const NEVER_AT_END = ["/..", "/."];

const CLASS_ANNOTATION = "kubernetes.io/ingress.class";

/** @see https://kubernetes.io/docs/concepts/services-networking/ingress/ */
export function ingressErrors(object: JsonObject): readonly FieldError[] {
  const spec = objectAt(object, "spec") ?? {};
  const backend = objectAt(spec, "defaultBackend");
  const className = textAt(spec, "ingressClassName");
  const text = "either `defaultBackend` or `rules` must be specified";
  const isEmpty = listAt(spec, "rules").length === 0 && backend === undefined;
  return [
    ...(isEmpty ? [invalidOrAbsent("spec", undefined, text)] : []),
    ...objectErrors(spec, "spec.defaultBackend", backendErrors),
    ...itemErrors(spec, "spec.rules", ruleErrors),
    ...itemErrors(spec, "spec.tls", (tls, path) =>
      listAt(tls, "hosts").flatMap((each, index) =>
        hostNameErrors(typeof each === "string" ? each : "", `${path}.hosts[${index}]`),
      ),
    ),
    ...itemErrors(spec, "spec.tls", (tls, at) =>
      optionalErrors(tls, `${at}.secretName`, subdomainName),
    ),
    ...(className === undefined
      ? []
      : subdomainName(className).map((each) => invalid("spec.ingressClassName", className, each))),
    ...annotationErrors(object, className),
  ];
}

function annotationErrors(
  object: JsonObject,
  className: string | undefined,
): readonly FieldError[] {
  const annotated = textAt(object, "metadata", "annotations", CLASS_ANNOTATION);
  if (className === undefined || annotated === undefined || annotated === className) return [];
  const text = "must match `ingressClassName` when both are specified";
  return [invalid(`annotations.${CLASS_ANNOTATION}`, annotated, text)];
}

function ruleErrors(rule: JsonObject, at: string): readonly FieldError[] {
  const host = textAt(rule, "host") ?? "";
  const http = objectAt(rule, "http");
  return [
    ...(host === "" ? [] : hostErrors(host, `${at}.host`)),
    ...(http === undefined ? [] : pathsErrors(http, `${at}.http.paths`)),
  ];
}

function hostErrors(host: string, at: string): readonly FieldError[] {
  if (isIPv4(host)) return [invalid(at, host, "must be a DNS name, not an IP address")];
  return hostNameErrors(host, at);
}

function hostNameErrors(host: string, at: string): readonly FieldError[] {
  const syntax = host.includes("*") ? wildcardName : subdomainName;
  return syntax(host).map((each) => invalid(at, host, each));
}

function pathsErrors(http: JsonObject, at: string): readonly FieldError[] {
  if (listAt(http, "paths").length === 0) return [required(at)];
  return itemErrors(http, at, (path, place) => [
    ...pathErrors(path, place),
    ...backendErrors(objectAt(path, "backend") ?? {}, `${place}.backend`),
  ]);
}

function pathErrors(rule: JsonObject, at: string): readonly FieldError[] {
  const path = textAt(rule, "path") ?? "";
  const type = textAt(rule, "pathType");
  const absolute = invalid(`${at}.path`, path, "must be an absolute path");
  if (type === undefined) return [required(`${at}.pathType`, "pathType must be specified")];
  if (type === "ImplementationSpecific") {
    return path === "" || path.startsWith("/") ? [] : [absolute];
  }
  if (!PATH_TYPES.includes(type)) return enumErrors(rule, `${at}.pathType`, PATH_TYPES);
  if (!path.startsWith("/")) return [absolute];
  return [
    ...NEVER_IN_PATHS.filter((each) => path.includes(each)).map((each) =>
      invalid(`${at}.path`, path, `must not contain '${each}'`),
    ),
    ...NEVER_AT_END.filter((each) => path.endsWith(each)).map((each) =>
      invalid(`${at}.path`, path, `cannot end with '${each}'`),
    ),
  ];
}

function backendErrors(backend: JsonObject, at: string): readonly FieldError[] {
  const service = objectAt(backend, "service");
  const resource = objectAt(backend, "resource");
  if (service !== undefined && resource !== undefined) {
    return [invalid(at, "", "cannot set both resource and service backends")];
  }
  if (service !== undefined) return serviceErrors(service, at);
  if (isJsonObject(resource)) {
    return ["kind", "name"].flatMap((field) => requiredErrors(resource, `${at}.resource.${field}`));
  }
  return [invalid(at, "", "resource or service backend is required")];
}

function serviceErrors(service: JsonObject, at: string): readonly FieldError[] {
  return [
    ...requiredErrors(service, `${at}.service.name`, dns1035LabelName),
    ...portErrors(objectAt(service, "port") ?? {}, at),
  ];
}

function portErrors(port: JsonObject, at: string): readonly FieldError[] {
  const name = textAt(port, "name") ?? "";
  const number = numberAt(port, "number") ?? 0;
  if (name !== "" && number !== 0) {
    return [invalid(at, "", "cannot set both port name & port number")];
  }
  if (name !== "") {
    return portName(name).map((each) => invalid(`${at}.service.port.name`, name, each));
  }
  return number === 0
    ? [required(at, "port name or number is required")]
    : portNumberErrors(`${at}.service.port.number`, number);
}
