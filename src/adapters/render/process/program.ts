import { spawn } from "node:child_process";
import { basename, delimiter, isAbsolute, join } from "node:path";
import { kill as sendSignal } from "node:process";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { Slots } from "../../../core/model/base/slots.ts";
import { after } from "../../clock/system-clock.ts";
import { findExecutable } from "../../files/executable.ts";
import { onAbortRenders } from "./exit-handlers.ts";
import {
  BUDGET_VARIABLE,
  type MemoryBudget,
  memoryBudgetFor,
  type Shortage,
} from "./memory-budget.ts";
import { readTreeBytes } from "./memory-use.ts";

const OUTPUT_MIB_MAX = 64;
const STDERR_LENGTH_MAX = 64 * 1024;
/**
 * By default, Go collects garbage several times while Helm starts, on all cores. These settings save a
 * quarter of the CPU time of a small build, for a few MiB. Near the soft limit, Go collects more often
 * again. Without it, a build would grow to five times its live data.
 */
const SMALL_BUILD_VARIABLES = { GOGC: "400", GOMEMLIMIT: "80MiB", GOMAXPROCS: "1" };
/** Room for kustomize and its Helm at the soft limit. A larger build would spend half its time collecting. */
const SMALL_BUILD_BYTES_MAX = 192 * 2 ** 20;
/**
 * Limits the downloads and decryptions of all stacks together, so that memory does not grow with
 * the number of stacks. One that waits for a slow server gives up its slot.
 */
const FETCH_SLOTS = new Slots({ count: 3, slowMs: 2_000, slowMax: 32 }, after);

export type EnvironmentVariables = Readonly<Record<string, string | undefined>>;

export interface Program {
  /** File names to look for on the PATH, in order of preference. */
  readonly names: readonly string[];
  readonly installUrl: string;
}

interface Invocation {
  readonly path: string;
  readonly args: readonly string[];
  /** The text for its standard input. */
  readonly input?: string;
  readonly cwd: string;
  readonly env: EnvironmentVariables;
  readonly timeoutMs: number;
  /** The file that errors point to. */
  readonly where: string;
  /**
   * A `build` only computes. A `fetch` may wait for a server, such as a registry or a key service. So
   * may a `login`, but it takes no slot, because fetches that hold one wait for it.
   */
  readonly purpose: "build" | "fetch" | "login";
  /** Whether the program's input is so small that its start counts more than its memory. */
  readonly isSmall?: boolean;
}

export type ProgramResult =
  { readonly ok: true; readonly output: Buffer } | { readonly ok: false; readonly stderr: string };

/**
 * Finds a program on the PATH. Relative folders are skipped, because they could point into a Git
 * checkout, where a commit could supply the program.
 */
export async function findProgram(
  program: Program,
  variables: EnvironmentVariables,
  where: string,
): Promise<string> {
  const folders = (variables["PATH"] ?? "").split(delimiter).filter(isAbsolute);
  const path = await findExecutable(
    program.names.flatMap((name) => folders.map((each) => join(each, name))),
  );
  if (path !== undefined) return path;
  const what = `${program.names[0]} is not installed; get it from ${program.installUrl}`;
  const expected = `${program.names.join(" or ")} on the PATH`;
  throw new RenderError({ where, what, expected }, { isTransient: true });
}

/** The environment of a program that may use only one folder, and reach the network only by a proxy. */
export function isolatedVariables(home: string, proxy: string): EnvironmentVariables {
  return { PATH: home, HOME: home, TMPDIR: home, HTTP_PROXY: proxy, HTTPS_PROXY: proxy };
}

/**
 * Runs a program without a shell. If it exceeds the limit on time, memory or output, it is killed
 * with its children. It may be started twice, if other programs need its memory, or if it was
 * taken for small and is not.
 */
export async function runProgram(
  invocation: Invocation,
  host: Pick<Host, "variables">,
): Promise<ProgramResult> {
  const budget = memoryBudgetFor(host.variables[BUDGET_VARIABLE]);
  async function run(): Promise<ProgramResult> {
    try {
      return await runOnce(invocation, budget, false);
    } catch (error) {
      if (!(error instanceof DisplacedError)) throw error;
      return budget.inTurn(async () => runOnce(invocation, budget, true));
    }
  }
  return invocation.purpose === "fetch" ? FETCH_SLOTS.run(run) : run();
}

/** A program was stopped at a limit on its time, memory or output. Other arguments would not help. */
export class LimitError extends RenderError {}

