import { PROFILES, type Profile } from "../../../catalogue/profiles/profiles.ts";
import { decodeBase64Bytes } from "../../../model/base/encoding.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  membersOf,
  objectAt,
  type PathSegment,
  valueAt,
} from "../../../model/object/json.ts";
import { annotationOf, labelOf } from "../../../model/object/live-object.ts";
import type { SecretField, UnintendedChange } from "../../manifest.ts";
import { listDocuments } from "../../yaml/parser.ts";
import { parseScalar } from "../../yaml/scalars.ts";
import { type Expansion, expand, type VariableLookup, withoutExpressions } from "./expansion.ts";
import { isStringField } from "./string-fields.ts";
import {
  describeUnintendedChanges,
  isChangedByParsing,
  isScript,
  losesDollar,
  OPT_OUT_KEY,
} from "./unintended-changes.ts";

/** The variables of a stack. */
export interface Variables {
  readonly values: Readonly<Record<string, string>>;
  /** Variables whose value comes from a Secret, or contains a secret such as a decrypted value. */
  readonly secretNames: readonly string[];
  /** Variables whose value had several lines, which are joined in `values`. */
  readonly multilineNames?: readonly string[];
  /**
   * `substitute.from` was not read because there is no cluster, so an unknown variable without a
   * default gets a placeholder.
   */
  readonly isIncomplete?: boolean;
}

type Path = readonly PathSegment[];

interface Substitution {
  readonly value: JsonObject;
  readonly isChanged: boolean;
  readonly usesSecret: boolean;
  readonly secretFields?: readonly SecretField[];
  /** The fields that got a placeholder for an unknown variable. */
  readonly placeholderFields?: readonly (readonly PathSegment[])[];
  /** The changes that a sync refuses. None under Flux's rules, whose objects keep their meaning. */
  readonly unintendedChanges?: readonly UnintendedChange[];
  readonly errors: readonly (Expansion["errors"][number] & { readonly path: Path })[];
  readonly warnings: readonly { readonly path: Path; readonly what: string }[];
}

/**
 * Flux substitutes in serialized YAML. There, these strings are quoted or are blocks, so they stay
 * strings.
 */
const QUOTED_TEMPLATE: Readonly<Record<Profile["substitution"], RegExp>> = {
  "by-field": /^[^\w$]|\n/,
  "as-flux": /^(?:[ #,[\]{}&*!|>'"%@`]|[-?:] |---|\.\.\.)|[\n\t]|: | #|[: ]$/,
};

/** Substitutes variables in an object's keys and strings. A value affects only its own field. */
export function substitute(
  object: JsonObject,
  variables: Variables,
  profile: Profile = PROFILES.Lockstep,
): Substitution {
  const isExact = profile.substitution === "as-flux";
  const errors: Substitution["errors"][number][] = [];
  const unintendedChanges: UnintendedChange[] = [];
  const flags = { isChanged: false, usesSecret: false };
  const secretFields: SecretField[] = [];
  const placeholderFields: Path[] = [];
  function lookup(
    name: string,
    hasDefault: boolean,
    path: Path,
    template: string,
  ): string | undefined {
    if (variables.multilineNames?.includes(name)) {
      unintendedChanges.push({ cause: "line-break", path });
    }
    if (Object.hasOwn(variables.values, name)) return variables.values[name];
    if (variables.isIncomplete === true) {
      if (hasDefault) return undefined;
      placeholderFields.push(path);
      return name.toLowerCase().replaceAll("_", "");
    }
    const isEmpty = !hasDefault && profile.allowsUnsetVariables === true;
    if (isEmpty) unintendedChanges.push({ cause: "unset", path });
    else if (isScript(template, path)) unintendedChanges.push({ cause: "shell-variable", path });
    return isEmpty ? "" : undefined;
  }
  function expandString(template: string, path: readonly PathSegment[]): string {
    if (!template.includes("$")) return template;
    const { secrets, ...expansion } = expandWithSecrets(template, variables, isExact, (...input) =>
      lookup(...input, path, template),
    );
    flags.usesSecret ||= secrets.length > 0;
    if (secrets.some((each) => each !== "")) secretFields.push({ path, secrets });
    for (const error of expansion.errors) errors.push({ ...error, path });
    // As in Flux, a default keeps its `$$`.
    const text = isExact ? withoutExpressions(template) : template;
    const isInSecret = object["kind"] === "Secret";
    if (losesDollar(text, isInSecret)) unintendedChanges.push({ cause: "lost-dollar", path });
    flags.isChanged ||= expansion.text !== template;
    return expansion.text;
  }
  function onString(value: string, path: Path): Json {
    const text = expandString(value, path);
    if (text === value || QUOTED_TEMPLATE[profile.substitution].test(value)) return text;
    const scalarText = isExact ? withoutSpaceAndComment(text) : text;
    const parsedValue = parseSubstitutedValue(scalarText, isStringField(object, path));
    // If the field holds a secret, its parsed form is secret too.
    if (parsedValue !== text && secretFields.at(-1)?.path === path) {
      secretFields.push({ path, secrets: textsOf(parsedValue) });
    }
    if (scalarText.length < text.trim().length) unintendedChanges.push({ cause: "comment", path });
    if (isChangedByParsing(scalarText, parsedValue, path)) {
      unintendedChanges.push({ cause: "changed-type", path });
    }
    return parsedValue;
  }
  const value = isOptedOut(object)
    ? object
    : mapObject(object, [], { onKey: expandString, onString });
  // An unset variable is dropped only because the configuration asks for that.
  const refused = unintendedChanges.filter(({ cause }) => !isExact && cause !== "unset");
  return {
    value,
    ...flags,
    ...(refused.length > 0 && { unintendedChanges: refused }),
    ...(secretFields.length > 0 && { secretFields }),
    ...(placeholderFields.length > 0 && { placeholderFields }),
    errors,
    warnings: describeUnintendedChanges(unintendedChanges).map(({ path, what, expected }) => ({
      path,
      what: `${what}; expected ${expected}`,
    })),
  };
}

interface StringMapper {
  readonly onKey: (key: string, path: Path) => string;
  readonly onString: (value: string, path: Path) => Json;
}

function mapObject(value: JsonObject, path: Path, mapper: StringMapper): JsonObject {
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => [
      mapper.onKey(key, [...path, key]),
      mapValue(member, [...path, key], mapper),
    ]),
  );
}

