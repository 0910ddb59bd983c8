import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { dnsSubdomainErrors } from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  lastFieldName,
  PORT_MAX,
  requiredStringErrors,
} from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const REVIEW_VERSIONS = ["v1", "v1beta1"];

const OPERATIONS = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"];

const NAME_SEGMENTS_MIN = 3;

const TIMEOUT_SECONDS_MAX = 30;

/** Validates a mutating or validating webhook configuration. The embedded cluster calls no webhooks. */
export function webhooksErrors(object: JsonObject): readonly FieldError[] {
  return itemErrors(object, "webhooks", webhookErrors);
}

/** Validates the `clientConfig` of an admission or conversion webhook. */
export function clientConfigErrors(
  clientConfig: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const url = textAt(clientConfig, "url");
  const service = objectAt(clientConfig, "service");
  if ((url === undefined) === (service === undefined)) {
    return [required(fieldPath, "exactly one of url or service is required")];
  }
  return service === undefined
    ? urlErrors(url ?? "", `${fieldPath}.url`)
    : serviceReferenceErrors(service, `${fieldPath}.service`);
}

function webhookErrors(webhook: JsonObject, fieldPath: string): readonly FieldError[] {
  const timeout = numberAt(webhook, "timeoutSeconds");
  const isValidTimeout = timeout === undefined || (timeout >= 1 && timeout <= TIMEOUT_SECONDS_MAX);
  return [
    ...nameErrors(textAt(webhook, "name") ?? "", `${fieldPath}.name`),
    ...itemErrors(webhook, `${fieldPath}.rules`, ruleErrors),
    ...enumErrors(webhook, `${fieldPath}.failurePolicy`, ["Fail", "Ignore"]),
    ...enumErrors(webhook, `${fieldPath}.matchPolicy`, ["Equivalent", "Exact"]),
    ...sideEffectErrors(webhook, `${fieldPath}.sideEffects`),
    ...(isValidTimeout
      ? []
      : [
          invalid(
            `${fieldPath}.timeoutSeconds`,
            timeout,
            `the timeout value must be between 1 and ${TIMEOUT_SECONDS_MAX} seconds`,
          ),
        ]),
    ...selectorErrors(
      objectAt(webhook, "namespaceSelector") ?? {},
      `${fieldPath}.namespaceSelector`,
    ),
    ...selectorErrors(objectAt(webhook, "objectSelector") ?? {}, `${fieldPath}.objectSelector`),
    ...clientConfigErrors(objectAt(webhook, "clientConfig") ?? {}, `${fieldPath}.clientConfig`),
    ...reviewVersionErrors(webhook, `${fieldPath}.admissionReviewVersions`),
    ...enumErrors(webhook, `${fieldPath}.reinvocationPolicy`, ["IfNeeded", "Never"]),
  ];
}

function nameErrors(name: string, fieldPath: string): readonly FieldError[] {
  if (name === "") return [required(fieldPath)];
  const errors = dnsSubdomainErrors(name).map((each) => invalid(fieldPath, name, each));
  if (errors.length > 0 || name.split(".").length >= NAME_SEGMENTS_MIN) return errors;
  return [
    invalid(fieldPath, name, "should be a domain with at least three segments separated by dots"),
  ];
}

function sideEffectErrors(webhook: JsonObject, fieldPath: string): readonly FieldError[] {
  const effects = textAt(webhook, "sideEffects");
  const supported = ["None", "NoneOnDryRun"];
  if (effects === undefined) {
    return [required(fieldPath, `must specify one of ${supported.join(", ")}`)];
  }
  return supported.includes(effects) ? [] : [notSupported(fieldPath, effects, supported)];
}

function reviewVersionErrors(webhook: JsonObject, fieldPath: string): readonly FieldError[] {
  const versions = listAt(webhook, "admissionReviewVersions");
  const supported = REVIEW_VERSIONS.join(", ");
  if (versions.length === 0) return [required(fieldPath, `must specify one of ${supported}`)];
  const hasSupportedVersion = versions.some((each) =>
    REVIEW_VERSIONS.some((version) => version === each),
  );
  return hasSupportedVersion
    ? []
    : [invalid(fieldPath, versions, `must include at least one of ${supported}`)];
}

