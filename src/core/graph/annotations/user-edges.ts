import type { Lint } from "../../manifest/manifest.ts";
import { objectAt } from "../../object/json.ts";
import { podTemplateOf } from "../../object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";
import { type Edge, type Ends, makeEdge, pairOf } from "../model/edge.ts";
import {
  type AnnotatedEdges,
  type GraphObject,
  type ObjectProblem,
  type ObjectSet,
  selfLint,
} from "../model/object-set.ts";
import { findAfterEdges } from "./after.ts";
import { type AnnotationFault, annotationProblem, readAnnotation } from "./annotation.ts";
import { findChangeRuleEdges } from "./change-rules.ts";
import { findWaveEdges, type Waves } from "./waves.ts";

/** What users wrote of the order in annotations. */
export interface UserEdges {
  /** Edges of `lockstep.dev/after`. */
  readonly after: readonly Edge[];
  /** What `@none` switches off. */
  readonly off: readonly Ends[];
  /** Edges of the field's own annotations: depends-on, sync waves, change rules. */
  readonly field: readonly Edge[];
  readonly waves: Waves;
  readonly problems: readonly ObjectProblem[];
  readonly lints: readonly Lint[];
}

export function findUserEdges(set: ObjectSet): UserEdges {
  const found = set.objects.map((object) => {
    const after = findAfterEdges(object, set);
    const dependsOn = findDependsOnEdges(object);
    const problems = [...after.problems, ...dependsOn.problems];
    return {
      after,
      dependsOn,
      problems: problems.map((problem) => ({ object, problem })),
      lints: [...after.lints, ...dependsOn.lints, ...findMisplaced(object)],
    };
  });
  const rules = findChangeRuleEdges(set);
  const waves = findWaveEdges(set);
  return {
    after: found.flatMap(({ after }) => after.edges),
    off: found.flatMap(({ after }) => after.off),
    field: [...found.flatMap(({ dependsOn }) => dependsOn.edges), ...rules.edges, ...waves.edges],
    waves: waves.waves,
    problems: [...found.flatMap(({ problems }) => problems), ...rules.problems, ...waves.problems],
    lints: [...found.flatMap(({ lints }) => lints), ...rules.lints, ...waves.lints],
  };
}

const ORDER_KEY =
  /^(?:lockstep\.dev\/after|config\.kubernetes\.io\/depends-on|argocd\.argoproj\.io\/sync-wave|kapp\.k14s\.io\/change-(?:group|rule)(?:\..+)?)$/;

/** Whether an annotation says something of the order. */
export function isOrderKey(key: string): boolean {
  return ORDER_KEY.test(key);
}

/** An order that stands on the pod template orders nothing: pods are no objects of Git. */
function findMisplaced({ id, body, where }: GraphObject): readonly Lint[] {
  const annotations = objectAt(podTemplateOf(body), "metadata", "annotations") ?? {};
  return Object.keys(annotations)
    .filter(isOrderKey)
    .toSorted()
    .map((key) => {
      const what = `${objectKey(id)}: ${key} on the pod template has no effect; it belongs on the object itself`;
      return { where, what };
    });
}

/**
 * The built-in edges that annotations leave in force. `lockstep.dev/after` replaces them in both directions and
 * `@none` switches them off. The field's own annotations say an order and no condition: they replace a built-in edge
 * that goes the other way, while one of the same way stays beside them, so that no version gate is lost.
 */
export function chooseBuiltIn(builtIn: readonly Edge[], users: UserEdges): readonly Edge[] {
  const { after, off, field } = users;
  const gone = pairsOf([...after, ...after.map(reverse), ...off, ...field.map(reverse)]);
  return builtIn.filter((edge) => !gone.has(pairOf(edge)) && !isAgainst(users.waves, edge));
}

/** The edges of the field's own annotations that `lockstep.dev/after` on the same object neither replaces nor switches off. */
export function chooseField({ after, off, field }: UserEdges): readonly Edge[] {
  const gone = pairsOf([...after, ...off]);
  return field.filter((edge) => !gone.has(pairOf(edge)));
}

function pairsOf(edges: readonly Ends[]): ReadonlySet<string> {
  return new Set(edges.map(pairOf));
}

function reverse({ dependent, target }: Ends): Ends {
  return { dependent: target, target: dependent };
}

/** Waves order all their objects, not only those of neighbouring waves. */
function isAgainst(waves: Waves, { dependent, target }: Edge): boolean {
  const own = waves.get(objectKey(dependent));
  const other = waves.get(objectKey(target));
  return own !== undefined && other !== undefined && other > own;
}

const KEY = "config.kubernetes.io/depends-on";
const GRAMMAR =
  "<group>/<Kind>/<name> or <group>/namespaces/<namespace>/<Kind>/<name>, separated by commas, each once; the core group is empty";

/**
 * What an object's annotation `config.kubernetes.io/depends-on` says: each target is waited for as by
 * `lockstep.dev/after` without a suffix. An item that names the object itself is left out, with a lint.
 *
 * @see https://github.com/kubernetes-sigs/cli-utils for the annotation
 */
function findDependsOnEdges(object: GraphObject): AnnotatedEdges {
  const { text, problems } = readAnnotation(object, KEY);
  if (text === undefined) return { edges: [], problems, lints: [] };
  const targets = new Map<ObjectKey, ObjectId>();
  const faults: AnnotationFault[] = [];
  for (const item of text.split(",").map((part) => part.trim())) {
    const target = parseTarget(item);
    if (target === undefined) {
      faults.push({
        what: `has the item "${item}", which is not a valid reference`,
        expected: GRAMMAR,
      });
    } else if (targets.has(objectKey(target))) {
      faults.push({ what: `lists ${objectKey(target)} twice`, expected: GRAMMAR });
    } else targets.set(objectKey(target), target);
  }
  const namesItself = targets.delete(objectKey(object.id));
  return {
    edges: [...targets.values()].map((target) =>
      makeEdge({
        dependent: object.id,
        target,
        gate: { kind: "rolled-out" },
        origin: `annotation:${KEY}`,
      }),
    ),
    problems: faults.map((fault) => annotationProblem(object, KEY, fault)),
    lints: namesItself ? [selfLint(object, KEY)] : [],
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
