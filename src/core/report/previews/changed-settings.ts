import { dequal } from "dequal";
import type { StackConfig } from "../../config/agent-config.ts";
import { markdownCode } from "../messages/markdown.ts";

const VALUE_LENGTH_MAX = 80;

/** The settings that are compared key by key. */
const NESTED_SETTINGS: ReadonlySet<string> = new Set(["source", "helm", "helm.chart"]);

/** The settings whose values are shown. Others may quote credentials or the agent's configuration. */
const SETTINGS_WITH_SHOWN_VALUES: ReadonlySet<string> = new Set([
  "createNamespace",
  "dependsOn",
  "helm.chart.name",
  "helm.chart.version",
  "helm.kubeVersion",
  "helm.releaseName",
  "helm.valuesFiles",
  "mode",
  "source.path",
]);

/**
 * Describes how a pull request changes a child's settings. Moving the child's declaration does not
 * count as a change.
 *
 * @param showsValues False if readers may not have access to the declaration.
 */
export function describeChangedSettings(
  before: StackConfig,
  after: StackConfig,
  showsValues: boolean,
): readonly string[] {
  const shouldWarnOfNamespace = showsValues && before.namespace !== after.namespace;
  const texts = findDifferences(before, after, "")
    .filter(({ key }) => key !== "parent" && !(key === "namespace" && shouldWarnOfNamespace))
    .map(({ key, values }) => {
      const [from, to] =
        showsValues && SETTINGS_WITH_SHOWN_VALUES.has(key) ? values.map(valueText) : [];
      return markdownCode(key) + (from && to ? ` from ${from} to ${to}` : "");
    });
  if (!dequal(before.parent?.dataObjects, after.parent?.dataObjects)) {
    texts.push("the content of a ConfigMap or Secret that it reads");
  }
  const warning = `**Its namespace changes** from ${markdownCode(before.namespace)} to ${markdownCode(after.namespace)}. Objects that follow it are recreated there, without their data.`;
  return [
    ...(shouldWarnOfNamespace ? [warning] : []),
    ...(texts.length === 0 ? [] : [`Its settings change: ${texts.join("; ")}.`]),
  ];
}

function findDifferences(
  before: object,
  after: object,
  prefix: string,
): readonly { readonly key: string; readonly values: readonly unknown[] }[] {
  const earlier = new Map<string, unknown>(Object.entries(before));
  const later = new Map<string, unknown>(Object.entries(after));
  return [...new Set([...later.keys(), ...earlier.keys()])].flatMap((name) => {
    const [key, from, to] = [prefix + name, earlier.get(name), later.get(name)];
    if (dequal(from, to)) return [];
    return NESTED_SETTINGS.has(key) && from instanceof Object && to instanceof Object
      ? findDifferences(from, to, `${key}.`)
      : [{ key, values: [from, to] }];
  });
}

/** Formats a value as Markdown; `undefined` if it is too long. */
function valueText(value: unknown): string | undefined {
  const text = [value].flat().join(", ");
  if (text === "") return "none";
  return text.length > VALUE_LENGTH_MAX ? undefined : markdownCode(text);
}
