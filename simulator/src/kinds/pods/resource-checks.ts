import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import {
  type FieldError,
  forbidden,
  invalid,
  notSupported,
  required,
} from "../../base/field-error.ts";
import { labelKeyErrors } from "../../base/name-syntax.ts";
import { quantityNanos } from "../model/quantity.ts";
import { itemErrors } from "../syntax/field-checks.ts";

/** `quantityNanos` returns billionths, so this many make one whole unit. */
const NANOS_PER_UNIT = 1_000_000_000n;

const CONTAINER_RESOURCES = new Set(["cpu", "memory", "ephemeral-storage"]);

/** The standard resource names that have no domain. */
const STANDARD_RESOURCES = new Set([
  ...CONTAINER_RESOURCES,
  "storage",
  "pods",
  "services",
  "replicationcontrollers",
  "resourcequotas",
  "secrets",
  "configmaps",
  "persistentvolumeclaims",
  "requests.cpu",
  "requests.memory",
  "requests.storage",
  "requests.ephemeral-storage",
  "limits.cpu",
  "limits.memory",
  "limits.ephemeral-storage",
  "services.nodeports",
  "services.loadbalancers",
]);

const RESIZABLE_RESOURCES = ["cpu", "memory"];

const RESIZE_POLICIES = ["NotRequired", "RestartContainer"];

/**
 * Validates requests and limits.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
 */
export function resourceErrors(resources: JsonObject, fieldPath: string): readonly FieldError[] {
  const limits = objectAt(resources, "limits") ?? {};
  const requests = objectAt(resources, "requests") ?? {};
  return [
    ...Object.keys(limits).flatMap((name) => amountErrors(limits, `${fieldPath}.limits`, name)),
    ...Object.keys(requests).flatMap((name) => [
      ...amountErrors(requests, `${fieldPath}.requests`, name),
      ...overLimitErrors(name, { limits, requests, fieldPath }),
    ]),
    ...hugePagesWithoutCpuOrMemoryErrors(
      [...Object.keys(limits), ...Object.keys(requests)],
      fieldPath,
    ),
  ];
}

/** Validates `resizePolicy`. */
export function resizeErrors(container: JsonObject, fieldPath: string): readonly FieldError[] {
  const path = `${fieldPath}.resizePolicy`;
  return itemErrors(container, path, (policy) => {
    const name = textAt(policy, "resourceName") ?? "";
    const restartPolicy = textAt(policy, "restartPolicy") ?? "";
    return [
      ...(RESIZABLE_RESOURCES.includes(name)
        ? []
        : [notSupported(path, name, RESIZABLE_RESOURCES)]),
      ...(RESIZE_POLICIES.includes(restartPolicy)
        ? []
        : [notSupported(path, restartPolicy, RESIZE_POLICIES)]),
    ];
  });
}

function amountErrors(amounts: JsonObject, listPath: string, name: string): readonly FieldError[] {
  const fieldPath = `${listPath}[${name}]`;
  const amount = textAt(amounts, name) ?? "0";
  const nanos = quantityNanos(amount);
  const isInteger = nanos % NANOS_PER_UNIT === 0n;
  return [
    ...resourceNameErrors(name, fieldPath),
    ...(nanos < 0n ? [invalid(fieldPath, amount, "must be greater than or equal to 0")] : []),
    ...(isExtendedResource(name) && !isInteger
      ? [invalid(fieldPath, amount, "must be an integer")]
      : []),
    ...pageSizeErrors(amount, fieldPath, name),
  ];
}

function resourceNameErrors(name: string, fieldPath: string): readonly FieldError[] {
  const errors = labelKeyErrors(name).map((each) => invalid(fieldPath, name, each));
  if (name.includes("/")) return errors;
  const isKnown = STANDARD_RESOURCES.has(name) || isHugePage(name);
  const isContainerResource = CONTAINER_RESOURCES.has(name) || isHugePage(name);
  return [
    ...errors,
    ...(errors.length > 0 || isKnown
      ? []
      : [invalid(fieldPath, name, "must be a standard resource type or fully qualified")]),
    ...(isContainerResource
      ? []
      : [invalid(fieldPath, name, "must be a standard resource for containers")]),
  ];
}

function overLimitErrors(
  name: string,
  { limits, requests, fieldPath }: { limits: JsonObject; requests: JsonObject; fieldPath: string },
): readonly FieldError[] {
  const request = textAt(requests, name) ?? "0";
  const limit = textAt(limits, name);
  const field = `${fieldPath}.requests`;
  if (limit === undefined) {
    const detail = "Limit must be set for non overcommitable resources";
    return isExtendedResource(name) || isHugePage(name)
      ? [required(`${fieldPath}.limits`, detail)]
      : [];
  }
  const difference = quantityNanos(request) - quantityNanos(limit);
  const mustEqualLimit = isExtendedResource(name) || isHugePage(name);
  if (mustEqualLimit && difference !== 0n) {
    return [invalid(field, request, `must be equal to ${name} limit of ${limit}`)];
  }
  return difference > 0n
    ? [invalid(field, request, `must be less than or equal to ${name} limit of ${limit}`)]
    : [];
}

function pageSizeErrors(amount: string, fieldPath: string, name: string): readonly FieldError[] {
  if (!isHugePage(name)) return [];
  const pageSize = quantityNanos(name.slice("hugepages-".length));
  const isMultiple = pageSize > 0n && quantityNanos(amount) % pageSize === 0n;
  return isMultiple
    ? []
    : [invalid(fieldPath, amount, `${amount} is not positive integer multiple of ${name}`)];
}

function hugePagesWithoutCpuOrMemoryErrors(
  names: readonly string[],
  fieldPath: string,
): readonly FieldError[] {
  const lacksCpuAndMemory =
    names.some(isHugePage) && !names.includes("cpu") && !names.includes("memory");
  return lacksCpuAndMemory ? [forbidden(fieldPath, "HugePages require cpu or memory")] : [];
}

function isHugePage(name: string): boolean {
  return name.startsWith("hugepages-");
}

/** An extended resource is outside `kubernetes.io`, and cannot be overcommitted. */
function isExtendedResource(name: string): boolean {
  return name.includes("/") && !name.includes("kubernetes.io/");
}