class DisplacedError extends Error {}

async function runOnce(
  invocation: Invocation,
  budget: MemoryBudget,
  hasTurn: boolean,
): Promise<ProgramResult> {
  const { path, args, cwd, env, timeoutMs, where } = invocation;
  const name = basename(path);
  const isTuned = invocation.isSmall === true && !hasTurn;
  const variables = { ...env, ...(isTuned && SMALL_BUILD_VARIABLES) };
  const child = spawn(path, args, { cwd, env: variables, detached: true });
  // A program may exit without reading its input.
  child.stdin.on("error", () => undefined).end(invocation.input);
  const output: Buffer[] = [];
  let outputBytes = 0;
  let stderr = "";
  let failure: Error | undefined;
  function kill(): void {
    try {
      if (child.pid !== undefined) sendSignal(-child.pid, "SIGKILL");
    } catch {
      // The process group has already exited.
    }
    child.stdout.destroy();
    child.stderr.destroy();
  }
  function stop(error: Error): void {
    failure ??= error;
    kill();
  }
  function recordCrash(reason: string): void {
    const expected = `a working ${name} with enough memory`;
    failure ??= new RenderError(
      { where, what: `${name} ${reason}`, expected },
      { isTransient: true },
    );
  }
  const timer = setTimeout(() => stop(timeoutError(invocation)), timeoutMs);
  const unwatch = budget.watch({
    hasTurn,
    ...(isTuned && { bytesMax: SMALL_BUILD_BYTES_MAX }),
    readBytes: () => (child.pid === undefined ? 0 : readTreeBytes(child.pid)),
    stop: (shortage) =>
      stop(
        isTuned || shortage.kind === "displaced"
          ? new DisplacedError()
          : memoryError(invocation, shortage),
      ),
  });
  child.stdout.on("data", (chunk: Buffer) => {
    output.push(chunk);
    outputBytes += chunk.length;
    if (outputBytes <= OUTPUT_MIB_MAX * 2 ** 20) return;
    const what = `${name} printed more than ${OUTPUT_MIB_MAX} MiB`;
    stop(new LimitError({ where, what, expected: "several smaller builds" }));
  });
  child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
    // Keep the end, because programs print their warnings first and the error last.
    stderr = (stderr + chunk).slice(-STDERR_LENGTH_MAX);
  });
  child.on("error", (error) => recordCrash(`could not be started: ${error.message}`));
  const unregister = onAbortRenders(kill);
  await new Promise((resolve) => child.on("close", resolve));
  unwatch();
  unregister();
  clearTimeout(timer);
  if (child.signalCode !== null) recordCrash(`was killed by ${child.signalCode}`);
  if (failure !== undefined) throw failure;
  return child.exitCode === 0 ? { ok: true, output: Buffer.concat(output) } : { ok: false, stderr };
}

function timeoutError({ path, where, timeoutMs, purpose }: Invocation): Error {
  const what = `${basename(path)} timed out after ${timeoutMs / 1000}s`;
  if (purpose !== "build") return new SourceError("timed-out", `${where}: ${what}`);
  const expected =
    "a chart or kustomization that renders faster; look for a long loop in a template";
  // It is transient, because a sound build can time out on a busy machine.
  return new LimitError({ where, what, expected }, { isTransient: true });
}

function memoryError(
  { path, where }: Invocation,
  { kind, bytes }: Exclude<Shortage, { kind: "displaced" }>,
): LimitError {
  const isTransient = kind === "no-room";
  const limit = isTransient ? "that the agent has free" : "that renders may use";
  const what = `${basename(path)} needs more than the ${Math.floor(bytes / 2 ** 20)} MiB of memory ${limit}`;
  const expected = `a smaller build, or a higher memory limit for the container${isTransient ? "" : ` or in ${BUDGET_VARIABLE}`}`;
  return new LimitError({ where, what, expected }, { isTransient });
}

/** What programs need from the machine that runs them. */
export interface Host {
  /** The agent's environment. A program receives only the variables that it needs. */
  readonly variables: EnvironmentVariables;
  /** Where scratch folders may go, in order of preference. */
  readonly scratchParents: readonly string[];
  /**
   * Where scratch folders with decrypted files may go: a RAM disk first, and never the work folder.
   */
  readonly secretScratchParents: readonly string[];
  /** The time limit for one run of a program. */
  readonly timeoutMs: number;
}
