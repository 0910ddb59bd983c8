import { formatLocation, type Manifest } from "../../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../../model/base/control-keys.ts";
import type { Problem } from "../../../model/base/problem.ts";
import { suggestKey } from "../../../model/base/spelling.ts";
import { type JsonObject, textAt } from "../../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../../model/object/kind-family.ts";
import { annotationOf, podTemplateOf } from "../../../model/object/live-object.ts";
import { kindKey, type ObjectId, objectKey } from "../../../model/object/object-id.ts";
import type { DesiredState } from "../../../revisions/desired-state.ts";
import { parseAfter } from "../../../rollout/graph/annotations/after.ts";
import { lacksGroup } from "../../../rollout/graph/annotations/kinds.ts";
import {
  findMeantWorkloads,
  findWorkloadsBehind,
  isVersionGate,
} from "../../../rollout/graph/annotations/service-targets.ts";
import { declaredVersion, mayHaveVersion } from "../../../rollout/graph/declared-version.ts";
import { type Edge, formatGate } from "../../../rollout/graph/model/edge.ts";
import { type AnnotationError, Findings } from "../../../rollout/graph/model/findings.ts";
import { indexObjects, type ObjectSet } from "../../../rollout/graph/model/object-set.ts";
import { parseVersion } from "../../../rollout/versions/version.ts";
import type { StackRules } from "../../model/snapshot.ts";
import { mayBeSecret } from "./definition.ts";

const AFTER = CONTROL_KEYS.after;

/** An object, the edges that it waits for, and its stack. */
interface Dependent {
  readonly manifest: Manifest;
  readonly edges: readonly Edge[];
  readonly desired: Pick<DesiredState, "manifests" | "graph">;
  readonly rules: Pick<StackRules, "health" | "versionPaths" | "unknownVersion">;
  /** Asked only about a target that the object's own stack does not explain. */
  readonly others: {
    /** The objects of all stacks: at least those in the namespace of the target. */
    readonly find: (target: ObjectId) => ObjectSet;
    /** False if a stack that is not known may have more. */
    readonly isComplete: () => boolean;
  };
}

export function hasAfterAnnotation(body: JsonObject): boolean {
  return [body, findPodTemplate(body)].some((each) => annotationOf(each, AFTER) !== undefined);
}

function findPodTemplate(body: JsonObject): JsonObject {
  return podTemplateOf(body) ?? podTemplateOrPodOf(body) ?? {};
}

/** The errors of a `lockstep.dev/after` that can order nothing, each with the line to write instead. */
export function findIneffectiveOrder(dependent: Dependent): readonly Problem[] {
  const { edges, manifest } = dependent;
  const where = formatLocation(manifest.location);
  const errors = [
    checkSelfReference(dependent),
    ...edges
      .filter(({ origin }) => origin.includes(AFTER))
      .filter(({ target }) => !mayBeSecret(target.name, manifest))
      .map((edge) => checkKind(edge, dependent) ?? checkGate(edge, dependent)),
  ];
  const findings = new Findings();
  for (const error of errors) if (error) findings.reject({ ...manifest, where }, AFTER, error);
  return [...checkPodTemplate(manifest, where), ...findings.problems.map((each) => each.problem)];
}

/** Kustomize's `commonAnnotations` puts the same value on the object and on its pod template. */
function checkPodTemplate({ body, id }: Manifest, where: string): readonly Problem[] {
  const value = annotationOf(findPodTemplate(body), AFTER);
  const isMisplaced = value !== undefined && value !== annotationOf(body, AFTER);
  const what = `${objectKey(id)}: ${AFTER} on the pod template orders nothing`;
  const expected = `that line in the metadata.annotations of the ${id.kind} itself`;
  return isMisplaced ? [{ where, what, expected }] : [];
}

