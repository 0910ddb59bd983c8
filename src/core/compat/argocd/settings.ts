// Source: GetResourceOverrides, IsExcludedResource and GetLabelSelector in util/settings of github.com/argoproj/argo-cd.

import { z } from "zod";
import type { ArgoSettings } from "../../config/surroundings/model.ts";
import {
  type ArgoObject,
  readSettingsObject,
  UNREADABLE_ADVICE,
} from "../../config/surroundings/objects.ts";
import { HARMLESS_CUSTOMIZATIONS } from "../../config/surroundings/settings-keys.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import { maskedExcerpt } from "../../model/base/masking.ts";
import { isJsonObject, type Json, type JsonObject } from "../../model/object/json.ts";
import { parseLabelSelector } from "../../model/object/label-selector.ts";
import type { HealthScript } from "../../rollout/health/script.ts";
import { GeneratorError, readYaml, validateOrThrow } from "./application-set/parameters.ts";
import { Diagnostics } from "./diagnostics.ts";
import { mapIgnoreDifferences } from "./ignore-differences.ts";

const texts = z
  .array(z.string())
  .nullish()
  .transform((each) => each ?? []);
const kindRuleSchema = z.object({ apiGroups: texts, kinds: texts, clusters: texts });
const selectorRuleSchema = kindRuleSchema.extend({
  selector: z
    .string()
    .nullish()
    .transform((each) => each?.trim() ?? "")
    .refine((each) => parseLabelSelector(each) !== undefined, "expected a label selector"),
});
const ignoreSchema = z.object({
  jsonPointers: texts,
  jqPathExpressions: texts,
  managedFieldsManagers: texts,
});
const globalProjectSchema = z.object({
  projectName: z.string(),
  labelSelector: z.record(z.string(), z.json()).nullish(),
});
const customizationsSchema = z.record(z.string(), z.record(z.string(), z.json()).nullable());

const KNOWN_CUSTOMIZATIONS = [
  "health.lua",
  "health.lua.useOpenLibs",
  "ignoreDifferences",
  ...HARMLESS_CUSTOMIZATIONS,
];

/** @param what Why `argocd-cm` is not known, unless it is absent. */
export function withoutSettings(
  what?: string,
  where = "argocd-cm",
  expected = UNREADABLE_ADVICE,
): ArgoSettings {
  return {
    ignoreDifferences: [],
    warnings: [],
    ...(what && { problem: { where, what, expected } }),
  };
}

/** An `argocd-cm` with this data. */
export function toSettingsObject(data: ArgoObject["data"]): ArgoObject {
  const id = { group: "", kind: "ConfigMap", namespace: "", name: "argocd-cm" };
  return readSettingsObject(id, data, "cluster.argocd.settings");
}

type KindRules = readonly z.output<typeof kindRuleSchema>[];

/** The settings for all clusters. `settingsFor` makes the `kindFilter` of one. */
interface SharedSettings extends Omit<ArgoSettings, "kindFilter"> {
  readonly exclusions?: KindRules;
  readonly inclusions?: KindRules;
  readonly selectors?: readonly z.output<typeof selectorRuleSchema>[];
}

/** @param server This cluster's address. */
export function settingsFor(
  { exclusions = [], inclusions = [], selectors = [], ...settings }: SharedSettings,
  server: string,
): ArgoSettings {
  function forServer<Rule extends KindRules[number]>(
    rules: readonly Rule[],
  ): readonly Omit<Rule, "clusters">[] {
    return rules.flatMap(({ clusters, ...rule }) =>
      clusters.length === 0 || clusters.some((each) => matchesGlob(each, server)) ? [rule] : [],
    );
  }
  const [excluded, included] = [forServer(exclusions), forServer(inclusions)];
  const selected = forServer(selectors).filter(({ selector }) => selector !== "");
  const reason = "argocd-cm excludes its kind";
  const hasRules = excluded.length + included.length + selected.length > 0;
  const filter = { excluded, included, ...(selected.length > 0 && { selected }), reason };
  return { ...settings, kindFilter: hasRules ? filter : undefined };
}

