import { PROFILES } from "../../catalogue/profiles/profiles.ts";
import type { Problem } from "../../model/base/problem.ts";
import { isJsonList, type Json, textAt } from "../../model/object/json.ts";
import { explainUnreadDocument, findLfsPointer, isCompleteObject } from "../files/unread-input.ts";
import type { Variables } from "../inputs/variables/substitution.ts";
import type { ParsedFile, SkippedInput, SourceFile } from "../manifest.ts";
import type { TextPosition, YamlDocument, YamlProblem } from "../yaml/document.ts";
import { parseYaml } from "../yaml/parser.ts";
import { OBJECTS_MAX, tooManyObjects } from "./assembly.ts";
import { describeObject, isObjectLike, type ParsedObjects, parseObject } from "./object.ts";

/**
 * A file without `apiVersion`, `kind` or `metadata` is still parsed up to this length, to report
 * typos and syntax errors.
 */
const NON_MANIFEST_LENGTH_MAX = 256 * 1024;
/** The most errors reported for one file. */
const PROBLEMS_MAX = 100;
/** Control characters that kubectl's YAML parser always rejects. */
// oxlint-disable-next-line no-control-regex -- these are the characters to find
const CONTROL_CHARACTER = /[\0-\b\v\f\u000E-\u001F\u007F-\u0084\u0086-\u009F]/;

/**
 * Parses the Kubernetes objects in a YAML or JSON file, and skips other documents. It never throws
 * and is pure, so results can be cached.
 *
 * @param documents The documents of the text, if the caller has parsed them in the dialect of its profile.
 * @returns The objects, or all errors with `path:line:column`. Nothing in a file with errors may be
 * applied.
 */
export function parseFile(
  file: SourceFile,
  variables?: Variables,
  documents?: readonly YamlDocument[],
): ParsedFile {
  const lfsError = findLfsPointer(file.path, file.text);
  if (lfsError !== undefined) return { ok: false, problems: [lfsError], readableManifests: [] };
  const { path, text } = file;
  const looksLikeManifest = containsManifestKey(text);
  const controlCharacterError = findControlCharacter(text);
  if (controlCharacterError !== undefined) {
    // The file cannot be parsed. That is an error if it looks like a manifest. Otherwise the file is
    // skipped and blocks pruning.
    const problem = problemOf(controlCharacterError, file, null);
    if (!looksLikeManifest) return skipFile({ where: problem.where, fault: problem.what });
    return { ok: false, problems: [problem], readableManifests: [] };
  }
  const shouldParse = looksLikeManifest || text.length <= NON_MANIFEST_LENGTH_MAX;
  if (!shouldParse) return skipFile({ where: path, fault: explainUnreadDocument(text) ?? null });
  return readDocuments(documentsOf(file, documents), file, looksLikeManifest, variables);
}

/**
 * Reads the documents of a file. Stops at the limit on errors or objects, or at the first syntax
 * error in a file that does not look like a manifest.
 */
function readDocuments(
  documents: Iterable<YamlDocument>,
  file: SourceFile,
  looksLikeManifest: boolean,
  variables: Variables | undefined,
): ParsedFile {
  const results: DocumentResult[] = [];
  let errorCount = 0;
  let objectCount = 0;
  for (const document of documents) {
    const result = readDocument(document, file, looksLikeManifest, variables);
    if (result !== NON_OBJECT) results.push(result);
    errorCount += result.problems.length;
    objectCount += result.manifests.length;
    if (objectCount > OBJECTS_MAX) {
      return { ok: false, problems: [tooManyObjects(file.path)], readableManifests: [] };
    }
    if (errorCount > PROBLEMS_MAX || (document.isBroken && !looksLikeManifest)) break;
  }
  return mergeResults(results, file.path);
}

function* documentsOf(file: SourceFile, parsed?: readonly YamlDocument[]): Generator<YamlDocument> {
  const { text, profile: { yaml, fluxObjectYaml } = PROFILES.Lockstep } = file;
  const readsFluxObjectsAgain =
    file.declaresFluxChildren === true && file.isBuilt !== true && fluxObjectYaml !== yaml;
  const otherReading = parseYaml(text, { dialect: fluxObjectYaml });
  for (const document of parsed ?? parseYaml(text, { dialect: yaml })) {
    const isReadAgain =
      readsFluxObjectsAgain &&
      textAt(document.value, "apiVersion")?.includes(".toolkit.fluxcd.io/") === true;
    yield isReadAgain ? advanceTo(document, otherReading) : document;
  }
}

/** The same document in another reading of its text. */
function advanceTo(document: YamlDocument, reading: Iterator<YamlDocument, void>): YamlDocument {
  const { line } = document.positionOf([]);
  for (let step = reading.next(); step.done !== true; step = reading.next()) {
    const other = step.value;
    if (other.value !== null && other.positionOf([]).line === line) return other;
  }
  return document;
}

