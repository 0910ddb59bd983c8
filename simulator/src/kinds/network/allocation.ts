import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { type FieldError, invalid } from "../../base/field-error.ts";
import { definedOnly, withoutStatus } from "../../base/fields.ts";
import { internalError, StatusError } from "../../base/status-error.ts";
import { SERVICES } from "../model/collections.ts";
import type { ClusterContext } from "../model/resource.ts";
import { itemErrors } from "../syntax/field-checks.ts";
import { clusterAddressErrors, familyErrors, serviceErrors } from "./service-checks.ts";
import {
  hasClusterAddress,
  hasHealthPort,
  hasNodePorts,
  isHeadless,
  mayHaveNodePorts,
  servicePorts,
  serviceType,
} from "./service-fields.ts";

/**
 * Allocates a new Service's cluster IP and node ports. Explicitly requested values are validated
 * separately.
 */
export function allocateService(service: JsonObject, context: ClusterContext): JsonObject {
  return withPorts(withAddress(withoutStatus(service), context), { context, isShared: true });
}

/**
 * Keeps allocated values that an update omits, and releases those that the new type does not use.
 */
export function reallocateService(
  next: JsonObject,
  live: JsonObject,
  context: ClusterContext,
): JsonObject {
  checkDuplicateNodePorts(next);
  const kept = keepAllocated(syncClusterIps(next, live), live);
  return withPorts(withAddress(dropUnusedFields(kept, live), context), {
    context,
    isShared: false,
  });
}

/**
 * @throws {StatusError} 500 for a duplicate node port, which the real server reports as an internal
 * error.
 */
function checkDuplicateNodePorts(service: JsonObject): void {
  if (!hasNodePorts(service)) return;
  const seen = new Set<string>();
  for (const port of servicePorts(service)) {
    const key = `${textAt(port, "protocol") ?? ""} ${numberAt(port, "nodePort") ?? 0}`;
    if (seen.has(key) && !key.endsWith(" 0")) {
      throw internalError(`duplicate nodePort: {${key}}`);
    }
    seen.add(key);
  }
}

function withAddress(service: JsonObject, context: ClusterContext): JsonObject {
  if (!hasClusterAddress(service)) return service;
  const spec = { ...objectAt(service, "spec"), ...familiesOf(service) };
  const requested = textAt(spec, "clusterIP");
  const all = listAt(spec, "clusterIPs");
  // Allocate nothing if `clusterIPs` is set, so that validation sees it unchanged. IPv6 addresses
  // are never allocated.
  if (all.length > 0 || listAt(spec, "ipFamilies")[0] === "IPv6") return { ...service, spec };
  const clusterIP = requested ?? freeAddress(context);
  return { ...service, spec: { ...spec, clusterIP, clusterIPs: [clusterIP] } };
}

/** Defaults to single-stack IPv4. A headless Service without a selector defaults to dual-stack. */
function familiesOf(service: JsonObject): JsonObject {
  const spec = objectAt(service, "spec") ?? {};
  const isOpen = isHeadless(service) && Object.keys(objectAt(spec, "selector") ?? {}).length === 0;
  const families = listAt(spec, "ipFamilies");
  const policy = textAt(spec, "ipFamilyPolicy");
  const isDual = isOpen && policy !== "SingleStack" && families.length === 0;
  return {
    ipFamilies: families.length > 0 ? families : ["IPv4", ...(isDual ? ["IPv6"] : [])],
    ipFamilyPolicy: policy ?? (isDual ? "RequireDualStack" : "SingleStack"),
  };
}

/**
 * Allocates the missing node ports.
 * @param sharesNodePorts Whether equal port numbers with different protocols share a node port.
 * True only on create.
 */
function withPorts(
  service: JsonObject,
  { context, isShared }: { readonly context: ClusterContext; readonly isShared: boolean },
): JsonObject {
  const spec = objectAt(service, "spec") ?? {};
  const taken = new Map<number, number>();
  const ports = servicePorts(service).map((port, index) => {
    if (!hasNodePorts(service) || numberAt(port, "nodePort") !== undefined) return port;
    const key = isShared ? (numberAt(port, "port") ?? 0) : index;
    const nodePort = taken.get(key) ?? freeNodePort(context, [...taken.values()]);
    taken.set(key, nodePort);
    return { ...port, nodePort };
  });
  const health =
    hasHealthPort(service) && numberAt(spec, "healthCheckNodePort") === undefined
      ? { healthCheckNodePort: freeNodePort(context, [...taken.values()]) }
      : {};
  return {
    ...service,
    spec: { ...spec, ...(spec["ports"] === undefined ? {} : { ports }), ...health },
  };
}

