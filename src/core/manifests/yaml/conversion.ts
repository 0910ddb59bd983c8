import {
  type Alias,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Scalar,
  type YAMLMap,
  type YAMLSeq,
} from "yaml";
import { pathText, quoted } from "../../model/base/text.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  type PathSegment,
} from "../../model/object/json.ts";
import { offsetOf, type YamlIssue } from "./document.ts";
import { NodePositions } from "./node-positions.ts";
import {
  keyText,
  parseTaggedScalar,
  STANDARD_TAG,
  UNKNOWN_TAG,
  type YamlDialect,
} from "./scalars.ts";
import { compactString } from "./strings.ts";

/** An error or warning at an offset in the text. */
export interface ContentProblem extends YamlIssue {
  readonly offset: number;
}

/** The most aliases in one document. */
const ALIASES_MAX = 1_000;
/** The most values that the aliases of one document may expand to. */
const ALIASED_VALUES_MAX = 100_000;
/** The most errors and warnings reported for one document. */
const PROBLEMS_MAX = 100;
/**
 * Fields that hold possibly secret strings. A nested map or list there is probably an unquoted
 * secret, so errors do not show its keys.
 */
const DATA_FIELDS: ReadonlySet<PathSegment> = new Set(["data", "stringData"]);

/** The last step of a path from the root of a document. */
export interface Path {
  readonly parent: Path | undefined;
  readonly step: PathSegment;
}

/** An anchor's value and its size. */
interface AnchorEntry {
  /** `undefined` while the anchor's node is still being read. */
  readonly value: Json | undefined;
  /** The number of values in it, including nested ones. */
  readonly valueCount: number;
  /** The total length of its strings and keys. */
  readonly length: number;
}

interface Conversion {
  readonly value: Json;
  readonly problems: readonly ContentProblem[];
  readonly outline: NodePositions;
}

const UNFINISHED_ANCHOR: AnchorEntry = { value: undefined, valueCount: 0, length: 0 };

/**
 * Converts a YAML document to the JSON that kubectl would send: merge keys and aliases are
 * resolved, and keys become strings. An invalid value becomes null and is reported.
 *
 * @param root - A node parsed with the `yaml` package's failsafe schema. Its depth must already be
 * checked.
 */
export function convertYaml(
  root: unknown,
  aliasedLengthMax: number,
  dialect: YamlDialect = "kubectl",
): Conversion {
  const converter = new Converter(dialect, aliasedLengthMax);
  const value = converter.convert(root, undefined);
  return { value, problems: converter.problems, outline: converter.outline };
}

class Converter {
  readonly problems: ContentProblem[] = [];
  readonly outline = new NodePositions();
  readonly #dialect: YamlDialect;
  readonly #anchors = new Map<string, AnchorEntry>();
  #isInBrackets = false;
  #valueCount = 0;
  #aliasCount = 0;
  #aliasedValueCount = 0;
  /** The total length of the strings and keys so far. */
  #length = 0;
  #remainingAliasedLength: number;
  #hasTooManyAliases = false;

  constructor(dialect: YamlDialect, aliasedLengthMax: number) {
    this.#dialect = dialect;
    this.#remainingAliasedLength = aliasedLengthMax;
  }