function ruleErrors(rule: JsonObject, fieldPath: string): readonly FieldError[] {
  const resources = listAt(rule, "resources").map((each) => (typeof each === "string" ? each : ""));
  const withoutSubresources = resources.filter((each) => !each.includes("/"));
  const wildcardMessage =
    "if '*' is present, must not specify other resources without subresources";
  return [
    ...wildcardListErrors(rule, `${fieldPath}.operations`, "operations"),
    ...listAt(rule, "operations").flatMap((each, index) =>
      OPERATIONS.some((operation) => operation === each)
        ? []
        : [notSupported(`${fieldPath}.operations[${index}]`, each, OPERATIONS)],
    ),
    ...wildcardListErrors(rule, `${fieldPath}.apiGroups`, "API groups"),
    ...wildcardListErrors(rule, `${fieldPath}.apiVersions`, "API versions"),
    ...(resources.length === 0 ? [required(`${fieldPath}.resources`)] : []),
    ...(withoutSubresources.includes("*") && withoutSubresources.length > 1
      ? [invalid(`${fieldPath}.resources`, resources, wildcardMessage)]
      : []),
    ...enumErrors(rule, `${fieldPath}.scope`, ["*", "Cluster", "Namespaced"]),
  ];
}

/** Validates a rule's list that must not be empty, and may contain `*` only as its single item. */
function wildcardListErrors(
  rule: JsonObject,
  fieldPath: string,
  description: string,
): readonly FieldError[] {
  const field = lastFieldName(fieldPath);
  const values = listAt(rule, field);
  const hasWildcardAndOthers = values.includes("*") && values.length > 1;
  return [
    ...(values.length === 0 ? [required(fieldPath)] : []),
    ...(hasWildcardAndOthers
      ? [invalid(fieldPath, values, `if '*' is present, must not specify other ${description}`)]
      : []),
    ...(field === "apiVersions"
      ? values.flatMap((each, index) => (each === "" ? [required(`${fieldPath}[${index}]`)] : []))
      : []),
  ];
}

function urlErrors(urlText: string, fieldPath: string): readonly FieldError[] {
  const formatHint = "desired format: https://host[/path]";
  const url = URL.canParse(urlText) ? new URL(urlText) : undefined;
  if (url === undefined) return [required(fieldPath, `url must be a valid URL; ${formatHint}`)];
  const user = url.password === "" ? url.username : `${url.username}:${url.password}`;
  return [
    ...(url.protocol === "https:"
      ? []
      : [
          invalid(
            fieldPath,
            url.protocol.slice(0, -1),
            `'https' is the only allowed URL scheme; ${formatHint}`,
          ),
        ]),
    ...(url.host === "" ? [invalid(fieldPath, "", `host must be specified; ${formatHint}`)] : []),
    ...(user === ""
      ? []
      : [invalid(fieldPath, user, "user information is not permitted in the URL")]),
    ...(url.hash === ""
      ? []
      : [invalid(fieldPath, url.hash.slice(1), "fragments are not permitted in the URL")]),
    ...(url.search === ""
      ? []
      : [invalid(fieldPath, url.search.slice(1), "query parameters are not permitted in the URL")]),
  ];
}

function serviceReferenceErrors(service: JsonObject, fieldPath: string): readonly FieldError[] {
  const port = numberAt(service, "port");
  const path = textAt(service, "path");
  const isValidPort = port === undefined || (port >= 1 && port <= PORT_MAX);
  return [
    ...["name", "namespace"].flatMap((field) =>
      requiredStringErrors(service, `${fieldPath}.${field}`),
    ),
    ...(isValidPort
      ? []
      : [
          invalid(
            `${fieldPath}.port`,
            port,
            "port is not valid: must be between 1 and 65535, inclusive",
          ),
        ]),
    ...(path === undefined ? [] : pathErrors(path, `${fieldPath}.path`)),
  ];
}

function pathErrors(path: string, fieldPath: string): readonly FieldError[] {
  if (path === "/" || path === "") return [];
  const segments = path.slice(1).split("/");
  const pathSegments = segments.at(-1) === "" ? segments.slice(0, -1) : segments;
  return [
    ...(path.startsWith("/") ? [] : [invalid(fieldPath, path, "must start with a '/'")]),
    ...pathSegments.flatMap((segment, index) => {
      if (segment === "") return [invalid(fieldPath, path, `segment[${index}] may not be empty`)];
      return dnsSubdomainErrors(segment).map((each) =>
        invalid(fieldPath, path, `segment[${index}]: ${each}`),
      );
    }),
  ];
}
