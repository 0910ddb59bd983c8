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

const UNIT = 1_000_000_000n;

const OF_CONTAINERS = new Set(["cpu", "memory", "ephemeral-storage"]);

/** The standard resource names that have no domain. */
const STANDARD = new Set([
  ...OF_CONTAINERS,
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

const RESIZED = ["cpu", "memory"];

const RESIZE_POLICIES = ["NotRequired", "RestartContainer"];

/**
 * Validates requests and limits.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
 */
export function resourceErrors(resources: JsonObject, at: string): readonly FieldError[] {
  const limits = objectAt(resources, "limits") ?? {};
  const requests = objectAt(resources, "requests") ?? {};
  return [
    ...Object.keys(limits).flatMap((name) => amountErrors(limits, `${at}.limits`, name)),
    ...Object.keys(requests).flatMap((name) => [
      ...amountErrors(requests, `${at}.requests`, name),
      ...overLimitErrors(name, { limits, requests, at }),
    ]),
    ...hugePageErrors([...Object.keys(limits), ...Object.keys(requests)], at),
  ];
}

/** Validates `resizePolicy`. */
export function resizeErrors(container: JsonObject, at: string): readonly FieldError[] {
  const path = `${at}.resizePolicy`;
  return itemErrors(container, path, (policy) => {
    const name = textAt(policy, "resourceName") ?? "";
    const restart = textAt(policy, "restartPolicy") ?? "";
    return [
      ...(RESIZED.includes(name) ? [] : [notSupported(path, name, RESIZED)]),
      ...(RESIZE_POLICIES.includes(restart) ? [] : [notSupported(path, restart, RESIZE_POLICIES)]),
    ];
  });
}

function amountErrors(amounts: JsonObject, list: string, name: string): readonly FieldError[] {
  const at = `${list}[${name}]`;
  const amount = textAt(amounts, name) ?? "0";
  const nanos = quantityNanos(amount);
  const isWhole = nanos % UNIT === 0n;
  return [
    ...resourceNameErrors(name, at),
    ...(nanos < 0n ? [invalid(at, amount, "must be greater than or equal to 0")] : []),
    ...(isExtended(name) && !isWhole ? [invalid(at, amount, "must be an integer")] : []),
    ...pageSizeErrors(amount, at, name),
  ];
}

function resourceNameErrors(name: string, at: string): readonly FieldError[] {
  const errors = labelKeyErrors(name).map((each) => invalid(at, name, each));
  if (name.includes("/")) return errors;
  const isKnown = STANDARD.has(name) || isHugePage(name);
  const ofContainer = OF_CONTAINERS.has(name) || isHugePage(name);
  return [
    ...errors,
    ...(errors.length > 0 || isKnown
      ? []
      : [invalid(at, name, "must be a standard resource type or fully qualified")]),
    ...(ofContainer ? [] : [invalid(at, name, "must be a standard resource for containers")]),
  ];
}

function overLimitErrors(
  name: string,
  { limits, requests, at }: { limits: JsonObject; requests: JsonObject; at: string },
): readonly FieldError[] {
  const request = textAt(requests, name) ?? "0";
  const limit = textAt(limits, name);
  const field = `${at}.requests`;
  if (limit === undefined) {
    const text = "Limit must be set for non overcommitable resources";
    return isExtended(name) || isHugePage(name) ? [required(`${at}.limits`, text)] : [];
  }
  const difference = quantityNanos(request) - quantityNanos(limit);
  const isExact = isExtended(name) || isHugePage(name);
  if (isExact && difference !== 0n) {
    return [invalid(field, request, `must be equal to ${name} limit of ${limit}`)];
  }
  return difference > 0n
    ? [invalid(field, request, `must be less than or equal to ${name} limit of ${limit}`)]
    : [];
}

function pageSizeErrors(amount: string, at: string, name: string): readonly FieldError[] {
  if (!isHugePage(name)) return [];
  const size = quantityNanos(name.slice("hugepages-".length));
  const isMultiple = size > 0n && quantityNanos(amount) % size === 0n;
  return isMultiple
    ? []
    : [invalid(at, amount, `${amount} is not positive integer multiple of ${name}`)];
}

function hugePageErrors(names: readonly string[], at: string): readonly FieldError[] {
  const isAlone = names.some(isHugePage) && !names.includes("cpu") && !names.includes("memory");
  return isAlone ? [forbidden(at, "HugePages require cpu or memory")] : [];
}

function isHugePage(name: string): boolean {
  return name.startsWith("hugepages-");
}

/** An extended resource is outside `kubernetes.io`, and cannot be overcommitted. */
function isExtended(name: string): boolean {
  return name.includes("/") && !name.includes("kubernetes.io/");
}
