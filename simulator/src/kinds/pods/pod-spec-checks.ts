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
  dnsLabelErrors,
  dnsSubdomainErrors,
  ipAddressErrors,
  labelKeyErrors,
  searchDomainErrors,
} from "../../base/name-syntax.ts";
import {
  enumErrors,
  itemErrors,
  optionalStringErrors,
  stringListErrors,
} from "../syntax/field-checks.ts";
import {
  affinityErrors,
  tolerationErrors,
  topologySpreadErrors,
} from "../syntax/scheduling-checks.ts";
import { isSelected, labelErrors } from "../syntax/selector.ts";
import { containersErrors } from "./container-checks.ts";
import { resourceErrors } from "./resource-checks.ts";
import { podSecurityErrors } from "./security-context-checks.ts";
import { volumeErrors, volumeNames } from "./volume-checks.ts";

const RESTART_POLICIES = ["Always", "OnFailure", "Never"];

const DNS_POLICIES = ["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"];

const ACTIVE_DEADLINE_SECONDS_MAX = 2_147_483_647;

const NAMESERVERS_MAX = 3;

/**
 * Validates a pod spec, in the real server's order.
 * @param fieldPath Such as `spec.template.spec`.
 */
export function podSpecErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  return [
    ...volumeErrors(spec, fieldPath),
    ...containersErrors(spec, fieldPath, volumeNames(spec)),
    ...resourceErrors(objectAt(spec, "resources") ?? {}, `${fieldPath}.resources`),
    ...enumErrors(spec, `${fieldPath}.restartPolicy`, RESTART_POLICIES),
    ...enumErrors(spec, `${fieldPath}.dnsPolicy`, DNS_POLICIES),
    ...labelErrors(objectAt(spec, "nodeSelector") ?? {}, `${fieldPath}.nodeSelector`),
    ...podSecurityErrors(spec, `${fieldPath}.securityContext`),
    ...affinityErrors(spec, fieldPath),
    ...dnsErrors(spec, `${fieldPath}.dnsConfig`),
    ...readinessAndSchedulingGateErrors(spec, fieldPath),
    ...topologySpreadErrors(spec, fieldPath),
    ...nameAndDeadlineErrors(spec, fieldPath),
    ...tolerationErrors(spec, fieldPath),
    ...itemErrors(spec, `${fieldPath}.hostAliases`, hostAliasErrors),
    ...classAndRuntimeErrors(spec, fieldPath),
  ];
}

function nameAndDeadlineErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const seconds = numberAt(spec, "activeDeadlineSeconds");
  const isValidDeadline =
    seconds === undefined || (seconds >= 1 && seconds <= ACTIVE_DEADLINE_SECONDS_MAX);
  return [
    ...optionalStringErrors(spec, `${fieldPath}.serviceAccountName`, dnsSubdomainErrors),
    ...optionalStringErrors(spec, `${fieldPath}.nodeName`, dnsSubdomainErrors),
    ...(isValidDeadline
      ? []
      : [
          invalid(
            `${fieldPath}.activeDeadlineSeconds`,
            seconds,
            `must be between 1 and ${ACTIVE_DEADLINE_SECONDS_MAX}, inclusive`,
          ),
        ]),
    ...optionalStringErrors(spec, `${fieldPath}.hostname`, dnsLabelErrors),
    ...optionalStringErrors(spec, `${fieldPath}.subdomain`, dnsLabelErrors),
  ];
}

function classAndRuntimeErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const overhead = objectAt(spec, "overhead");
  const osName = textAt(spec, "os", "name");
  return [
    ...optionalStringErrors(spec, `${fieldPath}.priorityClassName`, dnsSubdomainErrors),
    ...optionalStringErrors(spec, `${fieldPath}.runtimeClassName`, dnsSubdomainErrors),
    ...enumErrors(spec, `${fieldPath}.preemptionPolicy`, ["Never", "PreemptLowerPriority"]),
    ...(overhead === undefined
      ? []
      : resourceErrors({ limits: overhead }, `${fieldPath}.overhead`)),
    ...(osName === undefined || osName === "linux" || osName === "windows"
      ? []
      : [notSupported(`${fieldPath}.os`, osName, ["linux", "windows"])]),
  ];
}

