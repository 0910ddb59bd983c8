import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import type { Scenario } from "../random-states/random-object.ts";

/** The ids of a dependent and its target. */
export type ExpectedEdge = readonly [dependent: string, target: string];

/**
 * An `after` annotation that names an earlier object in the stack's namespace, or a missing one.
 */
export interface RandomAfter {
  readonly annotations: JsonObject;
  readonly target: string;
  /** Whether the gate is `@none`, which disables the edge that a reference would create. */
  readonly disablesEdge: boolean;
}

/** A random `after` annotation for about 30 % of the objects, and `undefined` for the others. */
export function randomAfter({ random, members, namespace }: Scenario): RandomAfter | undefined {
  if (!random.chance(0.3)) return undefined;
  const [first, ...otherIds] = [...members.keys()].filter((id) => id.includes(`/${namespace}/`));
  if (first === undefined) return undefined;
  const isMissing = random.chance(0.1);
  const target = isMissing ? `ConfigMap/${namespace}/nowhere` : random.pick([first, ...otherIds]);
  const gate = random.pick(["", "", "@exists", "@exists", "@ready", "@none", "@>=1.0.0"]);
  const annotations = { "lockstep.dev/after": `${target}${gate}` };
  return { annotations, target, disablesEdge: gate === "@none" };
}

/** The expected edges of one object, from its annotation, its references and its namespace. */
export function edgesOf(
  id: string,
  body: JsonObject,
  context: { readonly after: RandomAfter | undefined; readonly namespace: string },
): readonly ExpectedEdge[] {
  const { after, namespace } = context;
  const referenceTargets = referencesOf(body)
    .map(([kind, name]) => `${kind}/${namespace}/${name}`)
    .filter((target) => target !== after?.target);
  const annotationTargets = after === undefined || after.disablesEdge ? [] : [after.target];
  return [...referenceTargets, ...annotationTargets, `Namespace/${namespace}`].map((target) => [
    id,
    target,
  ]);
}

/** The kind and name of each object that the manifest refers to. */
function referencesOf({ kind, spec, roleRef }: JsonObject): readonly (readonly [string, string])[] {
  const references = [
    ["Role.rbac.authorization.k8s.io", textAt(roleRef, "name")],
    ["Deployment.apps", textAt(spec, "scaleTargetRef", "name")],
    ["Deployment.apps", selectedApp(kind === "PodDisruptionBudget" ? spec : undefined)],
    ["Elasticsearch.elasticsearch.k8s.elastic.co", textAt(spec, "elasticsearchRef", "name")],
    ["ConfigMap", envConfigMapName(spec)],
  ] as const;
  return references.flatMap(([target, name]) =>
    name === undefined ? [] : [[target, name] as const],
  );
}

function selectedApp(spec: JsonObject[string] | undefined): string | undefined {
  return textAt(spec, "selector", "matchLabels", "app");
}

function envConfigMapName(spec: JsonObject[string] | undefined): string | undefined {
  return textAt(spec, "template", "spec", "containers", 0, "envFrom", 0, "configMapRef", "name");
}