  convert(node: unknown, path: Path | undefined): Json {
    this.#valueCount += 1;
    if (isAlias(node)) return this.#aliasValue(node, path);
    if (!isMap(node) && !isSeq(node) && !isScalar(node)) return null;

    const valueCountBefore = this.#valueCount;
    const lengthBefore = this.#length;
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, UNFINISHED_ANCHOR);
    const read = isScalar(node) ? this.#scalarValue(node, path) : this.#collectionValue(node, path);
    const value = typeof read === "string" ? compactString(read) : read;
    if (typeof value === "string") this.#length += value.length;
    if (node.anchor !== undefined) {
      const valueCount = this.#valueCount - valueCountBefore + 1;
      this.#anchors.set(node.anchor, { value, valueCount, length: this.#length - lengthBefore });
    }
    return value;
  }

  #scalarValue(node: Scalar, path: Path | undefined): Json {
    // kustomize keeps the text of every annotation, even if it looks like a number or a boolean.
    if (this.#dialect === "kustomize" && isAnnotation(path)) return String(node.value);
    const scalar = parseTaggedScalar(node, this.#dialect, this.#isInBrackets);
    if (scalar.kind === "null") return null;
    if (scalar.kind !== "refused") return scalar.value;
    if (scalar.rounded !== undefined && isSchemaBound(path)) return scalar.rounded;
    return this.#report(node, path, { what: scalar.what, expected: scalar.expected });
  }

  #collectionValue(node: YAMLMap | YAMLSeq, path: Path | undefined): Json {
    const kind = isMap(node) ? "map" : "seq";
    if (node.tag !== undefined && node.tag !== "!" && node.tag !== STANDARD_TAG + kind) {
      this.#report(node, path, UNKNOWN_TAG);
    }
    const wasInBrackets = this.#isInBrackets;
    this.#isInBrackets ||= node.flow === true;
    const value = isMap(node) ? this.#mapValue(node, path) : this.#listValue(node, path);
    this.#isInBrackets = wasInBrackets;
    return value;
  }

  #listValue(list: YAMLSeq, parent: Path | undefined): Json {
    const items: Json[] = [];
    for (const item of list.items) {
      const entry = this.outline.open(items.length, offsetOf(item) ?? 0);
      items.push(this.convert(item, { parent, step: items.length }));
      this.outline.close(entry);
    }
    // A copy has no spare capacity.
    return items.slice();
  }

  #aliasValue(alias: Alias, path: Path | undefined): Json {
    this.#aliasCount += 1;
    const anchor = this.#anchors.get(alias.source);
    const { value, valueCount, length } = anchor ?? UNFINISHED_ANCHOR;
    this.#valueCount += valueCount;
    this.#aliasedValueCount += valueCount;
    this.#length += length;
    this.#remainingAliasedLength -= length;
    if (
      this.#aliasCount > ALIASES_MAX ||
      this.#aliasedValueCount > ALIASED_VALUES_MAX ||
      this.#remainingAliasedLength < 0
    ) {
      // The limit is reported once for each document.
      if (this.#hasTooManyAliases) return null;
      this.#hasTooManyAliases = true;
      const expected = `at most ${ALIASES_MAX} aliases in a document, for at most ${ALIASED_VALUES_MAX} values and 4 MiB of text`;
      return this.#report(alias, undefined, { what: "too many aliases", expected });
    }
    if (value !== undefined) return value;
    // The message omits the alias name, because a password that begins with `*` is read as an alias.
    return this.#report(alias, path, {
      what: `an alias ${anchor === undefined ? "has no anchor before it" : "refers to its own anchor"}`,
      expected:
        "an anchor that ends before the alias, or quotes around a value that begins with `*`",
    });
  }

  #mapValue(map: YAMLMap, path: Path | undefined): Json {
    const members: Record<string, Json> = {};
    const mergedKeys = new Set<string>();
    for (const { key, value } of map.items) {
      // No path has a negative step, so a key that is not a scalar is never found.
      const written = isScalar(key) ? compactString(String(key.value)) : -1;
      const entry = this.outline.open(written, offsetOf(key) ?? 0);
      if (isMergeKey(key)) {
        const maps = this.#mergedMaps(key, value, path);
        this.#merge(maps, { members, mergedKeys }, key, path);
        this.outline.close(entry);
        continue;
      }
      const name = this.#keyOf(key, path);
      const member = this.convert(value, { parent: path, step: name ?? "?" });
      this.outline.close(entry);
      if (name === undefined) continue;
      if (Object.hasOwn(members, name) && !mergedKeys.delete(name)) {
        const what = `${describeKey(name, path)} is written twice`;
        const isHarmless = isJsonEqual(members[name], member);
        this.#report(key, path, { what, expected: "each key once", repeatedKey: name, isHarmless });
      }
      setMember(members, name, member);
    }
    return members;
  }

  #merge(
    maps: readonly JsonObject[],
    { members, mergedKeys }: { members: Record<string, Json>; mergedKeys: Set<string> },
    key: Scalar,
    path: Path | undefined,
  ): void {
    if (
      mergedKeys.size > 0 &&
      maps.some((map) => Object.keys(map).some((name) => mergedKeys.has(name)))
    ) {
      const expected = "one merge key, as in `<<: [*one, *two]`";
      this.#report(key, path, { what: "two merge keys set the same key", expected });
    }
    for (const map of maps) {
      for (const name of Object.keys(map)) {
        if (!Object.hasOwn(members, name)) {
          setMember(members, name, map[name] ?? null);
          mergedKeys.add(name);
        } else if (!mergedKeys.has(name)) {
          this.#report(key, path, {
            what: `the merge key comes after ${describeKey(name, path)}, so kubectl would overwrite it`,
            expected: "the merge key first, so that explicit keys take precedence",
          });
        }
      }
    }
  }

  /** The maps that a merge key names, highest precedence first. */
  #mergedMaps(key: Scalar, value: unknown, path: Path | undefined): readonly JsonObject[] {
    const issueCountBefore = this.problems.length;
    const mergeValue = this.convert(value, { parent: path, step: "<<" });
    const candidates = isJsonList(mergeValue) && !isAlias(value) ? mergeValue : [mergeValue];
    const maps = candidates.filter((map) => isJsonObject(map));
    if (maps.length < candidates.length && this.problems.length === issueCountBefore) {
      const what = "the value of the merge key is not a map";
      this.#report(key, path, { what, expected: "a map, or a list of maps" });
    }
    return maps;
  }

  /** Converts a key to a string. If that is impossible, reports an error and returns `undefined`. */
  #keyOf(key: unknown, path: Path | undefined): string | undefined {
    if (!isScalar(key)) {
      const value = isAlias(key) ? this.#aliasValue(key, path) : null;
      if (typeof value === "string") return value;
      const expected = "a plain or quoted string as the key";
      this.#report(key, path, { what: "a key is not a string", expected });
      return undefined;
    }
    const scalar = parseTaggedScalar(key, this.#dialect);
    const text = keyText(scalar);
    const length = text?.length ?? 0;
    this.#length += length;
    if (key.anchor !== undefined) {
      const read = "value" in scalar ? scalar.value : null;
      const value = typeof read === "string" ? compactString(read) : read;
      this.#anchors.set(key.anchor, { value, valueCount: 1, length });
    }
    if (text !== undefined) return compactString(text);
    const kind = scalar.kind === "null" ? "null" : "a number with no exact string form";
    this.#report(key, path, { what: `a key that is ${kind}`, expected: "quotes around the key" });
    return undefined;
  }

  /** Reports an issue at a node, with its path before the message. @returns the value of an invalid node. */
  #report(node: unknown, path: Path | undefined, issue: YamlIssue): null {
    // Warnings may use only half the limit, so that they cannot crowd out the error that rejects the
    // document.
    if (this.problems.length < (issue.isHarmless === true ? PROBLEMS_MAX / 2 : PROBLEMS_MAX)) {
      const what = pathPrefix(path) + issue.what;
      this.problems.push({ offset: offsetOf(node) ?? 0, ...issue, what });
    }
    return null;
  }
}

