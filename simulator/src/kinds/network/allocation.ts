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
import { omitUndefined, withoutStatus } from "../../base/fields.ts";
import { StatusError, unclassifiedError } from "../../base/status-error.ts";
import { SERVICES } from "../model/collections.ts";
import type { ClusterContext } from "../model/resource.ts";
import { itemErrors } from "../syntax/field-checks.ts";
import { clusterAddressErrors, ipFamilyErrors, serviceErrors } from "./service-checks.ts";
import {
  allocatesNodePorts,
  isHeadless,
  mayHaveNodePorts,
  needsClusterIp,
  needsHealthCheckNodePort,
  servicePorts,
  serviceType,
} from "./service-fields.ts";

/**
 * Allocates a new Service's cluster IP and node ports. Explicitly requested values are validated
 * separately.
 */
export function allocateService(service: JsonObject, context: ClusterContext): JsonObject {
  return withNodePorts(withClusterIp(withoutStatus(service), context), {
    context,
    sharesNodePorts: true,
  });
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
  const withOldAllocations = keepAllocatedValues(syncClusterIps(next, live), live);
  return withNodePorts(withClusterIp(dropUnusedFields(withOldAllocations, live), context), {
    context,
    sharesNodePorts: false,
  });
}

/**
 * Rejects an update in which two ports have the same protocol and node port.
 * @throws {StatusError} 500, because the real server reports this as an internal error.
 */
function checkDuplicateNodePorts(service: JsonObject): void {
  if (!allocatesNodePorts(service)) return;
  const seenNodePortKeys = new Set<string>();
  for (const port of servicePorts(service)) {
    const key = `${textAt(port, "protocol") ?? ""} ${numberAt(port, "nodePort") ?? 0}`;
    // A key that ends in " 0" belongs to a port without a node port, and may repeat.
    if (seenNodePortKeys.has(key) && !key.endsWith(" 0")) {
      throw unclassifiedError(`duplicate nodePort: {${key}}`);
    }
    seenNodePortKeys.add(key);
  }
}

function withClusterIp(service: JsonObject, context: ClusterContext): JsonObject {
  if (!needsClusterIp(service)) return service;
  const spec = { ...objectAt(service, "spec"), ...ipFamilyDefaults(service) };
  const requestedClusterIp = textAt(spec, "clusterIP");
  const clusterIps = listAt(spec, "clusterIPs");
  // Allocate nothing if `clusterIPs` is set, so that validation sees it unchanged. IPv6 addresses
  // are never allocated.
  if (clusterIps.length > 0 || listAt(spec, "ipFamilies")[0] === "IPv6") {
    return { ...service, spec };
  }
  const clusterIP = requestedClusterIp ?? freeAddress(context);
  return { ...service, spec: { ...spec, clusterIP, clusterIPs: [clusterIP] } };
}

/** Defaults to single-stack IPv4. A headless Service without a selector defaults to dual-stack. */
function ipFamilyDefaults(service: JsonObject): JsonObject {
  const spec = objectAt(service, "spec") ?? {};
  const isHeadlessWithoutSelector =
    isHeadless(service) && Object.keys(objectAt(spec, "selector") ?? {}).length === 0;
  const families = listAt(spec, "ipFamilies");
  const policy = textAt(spec, "ipFamilyPolicy");
  const isDualStack =
    isHeadlessWithoutSelector && policy !== "SingleStack" && families.length === 0;
  return {
    ipFamilies: families.length > 0 ? families : ["IPv4", ...(isDualStack ? ["IPv6"] : [])],
    ipFamilyPolicy: policy ?? (isDualStack ? "RequireDualStack" : "SingleStack"),
  };
}

/**
 * Allocates the missing node ports.
 * @param sharesNodePorts Whether equal port numbers with different protocols share a node port.
 * True only on create.
 */
function withNodePorts(
  service: JsonObject,
  {
    context,
    sharesNodePorts,
  }: { readonly context: ClusterContext; readonly sharesNodePorts: boolean },
): JsonObject {
  const spec = objectAt(service, "spec") ?? {};
  const allocatedPorts = new Map<number, number>();
  const ports = servicePorts(service).map((port, index) => {
    if (!allocatesNodePorts(service) || numberAt(port, "nodePort") !== undefined) return port;
    const key = sharesNodePorts ? (numberAt(port, "port") ?? 0) : index;
    const nodePort = allocatedPorts.get(key) ?? freeNodePort(context, [...allocatedPorts.values()]);
    allocatedPorts.set(key, nodePort);
    return { ...port, nodePort };
  });
  const healthCheckPort =
    needsHealthCheckNodePort(service) && numberAt(spec, "healthCheckNodePort") === undefined
      ? { healthCheckNodePort: freeNodePort(context, [...allocatedPorts.values()]) }
      : {};
  return {
    ...service,
    spec: { ...spec, ...(spec["ports"] === undefined ? {} : { ports }), ...healthCheckPort },
  };
}

