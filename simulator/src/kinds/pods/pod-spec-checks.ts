import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  invalidOrAbsent,
  notSupported,
  required,
} from "../../base/field-error.ts";
import {
  address,
  labelKeyErrors,
  labelName,
  searchDomain,
  subdomainName,
} from "../../base/name-syntax.ts";
import { enumErrors, itemErrors, optionalErrors, textErrors } from "../syntax/field-checks.ts";
import { affinityErrors, spreadErrors, tolerationErrors } from "../syntax/scheduling-checks.ts";
import { isSelected, labelErrors } from "../syntax/selector.ts";
import { containersErrors } from "./container-checks.ts";
import { resourceErrors } from "./resource-checks.ts";
import { podSecurityErrors } from "./security-context-checks.ts";
import { volumeErrors, volumeNames } from "./volume-checks.ts";

const RESTART_POLICIES = ["Always", "OnFailure", "Never"];

const DNS_POLICIES = ["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"];

const SECONDS_MAX = 2_147_483_647;

const NAMESERVERS_MAX = 3;

/**
 * Validates a pod spec, in the real server's order.
 * @param fieldPath Such as `spec.template.spec`.
 */
export function podSpecErrors(spec: JsonObject, at: string): readonly FieldError[] {
  return [
    ...volumeErrors(spec, at),
    ...containersErrors(spec, at, volumeNames(spec)),
    ...resourceErrors(objectAt(spec, "resources") ?? {}, `${at}.resources`),
    ...enumErrors(spec, `${at}.restartPolicy`, RESTART_POLICIES),
    ...enumErrors(spec, `${at}.dnsPolicy`, DNS_POLICIES),
    ...labelErrors(objectAt(spec, "nodeSelector") ?? {}, `${at}.nodeSelector`),
    ...podSecurityErrors(spec, `${at}.securityContext`),
    ...affinityErrors(spec, at),
    ...dnsErrors(spec, `${at}.dnsConfig`),
    ...gateErrors(spec, at),
    ...spreadErrors(spec, at),
    ...nameErrors(spec, at),
    ...tolerationErrors(spec, at),
    ...itemErrors(spec, `${at}.hostAliases`, aliasErrors),
    ...classErrors(spec, at),
  ];
}

function nameErrors(spec: JsonObject, at: string): readonly FieldError[] {
  const seconds = numberAt(spec, "activeDeadlineSeconds");
  const isTimed = seconds === undefined || (seconds >= 1 && seconds <= SECONDS_MAX);
  return [
    ...optionalErrors(spec, `${at}.serviceAccountName`, subdomainName),
    ...optionalErrors(spec, `${at}.nodeName`, subdomainName),
    ...(isTimed
      ? []
      : [
          invalid(
            `${at}.activeDeadlineSeconds`,
            seconds,
            `must be between 1 and ${SECONDS_MAX}, inclusive`,
          ),
        ]),
    ...optionalErrors(spec, `${at}.hostname`, labelName),
    ...optionalErrors(spec, `${at}.subdomain`, labelName),
  ];
}

function classErrors(spec: JsonObject, at: string): readonly FieldError[] {
  const overhead = objectAt(spec, "overhead");
  const system = textAt(spec, "os", "name");
  return [
    ...optionalErrors(spec, `${at}.priorityClassName`, subdomainName),
    ...optionalErrors(spec, `${at}.runtimeClassName`, subdomainName),
    ...enumErrors(spec, `${at}.preemptionPolicy`, ["Never", "PreemptLowerPriority"]),
    ...(overhead === undefined ? [] : resourceErrors({ limits: overhead }, `${at}.overhead`)),
    ...(system === undefined || system === "linux" || system === "windows"
      ? []
      : [notSupported(`${at}.os`, system, ["linux", "windows"])]),
  ];
}

