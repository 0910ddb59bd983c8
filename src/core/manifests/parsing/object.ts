import type { Profile } from "../../catalogue/profiles/profiles.ts";
import { didYouMean, type Problem } from "../../model/base/problem.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { escapeInvisibleCharacters, pathText, quoted, truncate } from "../../model/base/text.ts";
import { withSharedSchemas } from "../../model/object/crd-schemas.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf, labelOf } from "../../model/object/live-object.ts";
import { groupOf } from "../../model/object/object-id.ts";
import { findCiphertext } from "../files/ciphertext.ts";
import {
  explainExcludedHook,
  hookEventsOf,
  isTriggeredOnly,
  isTurnedOff,
} from "../hook-annotations.ts";
import { findSubstituted, substitute, type Variables } from "../inputs/variables/substitution.ts";
import {
  formatLocation,
  type ManifestLocation,
  type ParsedManifest,
  type Warning,
} from "../manifest.ts";
import type { TextPosition } from "../yaml/document.ts";
import { describeCharacter } from "../yaml/pasted-text.ts";
import { type PathProblem, stripManifest } from "./normalization.ts";

/** The objects of one document, with its warnings and errors. */
export interface ParsedObjects {
  readonly manifests: readonly ParsedManifest[];
  readonly warnings: readonly Warning[];
  readonly problems: readonly Problem[];
}

/** The file that a value comes from, and how to locate its fields. */
interface ParseContext {
  readonly file: string;
  readonly profile: Profile;
  readonly isBuilt?: boolean | undefined;
  readonly declaresFluxChildren?: boolean | undefined;
  /** The object's kind and name, for locations in rendered output. */
  readonly object?: string;
  readonly variables?: Variables | undefined;
  readonly positionOf: (steps: readonly PathSegment[]) => TextPosition;
}

type Path = readonly PathSegment[];

const NO_OBJECTS: ParsedObjects = { manifests: [], warnings: [], problems: [] };

/** Whether a document is meant to be a Kubernetes object. Only those are validated. */
export function isObjectLike(value: Json): value is JsonObject {
  return (
    isJsonObject(value) &&
    hasIdentityKeys(value) &&
    // A kustomization is build input, not a cluster object.
    groupOf(textAt(value, "apiVersion") ?? "") !== "kustomize.config.k8s.io"
  );
}

/**
 * Whether a document has `apiVersion`, `kind` or `metadata`. Similar keys also occur in other file
 * formats, so misspelt keys count only if there are several, or one is like `api_version`.
 */
function hasIdentityKeys(value: JsonObject): boolean {
  if (IDENTITY_KEYS.some((key) => Object.hasOwn(value, key))) return true;
  const { typos } = correctKeys(value);
  return typos.size > 1 || normalizeKey(typos.get("apiVersion") ?? "") === "apiversion";
}

/**
 * Parses one object, or the items of a `List`. Invalid objects are left out of `manifests`, unless
 * their only errors are misspelt keys.
 */
export function parseObject(written: JsonObject, outerContext: ParseContext): ParsedObjects {
  const { value, typos } = correctKeys(written);
  const context =
    outerContext.isBuilt === true
      ? { ...outerContext, object: describeObject(value) }
      : outerContext;
  if (typos.size === 0) return parseObjectOrList(value, context);
  const parsed = parseObjectOrList(value, {
    ...context,
    // Map a path back to the misspelt key that is in the file.
    positionOf: (steps) =>
      context.positionOf(
        steps.map((step, depth) => (depth === 0 && typos.get(String(step))) || step),
      ),
  });
  const problems = [...typos].map(([correct, typo]) => ({
    where: whereOf(context, [typo]),
    what: `unknown key ${quoted(typo)} in a Kubernetes object`,
    ...didYouMean(correct),
  }));
  return { ...parsed, problems: [...problems, ...parsed.problems] };
}

const DESCRIPTION_LENGTH_MAX = 400;

/** `Kind/namespace/name` as written, without the parts that are missing. */
export function describeObject(value: Json): string {
  const parts = [
    textAt(value, "kind") ?? "object",
    textAt(value, "metadata", "namespace"),
    textAt(value, "metadata", "name") ?? textAt(value, "metadata", "generateName"),
  ];
  return escapeInvisibleCharacters(
    truncate(parts.filter(Boolean).join("/"), DESCRIPTION_LENGTH_MAX),
  );
}

