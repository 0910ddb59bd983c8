import { type Context, createContext, Script } from "node:vm";
import { StatusError } from "../../base/status-error.ts";

/**
 * The time limit for all expensive steps of one request. Requests run one at a time, so a slow
 * request blocks all clients.
 */
const TIME_MS_MAX = 1_500;

const RUN_SCRIPT = new Script("run()");

interface SandboxGlobals {
  run: () => void;
}

let sandbox: { readonly globals: SandboxGlobals; readonly context: Context } | undefined;
/** The time that the current request has left. It is `undefined` outside `withSharedTimeLimit`. */
let sharedBudget: { remainingMs: number } | undefined;
let isInsideTimeLimit = false;

/** Runs `compute`. All `withTimeLimit` calls inside it together get at most `timeMsMax`. */
export function withSharedTimeLimit<T>(compute: () => T, timeMsMax = TIME_MS_MAX): T {
  const outerBudget = sharedBudget;
  sharedBudget = { remainingMs: timeMsMax };
  try {
    return compute();
  } finally {
    sharedBudget = outerBudget;
  }
}

/**
 * Runs `compute` with a time limit. Use it where a user's schema or object controls the duration,
 * such as matching a large pattern against long texts, or defaulting a huge list.
 * `compute` can be interrupted anywhere, so it must have no side effects.
 * @throws {StatusError} 504 if it exceeds `timeMsMax` or the rest of a shared limit. Errors of
 * `compute` pass through.
 */
export function withTimeLimit<T>(compute: () => T, timeMsMax = TIME_MS_MAX): T {
  // A nested call is already covered by the outer call's limit.
  if (isInsideTimeLimit) return compute();
  const budget = sharedBudget;
  if (budget === undefined) return runWithin(compute, timeMsMax);
  const startMs = performance.now();
  try {
    return runWithin(compute, Math.min(timeMsMax, budget.remainingMs));
  } finally {
    budget.remainingMs -= performance.now() - startMs;
  }
}

/**
 * Runs `compute` through `node:vm`, whose timeout is able to interrupt synchronous code.
 * @see https://nodejs.org/docs/latest-v20.x/api/vm.html#scriptrunincontextcontextifiedobject-options
 */
function runWithin<T>(compute: () => T, timeMsMax: number): T {
  if (timeMsMax < 1) throw timeoutError();
  let result: { readonly value: T } | undefined;
  const { globals, context } = getOrCreateSandbox();
  globals.run = () => {
    result = { value: compute() };
  };
  isInsideTimeLimit = true;
  try {
    RUN_SCRIPT.runInContext(context, { timeout: Math.floor(timeMsMax) });
  } catch (error) {
    throw isTimeout(error) ? timeoutError() : error;
  } finally {
    isInsideTimeLimit = false;
    globals.run = doNothing;
  }
  if (result === undefined) throw new Error("the computation ended without a value");
  return result.value;
}

/** Returns the VM context. It is reused, because creating it costs more than most computations. */
function getOrCreateSandbox(): NonNullable<typeof sandbox> {
  if (sandbox !== undefined) return sandbox;
  const globals: SandboxGlobals = { run: doNothing };
  sandbox = { globals, context: createContext(globals) };
  return sandbox;
}

function isTimeout(error: unknown): boolean {
  // The error comes from the other VM context, so `instanceof Error` is false.
  return (
    typeof error === "object" &&
    error !== null &&
    "code" in error &&
    error.code === "ERR_SCRIPT_EXECUTION_TIMEOUT"
  );
}

function timeoutError(): StatusError {
  return new StatusError(504, {
    reason: "Timeout",
    message:
      "the embedded cluster gave up: this object, or a schema with such patterns or defaults, takes it too long",
  });
}

function doNothing(): void {}
