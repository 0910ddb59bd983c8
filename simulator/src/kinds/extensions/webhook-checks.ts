import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid, notSupported, required } from "../../base/field-error.ts";
import { subdomainName } from "../../base/name-syntax.ts";
import {
  enumErrors,
  fieldOf,
  itemErrors,
  PORT_MAX,
  requiredErrors,
} from "../syntax/field-checks.ts";
import { selectorErrors } from "../syntax/selector.ts";

const REVIEW_VERSIONS = ["v1", "v1beta1"];

const OPERATIONS = ["*", "CONNECT", "CREATE", "DELETE", "UPDATE"];

const SEGMENTS_MIN = 3;

const TIMEOUT_MAX = 30;

/** Validates both kinds of webhook configuration. The webhooks are never called. */
export function webhooksErrors(object: JsonObject): readonly FieldError[] {
  return itemErrors(object, "webhooks", webhookErrors);
}

/** Validates the `clientConfig` of an admission or conversion webhook. */
export function clientErrors(client: JsonObject, at: string): readonly FieldError[] {
  const url = textAt(client, "url");
  const service = objectAt(client, "service");
  if ((url === undefined) === (service === undefined)) {
    return [required(at, "exactly one of url or service is required")];
  }
  return service === undefined
    ? urlErrors(url ?? "", `${at}.url`)
    : serviceErrors(service, `${at}.service`);
}

function webhookErrors(webhook: JsonObject, at: string): readonly FieldError[] {
  const timeout = numberAt(webhook, "timeoutSeconds");
  const isTimed = timeout === undefined || (timeout >= 1 && timeout <= TIMEOUT_MAX);
  return [
    ...nameErrors(textAt(webhook, "name") ?? "", `${at}.name`),
    ...itemErrors(webhook, `${at}.rules`, ruleErrors),
    ...enumErrors(webhook, `${at}.failurePolicy`, ["Fail", "Ignore"]),
    ...enumErrors(webhook, `${at}.matchPolicy`, ["Equivalent", "Exact"]),
    ...sideEffectErrors(webhook, `${at}.sideEffects`),
    ...(isTimed
      ? []
      : [
          invalid(
            `${at}.timeoutSeconds`,
            timeout,
            `the timeout value must be between 1 and ${TIMEOUT_MAX} seconds`,
          ),
        ]),
    ...selectorErrors(objectAt(webhook, "namespaceSelector") ?? {}, `${at}.namespaceSelector`),
    ...selectorErrors(objectAt(webhook, "objectSelector") ?? {}, `${at}.objectSelector`),
    ...clientErrors(objectAt(webhook, "clientConfig") ?? {}, `${at}.clientConfig`),
    ...versionErrors(webhook, `${at}.admissionReviewVersions`),
    ...enumErrors(webhook, `${at}.reinvocationPolicy`, ["IfNeeded", "Never"]),
  ];
}

function nameErrors(name: string, at: string): readonly FieldError[] {
  if (name === "") return [required(at)];
  const errors = subdomainName(name).map((each) => invalid(at, name, each));
  if (errors.length > 0 || name.split(".").length >= SEGMENTS_MIN) return errors;
  const text = "should be a domain with at least three segments separated by dots";
  return [invalid(at, name, text)];
}

function sideEffectErrors(webhook: JsonObject, at: string): readonly FieldError[] {
  const effects = textAt(webhook, "sideEffects");
  const known = ["None", "NoneOnDryRun"];
  if (effects === undefined) return [required(at, `must specify one of ${known.join(", ")}`)];
  return known.includes(effects) ? [] : [notSupported(at, effects, known)];
}

function versionErrors(webhook: JsonObject, at: string): readonly FieldError[] {
  const versions = listAt(webhook, "admissionReviewVersions");
  const known = REVIEW_VERSIONS.join(", ");
  if (versions.length === 0) return [required(at, `must specify one of ${known}`)];
  const isKnown = versions.some((each) => REVIEW_VERSIONS.some((version) => version === each));
  return isKnown ? [] : [invalid(at, versions, `must include at least one of ${known}`)];
}