function parseObjectOrList(value: JsonObject, context: ParseContext): ParsedObjects {
  const items = itemsOf(value);
  if (items === undefined) return parseSingle(value, context);
  if (!isJsonList(items)) return listError(context, ["items"], "items is not a list");
  const error = Object.hasOwn(value, "items") ? undefined : findMisplacedItems(value, context);
  if (error !== undefined) return error;
  const parsed = items.map((item, index) =>
    parseItem(item, value, {
      ...context,
      positionOf: (steps) => context.positionOf(["items", index, ...steps]),
    }),
  );
  return {
    manifests: parsed.flatMap((each) => each.manifests),
    warnings: parsed.flatMap((each) => each.warnings),
    problems: parsed.flatMap((each) => each.problems),
  };
}

/** Reading misspelt or wrongly indented `items` as an empty list would prune their objects. */
function findMisplacedItems(list: JsonObject, context: ParseContext): ParsedObjects | undefined {
  const metadata = list["metadata"] ?? {};
  if (!isJsonObject(metadata)) return listError(context, ["metadata"], "metadata is not a map");
  const [path] = [
    ...Object.keys(list)
      .filter((key) => !IDENTITY_KEYS.includes(key))
      .map((key) => [key]),
    ...Object.entries(metadata)
      .filter(
        ([key, member]) => key === "items" || (isJsonList(member) && member.some(isObjectLike)),
      )
      .map(([key]) => ["metadata", key]),
  ];
  if (path === undefined) return undefined;
  return listError(context, path, `unknown key ${quoted(path.join("."))} in a List without items`);
}

/** The items of a list kind, which is how `kubectl get -o yaml` writes several objects. */
function itemsOf(value: JsonObject): Json | undefined {
  const kind = textAt(value, "kind") ?? "";
  const items = valueAt(value, "items");
  const isPlainList = kind === "List" && textAt(value, "apiVersion") === "v1";
  if (isPlainList || (kind.endsWith("List") && isJsonList(items))) return items ?? [];
  return undefined;
}

function parseItem(item: Json, list: JsonObject, context: ParseContext): ParsedObjects {
  if (!isJsonObject(item)) return listError(context, [], "a list item is not an object");
  // Items of a typed list such as `ConfigMapList` may omit `apiVersion` and `kind`.
  const kind = (textAt(list, "kind") ?? "").replace(/List$/, "");
  const hasOwnKind = kind === "" || item["kind"] !== undefined || item["apiVersion"] !== undefined;
  const apiVersion = list["apiVersion"] ?? null;
  return parseObject(hasOwnKind ? item : { ...item, apiVersion, kind }, context);
}

/** An error in a hook that no rollout runs must not stop the rollouts. */
function parseSingle(written: JsonObject, context: ParseContext): ParsedObjects {
  if (isTurnedOff(written, context.profile)) return NO_OBJECTS;
  const parsed = substituteAndParse(written, context);
  if (parsed.problems.length === 0 || !isTriggeredOnly(written, context.profile)) return parsed;
  const warnings = parsed.problems.map(({ where, what }) => ({
    where,
    what: `the hook will not run: ${what}`,
  }));
  return { ...NO_OBJECTS, warnings };
}

function substituteAndParse(written: JsonObject, context: ParseContext): ParsedObjects {
  if (
    context.variables === undefined ||
    explainExcludedHook(written, context.profile) !== undefined
  ) {
    return toManifest(written, context);
  }
  const { value, errors, warnings, isChanged, usesSecret, ...affectedFields } = substitute(
    written,
    context.variables,
    context.profile,
  );
  const problems = locate(context, errors);
  const mayBeLeftOut = context.declaresFluxChildren === true && resemblesToolObject(written);
  if (problems.length > 0) {
    const { manifests } = mayBeLeftOut ? toManifest(written, context) : NO_OBJECTS;
    if (manifests.length === 0) return { ...NO_OBJECTS, problems };
    return {
      ...NO_OBJECTS,
      manifests: manifests.map((each) => ({ ...each, variableProblems: problems })),
    };
  }
  const parsed = toManifest(value, context);
  if (!isChanged) return parsed;
  const rendering = {
    generated: [],
    isSensitive: usesSecret,
    substituted: findSubstituted(written, value),
    ...affectedFields,
  };
  return {
    ...parsed,
    manifests: parsed.manifests.map((each) => ({ ...each, rendering })),
    warnings: [...parsed.warnings, ...locate(context, mayBeLeftOut ? [] : warnings)],
  };
}

/** Whether an object may be one of a GitOps tool's that are neither read nor applied. */
function resemblesToolObject(object: JsonObject): boolean {
  return (
    /^(?:flux|argocd)$/.test(labelOf(object, "app.kubernetes.io/part-of") ?? "") ||
    /^(?:image|notification)\.toolkit\.fluxcd\.io\//.test(textAt(object, "apiVersion") ?? "") ||
    object["kind"] === "FluxInstance"
  );
}

