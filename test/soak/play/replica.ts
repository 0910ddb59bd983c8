import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "../../support/real/free-ports.ts";
import { readMemoryVariables } from "../../support/real/image-tools.ts";
import type { ReplicaProcess } from "../recording.ts";
import type { Cluster } from "./cluster.ts";
import { AGENT } from "./cluster.ts";
import type { Installation } from "./installation.ts";
import type { Recorder } from "./recorder.ts";
import { WorkDisk } from "./work-disk.ts";

const HEAP_PROBE = join(import.meta.dirname, "../heap-probe.js");

/** A replica of the agent across its restarts, with the files and variables that its pod would have. */
export class Replica {
  readonly name: string;
  readonly disk: WorkDisk;
  /** A line for each time that the process ended without being killed. */
  readonly crashes: string[] = [];
  pageUrl = "";
  probesUrl = "";
  /** The last report of `heap-probe.js`, or 0 before the first. */
  liveHeapBytes = 0;
  readonly #installation: Installation;
  readonly #cluster: Cluster;
  readonly #recorder: Recorder;
  readonly #folder: string;
  #process: ChildProcess | undefined;
  /** How many times the replica has been started. */
  #life = 0;
  #tokenCount = 0;
  /**
   * The pod to which the current token is bound. Its name identifies the process in the audit log.
   */
  #tokenPod = "";

  constructor(name: string, installation: Installation, cluster: Cluster, recorder: Recorder) {
    this.name = name;
    this.#installation = installation;
    this.#cluster = cluster;
    this.#recorder = recorder;
    this.#folder = join(installation.folder, name);
    this.disk = new WorkDisk(`${this.#folder}-work`);
  }

  /** Identifies the replica's current process. */
  get life(): ReplicaProcess {
    return { replica: this.name, life: this.#life };
  }

  /** `undefined` while the replica is not running. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  async start(): Promise<void> {
    if (this.#life === 0) await this.#writeFiles();
    this.#life += 1;
    await this.rotateToken();
    const { program, variables } = this.#installation;
    const { hostname, port } = new URL(this.#cluster.plane.address.url);
    const node = [process.execPath, "--expose-gc", "--import", HEAP_PROBE];
    const command = [...node, program, "run", "--log-format", "json"];
    this.#recorder.append("journal", { type: "start", atMs: Date.now(), ...this.life });
    // `setpriv` ends the replica if this process is killed.
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...command], {
      cwd: this.#folder,
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: {
        ...variables,
        ...readMemoryVariables(program),
        TMPDIR: join(this.disk.folder, "tmp"),
        KUBERNETES_SERVICE_HOST: hostname,
        KUBERNETES_SERVICE_PORT: port,
        LOCKSTEP_SERVICE_ACCOUNT_DIR: this.#folder,
      },
    });
    const log = `${this.name}-${this.#life}.log`;
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk: Buffer) => this.#recorder.appendOutput(log, chunk));
    }
    this.liveHeapBytes = 0;
    child.on("message", (bytes) => {
      this.liveHeapBytes = Number(bytes);
    });
    child.once("exit", (code, signal) => {
      if (this.#process !== child) return;
      this.#process = undefined;
      this.crashes.push(
        `Replica ${this.name} exited by itself with ${signal ?? code}; see ${log}.`,
      );
    });
    this.#process = child;
  }

  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  async pauseDuring(wait: () => Promise<void>): Promise<void> {
    this.#process?.kill("SIGSTOP");
    await wait();
    this.#process?.kill("SIGCONT");
  }

  /** Replaces the token file atomically, as the kubelet does. The old token is left to expire. */
  async rotateToken(): Promise<void> {
    this.#tokenCount += 1;
    this.#tokenPod = `${this.name}-${this.#life}-${this.#tokenCount}`;
    const token = await this.#cluster.issueToken(this.#tokenPod);
    // Only the JWT's signature counts as the secret, because the header and the claims are much the
    // same in all tokens.
    this.#recorder.plantSecret(`token ${this.#tokenPod}`, token.split(".")[2]);
    await writeFile(join(this.#folder, "token.new"), token);
    await rename(join(this.#folder, "token.new"), join(this.#folder, "token"));
  }

  async revokeToken(): Promise<void> {
    await this.#cluster.revokeToken(this.#tokenPod);
  }

  async #writeFiles(): Promise<void> {
    const [page, probes] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    this.pageUrl = `http://${page}`;
    this.probesUrl = `http://${probes}`;
    const { cluster, stacks } = this.#installation.config;
    const config = {
      cluster: { name: cluster.name, connect: "in-cluster" },
      agent: { workDir: join(this.disk.folder, "work"), page, probes },
      stacks,
    };
    await mkdir(this.#folder);
    await writeFile(join(this.#folder, "agent.config.yaml"), JSON.stringify(config));
    await writeFile(join(this.#folder, "ca.crt"), this.#cluster.plane.address.ca);
    await writeFile(join(this.#folder, "namespace"), AGENT.namespace);
  }
}
