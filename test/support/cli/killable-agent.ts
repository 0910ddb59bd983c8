import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { access, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { RegisterCleanup, TestStack } from "../stack/test-stack.ts";

const PROGRAM = join(import.meta.dirname, "../../../dist/main.js");

/** `lockstep run` in a separate process, on the objects and the repository of a test stack. */
export interface KillableAgent {
  readonly pid: number;
  /** Sends SIGKILL, so the agent cannot release its Lease. */
  kill(): Promise<void>;
  /** Sends SIGSTOP. */
  pause(): void;
  /** Sends SIGCONT. */
  resume(): void;
  /** Replaces the stack's extra lines in the configuration file while the agent runs. */
  configure(lines: readonly string[]): Promise<void>;
  /** Its stdout and stderr so far. */
  output(): string;
}

interface StartOptions {
  /** Unindented lines of the stack's configuration, such as `mode: observe`. */
  readonly lines?: readonly string[];
  readonly registerCleanup?: RegisterCleanup;
  /** Loopback ports. By default the system chooses them. */
  readonly ports?: { readonly page: number; readonly probes: number };
}

/** Starts the built program (`npm run build`). It is killed when the test ends. */
export async function startAgent(
  stack: TestStack,
  {
    lines = [],
    registerCleanup = onTestFinished,
    ports = { page: 0, probes: 0 },
  }: StartOptions = {},
): Promise<KillableAgent> {
  await access(PROGRAM).catch(() => {
    throw new Error("there is no dist/main.js: run npm run build first");
  });
  // The test stack's user gets the RBAC roles for a commit when the in-process reconciler renders
  // that commit. The separate process grants no roles, so render the newest commit here. Later
  // commits get no new roles.
  await stack.reconciler.source.fetch();
  await stack.reconciler.source.activate();
  const folder = await mkdtemp(join(tmpdir(), "lockstep-agent-"));
  const config = join(folder, "agent.config.yaml");
  async function configure(stackLines: readonly string[]): Promise<void> {
    await writeFile(config, configText(stack, stackLines, ports));
  }
  await configure(lines);
  const child = spawn(process.execPath, [PROGRAM, "run", "--config", config], {
    cwd: folder,
    env: { PATH: "/usr/local/bin:/usr/bin:/bin" },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output: Buffer[] = [];
  child.stdout.on("data", (chunk: Buffer) => output.push(chunk));
  child.stderr.on("data", (chunk: Buffer) => output.push(chunk));
  registerCleanup(async () => {
    await kill(child);
    await rm(folder, { recursive: true, force: true });
  });
  return {
    pid: child.pid ?? 0,
    kill: async () => kill(child),
    pause: () => void child.kill("SIGSTOP"),
    resume: () => void child.kill("SIGCONT"),
    configure,
    output: () => Buffer.concat(output).toString(),
  };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, "exit");
  child.kill("SIGKILL");
  await exit;
}

function configText(
  { agentNamespace, name, namespace, source, user }: TestStack,
  lines: readonly string[],
  { page: pagePort, probes: probesPort }: NonNullable<StartOptions["ports"]>,
): string {
  return [
    `cluster: { name: test, connect: kubeconfig, kubeconfig: ${user.kubeconfig} }`,
    `agent: { namespace: ${agentNamespace}, page: "127.0.0.1:${pagePort}", probes: "127.0.0.1:${probesPort}" }`,
    "stacks:",
    `  - name: ${name}`,
    `    source: ${JSON.stringify(source)}`,
    `    namespace: ${namespace}`,
    ...lines.map((line) => `    ${line}`),
    "",
  ].join("\n");
}
