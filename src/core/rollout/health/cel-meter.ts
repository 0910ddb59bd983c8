// The CEL library does not measure its work, so this file wraps the nodes of its syntax tree. It relies on
// `meta.evaluate` and `handle` in lib/operators.js of @marcbachmann/cel-js. Check them when its version changes.

/** A step is about as long as one of Lua. */
const STEPS_PER_NODE = 8;
const STEPS_PER_ERROR = 3000;
const STEPS_PER_TIME_ZONE = 20_000;
const CHARACTERS_PER_STEP = 4;

/** In the worst case, these methods compare or copy their argument at each position of their receiver. */
const MULTIPLYING_METHODS: ReadonlySet<unknown> = new Set([
  "contains",
  "indexOf",
  "join",
  "lastIndexOf",
  "split",
]);

/** Operators that read all the way into their operands. */
const COMPARISONS: ReadonlySet<unknown> = new Set(["==", "!=", "in"]);
const SELECTIONS: ReadonlySet<unknown> = new Set([".", ".?", "[]", "[?]"]);

type Step = (...args: unknown[]) => unknown;

export interface CelNode {
  readonly op: unknown;
  readonly args: unknown;
  readonly meta: { evaluate: Step };
  /** Applies an operator or a function to its evaluated operands. The type check sets it. */
  handle?: Step;
}

const OUT_OF_STEPS = new Error("out of steps");

/** Counts the steps of evaluations, and ends them when none remain. */
export class CelMeter {
  /** An expression can swallow the error, so only this says whether its result counts. */
  stepsLeft = 0;
  #lastError: unknown;
  readonly #lengths = new WeakMap<object, number>();
  readonly #sizes = new WeakMap<object, number>();

  charge(steps: number): void {
    this.stepsLeft -= steps;
    if (this.stepsLeft < 0) throw OUT_OF_STEPS;
  }

  /** Call it after the type check. */
  attach(node: CelNode): void {
    const { handle, meta } = node;
    const { evaluate } = meta;
    meta.evaluate = (evaluator, ast, context) => {
      this.charge(STEPS_PER_NODE);
      try {
        const value = evaluate(evaluator, ast, context);
        // The library lists a map's keys to find its type, and to start a loop.
        if (isMap(value)) this.charge(this.#lengthOf(value));
        return value;
      } catch (error) {
        if (error !== this.#lastError) this.stepsLeft -= STEPS_PER_ERROR;
        this.#lastError = error;
        throw error;
      }
    };
    if (handle === undefined || SELECTIONS.has(node.op)) return;
    // A call is paid for in advance, because not even the end of a worker interrupts a native function.
    node.handle = (...args) => {
      this.charge(this.#costOf(node, args));
      return handle(...args);
    };
  }

  #costOf({ op, args }: CelNode, [first, second]: readonly unknown[]): number {
    if (op === "in" && isMap(second)) return this.#lengthOf(first);
    if (COMPARISONS.has(op)) return this.#sizeOf(first) + this.#sizeOf(second);
    // A unary operator has a node where the others have a list.
    if (!isList(args)) return 0;
    if (!isList(first) || (op !== "call" && op !== "rcall")) {
      return this.#lengthOf(first) + this.#lengthOf(second);
    }
    return this.#costOfCall(args[0], first);
  }

  #costOfCall(name: unknown, [subject, argument]: readonly unknown[]): number {
    const length = this.#lengthOf(subject);
    if (name === "size" && isList(subject)) return 0;
    // The library parses a duration by backtracking.
    if (name === "duration") return (length * CHARACTERS_PER_STEP) ** 3;
    if (String(name).startsWith("get") && argument !== undefined) return STEPS_PER_TIME_ZONE;
    if (!MULTIPLYING_METHODS.has(name)) return length + this.#lengthOf(argument);
    return this.#sizeOf(subject) + length * CHARACTERS_PER_STEP * (1 + this.#lengthOf(argument));
  }

  /** The steps that it takes to go through a text, or through the top level of a collection. */
  #lengthOf(value: unknown): number {
    if (typeof value === "string" || value instanceof Uint8Array) {
      return Math.ceil(value.length / CHARACTERS_PER_STEP);
    }
    if (isList(value)) return value.length;
    if (!isMap(value)) return 1;
    const length = this.#lengths.get(value) ?? Object.keys(value).length * STEPS_PER_NODE;
    this.#lengths.set(value, length);
    return length;
  }

  /** Like `#lengthOf`, with all that is nested. A value that occurs twice counts twice. */
  #sizeOf(value: unknown): number {
    if (!isList(value) && !isMap(value)) return this.#lengthOf(value);
    const size =
      this.#sizes.get(value) ??
      Object.values(value).reduce<number>((sum, each) => sum + 1 + this.#sizeOf(each), 1);
    this.#sizes.set(value, size);
    return size;
  }
}

export function isList(value: unknown): value is unknown[] {
  return Array.isArray(value);
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return (
    typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}