/** Unlike an assignment, this treats `__proto__` as an ordinary key. */
function setMember(members: Record<string, Json>, name: string, value: Json): void {
  Object.defineProperty(members, name, {
    value,
    enumerable: true,
    writable: true,
    configurable: true,
  });
}

/** Whether the path is an annotation of the document's object, or of an item of a `List`. */
function isAnnotation(path: Path | undefined): boolean {
  const metadata = path?.parent?.parent;
  if (path?.parent?.step !== "annotations" || metadata?.step !== "metadata") return false;
  const list = metadata.parent?.parent;
  return metadata.parent === undefined || (list?.step === "items" && list.parent === undefined);
}

function isMergeKey(key: unknown): key is Scalar {
  return (
    isScalar(key) &&
    key.value === "<<" &&
    key.type === Scalar.PLAIN &&
    (key.tag === undefined || key.tag === `${STANDARD_TAG}merge`)
  );
}

/**
 * Whether the path is a `minimum` or `maximum` in a CRD's schema. The API server stores these as
 * doubles, so rounding changes nothing.
 */
export function isSchemaBound(path: Path | undefined): boolean {
  if (path?.step !== "maximum" && path?.step !== "minimum") return false;
  for (let current = path.parent; current !== undefined; current = current.parent) {
    if (current.step === "openAPIV3Schema") return true;
  }
  return false;
}

/** Names a key for a message, unless it may be part of a secret. */
function describeKey(key: string, path: Path | undefined): string {
  return isInsideDataValue(path) ? "a key" : `key ${quoted(key)}`;
}

/**
 * Formats a path as a message prefix: `spec.ports[0]: `. Steps that may be part of a secret are
 * omitted.
 */
function pathPrefix(path: Path | undefined): string {
  const steps: PathSegment[] = [];
  for (let current = path; current !== undefined; current = current.parent) {
    if (!isInsideDataValue(current.parent)) steps.unshift(current.step);
  }
  return steps.length === 0 ? "" : `${pathText(steps)}: `;
}

/** Whether `path` is at or below a value of `data` or `stringData`. */
function isInsideDataValue(path: Path | undefined): boolean {
  for (let current = path?.parent; current !== undefined; current = current.parent) {
    if (DATA_FIELDS.has(current.step)) return true;
  }
  return false;
}
