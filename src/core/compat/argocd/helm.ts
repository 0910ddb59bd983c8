// Source: helmTemplate in reposerver/repository/repository.go, and util/helm/cmd.go, in
// github.com/argoproj/argo-cd.

import { withoutUnset } from "../../config/values/settings.ts";
import { OPTIONAL_PREFIX } from "../../manifests/render/settings.ts";
import type { YamlProblem } from "../../manifests/yaml/document.ts";
import { parseShortYaml } from "../../manifests/yaml/parser.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import type { Memos } from "../../model/base/memoize.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../../model/object/json.ts";
import { mergeDeeply } from "./application-set/parameters.ts";
import type { Diagnostics } from "./diagnostics.ts";
import type { Expand } from "./environment.ts";
import { withoutSecretsScheme } from "./helm-secrets.ts";
import { flagAt, nonEmptyAt } from "./values.ts";

interface Context {
  readonly expand: Expand;
  readonly diagnostics: Diagnostics;
  readonly memos: Memos;
  /** Converts a path in `valueFiles` or `fileParameters` to a stack's path, before `expand`. */
  readonly locateFile: (path: string) => string;
}

/** Converts a source's `helm` to a stack's `helm` settings. */
export function mapHelm(helm: Json | undefined, context: Context): JsonObject {
  const { expand, diagnostics } = context;
  const secretFiles = new Set<string>();
  function resolveFile(reference: string, takesGlob: boolean): string {
    const { path: file, isOptional, hasDefaultBackend, refusal } = withoutSecretsScheme(reference);
    if (refusal !== undefined) diagnostics.fail(refusal, "a relative path to a SOPS file");
    const path = expand(context.locateFile(file));
    // Only a repository can be listed: a published chart is not downloaded until its build runs.
    const isExpanded = takesGlob && file === reference && !path.startsWith("chart:");
    if (path.includes("://") || (/[*?[]/.test(path) && !isExpanded)) {
      diagnostics.fail("reads Helm values from a URL or a glob", "the path of each file");
    }
    // An empty parameter of a template leaves two slashes.
    const normalized = path.replaceAll(/\/{2,}/g, "/").replace(/^chart:\//, "chart:");
    if (hasDefaultBackend === true) secretFiles.add(normalized);
    return isOptional ? OPTIONAL_PREFIX + normalized : normalized;
  }
  const parameters = listAt(helm, "parameters").map((each) => ({
    name: textAt(each, "name") ?? "",
    value: escapeCommas(expand(parameterValueOf(each, diagnostics))),
    forceString: flagAt(each, "forceString") ?? false,
  }));
  return withoutUnset({
    releaseName: nonEmptyAt(helm, "releaseName"),
    valuesFiles: [...new Set(textsAt(helm, "valueFiles").map((each) => resolveFile(each, true)))],
    values: isJsonObject(helm) ? valuesOf(helm, context) : {},
    // Of parameters with the same name and `forceString`, only the last is passed to Helm.
    parameters: uniqueBy(parameters, ({ name, forceString }) => `${forceString} ${name}`),
    fileParameters: listAt(helm, "fileParameters").map((each) => ({
      name: textAt(each, "name") ?? "",
      path: resolveFile(textAt(each, "path") ?? "", false),
    })),
    // `resolveFile` has seen every file by now.
    secretFiles: [...secretFiles],
    ignoreMissingValuesFiles: flagAt(helm, "ignoreMissingValueFiles"),
    skipCrds: flagAt(helm, "skipCrds"),
    skipSchemaValidation: flagAt(helm, "skipSchemaValidation"),
    kubeVersion: nonEmptyAt(helm, "kubeVersion"),
    apiVersions: listAt(helm, "apiVersions"),
  });
}

function parameterValueOf(parameter: Json, diagnostics: Diagnostics): string {
  const value = valueAt(parameter, "value") ?? "";
  if (typeof value === "string") return value;
  diagnostics.fail("has a Helm parameter whose value is not a string", "the value in quotes");
  return "";
}

/** Escapes commas, at which `helm --set` would split the value. A list in braces stays unchanged. */
function escapeCommas(value: string): string {
  return /^\{.*\}$/s.test(value) ? value : value.replaceAll(/(?<!\\),/g, String.raw`\,`);
}

function valuesOf(helm: JsonObject, { diagnostics, memos }: Context): JsonObject | undefined {
  const { values, problem } = memos.call(readHelmValues, helm);
  if (problem !== undefined) {
    diagnostics.fail(
      `has an error in line ${problem.line} of helm.values: ${problem.what}`,
      problem.expected,
    );
  } else if (values === undefined) {
    diagnostics.fail("has invalid helm.values", "a text with a YAML mapping");
  }
  return values;
}

/** Reads `valuesObject`, or else `values`. The result has no `values` if they are invalid. */
export function readHelmValues(helm: JsonObject): {
  readonly values?: JsonObject;
  readonly problem?: YamlProblem;
} {
  const valuesObject = objectAt(helm, "valuesObject");
  if (valuesObject !== undefined) return { values: valuesObject };
  const text = valueAt(helm, "values") ?? "";
  if (typeof text !== "string") return {};
  // Argo CD runs Helm 3, which adds no final line break to the text.
  const documents = parseShortYaml(text, Infinity, { total: 0 }, "go");
  // A repeated key is not an error, because Helm uses the last value.
  const problem = documents
    .flatMap(({ problems }) => problems)
    .find(({ isHarmless, repeatedKey }) => isHarmless !== true && repeatedKey === undefined);
  if (problem !== undefined) return { problem };
  const mappings = documents.flatMap(({ value }) => (value === null ? [] : [value]));
  if (!mappings.every(isJsonObject)) return {};
  return { values: mappings.reduce((values, mapping) => mergeDeeply(values, mapping), {}) };
}