/** Keeps `clusterIP` and `clusterIPs` consistent when an update changes only one of them. */
function syncClusterIps(next: JsonObject, live: JsonObject): JsonObject {
  const { clusterIP, clusterIPs, ...spec } = objectAt(next, "spec") ?? {};
  const previous = objectAt(live, "spec") ?? {};
  const isListSame = isJsonEqual(clusterIPs, previous["clusterIPs"]);
  const isOneSame = isJsonEqual(clusterIP, previous["clusterIP"]);
  if (isListSame && !isOneSame) {
    return {
      ...next,
      spec: { ...spec, ...definedOnly({ clusterIP, clusterIPs: clusterIP && [clusterIP] }) },
    };
  }
  return isOneSame && clusterIPs === undefined ? { ...next, spec } : next;
}

function keepAllocated(next: JsonObject, live: JsonObject): JsonObject {
  if (!hasClusterAddress(next) || !hasClusterAddress(live)) return next;
  const spec = objectAt(next, "spec") ?? {};
  const previous = objectAt(live, "spec") ?? {};
  const isRequested = spec["clusterIP"] !== undefined || spec["clusterIPs"] !== undefined;
  const address = isRequested
    ? {}
    : { clusterIP: previous["clusterIP"], clusterIPs: previous["clusterIPs"] };
  return { ...next, spec: { ...spec, ...definedOnly(address), ...keptPorts(next, live) } };
}

function keptPorts(next: JsonObject, live: JsonObject): JsonObject {
  if (!hasNodePorts(next) || !hasNodePorts(live)) return {};
  const previous = servicePorts(live);
  const wanted = servicePorts(next);
  const requested = new Set(wanted.map((port) => port["nodePort"]));
  const ports = wanted.map((port) => {
    // Ports are matched by name, whatever else changes.
    const old = previous.findLast((each) => (each["name"] ?? "") === (port["name"] ?? ""));
    const nodePort = old?.["nodePort"];
    const isFree = nodePort !== undefined && !requested.has(nodePort);
    return isFree && port["nodePort"] === undefined ? { ...port, nodePort } : port;
  });
  const health = objectAt(live, "spec")?.["healthCheckNodePort"];
  const isHealthKept =
    hasHealthPort(next) && objectAt(next, "spec")?.["healthCheckNodePort"] === undefined;
  return { ports, ...(isHealthKept ? definedOnly({ healthCheckNodePort: health }) : {}) };
}

/** When the type changes, drops the unchanged fields that only the old type uses. */
function dropUnusedFields(next: JsonObject, live: JsonObject): JsonObject {
  if (serviceType(next) === serviceType(live)) return next;
  const spec = objectAt(next, "spec") ?? {};
  const previous = objectAt(live, "spec") ?? {};
  const useless = FIELDS_BY_TYPE.filter(([has]) => has(live) && !has(next)).flatMap(
    ([, fields]) => fields,
  );
  const rest = Object.entries(spec).filter(
    ([field, value]) => !(useless.includes(field) && isJsonEqual(value, previous[field])),
  );
  return { ...next, spec: { ...Object.fromEntries(rest), ...dropUnusedPorts(next, live) } };
}

/** Fields that exist only for certain Service types. */
const FIELDS_BY_TYPE: readonly (readonly [(service: JsonObject) => boolean, readonly string[]])[] =
  [
    [
      hasClusterAddress,
      ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"],
    ],
    [hasHealthPort, ["healthCheckNodePort"]],
    [mayHaveNodePorts, ["externalTrafficPolicy"]],
    [isLoadBalancer, ["allocateLoadBalancerNodePorts", "loadBalancerClass"]],
  ];

function isLoadBalancer(service: JsonObject): boolean {
  return serviceType(service) === "LoadBalancer";
}

function dropUnusedPorts(next: JsonObject, live: JsonObject): JsonObject {
  if (!mayHaveNodePorts(live) || mayHaveNodePorts(next)) return {};
  const previous = new Set(servicePorts(live).map((each) => each["nodePort"]));
  const ports = servicePorts(next).map(({ nodePort, ...port }) =>
    nodePort === undefined || previous.has(nodePort) ? port : { ...port, nodePort },
  );
  return ports.length === 0 ? {} : { ports };
}

/**
 * Validates a Service. As on the real server, requested addresses and node ports are checked first.
 */
export function allocationErrors(
  service: JsonObject,
  context: ClusterContext,
): readonly FieldError[] {
  const spec = objectAt(service, "spec") ?? {};
  const addresses = clusterAddressErrors(spec);
  if (addresses.length > 0) return addresses;
  const families = familyErrors(service);
  if (families.length > 0) return families;
  const taken = duplicateErrors(service, spec, context);
  return taken.length > 0 ? taken : serviceErrors(service);
}