function ruleErrors(rule: JsonObject, at: string): readonly FieldError[] {
  const resources = listAt(rule, "resources").map((each) => (typeof each === "string" ? each : ""));
  const plain = resources.filter((each) => !each.includes("/"));
  const noOthers = "if '*' is present, must not specify other resources without subresources";
  return [
    ...textsErrors(rule, `${at}.operations`, "operations"),
    ...listAt(rule, "operations").flatMap((each, index) =>
      OPERATIONS.some((operation) => operation === each)
        ? []
        : [notSupported(`${at}.operations[${index}]`, each, OPERATIONS)],
    ),
    ...textsErrors(rule, `${at}.apiGroups`, "API groups"),
    ...textsErrors(rule, `${at}.apiVersions`, "API versions"),
    ...(resources.length === 0 ? [required(`${at}.resources`)] : []),
    ...(plain.includes("*") && plain.length > 1
      ? [invalid(`${at}.resources`, resources, noOthers)]
      : []),
    ...enumErrors(rule, `${at}.scope`, ["*", "Cluster", "Namespaced"]),
  ];
}

function textsErrors(rule: JsonObject, at: string, what: string): readonly FieldError[] {
  const field = fieldOf(at);
  const texts = listAt(rule, field);
  const isCrowded = texts.includes("*") && texts.length > 1;
  return [
    ...(texts.length === 0 ? [required(at)] : []),
    ...(isCrowded ? [invalid(at, texts, `if '*' is present, must not specify other ${what}`)] : []),
    ...(field === "apiVersions"
      ? texts.flatMap((each, index) => (each === "" ? [required(`${at}[${index}]`)] : []))
      : []),
  ];
}

function urlErrors(text: string, at: string): readonly FieldError[] {
  const form = "desired format: https://host[/path]";
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined) return [required(at, `url must be a valid URL; ${form}`)];
  const user = url.password === "" ? url.username : `${url.username}:${url.password}`;
  return [
    ...(url.protocol === "https:"
      ? []
      : [
          invalid(at, url.protocol.slice(0, -1), `'https' is the only allowed URL scheme; ${form}`),
        ]),
    ...(url.host === "" ? [invalid(at, "", `host must be specified; ${form}`)] : []),
    ...(user === "" ? [] : [invalid(at, user, "user information is not permitted in the URL")]),
    ...(url.hash === ""
      ? []
      : [invalid(at, url.hash.slice(1), "fragments are not permitted in the URL")]),
    ...(url.search === ""
      ? []
      : [invalid(at, url.search.slice(1), "query parameters are not permitted in the URL")]),
  ];
}

function serviceErrors(service: JsonObject, at: string): readonly FieldError[] {
  const port = numberAt(service, "port");
  const path = textAt(service, "path");
  const isPort = port === undefined || (port >= 1 && port <= PORT_MAX);
  return [
    ...["name", "namespace"].flatMap((field) => requiredErrors(service, `${at}.${field}`)),
    ...(isPort
      ? []
      : [invalid(`${at}.port`, port, "port is not valid: must be between 1 and 65535, inclusive")]),
    ...(path === undefined ? [] : pathErrors(path, `${at}.path`)),
  ];
}

function pathErrors(path: string, at: string): readonly FieldError[] {
  if (path === "/" || path === "") return [];
  const segments = path.slice(1).split("/");
  const last = segments.at(-1) === "" ? segments.slice(0, -1) : segments;
  return [
    ...(path.startsWith("/") ? [] : [invalid(at, path, "must start with a '/'")]),
    ...last.flatMap((segment, index) => {
      if (segment === "") return [invalid(at, path, `segment[${index}] may not be empty`)];
      return subdomainName(segment).map((each) => invalid(at, path, `segment[${index}]: ${each}`));
    }),
  ];
}
