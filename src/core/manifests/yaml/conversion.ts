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
import {
  keyText,
  type PlainScalar,
  parseTaggedScalar,
  STANDARD_TAG,
  UNKNOWN_TAG,
  type YamlDialect,
} from "./scalars.ts";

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

interface Path {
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

interface WalkState {
  readonly dialect: YamlDialect;
  isInBrackets: boolean;
  readonly problems: ContentProblem[];
  readonly anchors: Map<string, AnchorEntry>;
  valueCount: number;
  aliasCount: number;
  aliasedValueCount: number;
  /** The total length of the strings and keys so far. */
  length: number;
  remainingAliasedLength: number;
  hasTooManyAliases: boolean;
}

/**
 * Converts a YAML document to the JSON that kubectl would send: merge keys and aliases are
 * resolved, and keys become strings. An invalid value becomes null and is reported.
 *
 * @param root - A node parsed with the `yaml` package's failsafe schema. Its depth must already be
 * checked.
 */
export function convertYaml(
  root: unknown,
  aliasedLengthMax: number = Number.POSITIVE_INFINITY,
  dialect: YamlDialect = "kubectl",
): {
  readonly value: Json;
  readonly problems: readonly ContentProblem[];
} {
  const walk: WalkState = {
    dialect,
    isInBrackets: false,
    problems: [],
    anchors: new Map(),
    valueCount: 0,
    aliasCount: 0,
    aliasedValueCount: 0,
    length: 0,
    remainingAliasedLength: aliasedLengthMax,
    hasTooManyAliases: false,
  };
  return { value: valueOf(root, undefined, walk), problems: walk.problems };
}

function valueOf(node: unknown, path: Path | undefined, walk: WalkState): Json {
  walk.valueCount += 1;
  if (isAlias(node)) return aliasValue(node, path, walk);
  if (!isMap(node) && !isSeq(node) && !isScalar(node)) return null;
  const { valueCount: valueCountBefore, length: lengthBefore } = walk;
  if (node.anchor !== undefined) {
    walk.anchors.set(node.anchor, { value: undefined, valueCount: 0, length: 0 });
  }
  const value = convertNode(node, path, walk);
  if (typeof value === "string") walk.length += value.length;
  if (node.anchor !== undefined) {
    walk.anchors.set(node.anchor, {
      value,
      valueCount: walk.valueCount - valueCountBefore + 1,
      length: walk.length - lengthBefore,
    });
  }
  return value;
}

function convertNode(
  node: YAMLMap | YAMLSeq | Scalar,
  path: Path | undefined,
  walk: WalkState,
): Json {
  if (isScalar(node)) {
    // kustomize keeps the text of every annotation, even if it looks like a number or a boolean.
    if (walk.dialect === "kustomize" && isAnnotation(path)) return String(node.value);
    return jsonOf(parseTaggedScalar(node, walk.dialect, walk.isInBrackets), { node, path, walk });
  }
  const kind = isMap(node) ? "map" : "seq";
  if (node.tag !== undefined && node.tag !== "!" && node.tag !== STANDARD_TAG + kind) {
    report(walk, node, withPathPrefix(path, UNKNOWN_TAG));
  }
  const wasInBrackets = walk.isInBrackets;
  walk.isInBrackets ||= node.flow === true;
  const value = isMap(node)
    ? mapValue(node, path, walk)
    : node.items.map((item, index) => valueOf(item, { parent: path, step: index }, walk));
  walk.isInBrackets = wasInBrackets;
  return value;
}

/** Whether the path is an annotation of the document's object, or of an item of a `List`. */
function isAnnotation(path: Path | undefined): boolean {
  const metadata = path?.parent?.parent;
  if (path?.parent?.step !== "annotations" || metadata?.step !== "metadata") return false;
  const list = metadata.parent?.parent;
  return metadata.parent === undefined || (list?.step === "items" && list.parent === undefined);
}

function aliasValue(alias: Alias, path: Path | undefined, walk: WalkState): Json {
  walk.aliasCount += 1;
  const anchor = walk.anchors.get(alias.source);
  const { valueCount, length } = anchor ?? { valueCount: 0, length: 0 };
  walk.valueCount += valueCount;
  walk.aliasedValueCount += valueCount;
  walk.length += length;
  walk.remainingAliasedLength -= length;
  if (
    walk.aliasCount > ALIASES_MAX ||
    walk.aliasedValueCount > ALIASED_VALUES_MAX ||
    walk.remainingAliasedLength < 0
  ) {
    reportTooManyAliases(alias, walk);
    return null;
  }
  if (anchor?.value !== undefined) return anchor.value;
  // The message omits the alias name, because a password that begins with `*` is read as an alias.
  report(walk, alias, {
    what: `${pathPrefix(path)}an alias ${anchor === undefined ? "has no anchor before it" : "refers to its own anchor"}`,
    expected: "an anchor that ends before the alias, or quotes around a value that begins with `*`",
  });
  return null;
}

/** Reports the alias limit once for each document. */
function reportTooManyAliases(alias: Alias, walk: WalkState): void {
  const expected = `at most ${String(ALIASES_MAX)} aliases in a document, for at most ${String(ALIASED_VALUES_MAX)} values and 4 MiB of text`;
  if (walk.hasTooManyAliases) return;
  walk.hasTooManyAliases = true;
  report(walk, alias, { what: "too many aliases", expected });
}

function mapValue(map: YAMLMap, path: Path | undefined, walk: WalkState): JsonObject {
  const members = new Map<string, Json>();
  const mergedKeys = new Set<string>();
  for (const { key, value } of map.items) {
    if (isMergeKey(key)) {
      const nodeContext = { node: key, path, walk };
      const mergedMaps = readMergedMaps(value, nodeContext);
      if (
        mergedMaps.some((mergedMap) => Object.keys(mergedMap).some((name) => mergedKeys.has(name)))
      ) {
        const what = "two merge keys set the same key";
        report(
          walk,
          key,
          withPathPrefix(path, { what, expected: "one merge key, as in `<<: [*one, *two]`" }),
        );
      }
      for (const mergedMap of mergedMaps) {
        addMerged(mergedMap, { members, mergedKeys }, nodeContext);
      }
      continue;
    }
    const name = keyOf(key, path, walk);
    const member = valueOf(value, { parent: path, step: name ?? "?" }, walk);
    if (name === undefined) continue;
    if (members.has(name) && !mergedKeys.delete(name)) {
      const isHarmless = isJsonEqual(members.get(name), member);
      report(walk, key, { ...duplicateKeyError(name, path), isHarmless });
    }
    members.set(name, member);
  }
  return Object.fromEntries(members);
}

interface NodeContext {
  readonly node: unknown;
  readonly path: Path | undefined;
  readonly walk: WalkState;
}

function isMergeKey(key: unknown): key is Scalar {
  return (
    isScalar(key) &&
    key.value === "<<" &&
    key.type === Scalar.PLAIN &&
    (key.tag === undefined || key.tag === `${STANDARD_TAG}merge`)
  );
}

/** The maps that a merge key names, highest precedence first. */
function readMergedMaps(value: unknown, nodeContext: NodeContext): readonly JsonObject[] {
  const mergePath = { parent: nodeContext.path, step: "<<" };
  const issueCountBefore = nodeContext.walk.problems.length;
  const mergeValue = valueOf(value, mergePath, nodeContext.walk);
  const candidates = isJsonList(mergeValue) && !isAlias(value) ? mergeValue : [mergeValue];
  const maps = candidates.filter((map) => isJsonObject(map));
  if (maps.length < candidates.length && nodeContext.walk.problems.length === issueCountBefore) {
    report(nodeContext.walk, nodeContext.node, {
      what: `${pathPrefix(nodeContext.path)}the value of the merge key is not a map`,
      expected: "a map, or a list of maps",
    });
  }
  return maps;
}

function addMerged(
  map: JsonObject,
  target: { readonly members: Map<string, Json>; readonly mergedKeys: Set<string> },
  nodeContext: NodeContext,
): void {
  for (const [key, value] of Object.entries(map)) {
    if (target.mergedKeys.has(key)) continue;
    if (target.members.has(key)) {
      report(nodeContext.walk, nodeContext.node, {
        what: `${pathPrefix(nodeContext.path)}the merge key comes after ${describeKey(key, nodeContext.path)}, so kubectl would overwrite it`,
        expected: "the merge key first, so that explicit keys take precedence",
      });
      continue;
    }
    target.members.set(key, value);
    target.mergedKeys.add(key);
  }
}

/** Converts a key to a string. If that is impossible, reports an error and returns `undefined`. */
function keyOf(key: unknown, path: Path | undefined, walk: WalkState): string | undefined {
  if (isScalar(key)) {
    const scalar = parseTaggedScalar(key, walk.dialect);
    const text = keyText(scalar);
    const length = text?.length ?? 0;
    walk.length += length;
    if (key.anchor !== undefined) {
      walk.anchors.set(key.anchor, { value: anchorValueOfKey(scalar), valueCount: 1, length });
    }
    if (text === undefined) report(walk, key, unusableKeyError(scalar, path));
    return text;
  }
  const value = isAlias(key) ? aliasValue(key, path, walk) : null;
  if (typeof value === "string") return value;
  report(walk, key, {
    what: `${pathPrefix(path)}a key is not a string`,
    expected: "a plain or quoted string as the key",
  });
  return undefined;
}

function anchorValueOfKey(scalar: PlainScalar): Json {
  return "value" in scalar ? scalar.value : null;
}

function unusableKeyError(scalar: PlainScalar, path: Path | undefined): YamlIssue {
  const kind = scalar.kind === "null" ? "null" : "a number with no exact string form";
  return withPathPrefix(path, { what: `a key that is ${kind}`, expected: "quotes around the key" });
}

function jsonOf(scalar: PlainScalar, nodeContext: NodeContext): Json {
  if (scalar.kind === "null") return null;
  if (scalar.kind !== "refused") return scalar.value;
  if (scalar.rounded !== undefined && isSchemaBound(nodeContext.path)) return scalar.rounded;
  report(nodeContext.walk, nodeContext.node, withPathPrefix(nodeContext.path, scalar));
  return null;
}

/**
 * Whether the path is a `minimum` or `maximum` in a CRD's schema. The API server stores these as
 * doubles, so rounding changes nothing.
 */
function isSchemaBound(path: Path | undefined): boolean {
  if (path?.step !== "maximum" && path?.step !== "minimum") return false;
  for (let current = path.parent; current !== undefined; current = current.parent) {
    if (current.step === "openAPIV3Schema") return true;
  }
  return false;
}

function withPathPrefix(path: Path | undefined, { what, expected }: YamlIssue): YamlIssue {
  return { what: pathPrefix(path) + what, expected };
}

function duplicateKeyError(key: string, path: Path | undefined): YamlIssue {
  return {
    what: `${pathPrefix(path)}${describeKey(key, path)} is written twice`,
    expected: "each key once",
    repeatedKey: key,
  };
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

function report(walk: WalkState, node: unknown, problem: YamlIssue): void {
  // Warnings may use only half the limit, so that they cannot crowd out the error that rejects the
  // document.
  if (walk.problems.length >= (problem.isHarmless === true ? PROBLEMS_MAX / 2 : PROBLEMS_MAX)) {
    return;
  }
  walk.problems.push({ offset: offsetOf(node) ?? 0, ...problem });
}