function mapValue(value: Json, path: Path, mapper: StringMapper): Json {
  if (typeof value === "string") return mapper.onString(value, path);
  if (isJsonObject(value)) return mapObject(value, path, mapper);
  if (!isJsonList(value)) return value;
  return value.map((item, index) => mapValue(item, [...path, index], mapper));
}

function isOptedOut(object: JsonObject): boolean {
  return [labelOf(object, OPT_OUT_KEY), annotationOf(object, OPT_OUT_KEY)].includes("disabled");
}

/** Expands a template, and collects the results of the expressions that use a secret variable. */
function expandWithSecrets(
  template: string,
  { secretNames }: Variables,
  isExact: boolean,
  lookup: VariableLookup,
): Expansion & { readonly secrets: readonly string[] } {
  const secrets: string[] = [];
  let expressionUsesSecret = false;
  function trackedLookup(name: string, hasDefault: boolean): string | undefined {
    expressionUsesSecret ||= secretNames.includes(name);
    return lookup(name, hasDefault);
  }
  function onExpression(text: string): void {
    if (expressionUsesSecret) secrets.push(text);
    expressionUsesSecret = false;
  }
  return { ...expand(template, trackedLookup, { isExact, onExpression }), secrets };
}

/** The paths at which the result of `substitute` differs from the original. */
export function findSubstituted(original: Json | undefined, substituted: Json): readonly Path[] {
  if (original === substituted) return [];
  if (typeof original !== "object" || typeof substituted !== "object" || substituted === null) {
    return [[]];
  }
  return membersOf(substituted).flatMap(([step, member]) =>
    findSubstituted(valueAt(original, step), member).map((subPath) => [step, ...subPath]),
  );
}

/**
 * Parses a substituted value as YAML, because Flux substitutes in YAML text. The result may have
 * any type, unless it is for a string field.
 */
function parseSubstitutedValue(text: string, isForStringField: boolean): Json {
  if (/^(["']).*\1$/.test(text)) return readYaml(text);
  if (isForStringField) return text;
  if (/^(?:\[.*\]|\{.*\})$/.test(text)) return readYaml(text);
  const scalar = parseScalar(text);
  if (scalar.kind === "null") return null;
  return "value" in scalar ? scalar.value : text;
}

/** What YAML reads of an unquoted value: neither the spaces around it, nor a comment after it. */
function withoutSpaceAndComment(text: string): string {
  const trimmed = text.trim();
  return /^["'[{]/.test(trimmed) ? trimmed : trimmed.replace(/(?:^|\s)#.*/s, "").trimEnd();
}

function readYaml(text: string): Json {
  const [document] = listDocuments(text, 1);
  return document === undefined || document.problems.length > 0 ? text : document.value;
}

const FLUX_LABEL = "kustomize.toolkit.fluxcd.io/name";

/**
 * Finds the variables that are still `${…}` in the manifest, but not in a live object that Flux
 * applied. Applying the manifest would overwrite their values.
 */
export function findUnfilledVariables(manifest: JsonObject, live: JsonObject): readonly string[] {
  if (labelOf(live, FLUX_LABEL) === undefined) return [];
  const liveExpressions = expressionsIn(live);
  const unfilled = expressionsIn(manifest).filter(
    (expression) => !liveExpressions.includes(expression),
  );
  return [...new Set(unfilled.map((expression) => expression.replace(/^\$+\{/, "")))];
}

/** The beginnings of expressions, escaped ones included: `${DOMAIN`, `$${HOME`. */
function expressionsIn(object: JsonObject): readonly string[] {
  const encoded = object["kind"] === "Secret" ? stringsIn(objectAt(object, "data") ?? {}) : [];
  const texts = [...stringsIn(object), ...encoded.map((text) => decodeBase64Bytes(text) ?? "")];
  return texts.flatMap((text) => text.match(/\$?\$\{[A-Za-z_]\w*/g) ?? []);
}

function textsOf(value: Json): readonly string[] {
  return typeof value === "number" ? [String(value)] : stringsIn(value);
}

function stringsIn(value: Json): readonly string[] {
  if (isJsonList(value)) return value.flatMap(stringsIn);
  if (isJsonObject(value)) return Object.entries(value).flatMap(stringsIn);
  return typeof value === "string" ? [value] : [];
}
