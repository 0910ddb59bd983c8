import type { Warning } from "../../../manifests/manifest.ts";
import { objectAt } from "../../../model/object/json.ts";
import { podTemplateOf } from "../../../model/object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../../model/object/object-id.ts";
import { type Edge, type EdgeIds, edgeKey, makeEdge } from "../model/edge.ts";
import {
  type AnnotatedEdges,
  type GraphObject,
  type ObjectProblem,
  type ObjectSet,
  selfReferenceWarning,
} from "../model/object-set.ts";
import { findAfterEdges } from "./after.ts";
import { type AnnotationError, annotationProblem, readAnnotation } from "./annotation.ts";
import { findChangeRuleEdges } from "./change-rules.ts";
import { findWaveEdges, type Waves } from "./waves.ts";

/** The ordering that users declared in annotations. */
export interface UserEdges {
  /** Edges of `lockstep.dev/after`. */
  readonly after: readonly Edge[];
  /** Pairs whose edges `@none` disables. */
  readonly disabled: readonly EdgeIds[];
  /** Edges from other tools' annotations: depends-on, sync waves and change rules. */
  readonly thirdParty: readonly Edge[];
  readonly waves: Waves;
  readonly problems: readonly ObjectProblem[];
  readonly warnings: readonly Warning[];
}

export function findUserEdges(set: ObjectSet): UserEdges {
  const perObject = set.objects.map((object) => {
    const after = findAfterEdges(object, set);
    const dependsOn = findDependsOnEdges(object);
    const problems = [...after.problems, ...dependsOn.problems];
    return {
      after,
      dependsOn,
      problems: problems.map((problem) => ({ object, problem })),
      warnings: [...after.warnings, ...dependsOn.warnings, ...warnOfTemplateAnnotations(object)],
    };
  });
  const rules = findChangeRuleEdges(set);
  const waves = findWaveEdges(set);
  return {
    after: perObject.flatMap(({ after }) => after.edges),
    disabled: perObject.flatMap(({ after }) => after.disabled),
    thirdParty: [
      ...perObject.flatMap(({ dependsOn }) => dependsOn.edges),
      ...rules.edges,
      ...waves.edges,
    ],
    waves: waves.waves,
    problems: [
      ...perObject.flatMap(({ problems }) => problems),
      ...rules.problems,
      ...waves.problems,
    ],
    warnings: [
      ...perObject.flatMap(({ warnings }) => warnings),
      ...rules.warnings,
      ...waves.warnings,
    ],
  };
}

const ORDER_KEY =
  /^(?:lockstep\.dev\/after|config\.kubernetes\.io\/depends-on|argocd\.argoproj\.io\/sync-wave|kapp\.k14s\.io\/change-(?:group|rule)(?:\..+)?)$/;

/** Whether the annotation declares an ordering. */
export function isOrderAnnotation(key: string): boolean {
  return ORDER_KEY.test(key);
}

/**
 * Warns about ordering annotations on a pod template. They have no effect, because those pods are
 * not in Git.
 */
function warnOfTemplateAnnotations({ id, body, where }: GraphObject): readonly Warning[] {
  const annotations = objectAt(podTemplateOf(body), "metadata", "annotations") ?? {};
  return Object.keys(annotations)
    .filter(isOrderAnnotation)
    .toSorted()
    .map((key) => {
      const what = `${objectKey(id)}: ${key} on the pod template has no effect; it belongs on the object itself`;
      return { where, what };
    });
}

/**
 * Drops the built-in edges that annotations override. An edge of `lockstep.dev/after` overrides
 * both directions between its two objects, and `@none` only its own direction. Other tools'
 * annotations override only the opposite direction, because they cannot express the version gate
 * that a built-in edge may have.
 */
