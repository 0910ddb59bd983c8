import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/**
 * Names the first part of a CRD that an update may remove or restrict. A difference counts unless
 * it is known to be harmless, because the API server drops the data of a removed field.
 *
 * @returns `undefined` if replacing `before` with `after` takes nothing away.
 * @see https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#field-pruning
 */
export function findNarrowing(before: JsonObject, after: JsonObject): string | undefined {
  const [old, next] = [objectAt(before, "spec"), objectAt(after, "spec")];
  const setting =
    FIXED_SETTING_PATHS.find(
      (path) => !isJsonEqual(valueAt(old, ...path), valueAt(next, ...path)),
    ) ?? NAME_LIST_PATHS.find((path) => !isSubset(listAt(old, ...path), listAt(next, ...path)));
  if (setting !== undefined) return `spec.${setting.join(".")}`;
  return firstOf(listAt(old, "versions"), (version) => {
    const name = textAt(version, "name");
    const counterpart = listAt(next, "versions").find((each) => textAt(each, "name") === name);
    if (counterpart === undefined) return `version ${name}`;
    const part = findVersionNarrowing(version, counterpart);
    return part && `${part} in version ${name}`;
  });
}

/**
 * Settings that must stay the same. The API server defaults none of them, so a live CRD can be
 * compared with a manifest.
 */
const FIXED_SETTING_PATHS: readonly (readonly string[])[] = [
  ["scope"],
  ["names", "kind"],
  ["conversion", "webhook", "clientConfig", "url"],
  ...["namespace", "name", "path"].map((key) => [
    "conversion",
    "webhook",
    "clientConfig",
    "service",
    key,
  ]),
];

const NAME_LIST_PATHS: readonly (readonly string[])[] = [
  ["names", "shortNames"],
  ["names", "categories"],
];

function findVersionNarrowing(old: Json, next: Json): string | undefined {
  const flag = ["served", "storage"].find(
    (key) => valueAt(old, key) === true && valueAt(next, key) !== true,
  );
  if (flag !== undefined) return `the flag ${flag}`;
  if (!isJsonEqual(objectAt(old, "subresources") ?? {}, objectAt(next, "subresources") ?? {})) {
    return "the subresources";
  }
  if (!isSubset(listAt(old, "selectableFields"), listAt(next, "selectableFields"))) {
    return "the selectable fields";
  }
  const path = ["schema", "openAPIV3Schema"];
  return findSchemaNarrowing(valueAt(old, ...path), valueAt(next, ...path), "");
}

const PRESERVE_UNKNOWN_FIELDS = "x-kubernetes-preserve-unknown-fields";

function findSchemaNarrowing(
  old: Json | undefined,
  next: Json | undefined,
  field: string,
): string | undefined {
  if (isJsonEqual(old, next)) return undefined;
  const name = field === "" ? "the schema" : `the field ${field}`;
  if (!isJsonObject(old) || !isJsonObject(next)) return name;
  return firstOf([...new Set([...Object.keys(old), ...Object.keys(next)])], (keyword) => {
    if (keyword === "properties") return findPropertyNarrowing(old, next, field);
    if (keyword === "items" || keyword === "additionalProperties") {
      return findSchemaNarrowing(old[keyword], next[keyword], `${field}[*]`);
    }
    const [oldValue, newValue] = [keywordOf(old, keyword), keywordOf(next, keyword)];
    const isHarmless =
      isJsonEqual(oldValue, newValue) ||
      HARMLESS_CHANGES.get(keyword)?.(oldValue, newValue) === true;
    return isHarmless ? undefined : `the ${keyword} rule of ${name}`;
  });
}

/**
 * Finds a removed or restricted property. If the old schema kept unknown fields, a new property
 * counts too, because it restricts a field that accepted any value.
 */
function findPropertyNarrowing(
  old: JsonObject,
  next: JsonObject,
  field: string,
): string | undefined {
  const names = (old[PRESERVE_UNKNOWN_FIELDS] === true ? [old, next] : [old]).flatMap((schema) =>
    Object.keys(objectAt(schema, "properties") ?? {}),
  );
  return firstOf([...new Set(names)], (name) =>
    findSchemaNarrowing(
      valueAt(old, "properties", name),
      valueAt(next, "properties", name),
      field === "" ? name : `${field}.${name}`,
    ),
  );
}

/** A keyword's value as stored: the API server omits empty values, except in `default`. */
function keywordOf(schema: JsonObject, keyword: string): Json | undefined {
  const value = valueAt(schema, keyword) ?? undefined;
  const isEmpty = value === false || value === "" || (isJsonList(value) && value.length === 0);
  return isEmpty && keyword !== "default" ? undefined : value;
}

type IsHarmless = (oldValue: Json | undefined, newValue: Json | undefined) => boolean;

function forKeywords(keywords: string, isHarmless: IsHarmless): [string, IsHarmless][] {
  return keywords.split(" ").map((keyword) => [keyword, isHarmless]);
}

/** The changes of a keyword after which every valid object stays valid and loses no field. */
const HARMLESS_CHANGES: ReadonlyMap<string, IsHarmless> = new Map([
  ...forKeywords("description title example externalDocs", () => true),
  ...forKeywords(`nullable ${PRESERVE_UNKNOWN_FIELDS}`, (_, newValue) => newValue === true),
  ...forKeywords(
    "pattern format multipleOf exclusiveMinimum exclusiveMaximum allOf anyOf oneOf not",
    (_, newValue) => newValue === undefined,
  ),
  ...forKeywords(
    "maximum maxLength maxItems maxProperties",
    (oldValue, newValue) => Number(newValue ?? Infinity) >= Number(oldValue ?? Infinity),
  ),
  ...forKeywords(
    "minimum minLength minItems minProperties",
    (oldValue, newValue) => Number(newValue ?? -Infinity) <= Number(oldValue ?? -Infinity),
  ),
  [
    "enum",
    (oldValue, newValue) =>
      newValue === undefined || (isJsonList(oldValue) && isSubset(oldValue, listAt(newValue))),
  ],
  ["required", (oldValue, newValue) => isSubset(listAt(newValue), listAt(oldValue))],
  [
    "x-kubernetes-validations",
    (oldValue, newValue) => isSubset(rulesOf(newValue), rulesOf(oldValue)),
  ],
]);

function rulesOf(validations: Json | undefined): readonly Json[] {
  return listAt(validations).map((each) => [
    textAt(each, "rule") ?? "",
    valueAt(each, "optionalOldSelf") === true,
  ]);
}

function isSubset(part: readonly Json[], whole: readonly Json[]): boolean {
  return part.every((item) => whole.some((other) => isJsonEqual(item, other)));
}

function firstOf<Item>(
  items: readonly Item[],
  find: (item: Item) => string | undefined,
): string | undefined {
  for (const item of items) {
    const found = find(item);
    if (found !== undefined) return found;
  }
  return undefined;
}
