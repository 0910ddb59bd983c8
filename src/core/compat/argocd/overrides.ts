// Source: mergeSourceParameters in reposerver/repository/repository.go, in
// github.com/argoproj/argo-cd.

import { z } from "zod";
import { directoryConfig } from "../../config/schema/argocd.ts";
import { kustomizeConfig } from "../../config/schema/kustomize.ts";
import { helmRenderKeys } from "../../config/schema/render.ts";
import { withoutUnset } from "../../config/values/settings.ts";
import type { DirectorySettings } from "../../manifests/files/argocd-directory.ts";
import { IGNORED_OVERRIDE_KEYS } from "../../manifests/files/argocd-files.ts";
import type { KustomizeSettings } from "../../manifests/files/overlay.ts";
import type { HelmSettings } from "../../manifests/render/settings.ts";
import { parseShortYaml } from "../../manifests/yaml/parser.ts";
import { Memos } from "../../model/base/memoize.ts";
import type { Parsed } from "../../model/base/problem.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textsAt,
} from "../../model/object/json.ts";
import { checkFields } from "../fields.ts";
import { Diagnostics } from "./diagnostics.ts";
import { createExpander } from "./environment.ts";
import { APPLICATION_FIELDS } from "./fields.ts";
import { mapHelm, readHelmValues } from "./helm.ts";
import { mapKustomize } from "./kustomize.ts";
import { isUnsetOrEmpty } from "./values.ts";

/** The settings of a stack that an override file (`.argocd-source*.yaml`) can change. */
export interface OverridableSettings {
  readonly directory: DirectorySettings;
  readonly helm: HelmSettings;
  readonly kustomize?: KustomizeSettings | undefined;
}

/**
 * The stack key that each supported field of an override file replaces. Other fields are rejected,
 * because Argo CD merges them or they affect more than the render.
 */
const STACK_KEY_BY_FIELD: ReadonlyMap<string, string> = new Map([
  ...[
    "directory.disableExtensionFilter",
    "directory.exclude",
    "directory.include",
    "directory.recurse",
    "helm.apiVersions",
    "helm.fileParameters",
    "helm.kubeVersion",
    "helm.parameters",
    "helm.skipSchemaValidation",
    "helm.values",
    "kustomize.components",
    "kustomize.ignoreMissingComponents",
    "kustomize.images",
    "kustomize.namePrefix",
    "kustomize.nameSuffix",
    "kustomize.namespace",
    "kustomize.patches",
    "kustomize.replicas",
  ].map((field) => [field, field.slice(field.indexOf(".") + 1)] as const),
  // No stack has this key: there is one version of kustomize.
  ["kustomize.version", "version"],
  ["helm.ignoreMissingValueFiles", "ignoreMissingValuesFiles"],
  ["helm.valueFiles", "valuesFiles"],
  ["helm.valuesObject", "values"],
]);

const overridableSchema = z.object({
  directory: directoryConfig,
  helm: z.object({
    ...helmRenderKeys,
    valuesFiles: z.array(z.string()).default([]),
    values: z.record(z.string(), z.json()).default({}),
  }),
  kustomize: kustomizeConfig.optional(),
});

/** Applies one `.argocd-source*.yaml`. As in a JSON merge patch, a list replaces the Application's list. */
export function applyOverrideFile(
  settings: OverridableSettings,
  file: { readonly path: string; readonly text: string },
  namespace: string,
): Parsed<OverridableSettings> {
  const diagnostics = new Diagnostics(file.path, "the override file");
  const patch = readPatch(file.text, diagnostics);
  const mapped = mapPatch(patch, settings, namespace, diagnostics);
  const buildTool = ["helm", "kustomize"].find((key) => !isUnsetOrEmpty(patch[key]));
  function merge(section: string, current: object = {}): object {
    const replacedKeys = Object.keys(objectAt(patch, section) ?? {}).map((field) =>
      STACK_KEY_BY_FIELD.get(`${section}.${field}`),
    );
    const keptEntries = Object.entries(current).filter(([key]) => !replacedKeys.includes(key));
    return { ...Object.fromEntries(keptEntries), ...objectAt(mapped, section) };
  }
  const result = overridableSchema.safeParse({
    directory: { build: buildTool, ...merge("directory", settings.directory) },
    helm: merge("helm", settings.helm),
    kustomize:
      buildTool === "kustomize" || settings.kustomize
        ? merge("kustomize", settings.kustomize)
        : undefined,
  });
  for (const { path } of result.error?.issues ?? []) {
    diagnostics.fail(
      `gives an invalid ${path.join(".")}`,
      "a value that an Application could have",
    );
  }
  if (!result.success || diagnostics.problems.length > 0) {
    return { ok: false, problems: diagnostics.problems };
  }
  const secretFiles = [
    ...(settings.helm.secretFiles ?? []),
    ...textsAt(mapped, "helm", "secretFiles"),
  ];
  const helm = {
    ...merge("helm", settings.helm),
    ...result.data.helm,
    ...(secretFiles.length > 0 && { secretFiles }),
  };
  return {
    ok: true,
    value: { ...result.data, helm: { ...helm, releaseName: settings.helm.releaseName } },
  };
}