function dnsErrors(spec: JsonObject, at: string): readonly FieldError[] {
  const config = objectAt(spec, "dnsConfig");
  const isNone = textAt(spec, "dnsPolicy") === "None";
  if (config === undefined) {
    return isNone ? [required(at, "must provide `dnsConfig` when `dnsPolicy` is None")] : [];
  }
  const servers = listAt(config, "nameservers");
  const field = `${at}.nameservers`;
  return [
    ...(isNone && servers.length === 0
      ? [required(field, "must provide at least one DNS nameserver when `dnsPolicy` is None")]
      : []),
    ...(servers.length > NAMESERVERS_MAX
      ? [invalid(field, servers, `must not have more than ${NAMESERVERS_MAX} nameservers`)]
      : []),
    ...textErrors(config, field, address),
    ...textErrors(config, `${at}.searches`, (text) => searchDomain(text.replace(/\.$/, ""))),
    ...itemErrors(config, `${at}.options`, (option, path) =>
      (textAt(option, "name") ?? "") === "" ? [required(path, "must not be empty")] : [],
    ),
  ];
}

function gateErrors(spec: JsonObject, at: string): readonly FieldError[] {
  return [
    ...itemErrors(spec, `${at}.readinessGates`, (gate, path) =>
      qualifiedErrors(textAt(gate, "conditionType") ?? "", `${path}.conditionType`),
    ),
    ...itemErrors(spec, `${at}.schedulingGates`, (gate, path) =>
      qualifiedErrors(textAt(gate, "name") ?? "", path),
    ),
  ];
}

function qualifiedErrors(name: string, at: string): readonly FieldError[] {
  return labelKeyErrors(name).map((each) => invalid(at, name, each));
}

function aliasErrors(alias: JsonObject, at: string): readonly FieldError[] {
  const ip = textAt(alias, "ip") ?? "";
  return [
    ...address(ip).map((each) => invalid(`${at}.ip`, ip, each)),
    ...textErrors(alias, `${at}.hostnames`, subdomainName),
  ];
}

const NO_MATCH = "`selector` does not match template `labels`";

/**
 * Validates a pod template.
 * @param fieldPath Such as `spec.template`.
 */
export function templateErrors(template: JsonObject, at: string): readonly FieldError[] {
  const spec = objectAt(template, "spec") ?? {};
  const { ephemeralContainers: _, ...allowed } = spec;
  return [
    ...templateMetadataErrors(template, at),
    ...podSpecErrors(allowed, `${at}.spec`),
    ...(spec["ephemeralContainers"] === undefined
      ? []
      : [
          forbidden(
            `${at}.spec.ephemeralContainers`,
            "ephemeral containers not allowed in pod template",
          ),
        ]),
  ];
}

/** Validates a pod template's labels and annotations. */
export function templateMetadataErrors(template: JsonObject, at: string): readonly FieldError[] {
  const annotations = Object.keys(objectAt(template, "metadata", "annotations") ?? {});
  return [
    ...labelErrors(objectAt(template, "metadata", "labels") ?? {}, `${at}.labels`),
    ...annotations.flatMap((key) =>
      labelKeyErrors(key.toLowerCase()).map((each) => invalid(`${at}.annotations`, key, each)),
    ),
  ];
}

/** The selector must match the template's labels. An `undefined` selector matches nothing. */
export function selectorMismatchErrors(
  selector: JsonObject | undefined,
  template: JsonObject,
  at: string,
): readonly FieldError[] {
  if (isSelected(template, selector)) return [];
  const labels = objectAt(template, "metadata", "labels");
  return [invalidOrAbsent(`${at}.metadata.labels`, labels, NO_MATCH)];
}

/**
 * Workloads other than Jobs must restart their pods, and cannot have a deadline.
 *
 * @param kind The kind's name in the error message.
 */
export function longRunningPodErrors(
  template: JsonObject,
  at: string,
  kind: string,
): readonly FieldError[] {
  const policy = textAt(template, "spec", "restartPolicy") ?? "";
  const isLimited = objectAt(template, "spec")?.["activeDeadlineSeconds"] !== undefined;
  return [
    ...(policy === "Always" ? [] : [notSupported(`${at}.spec.restartPolicy`, policy, ["Always"])]),
    ...(isLimited
      ? [
          forbidden(
            `${at}.spec.activeDeadlineSeconds`,
            `activeDeadlineSeconds in ${kind} is not Supported`,
          ),
        ]
      : []),
  ];
}
