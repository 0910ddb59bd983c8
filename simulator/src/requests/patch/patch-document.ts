import { isJsonList, isJsonObject, type Json } from "../../../../src/core/model/object/json.ts";

/**
 * Thrown when an operation of a JSON patch fails. It has no details, because the real server's response
 * gives none.
 */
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
/** The total size of the values that one patch may copy, in characters. */
const COPIED_SIZE_MAX = 3 * 1024 * 1024;
/**
 * The CPU budget of one patch, about a second's worth. One unit of work is comparing one key, or
 * shifting `LIST_ITEMS_PER_WORK_UNIT` list items.
 */
const WORK_UNITS_MAX = 4_000_000;
/** Moving this many list items costs about as much as comparing one key. */
const LIST_ITEMS_PER_WORK_UNIT = 128;

/**
 * The JSON document that a patch is applied to. The original is never modified: each list and object on
 * the path to a change is copied once, and the copy is then modified in place.
 */
export class PatchDocument {
  #root: Json;
  readonly #mutableNodes = new Map<Json, MutableNode>();
  #workUnits = 0;
  #copiedValueCount = 0;
  #copiedSize = 0;

  constructor(root: Json) {
    this.#root = root;
  }

  /**
   * The patched document.
   * @throws {PatchFailure} if it is nested so deeply that recursive code would overflow the stack.
   */
  get value(): Json {
    let valuesAtDepth: readonly Json[] = [this.#root];
    for (let depth = 0; valuesAtDepth.length > 0; depth += 1) {
      if (depth > DEPTH_MAX) throw new PatchFailure();
      valuesAtDepth = valuesAtDepth.flatMap(childrenOf);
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
  find(segments: readonly string[]): Json | undefined {
    let current: Json | undefined = this.#root;
    for (const segment of segments) {
      if (current === undefined) throw new PatchFailure();
      current = childOf(current, segment);
    }
    return current;
  }

  /** Sets an object's key, or inserts into a list. */
  add(segments: readonly string[], value: Json): void {
    const { parent, key } = this.#mutableParentAt(segments);
    if (parent.kind === "object") {
      setMember(parent.value, key, value);
      return;
    }
    const { length } = parent.value;
    const index = key === "-" ? length : parseIndex(key, length + 1);
    this.#chargeWork(Math.ceil((length - index) / LIST_ITEMS_PER_WORK_UNIT));
    parent.value.splice(index, 0, value);
  }

  /** Replaces a value. A missing key of an object is added. */
  replace(segments: readonly string[], value: Json): void {
    const { parent, key } = this.#mutableParentAt(segments);
    setChild(parent, key, value);
  }

  remove(segments: readonly string[]): void {
    const { parent, key } = this.#mutableParentAt(segments);
    if (parent.kind === "list") {
      const { length } = parent.value;
      const index = parseIndex(key, length);
      this.#chargeWork(Math.ceil((length - index) / LIST_ITEMS_PER_WORK_UNIT));
      parent.value.splice(index, 1);
      return;
    }
    if (!Object.hasOwn(parent.value, key)) throw new PatchFailure();
    Reflect.deleteProperty(parent.value, key);
  }

  /**
   * Returns the source value of a `copy` operation. The value will appear twice in the document, so its
   * lists and objects are no longer treated as modifiable in place.
   */
  readForCopy(segments: readonly string[]): Json {
    const value = this.find(segments) ?? null;
    const stack = [value];
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      this.#copiedValueCount += 1;
      if (this.#copiedValueCount > COPIED_VALUES_MAX) throw new PatchFailure();
      this.#mutableNodes.delete(next);
      this.#copiedSize += shallowSize(next);
      if (this.#copiedSize > COPIED_SIZE_MAX) throw new PatchFailure();
      for (const child of childrenOf(next)) stack.push(child);
    }
    return value;
  }

  /**
   * Whether the value at the path equals `expected`. @throws {PatchFailure} over the work limit.
   */
  equalsAt(segments: readonly string[], expected: Json): boolean {
    return this.#isEqual(expected, this.find(segments) ?? null);
  }

  #isEqual(a: Json, b: Json | undefined): boolean {
    this.#chargeWork(1);
    if (a === b) return true;
    if (isJsonList(a) && isJsonList(b)) {
      return a.length === b.length && a.every((item, index) => this.#isEqual(item, b[index]));
    }
    if (!isJsonObject(a) || !isJsonObject(b)) return false;
    const [keys, otherKeys] = [Object.keys(a), Object.keys(b)];
    this.#chargeWork(keys.length + otherKeys.length);
    if (keys.length !== otherKeys.length) return false;
    return keys.every((key) => Object.hasOwn(b, key) && this.#isEqual(a[key] ?? null, b[key]));
  }

  /** The parent of the path's last segment, after making it and its ancestors mutable. */
  #mutableParentAt(segments: readonly string[]): {
    readonly parent: MutableNode;
    readonly key: string;
  } {
    let parent = this.#toMutable(this.#root);
    this.#root = parent.value;
    for (const segment of segments.slice(0, -1)) {
      const child = childOf(parent.value, segment);
      if (child === undefined) throw new PatchFailure();
      const copy = this.#toMutable(child);
      if (copy.value !== child) setChild(parent, segment, copy.value);
      parent = copy;
    }
    return { parent, key: segments.at(-1) ?? "" };
  }

  #toMutable(value: Json): MutableNode {
    const existing = this.#mutableNodes.get(value);
    if (existing !== undefined) return existing;
    const copy = copyOf(value);
    this.#mutableNodes.set(copy.value, copy);
    return copy;
  }

  #chargeWork(units: number): void {
    this.#workUnits += units;
    if (this.#workUnits > WORK_UNITS_MAX) throw new PatchFailure();
  }
}

function copyOf(value: Json): MutableNode {
  if (isJsonList(value)) return { kind: "list", value: [...value] };
  if (!isJsonObject(value)) throw new PatchFailure();
  return { kind: "object", value: Object.fromEntries(Object.entries(value)) };
}

function childOf(parent: Json, key: string): Json | undefined {
  if (isJsonList(parent)) return parent[parseIndex(key, parent.length)];
  if (!isJsonObject(parent)) throw new PatchFailure();
  return Object.hasOwn(parent, key) ? parent[key] : undefined;
}

function setChild(parent: MutableNode, key: string, value: Json): void {
  if (parent.kind === "object") setMember(parent.value, key, value);
  else parent.value[parseIndex(key, parent.value.length)] = value;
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
function shallowSize(value: Json): number {
  if (isJsonList(value)) return value.length + 1;
  if (!isJsonObject(value)) return JSON.stringify(value).length;
  return Object.keys(value).reduce((size, key) => size + key.length + 4, 1);
}

/**
 * Parses a list index. A negative one counts from the end.
 * @throws {PatchFailure} unless it is below `length`.
 */
function parseIndex(key: string, length: number): number {
  const parsed = /^-?[0-9]+$/.test(key) ? Number(key) : Number.NaN;
  const index = parsed < 0 ? parsed + length : parsed;
  if (!(index >= 0 && index < length)) throw new PatchFailure();
  return index;
}
