import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "../../support/real/free-ports.ts";
import { installPrograms, pathWith } from "../../support/real/programs.ts";
import { run } from "../../support/real/run.ts";
import { nodeImages } from "../images/small-images.ts";
import { unpackedPackages } from "./debian-packages.ts";

const CONTROLLERS = "cpu cpuacct cpuset memory devices freezer blkio pids systemd";
/** The folder of `kube-apiserver` also has the kubelet, kube-proxy and the other servers. */
const PROGRAMS = ["kubectl", "kube-apiserver", "etcd"] as const;
const POLL_MS = 200;

/** A running cluster of one node. */
export interface ContainedNode {
  /** An administrator's kubeconfig, which works on the host and under `enter`. */
  readonly kubeconfig: string;
  /** A program that loads the image archive in its argument. */
  readonly loadImage: string;
  /** A program that runs its arguments in the node's network, where pods and Services are reachable. */
  readonly enter: string;
  /** Holds the logs of the node's programs. */
  readonly folder: string;
  /** Removes the node with all its files. That also happens if this process ends in any way. */
  stop(): Promise<void>;
}

/** Says why this machine cannot run a contained node, if it cannot. */
export function findObstacle(): string | undefined {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "it needs root on Linux";
  const cgroups = readFileSync("/proc/self/cgroup", "utf8");
  return CONTROLLERS.split(" ").every((name) => new RegExp(`:(name=)?${name}:`).test(cgroups))
    ? undefined
    : "it needs cgroup v1, with each controller mounted alone";
}

/**
 * Starts a control plane, a kubelet, kube-proxy and containerd in namespaces of their own, with no
 * route out and no DNS. The node has the image `registry.example/busybox:1`.
 */
export async function startContainedNode(): Promise<ContainedNode> {
  const obstacle = findObstacle();
  const problems = obstacle === undefined ? installPrograms(PROGRAMS) : [obstacle];
  if (problems.length > 0) throw new Error(`Cannot start a node: ${problems.join("; ")}`);
  const packages = await unpackedPackages();
  const images = await nodeImages(join(packages, "bin/busybox"));
  const [port = 0] = await freePorts(1);
  const path = `${pathWith(...PROGRAMS)}:${dirname(process.execPath)}:/usr/sbin`;

  const folder = mkdtempSync(join(tmpdir(), "lockstep-node-"));
  const script = join(import.meta.dirname, "supervise.sh");
  // Detached, so that Ctrl-C does not interrupt its clean-up.
  const supervisor = spawn("bash", [script, folder, packages, String(port)], {
    env: { PATH: path, CONTROLLERS },
    stdio: ["pipe", "ignore", "pipe"],
    detached: true,
  });
  const ended = Promise.all([text(supervisor.stderr), once(supervisor, "close")]);
  const relay = createServer({ noDelay: true }, (client) => {
    pipeline(client, connect(join(folder, "api.sock")), client, () => {});
  }).listen(port, "127.0.0.1");
  const node: ContainedNode = {
    kubeconfig: join(folder, "kubeconfig"),
    loadImage: join(folder, "load-image"),
    enter: join(folder, "enter"),
    folder,
    async stop() {
      relay.close();
      supervisor.stdin.destroy();
      const [stderr, [code]] = await ended;
      if (code !== 0) throw new Error(`The node failed:\n${stderr}`);
    },
  };
  try {
    // init.sh limits this wait.
    while (!existsSync(join(folder, "ready"))) {
      if (supervisor.exitCode !== null) throw new Error("The node did not start");
      await delay(POLL_MS);
    }
    await run([node.loadImage, images]);
    return node;
  } catch (error) {
    await node.stop();
    throw error;
  }
}
