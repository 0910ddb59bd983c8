import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import {
  type Fault,
  forbidden,
  invalid,
  invalidOrAbsent,
  notSupported,
  required,
} from "../../base/fault.ts";
import {
  address,
  labelKeyFaults,
  labelName,
  searchDomain,
  subdomainName,
} from "../../base/name-syntax.ts";
import { choiceFaults, itemFaults, optionalFaults, textFaults } from "../syntax/field-checks.ts";
import { affinityFaults, spreadFaults, tolerationFaults } from "../syntax/scheduling-checks.ts";
import { isSelected, labelFaults } from "../syntax/selector.ts";
import { containersFaults } from "./container-checks.ts";
import { resourceFaults } from "./resource-checks.ts";
import { podSecurityFaults } from "./security-context-checks.ts";
import { volumeFaults, volumeNames } from "./volume-checks.ts";

const RESTART_POLICIES = ["Always", "OnFailure", "Never"];

const DNS_POLICIES = ["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"];

const SECONDS_MAX = 2_147_483_647;

const NAMESERVERS_MAX = 3;

/**
 * Validates a pod spec, in the real server's order.
 *
 * @param at Its field path, such as `spec.template.spec`.
 */
export function podSpecFaults(spec: JsonObject, at: string): readonly Fault[] {
  return [
    ...volumeFaults(spec, at),
    ...containersFaults(spec, at, volumeNames(spec)),
    ...resourceFaults(objectAt(spec, "resources") ?? {}, `${at}.resources`),
    ...choiceFaults(spec, `${at}.restartPolicy`, RESTART_POLICIES),
    ...choiceFaults(spec, `${at}.dnsPolicy`, DNS_POLICIES),
    ...labelFaults(objectAt(spec, "nodeSelector") ?? {}, `${at}.nodeSelector`),
    ...podSecurityFaults(spec, `${at}.securityContext`),
    ...affinityFaults(spec, at),
    ...dnsFaults(spec, `${at}.dnsConfig`),
    ...gateFaults(spec, at),
    ...spreadFaults(spec, at),
    ...nameFaults(spec, at),
    ...tolerationFaults(spec, at),
    ...itemFaults(spec, `${at}.hostAliases`, aliasFaults),
    ...classFaults(spec, at),
  ];
}

function nameFaults(spec: JsonObject, at: string): readonly Fault[] {
  const seconds = numberAt(spec, "activeDeadlineSeconds");
  const isTimed = seconds === undefined || (seconds >= 1 && seconds <= SECONDS_MAX);
  return [
    ...optionalFaults(spec, `${at}.serviceAccountName`, subdomainName),
    ...optionalFaults(spec, `${at}.nodeName`, subdomainName),
    ...(isTimed
      ? []
      : [
          invalid(
            `${at}.activeDeadlineSeconds`,
            seconds,
            `must be between 1 and ${SECONDS_MAX}, inclusive`,
          ),
        ]),
    ...optionalFaults(spec, `${at}.hostname`, labelName),
    ...optionalFaults(spec, `${at}.subdomain`, labelName),
  ];
}

function classFaults(spec: JsonObject, at: string): readonly Fault[] {
  const overhead = objectAt(spec, "overhead");
  const system = textAt(spec, "os", "name");
  return [
    ...optionalFaults(spec, `${at}.priorityClassName`, subdomainName),
    ...optionalFaults(spec, `${at}.runtimeClassName`, subdomainName),
    ...choiceFaults(spec, `${at}.preemptionPolicy`, ["Never", "PreemptLowerPriority"]),
    ...(overhead === undefined ? [] : resourceFaults({ limits: overhead }, `${at}.overhead`)),
    ...(system === undefined || system === "linux" || system === "windows"
      ? []
      : [notSupported(`${at}.os`, system, ["linux", "windows"])]),
  ];
}

function dnsFaults(spec: JsonObject, at: string): readonly Fault[] {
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
    ...textFaults(config, field, address),
    ...textFaults(config, `${at}.searches`, (text) => searchDomain(text.replace(/\.$/, ""))),
    ...itemFaults(config, `${at}.options`, (option, path) =>
      (textAt(option, "name") ?? "") === "" ? [required(path, "must not be empty")] : [],
    ),
  ];
}

function gateFaults(spec: JsonObject, at: string): readonly Fault[] {
  return [
    ...itemFaults(spec, `${at}.readinessGates`, (gate, path) =>
      qualifiedFaults(textAt(gate, "conditionType") ?? "", `${path}.conditionType`),
    ),
    ...itemFaults(spec, `${at}.schedulingGates`, (gate, path) =>
      qualifiedFaults(textAt(gate, "name") ?? "", path),
    ),
  ];
}

function qualifiedFaults(name: string, at: string): readonly Fault[] {
  return labelKeyFaults(name).map((each) => invalid(at, name, each));
}

function aliasFaults(alias: JsonObject, at: string): readonly Fault[] {
  const ip = textAt(alias, "ip") ?? "";
  return [
    ...address(ip).map((each) => invalid(`${at}.ip`, ip, each)),
    ...textFaults(alias, `${at}.hostnames`, subdomainName),
  ];
}

const NO_MATCH = "`selector` does not match template `labels`";

/**
 * Validates a pod template.
 *
 * @param at Its field path, such as `spec.template`.
 */
export function templateFaults(template: JsonObject, at: string): readonly Fault[] {
  const spec = objectAt(template, "spec") ?? {};
  const { ephemeralContainers: _, ...allowed } = spec;
  return [
    ...templateMetadataFaults(template, at),
    ...podSpecFaults(allowed, `${at}.spec`),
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
export function templateMetadataFaults(template: JsonObject, at: string): readonly Fault[] {
  const annotations = Object.keys(objectAt(template, "metadata", "annotations") ?? {});
  return [
    ...labelFaults(objectAt(template, "metadata", "labels") ?? {}, `${at}.labels`),
    ...annotations.flatMap((key) =>
      labelKeyFaults(key.toLowerCase()).map((each) => invalid(`${at}.annotations`, key, each)),
    ),
  ];
}

/** The selector must match the template's labels. An `undefined` selector matches nothing. */
export function mismatchFaults(
  selector: JsonObject | undefined,
  template: JsonObject,
  at: string,
): readonly Fault[] {
  if (isSelected(template, selector)) return [];
  const labels = objectAt(template, "metadata", "labels");
  return [invalidOrAbsent(`${at}.metadata.labels`, labels, NO_MATCH)];
}

/**
 * Workloads other than Jobs must restart their pods, and cannot have a deadline.
 *
 * @param kind The kind's name in the error message.
 */
export function enduringFaults(template: JsonObject, at: string, kind: string): readonly Fault[] {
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
