import type { StackConfig } from "../../../config/agent-config.ts";
import {
  type ArgoCluster,
  identifyCluster,
  LOCAL_CLUSTER,
} from "../../../config/surroundings/cluster.ts";
import type { GeneratedFor } from "../../../config/surroundings/model.ts";
import { isJsonEqual, type Json, type JsonObject, textAt } from "../../../model/object/json.ts";
import {
  type GeneratedApplications,
  type GeneratorContext,
  generateApplications,
} from "./applications.ts";
import { GeneratorError, normalizeName } from "./parameters.ts";

/** Generates a set's Applications for this cluster, and says how they depend on its name. @throws {GeneratorError} */
export async function generateForCluster(
  stack: StackConfig & { readonly applicationSet: NonNullable<StackConfig["applicationSet"]> },
  tools: Omit<GeneratorContext, "cluster">,
): Promise<GeneratedApplications & { readonly generatedFor: GeneratedFor }> {
  if (stack.children?.from.includes("argocd") !== true) {
    throw new GeneratorError("the stack reads no Applications", "children.from: [argocd]");
  }
  async function generate(cluster: ArgoCluster): Promise<GeneratedApplications> {
    return generateApplications(stack.applicationSet, { ...tools, cluster });
  }
  const known = stack.parent?.argocd?.cluster ?? identifyCluster(stack);
  const knownOrigin = stack.argocd?.name === undefined ? "discovered" : "configured";
  const origin = known.name === undefined ? "guessed" : knownOrigin;
  const first = await generate(known);
  const name = known.name ?? [...first.listedClusters].find((each) => each === stack.clusterName);
  if (!first.usesCluster) return { ...first, generatedFor: { name, origin, effect: "none" } };
  const result = name === known.name ? first : await generate({ ...known, name });
  // A set that fails without the cluster Secret has no children that were generated without it.
  const { applications: before } =
    origin === "discovered" ? await generate(identifyCluster(stack)).catch(yieldNothing) : first;
  const effect = isJsonEqual(before, result.applications) ? "same" : "changes";
  const generatedFor = { name, origin, effect } as const;
  const warning = warnAboutName(stack.applicationSet.spec, generatedFor, result.listedClusters);
  return { ...result, warnings: [result.warnings, warning ?? []].flat(), generatedFor };
}

function yieldNothing(error: unknown): Pick<GeneratedApplications, "applications"> {
  if (!(error instanceof GeneratorError)) throw error;
  return { applications: [] };
}

/** `{{name}}` or `{{ .nameNormalized | upper }}`, but not `{{ .team.name }}`. */
const NAME_PARAMETER = /\{\{(?:[^{}]{0,200}[\s($-])?\.?name(?:Normalized)?\b/;

function warnAboutName(
  spec: JsonObject,
  { name = LOCAL_CLUSTER.name, origin }: GeneratedFor,
  listed: ReadonlySet<string>,
): string | undefined {
  if (origin !== "guessed") {
    if (listed.size === 0 || listed.has(name) || listed.has(normalizeName(name))) return undefined;
    return `it lists only other clusters than ${name}, so its defaults apply; check cluster.argocd.name`;
  }
  // Every name of this cluster is the same destination.
  const text = JSON.stringify(spec, (key, value: Json) =>
    key === "destination" ? textAt(value, "namespace") : value,
  );
  if (listed.size === 0 && !NAME_PARAMETER.test(text)) return undefined;
  return `its result depends on Argo CD's name for this cluster, which is not known and is taken to be ${name}; set cluster.argocd.name`;
}
