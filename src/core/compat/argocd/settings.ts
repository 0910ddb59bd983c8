// Source: GetResourceOverrides and IsExcludedResource in util/settings of github.com/argoproj/argo-cd.

import { z } from "zod";
import type { ArgoSettings } from "../../config/surroundings/model.ts";
import { type ArgoObject, UNREADABLE_ADVICE } from "../../config/surroundings/objects.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import type { Json, JsonObject } from "../../model/object/json.ts";
import type { HealthScript } from "../../rollout/health/script.ts";
import { GeneratorError, readYaml, validateOrThrow } from "./application-set/parameters.ts";
import { Diagnostics } from "./diagnostics.ts";
import { mapIgnoreDifferences } from "./ignore-differences.ts";

const texts = z
  .array(z.string())
  .nullish()
  .transform((each) => each ?? []);
const kindRulesSchema = z.array(z.object({ apiGroups: texts, kinds: texts, clusters: texts }));
const ignoreSchema = z.object({
  jsonPointers: texts,
  jqPathExpressions: texts,
  managedFieldsManagers: texts,
});
const globalProjectsSchema = z.array(
  z.object({ projectName: z.string(), labelSelector: z.record(z.string(), z.json()).nullish() }),
);
const customizationsSchema = z.record(z.string(), z.record(z.string(), z.json()).nullable());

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
  return { type: "settings", id, where: "cluster.argocd.settings", data };
}

/** The keys that `readSettings` uses. */
export const READ_KEY =
  /^(?:globalProjects$|cluster\.inClusterEnabled$|resource\.(?:(?:exclusions|inclusions|customizations)$|customizations\.(?:health|ignoreDifferences)\.))/;

/** The keys that change what Argo CD renders or compares, and that Lockstep does not read. */
const UNREAD_KEY =
  /^(?:resource\.(?:compareoptions|customizations\.knownTypeFields\.)|kustomize\.)/;

type KindRules = z.output<typeof kindRulesSchema>;

/** The settings for all clusters. `settingsFor` makes the `kindFilter` of one. */
interface SharedSettings extends Omit<ArgoSettings, "kindFilter"> {
  readonly exclusions?: KindRules;
  readonly inclusions?: KindRules;
}

/** @param server This cluster's address. */
export function settingsFor(
  { exclusions = [], inclusions = [], ...settings }: SharedSettings,
  server: string,
): ArgoSettings {
  const [excluded = [], included = []] = [exclusions, inclusions].map((rules) =>
    rules.flatMap(({ clusters, ...rule }) =>
      clusters.length === 0 || clusters.some((each) => matchesGlob(each, server)) ? rule : [],
    ),
  );
  const reason = "argocd-cm excludes its kind";
  const hasRules = excluded.length + included.length > 0;
  return { ...settings, kindFilter: hasRules ? { excluded, included, reason } : undefined };
}

export function readSettings({ data, where }: ArgoObject): SharedSettings {
  function parse<Value>(schema: z.ZodType<Value>, key: string, fallback: JsonObject | []): Value {
    return validateOrThrow(schema, readYaml(data[key] ?? "", key) ?? fallback, key);
  }
  try {
    const exclusions = parse(kindRulesSchema, "resource.exclusions", []);
    const inclusions = parse(kindRulesSchema, "resource.inclusions", []);
    const customizations = parse(customizationsSchema, "resource.customizations", {});
    const ignoreDifferences = readIgnoreDifferences(data, customizations);
    const diagnostics = new Diagnostics(where, "argocd-cm");
    for (const each of ignoreDifferences) mapIgnoreDifferences(each, false, diagnostics);
    const unreadKeys = Object.keys(data).filter((key) => UNREAD_KEY.test(key));
    const healthScripts = readHealthScripts(data, customizations);
    const notes = [
      ...diagnostics.problems.map(({ what }) => `${what}, so that difference counts as drift`),
      ...(unreadKeys.length > 0 ? [`argocd-cm: Lockstep ignores ${unreadKeys.join(", ")}`] : []),
    ];
    return {
      ignoreDifferences,
      healthScripts: healthScripts.length > 0 ? healthScripts : undefined,
      globalProjects: parse(globalProjectsSchema, "globalProjects", []),
      exclusions,
      inclusions,
      ...(data["cluster.inClusterEnabled"] === "false" && { isInClusterDisabled: true }),
      warnings: notes.map((what) => ({ where, what })),
    };
  } catch (error) {
    if (!(error instanceof GeneratorError)) throw error;
    return withoutSettings(`argocd-cm: ${error.message}`, where, error.expected);
  }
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
): readonly JsonObject[] {
  const textsByKind = readByKind(data, customizations, { type: "ignoreDifferences" });
  const rules: JsonObject[] = [];
  for (const [groupAndKind, text] of textsByKind) {
    const subject = `ignoreDifferences of ${groupAndKind}`;
    const value = readYaml(validateOrThrow(z.string(), text, subject), subject) ?? {};
    const [kind = "", group = ""] = groupAndKind.split("/").toReversed();
    rules.push({ group, kind, ...validateOrThrow(ignoreSchema, value, subject) });
  }
  return rules;
}
