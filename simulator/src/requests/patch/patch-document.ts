import { isJsonList, isJsonObject, type Json } from "../../../../src/core/model/object/json.ts";

/** A failed operation. It has no details, because the response reports none. */
export class PatchFailure extends Error {
  override readonly name = "PatchFailure";
}

/** A list or object that this patch has copied, and may therefore modify in place. */
type MutableNode =
  | { readonly kind: "list"; readonly value: Json[] }
  | { readonly kind: "object"; readonly value: Record<string, Json> };

/** The maximum nesting depth. */
const DEPTH_MAX = 1_000;
/** The total number of values that one patch may copy. */
const COPIED_VALUES_MAX = 500_000;
/** The total size of those values, in characters. */
const COPIED_SIZE_MAX = 3 * 1024 * 1024;
/**
 * The work limit of one patch, in compared keys and moved blocks of items. It takes about a second.
 */
const WORK_MAX = 4_000_000;
/** Moving this many list items costs about as much as comparing one key. */
const BLOCK_ITEMS = 128;

/**
 * A copy-on-write document. Each list and object on the path to a change is copied once, and then
 * modified in place.
 */
export class PatchDocument {
  #root: Json;
  readonly #mutable = new Map<Json, MutableNode>();
  #work = 0;
  #copiedValues = 0;
  #copiedSize = 0;

  constructor(root: Json) {
    this.#root = root;
  }

  /**
   * The patched document.
   * @throws {PatchFailure} if it is nested so deeply that recursive code would overflow the stack.
   */
  get value(): Json {
    let level: readonly Json[] = [this.#root];
    for (let depth = 0; level.length > 0; depth += 1) {
      if (depth > DEPTH_MAX) throw new PatchFailure();
      level = level.flatMap(childrenOf);
    }
    return this.#root;
  }

  replaceRoot(value: Json): void {
    this.#root = value;
  }

  /**
   * @returns `undefined` for a missing last key.
   * @throws {PatchFailure} if a parent is missing.
   */
  find(steps: readonly string[]): Json | undefined {
    let here: Json | undefined = this.#root;
    for (const step of steps) {
      if (here === undefined) throw new PatchFailure();
      here = childOf(here, step);
    }
    return here;
  }

  /** Sets an object's key, or inserts into a list. */
  add(steps: readonly string[], value: Json): void {
    const { parent, key } = this.#mutableParentAt(steps);
    if (parent.kind === "object") {
      setMember(parent.value, key, value);
      return;
    }
    const { length } = parent.value;
    const index = key === "-" ? length : indexOf(key, length + 1);
    this.#spend(Math.ceil((length - index) / BLOCK_ITEMS));
    parent.value.splice(index, 0, value);
  }

  /** Replaces a value. A missing key of an object is added. */
  replace(steps: readonly string[], value: Json): void {
    const { parent, key } = this.#mutableParentAt(steps);
    setChild(parent, key, value);
  }

  remove(steps: readonly string[]): void {
    const { parent, key } = this.#mutableParentAt(steps);
    if (parent.kind === "list") {
      const { length } = parent.value;
      const index = indexOf(key, length);
      this.#spend(Math.ceil((length - index) / BLOCK_ITEMS));
      parent.value.splice(index, 1);
      return;
    }
    if (!Object.hasOwn(parent.value, key)) throw new PatchFailure();
    Reflect.deleteProperty(parent.value, key);
  }

  /**
   * Returns a value for `copy`. It will appear twice, so none of its parts may be modified in place
   * any more.
   */
  share(steps: readonly string[]): Json {
    const value = this.find(steps) ?? null;
    const waiting = [value];
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      this.#copiedValues += 1;
      if (this.#copiedValues > COPIED_VALUES_MAX) throw new PatchFailure();
      this.#mutable.delete(next);
      this.#copiedSize += sizeOf(next);
      if (this.#copiedSize > COPIED_SIZE_MAX) throw new PatchFailure();
      for (const child of childrenOf(next)) waiting.push(child);
    }
    return value;
  }

  /**
   * Whether the value at the path equals `expected`. @throws {PatchFailure} over the work limit.
   */
  isAt(steps: readonly string[], expected: Json): boolean {
    return this.#isEqual(expected, this.find(steps) ?? null);
  }

  #isEqual(a: Json, b: Json | undefined): boolean {
    this.#spend(1);
    if (a === b) return true;
    if (isJsonList(a) && isJsonList(b)) {
      return a.length === b.length && a.every((item, index) => this.#isEqual(item, b[index]));
    }
    if (!isJsonObject(a) || !isJsonObject(b)) return false;
    const [keys, others] = [Object.keys(a), Object.keys(b)];
    this.#spend(keys.length + others.length);
    if (keys.length !== others.length) return false;
    return keys.every((key) => Object.hasOwn(b, key) && this.#isEqual(a[key] ?? null, b[key]));
  }

  /** The parent of the path's last segment, after making it and its ancestors mutable. */
  #mutableParentAt(steps: readonly string[]): {
    readonly parent: MutableNode;
    readonly key: string;
  } {
    let parent = this.#toMutable(this.#root);
    this.#root = parent.value;
    for (const step of steps.slice(0, -1)) {
      const child = childOf(parent.value, step);
      if (child === undefined) throw new PatchFailure();
      const own = this.#toMutable(child);
      if (own.value !== child) setChild(parent, step, own.value);
      parent = own;
    }
    return { parent, key: steps.at(-1) ?? "" };
  }

  #toMutable(value: Json): MutableNode {
    const known = this.#mutable.get(value);
    if (known !== undefined) return known;
    const own = copyOf(value);
    this.#mutable.set(own.value, own);
    return own;
  }

  #spend(units: number): void {
    this.#work += units;
    if (this.#work > WORK_MAX) throw new PatchFailure();
  }
}

function copyOf(value: Json): MutableNode {
  if (isJsonList(value)) return { kind: "list", value: [...value] };
  if (!isJsonObject(value)) throw new PatchFailure();
  return { kind: "object", value: Object.fromEntries(Object.entries(value)) };
}

function childOf(parent: Json, key: string): Json | undefined {
  if (isJsonList(parent)) return parent[indexOf(key, parent.length)];
  if (!isJsonObject(parent)) throw new PatchFailure();
  return Object.hasOwn(parent, key) ? parent[key] : undefined;
}

function setChild(parent: MutableNode, key: string, value: Json): void {
  if (parent.kind === "object") setMember(parent.value, key, value);
  else parent.value[indexOf(key, parent.value.length)] = value;
}

/** Creates an own property even for `__proto__`, where an assignment would set the prototype. */
function setMember(members: Record<string, Json>, key: string, value: Json): void {
  Object.defineProperty(members, key, {
    value,
    configurable: true,
    enumerable: true,
    writable: true,
  });
}

function childrenOf(value: Json): readonly Json[] {
  if (isJsonList(value)) return value;
  return isJsonObject(value) ? Object.values(value) : [];
}

/** The value's approximate JSON length, without its children. */
function sizeOf(value: Json): number {
  if (isJsonList(value)) return value.length + 1;
  if (!isJsonObject(value)) return JSON.stringify(value).length;
  return Object.keys(value).reduce((size, key) => size + key.length + 4, 1);
}

/**
 * Parses a list index. A negative one counts from the end.
 * @throws {PatchFailure} unless it is below `length`.
 */
function indexOf(key: string, length: number): number {
  const written = /^-?[0-9]+$/.test(key) ? Number(key) : Number.NaN;
  const index = written < 0 ? written + length : written;
  if (!(index >= 0 && index < length)) throw new PatchFailure();
  return index;
}