/** An annotation that a chart or kustomization puts on all its objects reaches its own target too. */
function checkSelfReference({ desired, manifest }: Dependent): AnnotationError | undefined {
  const { body, id } = manifest;
  const value = annotationOf(body, AFTER) ?? "";
  const set = indexObjects([{ id, body, where: "" }]);
  const { items } = parseAfter({ object: id, value, set });
  if (!items.some(({ target }) => objectKey(target) === objectKey(id))) return undefined;
  const otherKinds = desired.manifests.filter((each) => each.id.kind !== id.kind);
  const isCommon = [podTemplateOf(body) ?? {}, ...otherKinds.map((each) => each.body)].some(
    (each) => annotationOf(each, AFTER) === value,
  );
  const expected = "the object that must go first, or no such item";
  return isCommon ? undefined : { what: "refers to the object itself", expected };
}

function checkKind({ target }: Edge, { others }: Dependent): AnnotationError | undefined {
  if (!lacksGroup(target)) return undefined;
  const namesakes = others.find(target).objects.filter(({ id }) => id.name === target.name);
  const kind = suggestKey(
    target.kind,
    namesakes.map(({ id }) => id.kind),
  );
  const meant = namesakes.find(({ id }) => id.kind === target.kind || id.kind === kind)?.id;
  return {
    what: `refers to ${objectKey(target)}, whose kind is neither built in nor in this stack`,
    expected: meant ? objectKey(meant) : objectKey({ ...target, group: "<group>" }),
  };
}

function checkGate(edge: Edge, dependent: Dependent): AnnotationError | undefined {
  const { gate, target } = edge;
  if (gate.kind === "exists") return undefined;
  if (!staysClosed(edge, dependent)) return checkService(edge, dependent);
  const isService = kindKey(target) === "Service";
  const workloads = isService ? findMeantWorkloads(edge, dependent.others.find(target)) : [];
  return {
    what: `has a version gate on ${objectKey(target)}, which has no version`,
    expected:
      workloads.length > 0
        ? formatItems(workloads, edge)
        : `${objectKey(target)}${isService ? "@exists" : ""}, or this gate on a workload`,
  };
}

/** Whether the gate needs a version from a kind that has none. A workload may get one from its next image. */
function staysClosed({ gate, target }: Edge, { manifest, rules }: Dependent): boolean {
  if (!isVersionGate(gate) || mayHaveVersion(kindKey(target), rules.versionPaths)) return false;
  const hasVersion = parseVersion(declaredVersion(manifest.body, rules.versionPaths)) !== undefined;
  return rules.unknownVersion === "hold" && (gate.kind === "range" || hasVersion);
}

/** A Service in Git is ready at once, unless it has workloads, a load balancer or a health rule. */
function checkService(edge: Edge, dependent: Dependent): AnnotationError | undefined {
  const { desired, others, rules } = dependent;
  const { target } = edge;
  const key = objectKey(target);
  if (kindKey(target) !== "Service" || desired.graph.calls.backends.has(key)) return undefined;
  const all = others.find(target);
  const service = all.byKey.get(key);
  if (service === undefined) return undefined;
  const own = findMeantWorkloads(edge, all).filter((id) => desired.graph.tiers.has(objectKey(id)));
  if (own.length > 0) {
    const what = `refers to ${key} of another stack, whose workloads are in this one`;
    return { what, expected: formatItems(own, edge) };
  }
  const isAwaitable =
    findWorkloadsBehind(target, all).length > 0 ||
    textAt(service.body, "spec", "type") === "LoadBalancer" ||
    rules.health.get("Service") !== undefined;
  if (isAwaitable || !others.isComplete()) return undefined;
  return {
    what: `refers to ${key}, which selects no workload in Git, so there is no rollout to wait for`,
    expected: `the object that runs its pods, or ${key}@exists to wait only for the Service`,
  };
}

function formatItems(targets: readonly ObjectId[], { gate }: Edge): string {
  return targets.map((each) => `${objectKey(each)}@${formatGate(gate)}`).join(", ");
}
