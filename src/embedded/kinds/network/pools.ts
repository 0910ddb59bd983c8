import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../core/object/json.ts";
import { StatusError } from "../../base/status-error.ts";
import { SERVICES } from "../model/collections.ts";
import type { World } from "../model/resource.ts";

const NETWORK = "10.0.0.";

/** Addresses below are left to those who name one: the server gives them out last. */
const FIRST_ADDRESS = 17;

const LAST_ADDRESS = 254;

/** An address of 10.0.0.0/24 that no Service has. @throws {StatusError} 500 when there is none. */
export function freeAddress(world: World): string {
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

/** Why a Service cannot have an address, in the server's words. @param others - All other Services. */
export function addressFault(address: string, others: readonly JsonObject[]): string | undefined {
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

/** Ports at the start are left to those who name one: the server gives them out last. */
const NAMED_PORTS = 86;

/** A port that no Service has on the nodes. @param taken - Others of the same Service. @throws {StatusError} 500 when there is none. */
export function freeNodePort(world: World, taken: readonly number[]): number {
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

/** Why a Service cannot have a port on the nodes, in the server's words. @param others - All other Services. */
export function nodePortFault(port: number, others: readonly JsonObject[]): string | undefined {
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

/** Letters and digits of a random text that make a number large enough for any range here. */
const LENGTH = 6;

/** A number from 0 up to, not including, `size`. */
function randomNumber(world: World, size: number): number {
  return Number.parseInt(world.randomText(LENGTH), 36) % size;
}
