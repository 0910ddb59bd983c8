import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../support/real/free-ports.ts";

test("ports are below the ephemeral range", async () => {
  expect(Math.max(...(await freePorts(20)))).toBeLessThan(32_768);
});

test("a port is handed out only once, even if nothing listens on it", async () => {
  const ports = await freePorts(3);
  // The second argument is the port at which the search starts.
  expect(new Set([...ports, ...(await freePorts(3, ports[0]))]).size).toBe(6);
});

test("another process cannot reserve the same port", async () => {
  const [port] = await freePorts(1);
  // A TCP port is reserved by binding the UDP port with the same number.
  const bind = `require("node:dgram").createSocket("udp4").bind(${port}, "127.0.0.1").on("listening", process.exit)`;
  await expect(promisify(execFile)(process.execPath, ["-e", bind])).rejects.toThrow("EADDRINUSE");
});

test("a port on which something listens is skipped", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address();
  expect((await freePorts(1, port))[0]).toBeGreaterThan(port);
});
