import { scalarStringsOf } from "../manifests/inputs/secret-values.ts";
import type { Json } from "../model/object/json.ts";
import type { StackConfig } from "./agent-config.ts";

/** The texts of `withheldValuesFile` that occur in some settings of a stack. */
export function findWithheldTexts(
  { withheldTexts }: Pick<StackConfig, "withheldTexts">,
  settings: readonly (object | undefined)[],
): readonly string[] {
  if (withheldTexts === undefined) return [];
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- settings are plain data
  const texts = scalarStringsOf(settings as Json).join("\n");
  // The commas in a Helm parameter are escaped.
  const unescaped = texts.replaceAll(String.raw`\,`, ",");
  return withheldTexts.filter((each) => texts.includes(each) || unescaped.includes(each));
}

/** The texts of `withheldValuesFile` that go into a stack's render. */
export function findWithheldInputs(stack: StackConfig): readonly string[] {
  const { helm, kustomize, substitute, commonMetadata, namespaceMetadata, applicationSet } = stack;
  return findWithheldTexts(stack, [
    [helm.values, helm.parameters, helm.postRenderers, substitute?.vars],
    [kustomize?.patches, kustomize?.commonAnnotations, commonMetadata, namespaceMetadata],
    applicationSet && [applicationSet.spec, stack.clusterMetadata],
  ]);
}