export function filterBuiltInEdges(
  builtIn: readonly Edge[],
  userEdges: UserEdges,
): readonly Edge[] {
  const { after, disabled, thirdParty } = userEdges;
  const overridden = edgeKeysOf([
    ...after,
    ...after.map(reverse),
    ...disabled,
    ...thirdParty.map(reverse),
  ]);
  return builtIn.filter(
    (edge) => !overridden.has(edgeKey(edge)) && !contradictsWaves(userEdges.waves, edge),
  );
}

/** Drops the edges from other tools' annotations that `lockstep.dev/after` replaces or disables. */
export function filterThirdPartyEdges({ after, disabled, thirdParty }: UserEdges): readonly Edge[] {
  const overridden = edgeKeysOf([...after, ...disabled]);
  return thirdParty.filter((edge) => !overridden.has(edgeKey(edge)));
}

function edgeKeysOf(edges: readonly EdgeIds[]): ReadonlySet<string> {
  return new Set(edges.map(edgeKey));
}

function reverse({ dependent, target }: EdgeIds): EdgeIds {
  return { dependent: target, target: dependent };
}

/**
 * Whether the target is in a later sync wave than the dependent. It compares wave numbers, because
 * wave edges connect only neighbouring waves.
 */
function contradictsWaves(waves: Waves, { dependent, target }: Edge): boolean {
  const dependentWave = waves.get(objectKey(dependent));
  const targetWave = waves.get(objectKey(target));
  return dependentWave !== undefined && targetWave !== undefined && targetWave > dependentWave;
}

const DEPENDS_ON_KEY = "config.kubernetes.io/depends-on";
const DEPENDS_ON_SYNTAX =
  "<group>/<Kind>/<name> or <group>/namespaces/<namespace>/<Kind>/<name>, separated by commas, each once; the core group is empty";

/**
 * Reads `config.kubernetes.io/depends-on` as `rolled-out` edges. A reference to the object itself
 * is dropped with a warning.
 *
 * @see https://github.com/kubernetes-sigs/cli-utils for the annotation
 */
function findDependsOnEdges(object: GraphObject): AnnotatedEdges {
  const { text, problems } = readAnnotation(object, DEPENDS_ON_KEY);
  if (text === undefined) return { edges: [], problems, warnings: [] };
  const targets = new Map<ObjectKey, ObjectId>();
  const errors: AnnotationError[] = [];
  for (const item of text.split(",").map((part) => part.trim())) {
    const target = parseTarget(item);
    if (target === undefined) {
      errors.push({
        what: `has the item "${item}", which is not a valid reference`,
        expected: DEPENDS_ON_SYNTAX,
      });
    } else if (targets.has(objectKey(target))) {
      errors.push({ what: `lists ${objectKey(target)} twice`, expected: DEPENDS_ON_SYNTAX });
    } else targets.set(objectKey(target), target);
  }
  const hasSelfReference = targets.delete(objectKey(object.id));
  return {
    edges: [...targets.values()].map((target) =>
      makeEdge({
        dependent: object.id,
        target,
        gate: { kind: "rolled-out" },
        origin: `annotation:${DEPENDS_ON_KEY}`,
      }),
    ),
    problems: errors.map((error) => annotationProblem(object, DEPENDS_ON_KEY, error)),
    warnings: hasSelfReference ? [selfReferenceWarning(object, DEPENDS_ON_KEY)] : [],
  };
}

const NAMESPACED = /^([^/]*)\/namespaces\/([^/]+)\/([^/]+)\/([^/]+)$/;
const CLUSTER_SCOPED = /^([^/]*)\/([^/]+)\/([^/]+)$/;

function parseTarget(item: string): ObjectId | undefined {
  const namespaced = NAMESPACED.exec(item);
  if (namespaced !== null) {
    const [, group = "", namespace = "", kind = "", name = ""] = namespaced;
    return { group, kind, namespace, name };
  }
  const clusterScoped = CLUSTER_SCOPED.exec(item);
  if (clusterScoped === null) return undefined;
  const [, group = "", kind = "", name = ""] = clusterScoped;
  return { group, kind, namespace: "", name };
}