export function readSettings({ data, unreadKeys = [], where }: ArgoObject): SharedSettings {
  const unread = new Set(unreadKeys);
  function parseList<Schema extends z.ZodObject>(schema: Schema, key: string): z.output<Schema>[] {
    const value = readYaml(data[key] ?? "", key) ?? [];
    for (const each of findUnknownKeys([value].flat(), Object.keys(schema.shape), key)) {
      unread.add(each);
    }
    return validateOrThrow(z.array(schema), value, key);
  }
  try {
    const exclusions = parseList(kindRuleSchema, "resource.exclusions");
    const inclusions = parseList(kindRuleSchema, "resource.inclusions");
    const selectors = parseList(selectorRuleSchema, "resource.selectors");
    const globalProjects = parseList(globalProjectSchema, "globalProjects");
    const key = "resource.customizations";
    const customizations = validateOrThrow(
      customizationsSchema,
      readYaml(data[key] ?? "", key) ?? {},
      key,
    );
    const { ignoreDifferences, unknownKeys } = readIgnoreDifferences(data, customizations);
    const ignored = [
      ...unread,
      ...findUnknownKeys(Object.values(customizations), KNOWN_CUSTOMIZATIONS, key),
      ...unknownKeys,
    ];
    const diagnostics = new Diagnostics(where, "argocd-cm");
    for (const each of ignoreDifferences) mapIgnoreDifferences(each, false, diagnostics);
    const healthScripts = readHealthScripts(data, customizations);
    const notes = [
      ...diagnostics.problems.map(({ what }) => `${what}, so that difference counts as drift`),
      ...nameIgnoredKeys("argocd-cm", ignored),
    ];
    return {
      ignoreDifferences,
      healthScripts: healthScripts.length > 0 ? healthScripts : undefined,
      globalProjects,
      exclusions,
      inclusions,
      selectors,
      ...(data["cluster.inClusterEnabled"] === "false" && { isInClusterDisabled: true }),
      warnings: notes.map((what) => ({ where, what })),
    };
  } catch (error) {
    if (!(error instanceof GeneratorError)) throw error;
    return withoutSettings(`argocd-cm: ${error.message}`, where, error.expected);
  }
}

/** Adds the warning about `argocd-cmd-params-cm`, if there is one. */
export function withParameters(settings: ArgoSettings, parameters?: ArgoObject): ArgoSettings {
  if (parameters === undefined) return settings;
  const { id, unreadKeys = [], where } = parameters;
  const added = nameIgnoredKeys(id.name, unreadKeys).map((what) => ({ where, what }));
  return { ...settings, warnings: [...settings.warnings, ...added] };
}

function nameIgnoredKeys(configMap: string, keys: readonly string[]): readonly string[] {
  return keys.length > 0 ? [`${configMap}: Lockstep ignores ${keys.join(", ")}`] : [];
}

/** The other keys of the mappings among `values`, each as `key in subject`. */
function findUnknownKeys(
  values: readonly Json[],
  known: readonly string[],
  subject: string,
): readonly string[] {
  const keys = values.flatMap((each) => (isJsonObject(each) ? Object.keys(each) : []));
  return Array.from(
    new Set(keys).difference(new Set(known)),
    (key) => `${maskedExcerpt(key)} in ${subject}`,
  );
}

type Customizations = z.output<typeof customizationsSchema>;

/**
 * One type of customization, by `group/Kind`. A key for one kind replaces that kind's `field` in
 * `resource.customizations`.
 */
function readByKind(
  data: ArgoObject["data"],
  customizations: Customizations,
  { type, field = type }: { readonly type: string; readonly field?: string },
): ReadonlyMap<string, Json> {
  const prefix = `resource.customizations.${type}.`;
  return new Map([
    ...Object.entries(customizations).map(([kind, each]) => [kind, each?.[field] ?? ""] as const),
    ...Object.entries(data)
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, text]) => {
        const kind = key.slice(prefix.length);
        return [kind === "all" ? "*/*" : kind.replace("_", "/"), text] as const;
      }),
  ]);
}

/**
 * `useOpenLibs` is not read: every script gets the libraries that do no I/O, and none gets the others.
 * @throws {GeneratorError}
 */
function readHealthScripts(
  data: ArgoObject["data"],
  customizations: Customizations,
): readonly HealthScript[] {
  const textsByKind = readByKind(data, customizations, { type: "health", field: "health.lua" });
  return Array.from(textsByKind, ([pattern, text]) => ({
    pattern,
    lua: validateOrThrow(z.string(), text, `health.lua of ${pattern}`),
  })).filter(({ lua }) => lua !== "");
}

/** @throws {GeneratorError} */
function readIgnoreDifferences(
  data: ArgoObject["data"],
  customizations: Customizations,
): Pick<ArgoSettings, "ignoreDifferences"> & { readonly unknownKeys: readonly string[] } {
  const textsByKind = readByKind(data, customizations, { type: "ignoreDifferences" });
  const rules: JsonObject[] = [];
  const unknownKeys: string[] = [];
  for (const [groupAndKind, text] of textsByKind) {
    const subject = `ignoreDifferences of ${groupAndKind}`;
    const value = readYaml(validateOrThrow(z.string(), text, subject), subject) ?? {};
    const [kind = "", group = ""] = groupAndKind.split("/").toReversed();
    rules.push({ group, kind, ...validateOrThrow(ignoreSchema, value, subject) });
    unknownKeys.push(...findUnknownKeys([value], Object.keys(ignoreSchema.shape), subject));
  }
  return { ignoreDifferences: rules, unknownKeys };
}
