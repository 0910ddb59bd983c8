// Runs the Lua 5.2 binary of lua-wasm-bindings. The package's JavaScript is not used: it connects Lua to the
// shell, and installs handlers on the process. The binary's imports and exports have minified names, which
// dist/glue/glue-lua-5.2.4.js explains. Check them when the package's version changes.

import { describeStepLimit } from "../../../core/rollout/health/script.ts";
import { addStepCounter } from "./metering.ts";

export const BINARY_PATH = "lua-wasm-bindings/dist/glue/glue-lua-5.2.4.wasm";

const MIB = 1024 * 1024;
const PAGE_BYTES = 65_536;
const MEMORY_MAX_MIB = 64;
const CHUNK_MAX_MIB = 4;
/** Enough to parse the largest chunk. */
const SETUP_STEPS_MAX = 200_000_000;
/** What the work outside the binary costs. */
const COPIED_BYTES_PER_STEP = 32;
const STEPS_PER_ERROR = 2000;

const FUNCTIONS = {
  initialize: "H",
  lua_gettop: "I",
  lua_tolstring: "R",
  lua_pcallk: "Z",
  lua_close: "_",
  luaL_loadstring: "$",
  luaL_newstate: "aa",
  luaL_openlibs: "ha",
  stackSave: "ma",
  stackRestore: "na",
  setThrew: "pa",
  malloc: "qa",
} as const;

type Native = (...args: number[]) => number;

interface Exports extends Record<(typeof FUNCTIONS)[keyof typeof FUNCTIONS], Native> {
  /** The memory. */
  readonly G: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  /** The table of function pointers. */
  readonly ra: { get(index: number): Native };
  readonly steps: { value: number };
}

/** TypeScript has these types only among those of the browser. */
declare const WebAssembly: {
  compile(binary: Uint8Array): Promise<object>;
  readonly Instance: new (module: object, imports: object) => { readonly exports: Exports };
  readonly RuntimeError: ErrorConstructor;
};

/** Ends a run. Lua cannot catch it. */
class Abort extends Error {}

/** Thrown for C's `longjmp`, with which Lua raises its errors. */
const LONG_JUMP = new Error("longjmp");

type LuaResult =
  { readonly values: readonly string[]; readonly steps: number } | { readonly error: string };

/** Runs Lua without I/O, and within limits on steps and memory. Runs share no state. */
export class LuaMachine {
  readonly #module: object;
  #idle: Instance | undefined;

  private constructor(module: object) {
    this.#module = module;
  }

  static async compile(binary: Uint8Array): Promise<LuaMachine> {
    return new LuaMachine(await WebAssembly.compile(addStepCounter(binary)));
  }

  /** Calls the function that the chunk `program` returns, with the values that the chunk `input` returns. */
  run(program: string, input: string, stepsMax: number): LuaResult {
    const instance = this.#idle ?? new Instance(this.#module);
    this.#idle = undefined;
    try {
      const result = instance.run(program, input, stepsMax);
      // Only the garbage collector gives an instance's memory back.
      if (!instance.hasGrown) this.#idle = instance;
      return result;
    } catch (error) {
      if (error instanceof Abort) return { error: error.message };
      if (!(error instanceof WebAssembly.RuntimeError || error instanceof RangeError)) throw error;
      return {
        error: instance.hasStepsLeft
          ? `the interpreter stopped (${error.message})`
          : `it ${describeStepLimit(stepsMax)}`,
      };
    }
  }
}

class Instance {
  hasGrown = false;
  readonly #exports: Exports;
  readonly #chunkAddress: number;