/** Keeps `clusterIP` and `clusterIPs` consistent when an update changes only one of them. */
function syncClusterIps(next: JsonObject, live: JsonObject): JsonObject {
  const { clusterIP, clusterIPs, ...spec } = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const areClusterIpsUnchanged = isJsonEqual(clusterIPs, liveSpec["clusterIPs"]);
  const isClusterIpUnchanged = isJsonEqual(clusterIP, liveSpec["clusterIP"]);
  if (areClusterIpsUnchanged && !isClusterIpUnchanged) {
    return {
      ...next,
      spec: { ...spec, ...omitUndefined({ clusterIP, clusterIPs: clusterIP && [clusterIP] }) },
    };
  }
  return isClusterIpUnchanged && clusterIPs === undefined ? { ...next, spec } : next;
}

function keepAllocatedValues(next: JsonObject, live: JsonObject): JsonObject {
  if (!needsClusterIp(next) || !needsClusterIp(live)) return next;
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const isClusterIpRequested = spec["clusterIP"] !== undefined || spec["clusterIPs"] !== undefined;
  const address = isClusterIpRequested
    ? {}
    : { clusterIP: liveSpec["clusterIP"], clusterIPs: liveSpec["clusterIPs"] };
  return {
    ...next,
    spec: { ...spec, ...omitUndefined(address), ...preservedNodePorts(next, live) },
  };
}

function preservedNodePorts(next: JsonObject, live: JsonObject): JsonObject {
  if (!allocatesNodePorts(next) || !allocatesNodePorts(live)) return {};
  const livePorts = servicePorts(live);
  const nextPorts = servicePorts(next);
  const requestedNodePorts = new Set(nextPorts.map((port) => port["nodePort"]));
  const ports = nextPorts.map((port) => {
    // A port keeps the node port of the live port with the same name, even if its number or protocol
    // changed.
    const livePort = livePorts.findLast((each) => (each["name"] ?? "") === (port["name"] ?? ""));
    const nodePort = livePort?.["nodePort"];
    const isFree = nodePort !== undefined && !requestedNodePorts.has(nodePort);
    return isFree && port["nodePort"] === undefined ? { ...port, nodePort } : port;
  });
  const healthCheckPort = objectAt(live, "spec")?.["healthCheckNodePort"];
  const keepsHealthCheckPort =
    needsHealthCheckNodePort(next) && objectAt(next, "spec")?.["healthCheckNodePort"] === undefined;
  return {
    ports,
    ...(keepsHealthCheckPort ? omitUndefined({ healthCheckNodePort: healthCheckPort }) : {}),
  };
}

/**
 * When a Service's type changes, drops the fields that only the old type uses, unless the update also
 * changed their value.
 */
function dropUnusedFields(next: JsonObject, live: JsonObject): JsonObject {
  if (serviceType(next) === serviceType(live)) return next;
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const unusedFields = TYPE_SPECIFIC_FIELDS.filter(
    ([usesFields]) => usesFields(live) && !usesFields(next),
  ).flatMap(([, fields]) => fields);
  const remainingEntries = Object.entries(spec).filter(
    ([field, value]) => !(unusedFields.includes(field) && isJsonEqual(value, liveSpec[field])),
  );
  return {
    ...next,
    spec: { ...Object.fromEntries(remainingEntries), ...portsWithoutOldNodePorts(next, live) },
  };
}

/**
 * The spec fields that only some Services use. Each row is a predicate on the Service, and the
 * fields that a matching Service uses.
 */
const TYPE_SPECIFIC_FIELDS: readonly (readonly [
  (service: JsonObject) => boolean,
  readonly string[],
])[] = [
  [
    needsClusterIp,
    ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"],
  ],
  [needsHealthCheckNodePort, ["healthCheckNodePort"]],
  [mayHaveNodePorts, ["externalTrafficPolicy"]],
  [isLoadBalancer, ["allocateLoadBalancerNodePorts", "loadBalancerClass"]],
];

function isLoadBalancer(service: JsonObject): boolean {
  return serviceType(service) === "LoadBalancer";
}

/** If the new type allows no node ports, removes those that the live Service had. */
function portsWithoutOldNodePorts(next: JsonObject, live: JsonObject): JsonObject {
  if (!mayHaveNodePorts(live) || mayHaveNodePorts(next)) return {};
  const liveNodePorts = new Set(servicePorts(live).map((each) => each["nodePort"]));
  const ports = servicePorts(next).map(({ nodePort, ...port }) =>
    nodePort === undefined || liveNodePorts.has(nodePort) ? port : { ...port, nodePort },
  );
  return ports.length === 0 ? {} : { ports };
}

/**
 * Validates a Service. As on the real server, the requested cluster IPs, IP families and node ports are
 * checked first, and an error in them hides all other errors.
 */
export function allocationErrors(
  service: JsonObject,
  context: ClusterContext,
): readonly FieldError[] {
  const spec = objectAt(service, "spec") ?? {};
  const checks = [
    () => clusterAddressErrors(spec),
    () => ipFamilyErrors(service),
    () => unavailableAddressOrPortErrors(service, spec, context),
  ];
  for (const check of checks) {
    const errors = check();
    if (errors.length > 0) return errors;
  }
  return serviceErrors(service);
}