function readPatch(text: string, diagnostics: Diagnostics): JsonObject {
  const [document] = parseShortYaml(text, 1);
  const patch = document?.value ?? {};
  if (!isJsonObject(patch) || document?.problems.some((each) => each.isHarmless !== true)) {
    diagnostics.fail(
      "cannot be parsed",
      "a YAML mapping with the fields of an Application's source",
    );
    return {};
  }
  return Object.fromEntries(
    Object.entries(withCanonicalKeyCase(patch, "spec.source")).filter(
      ([key]) => !IGNORED_OVERRIDE_KEYS.has(key),
    ),
  );
}

/** Fixes the case of keys such as `forcestring`, because Argo CD ignores case in field names. */
function withCanonicalKeyCase(object: JsonObject, path: string): JsonObject {
  const names = Object.keys(APPLICATION_FIELDS)
    .filter((each) => each.startsWith(`${path}.`))
    .flatMap((each) => each.slice(path.length + 1).split(".", 1));
  function convert(value: Json, name: string): Json {
    if (isJsonList(value)) return value.map((each) => convert(each, name));
    return isJsonObject(value) ? withCanonicalKeyCase(value, `${path}.${name}`) : value;
  }
  if (names.length === 0) return object;
  return Object.fromEntries(
    Object.entries(object).map(([key, value]) => {
      const name = names.find((each) => each.toLowerCase() === key.toLowerCase()) ?? key;
      return [name, convert(value, name)];
    }),
  );
}

function mapPatch(
  patch: JsonObject,
  { directory, helm }: OverridableSettings,
  namespace: string,
  diagnostics: Diagnostics,
): JsonObject {
  const fields = Object.entries(patch).flatMap(([section, value]) =>
    isJsonObject(value) ? Object.keys(value).map((key) => `${section}.${key}`) : section,
  );
  const findings = checkFields("", { spec: { source: patch } }, APPLICATION_FIELDS);
  const refused = [
    ...findings.flatMap(({ field, status }) =>
      status === "warns" ? [] : field.replace(".spec.source.", ""),
    ),
    ...fields.filter((field) => !STACK_KEY_BY_FIELD.has(field)),
    // If the Application has inline values, the result depends on whether they are in
    // `valuesObject` or `values`, because Argo CD prefers the former. The stack's settings do not
    // say which.
    ...fields.filter(
      (field) => STACK_KEY_BY_FIELD.get(field) === "values" && Object.keys(helm.values).length > 0,
    ),
    ...fields.filter((field) => field.startsWith("helm.") && helm.chart !== undefined),
  ];
  for (const field of new Set(refused)) {
    diagnostics.fail(
      `sets ${field}, which is not supported there`,
      "the setting in the Application",
    );
  }
  const environment = {
    ARGOCD_APP_NAME: directory.application ?? "",
    ARGOCD_APP_NAMESPACE: namespace,
  };
  const expand = createExpander(environment, diagnostics);
  function locateFile(path: string): string {
    if (path.startsWith("$")) diagnostics.fail(`reads ${path}`, "a path in the chart's repository");
    return path;
  }
  const memos = new Memos();
  if (isJsonObject(patch["helm"])) memos.call(readHelmValues, patch["helm"]);
  return {
    directory: withoutUnset(objectAt(patch, "directory") ?? {}),
    helm: mapHelm(patch["helm"], { expand, diagnostics, locateFile, memos }),
    kustomize: mapKustomize(patch["kustomize"], expand, diagnostics),
  };
}