function duplicateErrors(
  service: JsonObject,
  spec: JsonObject,
  context: ClusterContext,
): readonly FieldError[] {
  const addresses = listAt(spec, "clusterIPs");
  const others = othersOf(service, context);
  const address = addresses.flatMap((each) => {
    const ip = typeof each === "string" ? each : "None";
    const error = ip === "None" ? undefined : addressError(ip, others);
    return error === undefined ? [] : [invalid("spec.clusterIPs", addresses, error)];
  });
  if (address.length > 0 || !hasNodePorts(service)) return address;
  const own = new Map<number, JsonObject[string] | undefined>();
  return itemErrors(spec, "spec.ports", (port, path) => {
    const number = numberAt(port, "nodePort") ?? 0;
    const protocol = port["protocol"];
    const isShared = own.has(number) && own.get(number) !== protocol;
    const isOwn = own.has(number) && !isShared;
    own.set(number, protocol);
    const error = isOwn ? "provided port is already allocated" : nodePortError(number, others);
    return number === 0 || error === undefined ? [] : [invalid(`${path}.nodePort`, number, error)];
  });
}

function othersOf(service: JsonObject, context: ClusterContext): readonly JsonObject[] {
  const key = keyOf(service);
  return context.store.list(SERVICES).items.filter((each) => keyOf(each) !== key);
}

function keyOf(service: JsonObject): string {
  return `${textAt(service, "metadata", "namespace") ?? ""}/${textAt(service, "metadata", "name") ?? ""}`;
}

const NETWORK = "10.0.0.";

/**
 * The lowest host number that is allocated automatically. Lower ones are reserved for explicit
 * requests; the real server allocates them last.
 */
const FIRST_ADDRESS = 17;

const LAST_ADDRESS = 254;

/**
 * An unused address in 10.0.0.0/24.
 *
 * @throws {StatusError} 500 if the range is full.
 */
function freeAddress(context: ClusterContext): string {
  const used = usedAddresses(context.store.list(SERVICES).items);
  const size = LAST_ADDRESS - FIRST_ADDRESS + 1;
  const start = randomNumber(context, size);
  for (let step = 0; step < size; step += 1) {
    const address = `${NETWORK}${FIRST_ADDRESS + ((start + step) % size)}`;
    if (!used.has(address)) return address;
  }
  throw new StatusError(500, {
    reason: "InternalError",
    message: "Internal error occurred: failed to allocate a serviceIP: range is full",
  });
}

/**
 * The real server's message if the address cannot be allocated.
 *
 * @param others All other Services.
 */
function addressError(address: string, others: readonly JsonObject[]): string | undefined {
  if (!/^10\.0\.0\.\d{1,3}$/.test(address)) {
    return `failed to allocate IP ${address}: the provided network does not match the current range`;
  }
  return usedAddresses(others).has(address)
    ? `failed to allocate IP ${address}: provided IP is already allocated`
    : undefined;
}

function usedAddresses(services: readonly JsonObject[]): ReadonlySet<string> {
  return new Set(
    services.flatMap((each) => [
      textAt(each, "spec", "clusterIP") ?? "",
      ...listAt(each, "spec", "clusterIPs").map(String),
    ]),
  );
}

const FIRST_PORT = 30_000;

const LAST_PORT = 32_767;

/**
 * How many of the lowest ports are reserved for explicit requests. The real server allocates them
 * last.
 */
const STATIC_PORTS = 86;

/**
 * An unused node port.
 *
 * @param taken The ports already allocated to the same Service.
 * @throws {StatusError} 500 if the range is full.
 */
function freeNodePort(context: ClusterContext, taken: readonly number[]): number {
  const used = new Set([...usedNodePorts(context.store.list(SERVICES).items), ...taken]);
  const size = LAST_PORT - FIRST_PORT - STATIC_PORTS + 1;
  const start = randomNumber(context, size);
  for (let step = 0; step < size; step += 1) {
    const port = FIRST_PORT + STATIC_PORTS + ((start + step) % size);
    if (!used.has(port)) return port;
  }
  throw new StatusError(500, {
    reason: "InternalError",
    message: "Internal error occurred: failed to allocate a nodePort: range is full",
  });
}

/**
 * The real server's message if the node port cannot be allocated.
 *
 * @param others All other Services.
 */
function nodePortError(port: number, others: readonly JsonObject[]): string | undefined {
  if (port < FIRST_PORT || port > LAST_PORT) {
    return `provided port is not in the valid range. The range of valid ports is ${FIRST_PORT}-${LAST_PORT}`;
  }
  return usedNodePorts(others).has(port) ? "provided port is already allocated" : undefined;
}

function usedNodePorts(services: readonly JsonObject[]): ReadonlySet<number> {
  return new Set(
    services.flatMap((each) => [
      numberAt(each, "spec", "healthCheckNodePort") ?? 0,
      ...listAt(each, "spec", "ports")
        .filter(isJsonObject)
        .map((port) => numberAt(port, "nodePort") ?? 0),
    ]),
  );
}

/** This many base-36 digits cover every range here. */
const LENGTH = 6;

/** A number from 0 up to, not including, `size`. */
function randomNumber(context: ClusterContext, size: number): number {
  return Number.parseInt(context.randomText(LENGTH), 36) % size;
}
