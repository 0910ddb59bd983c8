import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/object/json.ts";
import { type Fault, invalid } from "../../base/fault.ts";
import { definedOnly, withoutStatus } from "../../base/fields.ts";
import { internalError, StatusError } from "../../base/status-error.ts";
import { SERVICES } from "../model/collections.ts";
import type { World } from "../model/resource.ts";
import { itemFaults } from "../syntax/field-checks.ts";
import { clusterAddressFaults, familyFaults, serviceFaults } from "./service-checks.ts";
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
export function allocateService(service: JsonObject, world: World): JsonObject {
  return withPorts(withAddress(withoutStatus(service), world), { world, isShared: true });
}

/**
 * Keeps allocated values that an update omits, and releases those that the new type does not use.
 */
export function reallocateService(next: JsonObject, live: JsonObject, world: World): JsonObject {
  checkTwice(next);
  const kept = keepAllocated(withOneAddress(next, live), live);
  return withPorts(withAddress(released(kept, live), world), { world, isShared: false });
}

/**
 * @throws {StatusError} 500 for a duplicate node port, which the real server reports as an internal
 * error.
 */
function checkTwice(service: JsonObject): void {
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

function withAddress(service: JsonObject, world: World): JsonObject {
  if (!hasClusterAddress(service)) return service;
  const spec = { ...objectAt(service, "spec"), ...familiesOf(service) };
  const asked = textAt(spec, "clusterIP");
  const all = listAt(spec, "clusterIPs");
  // Allocate nothing if `clusterIPs` is set, so that validation sees it unchanged. IPv6 addresses
  // are never allocated.
  if (all.length > 0 || listAt(spec, "ipFamilies")[0] === "IPv6") return { ...service, spec };
  const clusterIP = asked ?? freeAddress(world);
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
 * @param isShared Whether equal port numbers with different protocols share a node port. True only
 * on create.
 */
function withPorts(
  service: JsonObject,
  { world, isShared }: { readonly world: World; readonly isShared: boolean },
): JsonObject {
  const spec = objectAt(service, "spec") ?? {};
  const taken = new Map<number, number>();
  const ports = servicePorts(service).map((port, index) => {
    if (!hasNodePorts(service) || numberAt(port, "nodePort") !== undefined) return port;
    const key = isShared ? (numberAt(port, "port") ?? 0) : index;
    const nodePort = taken.get(key) ?? freeNodePort(world, [...taken.values()]);
    taken.set(key, nodePort);
    return { ...port, nodePort };
  });
  const health =
    hasHealthPort(service) && numberAt(spec, "healthCheckNodePort") === undefined
      ? { healthCheckNodePort: freeNodePort(world, [...taken.values()]) }
      : {};
  return {
    ...service,
    spec: { ...spec, ...(spec["ports"] === undefined ? {} : { ports }), ...health },
  };
}

/** Keeps `clusterIP` and `clusterIPs` consistent when an update changes only one of them. */
function withOneAddress(next: JsonObject, live: JsonObject): JsonObject {
  const { clusterIP, clusterIPs, ...spec } = objectAt(next, "spec") ?? {};
  const was = objectAt(live, "spec") ?? {};
  const isListSame = isJsonEqual(clusterIPs, was["clusterIPs"]);
  const isOneSame = isJsonEqual(clusterIP, was["clusterIP"]);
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
  const was = objectAt(live, "spec") ?? {};
  const isAsked = spec["clusterIP"] !== undefined || spec["clusterIPs"] !== undefined;
  const address = isAsked ? {} : { clusterIP: was["clusterIP"], clusterIPs: was["clusterIPs"] };
  return { ...next, spec: { ...spec, ...definedOnly(address), ...keptPorts(next, live) } };
}

function keptPorts(next: JsonObject, live: JsonObject): JsonObject {
  if (!hasNodePorts(next) || !hasNodePorts(live)) return {};
  const was = servicePorts(live);
  const wanted = servicePorts(next);
  const asked = new Set(wanted.map((port) => port["nodePort"]));
  const ports = wanted.map((port) => {
    // Ports are matched by name, whatever else changes.
    const old = was.findLast((each) => (each["name"] ?? "") === (port["name"] ?? ""));
    const nodePort = old?.["nodePort"];
    const isFree = nodePort !== undefined && !asked.has(nodePort);
    return isFree && port["nodePort"] === undefined ? { ...port, nodePort } : port;
  });
  const health = objectAt(live, "spec")?.["healthCheckNodePort"];
  const isHealthKept =
    hasHealthPort(next) && objectAt(next, "spec")?.["healthCheckNodePort"] === undefined;
  return { ports, ...(isHealthKept ? definedOnly({ healthCheckNodePort: health }) : {}) };
}

/** When the type changes, drops the unchanged fields that only the old type uses. */
function released(next: JsonObject, live: JsonObject): JsonObject {
  if (serviceType(next) === serviceType(live)) return next;
  const spec = objectAt(next, "spec") ?? {};
  const was = objectAt(live, "spec") ?? {};
  const useless = TYPE_BOUND.filter(([has]) => has(live) && !has(next)).flatMap(
    ([, fields]) => fields,
  );
  const rest = Object.entries(spec).filter(
    ([field, value]) => !(useless.includes(field) && isJsonEqual(value, was[field])),
  );
  return { ...next, spec: { ...Object.fromEntries(rest), ...releasedPorts(next, live) } };
}

/** Fields that exist only for certain Service types. */
const TYPE_BOUND: readonly (readonly [(service: JsonObject) => boolean, readonly string[]])[] = [
  [
    hasClusterAddress,
    ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"],
  ],
  [hasHealthPort, ["healthCheckNodePort"]],
  [mayHaveNodePorts, ["externalTrafficPolicy"]],
  [isBalanced, ["allocateLoadBalancerNodePorts", "loadBalancerClass"]],
];

function isBalanced(service: JsonObject): boolean {
  return serviceType(service) === "LoadBalancer";
}

function releasedPorts(next: JsonObject, live: JsonObject): JsonObject {
  if (!mayHaveNodePorts(live) || mayHaveNodePorts(next)) return {};
  const was = new Set(servicePorts(live).map((each) => each["nodePort"]));
  const ports = servicePorts(next).map(({ nodePort, ...port }) =>
    nodePort === undefined || was.has(nodePort) ? port : { ...port, nodePort },
  );
  return ports.length === 0 ? {} : { ports };
}

/**
 * Validates a Service. As on the real server, requested addresses and node ports are checked first.
 */
export function allocationFaults(service: JsonObject, world: World): readonly Fault[] {
  const spec = objectAt(service, "spec") ?? {};
  const addresses = clusterAddressFaults(spec);
  if (addresses.length > 0) return addresses;
  const families = familyFaults(service);
  if (families.length > 0) return families;
  const taken = takenFaults(service, spec, world);
  return taken.length > 0 ? taken : serviceFaults(service);
}

function takenFaults(service: JsonObject, spec: JsonObject, world: World): readonly Fault[] {
  const addresses = listAt(spec, "clusterIPs");
  const others = othersOf(service, world);
  const address = addresses.flatMap((each) => {
    const ip = typeof each === "string" ? each : "None";
    const fault = ip === "None" ? undefined : addressFault(ip, others);
    return fault === undefined ? [] : [invalid("spec.clusterIPs", addresses, fault)];
  });
  if (address.length > 0 || !hasNodePorts(service)) return address;
  const own = new Map<number, JsonObject[string] | undefined>();
  return itemFaults(spec, "spec.ports", (port, path) => {
    const number = numberAt(port, "nodePort") ?? 0;
    const protocol = port["protocol"];
    const isShared = own.has(number) && own.get(number) !== protocol;
    const isOwn = own.has(number) && !isShared;
    own.set(number, protocol);
    const fault = isOwn ? "provided port is already allocated" : nodePortFault(number, others);
    return number === 0 || fault === undefined ? [] : [invalid(`${path}.nodePort`, number, fault)];
  });
}

function othersOf(service: JsonObject, world: World): readonly JsonObject[] {
  const key = keyOf(service);
  return world.store.list(SERVICES).items.filter((each) => keyOf(each) !== key);
}

function keyOf(service: JsonObject): string {
  return `${textAt(service, "metadata", "namespace") ?? ""}/${textAt(service, "metadata", "name") ?? ""}`;
}

const NETWORK = "10.0.0.";

/** Lower addresses are reserved for explicit requests. The real server allocates them last. */
const FIRST_ADDRESS = 17;

const LAST_ADDRESS = 254;

/**
 * An unused address in 10.0.0.0/24.
 *
 * @throws {StatusError} 500 if the range is full.
 */
function freeAddress(world: World): string {
  const used = usedAddresses(world.store.list(SERVICES).items);
  const size = LAST_ADDRESS - FIRST_ADDRESS + 1;
  const start = randomNumber(world, size);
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
function addressFault(address: string, others: readonly JsonObject[]): string | undefined {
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

/** The lowest ports are reserved for explicit requests. The real server allocates them last. */
const NAMED_PORTS = 86;

/**
 * An unused node port.
 *
 * @param taken The ports already allocated to the same Service.
 * @throws {StatusError} 500 if the range is full.
 */
function freeNodePort(world: World, taken: readonly number[]): number {
  const used = new Set([...usedNodePorts(world.store.list(SERVICES).items), ...taken]);
  const size = LAST_PORT - FIRST_PORT - NAMED_PORTS + 1;
  const start = randomNumber(world, size);
  for (let step = 0; step < size; step += 1) {
    const port = FIRST_PORT + NAMED_PORTS + ((start + step) % size);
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
function nodePortFault(port: number, others: readonly JsonObject[]): string | undefined {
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
function randomNumber(world: World, size: number): number {
  return Number.parseInt(world.randomText(LENGTH), 36) % size;
}