function dnsErrors(spec: JsonObject, fieldPath: string): readonly FieldError[] {
  const config = objectAt(spec, "dnsConfig");
  const isDnsPolicyNone = textAt(spec, "dnsPolicy") === "None";
  if (config === undefined) {
    return isDnsPolicyNone
      ? [required(fieldPath, "must provide `dnsConfig` when `dnsPolicy` is None")]
      : [];
  }
  const servers = listAt(config, "nameservers");
  const field = `${fieldPath}.nameservers`;
  return [
    ...(isDnsPolicyNone && servers.length === 0
      ? [required(field, "must provide at least one DNS nameserver when `dnsPolicy` is None")]
      : []),
    ...(servers.length > NAMESERVERS_MAX
      ? [invalid(field, servers, `must not have more than ${NAMESERVERS_MAX} nameservers`)]
      : []),
    ...stringListErrors(config, field, ipAddressErrors),
    ...stringListErrors(config, `${fieldPath}.searches`, (domain) =>
      searchDomainErrors(domain.replace(/\.$/, "")),
    ),
    ...itemErrors(config, `${fieldPath}.options`, (option, path) =>
      (textAt(option, "name") ?? "") === "" ? [required(path, "must not be empty")] : [],
    ),
  ];
}

function readinessAndSchedulingGateErrors(
  spec: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  return [
    ...itemErrors(spec, `${fieldPath}.readinessGates`, (gate, path) =>
      qualifiedNameErrors(textAt(gate, "conditionType") ?? "", `${path}.conditionType`),
    ),
    ...itemErrors(spec, `${fieldPath}.schedulingGates`, (gate, path) =>
      qualifiedNameErrors(textAt(gate, "name") ?? "", path),
    ),
  ];
}

function qualifiedNameErrors(name: string, fieldPath: string): readonly FieldError[] {
  return labelKeyErrors(name).map((each) => invalid(fieldPath, name, each));
}

function hostAliasErrors(alias: JsonObject, fieldPath: string): readonly FieldError[] {
  const ip = textAt(alias, "ip") ?? "";
  return [
    ...ipAddressErrors(ip).map((each) => invalid(`${fieldPath}.ip`, ip, each)),
    ...stringListErrors(alias, `${fieldPath}.hostnames`, dnsSubdomainErrors),
  ];
}

const SELECTOR_MISMATCH_MESSAGE = "`selector` does not match template `labels`";

/**
 * Validates a pod template.
 * @param fieldPath Such as `spec.template`.
 */
export function templateErrors(template: JsonObject, fieldPath: string): readonly FieldError[] {
  const spec = objectAt(template, "spec") ?? {};
  const { ephemeralContainers: _, ...allowedSpec } = spec;
  return [
    ...templateMetadataErrors(template, fieldPath),
    ...podSpecErrors(allowedSpec, `${fieldPath}.spec`),
    ...(spec["ephemeralContainers"] === undefined
      ? []
      : [
          forbidden(
            `${fieldPath}.spec.ephemeralContainers`,
            "ephemeral containers not allowed in pod template",
          ),
        ]),
  ];
}

/** Validates a pod template's labels and annotations. */
export function templateMetadataErrors(
  template: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  const annotations = Object.keys(objectAt(template, "metadata", "annotations") ?? {});
  return [
    ...labelErrors(objectAt(template, "metadata", "labels") ?? {}, `${fieldPath}.labels`),
    ...annotations.flatMap((key) =>
      labelKeyErrors(key.toLowerCase()).map((each) =>
        invalid(`${fieldPath}.annotations`, key, each),
      ),
    ),
  ];
}

/** The selector must match the template's labels. An `undefined` selector matches nothing. */
export function selectorMismatchErrors(
  selector: JsonObject | undefined,
  template: JsonObject,
  fieldPath: string,
): readonly FieldError[] {
  if (isSelected(template, selector)) return [];
  const labels = objectAt(template, "metadata", "labels");
  return [invalidOrAbsent(`${fieldPath}.metadata.labels`, labels, SELECTOR_MISMATCH_MESSAGE)];
}

/**
 * Workloads other than Jobs must restart their pods, and cannot have a deadline.
 *
 * @param kind The kind's name in the error message.
 */
export function longRunningPodErrors(
  template: JsonObject,
  fieldPath: string,
  kind: string,
): readonly FieldError[] {
  const policy = textAt(template, "spec", "restartPolicy") ?? "";
  const hasDeadline = objectAt(template, "spec")?.["activeDeadlineSeconds"] !== undefined;
  return [
    ...(policy === "Always"
      ? []
      : [notSupported(`${fieldPath}.spec.restartPolicy`, policy, ["Always"])]),
    ...(hasDeadline
      ? [
          forbidden(
            `${fieldPath}.spec.activeDeadlineSeconds`,
            `activeDeadlineSeconds in ${kind} is not Supported`,
          ),
        ]
      : []),
  ];
}