function toManifest(value: JsonObject, context: ParseContext): ParsedObjects {
  const exclusion = explainExcludedHook(value, context.profile);
  if (exclusion !== undefined) {
    // The location of rendered output omits the object's name here, because a test Pod's random
    // name would change the stored status on every render.
    const where = context.isBuilt === true ? context.file : whereOf(context, []);
    const events = hookEventsOf(value, context.profile);
    const isForRollback = events.some((each) => each.endsWith("rollback"));
    const warning: Warning = {
      where,
      what: exclusion,
      ...(isForRollback && { code: "RollbackHook" }),
    };
    return { ...NO_OBJECTS, warnings: [warning] };
  }
  if (isLocalConfig(value, context.profile)) {
    const what = "skipped an object annotated with config.kubernetes.io/local-config";
    return { ...NO_OBJECTS, warnings: [{ where: whereOf(context, []), what }] };
  }
  const ciphertextPath = findCiphertext(value);
  if (ciphertextPath !== undefined) {
    const what = `${pathText(ciphertextPath)} is encrypted with SOPS`;
    const expected = "a complete SOPS file, and its key in the stack's decryption.ageKeyFile";
    return reject(context, [{ path: ciphertextPath, what, expected }]);
  }
  const stripped = stripManifest(value, context.profile);
  const problems = [...findIdentityProblems(value, context.profile), ...stripped.problems];
  if (problems.length > 0) return reject(context, problems);

  const apiVersion = textAt(value, "apiVersion") ?? "";
  const name = textAt(value, "metadata", "name") ?? textAt(value, "metadata", "generateName") ?? "";
  const id = { ...idOf(value), name };
  const body = withSharedSchemas(stripped.body, "kept");
  return {
    manifests: [{ id, apiVersion, body, location: locationOf(context, []) }],
    warnings: locate(context, stripped.warnings),
    problems: [],
  };
}

/**
 * Whether the object is marked as input for build tools, not for the cluster.
 * @see
 * https://github.com/kubernetes-sigs/kustomize/blob/master/cmd/config/docs/api-conventions/functions-spec.md
 */
function isLocalConfig(value: JsonObject, { yaml }: Profile): boolean {
  const annotation = valueAt(value, "metadata", "annotations", "config.kubernetes.io/local-config");
  return yaml === "kustomize" ? (annotation ?? "false") !== "false" : annotation === "true";
}

function listError(context: ParseContext, path: Path, what: string): ParsedObjects {
  return reject(context, [{ path, what, expected: "a list of Kubernetes objects" }]);
}

function reject(context: ParseContext, problems: readonly PathProblem[]): ParsedObjects {
  return { ...NO_OBJECTS, problems: locate(context, problems) };
}

/** Replaces the path of each warning or error with its location in the file. */
function locate<Item extends { readonly path: Path }>(
  context: ParseContext,
  items: readonly Item[],
) {
  return items.map(({ path, ...rest }) => ({ where: whereOf(context, path), ...rest }));
}

function whereOf(context: ParseContext, path: readonly PathSegment[]): string {
  return formatLocation(locationOf(context, path));
}

function locationOf(context: ParseContext, path: readonly PathSegment[]): ManifestLocation {
  const { file, object } = context;
  if (object === undefined) return { file, ...context.positionOf(path) };
  return { file, ...context.positionOf([]), object };
}

const IDENTITY_KEYS: readonly string[] = ["apiVersion", "kind", "metadata"];

/** In lower case, without dashes or underscores, so that `api_version` matches `apiVersion`. */
const NORMALIZED_KEYS: readonly string[] = IDENTITY_KEYS.map(normalizeKey);

/** How many keys are checked for typos. Each check is slow, and an object has few top-level keys. */
const TYPO_CANDIDATES_MAX = 1_000;

interface CorrectedObject {
  readonly value: JsonObject;
  /** Maps each correct key to the typo written in its place. */
  readonly typos: ReadonlyMap<string, string>;
}

/**
 * Corrects misspelt `apiVersion`, `kind` and `metadata` keys, so that the rest of the object can
 * still be validated.
 */
function correctKeys(value: JsonObject): CorrectedObject {
  const missingKeys = IDENTITY_KEYS.filter((correct) => !Object.hasOwn(value, correct));
  const writtenKeys =
    missingKeys.length > 0 ? Object.keys(value).slice(0, TYPO_CANDIDATES_MAX) : [];
  const typos = new Map(
    missingKeys.flatMap((correct) => {
      const typo = writtenKeys.find((key) => isTypoOf(key, correct));
      return typo === undefined ? [] : [[correct, typo] as const];
    }),
  );
  if (typos.size === 0) return { value, typos };
  const correctKeyByTypo = new Map([...typos].map(([correct, typo]) => [typo, correct]));
  const corrected = Object.entries(value).map(
    ([key, member]) => [correctKeyByTypo.get(key) ?? key, member] as const,
  );
  return { value: Object.fromEntries(corrected), typos };
}

