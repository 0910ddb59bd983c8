import { join, parse } from "node:path";
import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import { once } from "../../core/model/base/memoize.ts";
import { type ScriptRun, SHORT_RUN_STEPS } from "../../core/rollout/health/script.ts";
import type { ScriptPort, ScriptRequest, ScriptText } from "../../ports/script-port.ts";

const IDLE_MS = 30_000;
const REMEMBERED_CHARACTERS_MAX = 2 ** 20;

/**
 * Steps limit a run, because they do not depend on the machine's load. This limit is only for work that they
 * miss, and is far above what a busy machine needs.
 */
const TIMEOUT_MS = 30_000;

/** The worker is beside the compiled module. The build points `import.meta.url` to the source instead. */
const { dir, ext } = parse(import.meta.filename);
const WORKER_FILE = join(dir, `script-worker${ext}`);

/** Runs scripts in worker threads, which start when needed, end when idle, and never keep the process alive. */
export class ScriptPool implements ScriptPort {
  /** Each lane needs one thread. So a short run never waits for a long one, and no time-out counts a wait. */
  readonly #shortLane = pLimit(1);
  readonly #longLane = pLimit(1);
  /** Each commit validates its stack's scripts again, which should start no thread. */
  readonly #errors = new LRUCache<string, { readonly error: string | undefined }>({
    maxSize: REMEMBERED_CHARACTERS_MAX,
    sizeCalculation: (_, key) => key.length,
  });
  readonly #openPool = once(async () => {
    const { Tinypool } = await import("tinypool");
    return new Tinypool({
      filename: WORKER_FILE,
      minThreads: 0,
      maxThreads: 2,
      idleTimeout: IDLE_MS,
      // A thread that waits on atomics collects no garbage.
      useAtomics: false,
    });
  });

  async run(request: ScriptRequest): Promise<ScriptRun | undefined> {
    const lane = request.stepsMax > SHORT_RUN_STEPS ? this.#longLane : this.#shortLane;
    return lane(async () => this.#call<ScriptRun>("run", request));
  }

  async findError(script: ScriptText): Promise<string | undefined> {
    const key = `${script.language} ${script.text}`;
    const { error } = this.#errors.get(key) ?? {
      error: await this.#longLane(async () => this.#call<string>("findError", script)),
    };
    this.#errors.set(key, { error });
    return error;
  }

  async #call<Result>(name: keyof ScriptPort, argument: object): Promise<Result | undefined> {
    const pool = await this.#openPool();
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), TIMEOUT_MS);
    try {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the worker implements the same port
      return (await pool.run(argument, { name, signal: deadline.signal })) as Result | undefined;
    } catch (error) {
      if (deadline.signal.aborted || isExhausted(error)) return undefined;
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Whether the worker ran out of stack or memory. */
function isExhausted(error: unknown): boolean {
  if (error instanceof RangeError) return true;
  return error instanceof Error && "code" in error && error.code === "ERR_WORKER_OUT_OF_MEMORY";
}