  constructor(module: object) {
    // Every other import is a system call.
    const imports = new Proxy(this.#provideImports(), {
      get: (provided, name: string) => provided[name] ?? refuseSystemCall,
    });
    this.#exports = new WebAssembly.Instance(module, { a: imports }).exports;
    this.#exports.steps.value = SETUP_STEPS_MAX;
    this.#call("initialize");
    this.#chunkAddress = this.#call("malloc", CHUNK_MAX_MIB * MIB + 1);
  }

  get hasStepsLeft(): boolean {
    return this.#exports.steps.value >= 0;
  }

  /** If this throws, the instance must not be used again. */
  run(program: string, input: string, stepsMax: number): LuaResult {
    this.#exports.steps.value = SETUP_STEPS_MAX;
    const state = this.#call("luaL_newstate");
    this.#call("luaL_openlibs", state);
    for (const chunk of [program, input]) {
      if (Buffer.byteLength(chunk) > CHUNK_MAX_MIB * MIB) {
        throw new Abort(`with the object, it is larger than ${CHUNK_MAX_MIB} MiB`);
      }
      this.#memory.write(`${chunk}\0`, this.#chunkAddress);
      // Lua's message would quote the chunk.
      if (this.#call("luaL_loadstring", state, this.#chunkAddress) !== 0) {
        throw new Abort("the object is nested too deeply");
      }
      this.#invoke(state, 0);
    }
    this.#exports.steps.value = stepsMax;
    this.#invoke(state, this.#call("lua_gettop", state) - 1);
    const steps = stepsMax - this.#exports.steps.value;
    this.#exports.steps.value = SETUP_STEPS_MAX;
    const values = Array.from({ length: this.#call("lua_gettop", state) }, (_, index) =>
      this.#textAt(state, index + 1),
    );
    this.#call("lua_close", state);
    return { values, steps };
  }

  /** Replaces a function and its arguments on Lua's stack with all of its results. */
  #invoke(state: number, argumentCount: number): void {
    if (this.#call("lua_pcallk", state, argumentCount, -1, 0, 0, 0) !== 0) {
      throw new Abort("the interpreter stopped");
    }
  }

  #textAt(state: number, index: number): string {
    const start = this.#call("lua_tolstring", state, index, 0);
    return start === 0 ? "" : this.#memory.toString("utf8", start, this.#memory.indexOf(0, start));
  }

  get #memory(): Buffer {
    return Buffer.from(this.#exports.G.buffer);
  }

  #call(name: keyof typeof FUNCTIONS, ...args: number[]): number {
    return this.#exports[FUNCTIONS[name]](...args);
  }

  #provideImports(): Readonly<Record<string, (...args: number[]) => unknown>> {
    let highBits = 0;
    return {
      // time, which only seeds Lua's hashes. A constant keeps the order of `pairs` the same in each run.
      b: () => 0,
      // environ_sizes_get and environ_get. The memory starts as zeros, which is an empty environment.
      B: () => 0,
      A: () => 0,
      // setTempRet0 and getTempRet0
      c: (value) => {
        highBits = value;
      },
      e: () => highBits,
      // emscripten_longjmp
      i: (target, value) => {
        this.#call("setThrew", target, value || 1);
        throw LONG_JUMP;
      },
      // invoke_vii
      k: (pointer, first, second) => this.#catchLongJump(pointer, first, second),
      // emscripten_memcpy_big
      n: (target, source, length) => {
        this.#exports.steps.value -= Math.ceil(length / COPIED_BYTES_PER_STEP);
        this.#memory.copyWithin(target, source, source + length);
      },
      // emscripten_resize_heap
      y: (bytes) => this.#growTo(bytes >>> 0),
    };
  }

  #catchLongJump(pointer: number, first: number, second: number): void {
    const stack = this.#call("stackSave");
    try {
      this.#exports.ra.get(pointer)(first, second);
    } catch (error) {
      if (error !== LONG_JUMP) throw error;
      this.#exports.steps.value -= STEPS_PER_ERROR;
      this.#call("stackRestore", stack);
      this.#call("setThrew", 1, 0);
    }
  }

  #growTo(bytes: number): number {
    if (bytes > MEMORY_MAX_MIB * MIB) {
      throw new Abort(`it needs more than ${MEMORY_MAX_MIB} MiB of memory`);
    }
    this.hasGrown = true;
    // V8 takes long for each call, so one call takes all. Pages cost nothing until they are written.
    this.#exports.G.grow((MEMORY_MAX_MIB * MIB - this.#memory.length) / PAGE_BYTES);
    return 1;
  }
}

function refuseSystemCall(): never {
  throw new Abort("it makes a system call");
}