/**
 * Whether a key is a misspelling of `correct`. The first letter must match, so that real words such
 * as `find` and `version` are not taken for typos.
 */
function isTypoOf(written: string, correct: string): boolean {
  const key = normalizeKey(written);
  return (
    key[0] === normalizeKey(correct)[0] &&
    suggestKey(key, NORMALIZED_KEYS) === normalizeKey(correct)
  );
}

function normalizeKey(key: string): string {
  return key.toLowerCase().replace(/[_-]/g, "");
}

interface IdentityField {
  readonly path: readonly string[];
  readonly isRequired: boolean;
  readonly isWellFormed: (text: string) => boolean;
  readonly expectedFormat: string;
}

const IDENTITY_FIELDS: readonly IdentityField[] = [
  {
    path: ["apiVersion"],
    isRequired: true,
    isWellFormed: (text) =>
      /^(?:[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?\/)?[a-z](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(text),
    expectedFormat: "an API version such as `v1` or `apps/v1`",
  },
  {
    path: ["kind"],
    isRequired: true,
    isWellFormed: (text) => /^[A-Za-z][A-Za-z0-9-]{0,62}$/.test(text),
    expectedFormat: "a kind such as `Deployment`",
  },
  {
    path: ["metadata", "name"],
    isRequired: true,
    isWellFormed: isUrlPathSegment,
    expectedFormat: "a name such as `web-settings`",
  },
  {
    path: ["metadata", "namespace"],
    isRequired: false,
    isWellFormed: (text) => text === "" || isUrlPathSegment(text),
    expectedFormat: "the name of a namespace",
  },
];

/**
 * Validates `apiVersion`, `kind`, name and namespace.
 *
 * @see https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#path-segment-names
 */
function findIdentityProblems(body: JsonObject, profile: Profile): readonly PathProblem[] {
  const metadata = body["metadata"] ?? {};
  if (!isJsonObject(metadata)) {
    return [{ path: ["metadata"], what: "metadata is not a map", expected: "a map with a name" }];
  }
  // Kubernetes uses `generateName` only without a name. Only a hook may rely on it.
  const hasGenerateName =
    (metadata["generateName"] ?? "") !== "" && (metadata["name"] ?? "") === "";
  const isNamedHook = hasGenerateName && hookEventsOf(body, profile).length > 0;
  const name = metadata["name"] ?? metadata["generateName"] ?? null;
  const named = isNamedHook ? { ...body, metadata: { ...metadata, name } } : body;
  const problems = IDENTITY_FIELDS.flatMap((field) => fieldProblems(field, named));
  if (!hasGenerateName || isNamedHook) return problems;
  return [
    {
      path: ["metadata", "generateName"],
      what: "metadata.generateName would create a new object on every apply",
      expected: "metadata.name",
    },
    // The error above already explains the missing name.
    ...problems.filter(({ path }) => path[1] !== "name" || metadata["name"] !== undefined),
  ];
}

function fieldProblems(field: IdentityField, body: JsonObject): readonly PathProblem[] {
  const { path, expectedFormat } = field;
  const value = valueAt(body, ...path) ?? null;
  if (value === null) {
    if (!field.isRequired) return [];
    return [
      {
        path,
        what: `${pathText(path)} is missing`,
        expected: `${expectedFormat}; if this file is not a manifest, list it in .lockstepignore`,
      },
    ];
  }
  if (typeof value === "string" && field.isWellFormed(value)) return [];
  return [
    { path, what: `${pathText(path)} ${describeInvalid(value, field)}`, expected: expectedFormat },
  ];
}

function describeInvalid(value: Json, field: IdentityField): string {
  if (typeof value !== "string") return "is not a string: put it in quotes";
  if (value === "") return "is empty";
  const [character] = FORBIDDEN_IN_NAME.exec(value) ?? [];
  const isVersionSlash = field.path[0] === "apiVersion" && character === "/";
  const cause =
    character === undefined || isVersionSlash ? "" : ` contains ${describeCharacter(character)}`;
  return `is invalid: ${quoted(value)}${cause}`;
}

const FORBIDDEN_IN_NAME = /[/%\s\p{Cc}\p{Cf}\p{Cs}]/u;

function isUrlPathSegment(text: string): boolean {
  return text !== "" && text !== "." && text !== ".." && !FORBIDDEN_IN_NAME.test(text);
}