function mergeResults(results: readonly DocumentResult[], path: string): ParsedFile {
  const manifests = results.flatMap((result) => result.manifests);
  const problems = results.flatMap((result) => result.problems);
  if (problems.length > 0) {
    return { ok: false, problems: problems.slice(0, PROBLEMS_MAX), readableManifests: manifests };
  }
  const unreadInput = results.find((result) => result.unreadInput !== undefined)?.unreadInput;
  // A file without objects is skipped silently. A non-object document among objects gets a warning.
  if (results.every((result) => result.isNonObject)) {
    return skipFile(unreadInput ?? { where: path, fault: null });
  }
  const warnings = results.flatMap((result) => result.warnings);
  return {
    ok: true,
    value: { manifests, warnings, skippedInputs: unreadInput === undefined ? [] : [unreadInput] },
  };
}

function skipFile(input: SkippedInput): ParsedFile {
  return { ok: true, value: { manifests: [], warnings: [], skippedInputs: [input] } };
}

interface DocumentResult extends ParsedObjects {
  readonly isNonObject: boolean;
  /** Set if the document was not understood but is not an error. It then blocks pruning. */
  readonly unreadInput?: SkippedInput;
}

const NON_OBJECT: DocumentResult = { manifests: [], warnings: [], problems: [], isNonObject: true };

function findControlCharacter(text: string): YamlProblem | undefined {
  const match = CONTROL_CHARACTER.exec(text);
  if (match === null) return undefined;
  return {
    ...positionAt(text, match.index),
    what: "control characters are not allowed in YAML",
    expected: 'an escape such as "\\u0007" in double quotes',
  };
}

function readDocument(
  document: YamlDocument,
  file: SourceFile,
  looksLikeManifest: boolean,
  variables: Variables | undefined,
): DocumentResult {
  function select(test: (issue: YamlProblem) => boolean): readonly Problem[] {
    return document.problems.filter(test).map((each) => problemOf(each, file, document.value));
  }
  const problems = select((each) => !isWarning(each, file));
  if (document.isBroken) {
    const [first] = problems;
    if (looksLikeManifest || first === undefined) return { ...NON_OBJECT, problems };
    return { ...NON_OBJECT, unreadInput: { where: first.where, fault: first.what } };
  }
  const { value } = document;
  if (!isObjectLike(value)) return readNonObject(document, file);
  const objects = parseObject(value, {
    file: file.path,
    profile: file.profile ?? PROFILES.Lockstep,
    isBuilt: file.isBuilt,
    declaresFluxChildren: file.declaresFluxChildren,
    positionOf: document.positionOf,
    variables,
  });
  // If the object is invalid, invisible characters from pasted text are the likely cause. They are
  // then reported in place of the object's own errors.
  const pasteErrors = select(({ isPasted }) => isPasted === true && objects.problems.length > 0);
  const warnings = select((each) => isWarning(each, file)).map(({ where, what }) => ({
    where,
    what,
  }));
  return {
    ...objects,
    warnings: [...warnings, ...objects.warnings],
    // Drop the objects after a YAML error: invalid values became null, which would cause
    // misleading errors later.
    manifests: problems.length === 0 ? objects.manifests : [],
    problems: [...problems, ...(pasteErrors.length > 0 ? pasteErrors : objects.problems)],
    isNonObject: false,
  };
}

function isWarning({ isHarmless, repeatedKey }: YamlProblem, file: SourceFile): boolean {
  // A repeated kind or metadata suggests a missing `---`, which would drop an object.
  const isOverride =
    repeatedKey !== undefined && repeatedKey !== "kind" && repeatedKey !== "metadata";
  return isHarmless === true || (isOverride && file.allowsRepeatedKeys === true);
}

function problemOf(
  { what, expected, ...position }: YamlProblem,
  file: SourceFile,
  value: Json,
): Problem {
  return { where: whereOf(file, position, value), what, expected };
}

function readNonObject({ value, positionOf }: YamlDocument, file: SourceFile): DocumentResult {
  if (value === null) return NON_OBJECT;
  const where = whereOf(file, positionOf([]), null);
  if (isJsonList(value) && value.some(isCompleteObject)) {
    const what = "the objects are in a bare list, which kubectl does not accept";
    const expected =
      "separate documents, or `apiVersion: v1`, `kind: List` and the objects in `items`";
    return { ...NON_OBJECT, problems: [{ where, what, expected }] };
  }
  const fault = explainUnreadDocument(value);
  if (fault !== undefined) return { ...NON_OBJECT, unreadInput: { where, fault } };
  return {
    ...NON_OBJECT,
    warnings: [{ where, what: "skipped a document that is not a Kubernetes object" }],
  };
}

/**
 * Whether the text has `apiVersion`, `kind` or `metadata` as a key, ignoring case. If not, it is
 * not meant as a manifest.
 */
function containsManifestKey(text: string): boolean {
  return /(?<![\w-])(?:api[_-]?version|kind|metadata)["']?\s*:/i.test(text);
}

function positionAt(text: string, offset: number): TextPosition {
  const before = text.slice(0, offset).split(/\r\n?|\n/);
  return { line: before.length, column: (before.at(-1) ?? "").length + 1 };
}

/**
 * Formats the location of a YAML error. A syntax error names no field, so for renderer output the
 * location includes the line in the rendered text.
 */
function whereOf(
  { path, isBuilt }: SourceFile,
  { line, column }: TextPosition,
  value: Json,
): string {
  if (isBuilt !== true) return `${path}:${line}:${column}`;
  return `${path} (${isObjectLike(value) ? `${describeObject(value)}, ` : ""}rendered line ${line})`;
}
