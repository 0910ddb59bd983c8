import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/**
 * The ports to choose from. They are below the ephemeral range, because any connection or
 * `listen(0)` could take an ephemeral port before its server starts.
 */
const RANGE = { from: 20_000, to: 32_768 };
const CANDIDATE_COUNT = 1_000;

/** Loopback TCP ports that are unused, and reserved for this process until it exits. */
export async function freePorts(
  count: number,
  first = randomInt(RANGE.from, RANGE.to - CANDIDATE_COUNT),
): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let port = first; ports.length < count; port += 1) {
    if (port === first + CANDIDATE_COUNT) throw new Error(`no free port from ${first} to ${port}`);
    if ((await reserve(port)) && (await canListen(port))) ports.push(port);
  }
  return ports;
}

/**
 * Reserves a TCP port against other test processes, by binding the UDP port of the same number as a
 * lock. The system releases the lock when this process exits.
 */
async function reserve(port: number): Promise<boolean> {
  const lock = createSocket("udp4").bind(port, "127.0.0.1").unref();
  try {
    await once(lock, "listening");
    return true;
  } catch {
    lock.close();
    return false;
  }
}

async function canListen(port: number): Promise<boolean> {
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch {
    return false;
  }
  await once(server.close(), "close");
  return true;
}