function unavailableAddressErrors(
  spec: JsonObject,
  services: readonly JsonObject[],
): readonly FieldError[] {
  const addresses = listAt(spec, "clusterIPs");
  return addresses.flatMap((each) => {
    const ip = typeof each === "string" ? each : "None";
    const error = ip === "None" ? undefined : addressError(ip, services);
    return error === undefined ? [] : [invalid("spec.clusterIPs", addresses, error)];
  });
}

function unavailableAddressOrPortErrors(
  service: JsonObject,
  spec: JsonObject,
  context: ClusterContext,
): readonly FieldError[] {
  const services = otherServices(service, context);
  const errors = unavailableAddressErrors(spec, services);
  if (errors.length > 0 || !allocatesNodePorts(service)) return errors;
  const protocolByNodePort = new Map<number, JsonObject[string] | undefined>();
  return itemErrors(spec, "spec.ports", (port, path) => {
    const nodePort = numberAt(port, "nodePort") ?? 0;
    const protocol = port["protocol"];
    const isUsedByOtherProtocol =
      protocolByNodePort.has(nodePort) && protocolByNodePort.get(nodePort) !== protocol;
    const isDuplicate = protocolByNodePort.has(nodePort) && !isUsedByOtherProtocol;
    protocolByNodePort.set(nodePort, protocol);
    const error = isDuplicate
      ? "provided port is already allocated"
      : nodePortError(nodePort, services);
    return nodePort === 0 || error === undefined
      ? []
      : [invalid(`${path}.nodePort`, nodePort, error)];
  });
}

function otherServices(service: JsonObject, context: ClusterContext): readonly JsonObject[] {
  const key = keyOf(service);
  return context.store.list(SERVICES).items.filter((each) => keyOf(each) !== key);
}

function keyOf(service: JsonObject): string {
  return `${textAt(service, "metadata", "namespace") ?? ""}/${textAt(service, "metadata", "name") ?? ""}`;
}

const SERVICE_NETWORK_PREFIX = "10.0.0.";

/**
 * The lowest last octet of an automatically allocated cluster IP. Lower addresses are reserved for
 * explicit requests; the real server allocates them last.
 */
const FIRST_HOST_NUMBER = 17;

const LAST_HOST_NUMBER = 254;

/**
 * An unused address in 10.0.0.0/24.
 *
 * @throws {StatusError} 500 if the range is full.
 */
function freeAddress(context: ClusterContext): string {
  const used = usedAddresses(context.store.list(SERVICES).items);
  const size = LAST_HOST_NUMBER - FIRST_HOST_NUMBER + 1;
  const start = randomNumber(context, size);
  for (let attempt = 0; attempt < size; attempt += 1) {
    const address = `${SERVICE_NETWORK_PREFIX}${FIRST_HOST_NUMBER + ((start + attempt) % size)}`;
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
 * @param services All other Services.
 */
function addressError(address: string, services: readonly JsonObject[]): string | undefined {
  if (!/^10\.0\.0\.\d{1,3}$/.test(address)) {
    return `failed to allocate IP ${address}: the provided network does not match the current range`;
  }
  return usedAddresses(services).has(address)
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

const FIRST_NODE_PORT = 30_000;

const LAST_NODE_PORT = 32_767;

/**
 * How many of the lowest ports are reserved for explicit requests. The real server allocates them
 * last.
 */
const RESERVED_PORT_COUNT = 86;

/**
 * An unused node port.
 *
 * @param allocatedPorts The ports already allocated to the same Service.
 * @throws {StatusError} 500 if the range is full.
 */
function freeNodePort(context: ClusterContext, allocatedPorts: readonly number[]): number {
  const used = new Set([...usedNodePorts(context.store.list(SERVICES).items), ...allocatedPorts]);
  const size = LAST_NODE_PORT - FIRST_NODE_PORT - RESERVED_PORT_COUNT + 1;
  const start = randomNumber(context, size);
  for (let attempt = 0; attempt < size; attempt += 1) {
    const port = FIRST_NODE_PORT + RESERVED_PORT_COUNT + ((start + attempt) % size);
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
 * @param services All other Services.
 */
function nodePortError(port: number, services: readonly JsonObject[]): string | undefined {
  if (port < FIRST_NODE_PORT || port > LAST_NODE_PORT) {
    return `provided port is not in the valid range. The range of valid ports is ${FIRST_NODE_PORT}-${LAST_NODE_PORT}`;
  }
  return usedNodePorts(services).has(port) ? "provided port is already allocated" : undefined;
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

/**
 * The length of the random string that `randomNumber` reads as a base-36 number. It allows far more
 * values than there are cluster IPs or node ports.
 */
const RANDOM_DIGITS = 6;

/** A number from 0 up to, not including, `size`. */
function randomNumber(context: ClusterContext, size: number): number {
  return Number.parseInt(context.randomString(RANDOM_DIGITS), 36) % size;
}
