import { groupBy } from "../../base/group-by.ts";
import { type JsonObject, objectAt, valueAt } from "../../object/json.ts";
import { workloadFamilyOfKind } from "../../object/kind-family.ts";
import { indexLabels, type LabelIndex, selectByLabels } from "../../object/label-index.ts";
import { podTemplateOf } from "../../object/live-object.ts";
import { kindKey, objectKey } from "../../object/object-id.ts";
import { type Edge, makeEdge } from "../model/edge.ts";
import { crdsByKind, type GraphObject, type ObjectSet } from "../model/object-set.ts";
import { findNeeds, type Need } from "./needs.ts";

/**
 * The edges that Kubernetes' own structure makes, as a rule between two objects of the set. Gate `exists`, but `ready` for
 * a CRD (established), and for the Service, and the workloads that it leads to, behind an admission webhook that must answer or
 * behind an aggregated API: a Service alone answers nobody. The same two objects may have several edges.
 */
export function findStructureEdges(set: ObjectSet): readonly Edge[] {
  const crds = crdsByKind(set);
  const pods = podsByNamespace(set);
  return set.objects.flatMap((object) => {
    const self = objectKey(object.id);
    const needs = findNeeds(object, set.templates);
    const crd = crds.get(kindKey(object.id));
    const definition: readonly Need[] = crd === undefined ? [] : [{ id: crd, gate: "ready" }];
    return [
      ...namespaceOf(object),
      ...definition,
      ...needs,
      ...needs.flatMap((each) => answering(each, set, pods)),
      ...disruptedBy(object, pods),
    ]
      .filter(
        ({ id, countsOutsideGit = false }) =>
          objectKey(id) !== self && (countsOutsideGit || set.byKey.has(objectKey(id))),
      )
      .map(({ id, gate }) => {
        const origin = `structure:${id.kind}`;
        return makeEdge({ dependent: object.id, target: id, gate: { kind: gate }, origin });
      });
  });
}

function namespaceOf({ id }: GraphObject): readonly Need[] {
  if (id.namespace === "") return [];
  const namespace = { group: "", kind: "Namespace", namespace: "", name: id.namespace };
  return [{ id: namespace, gate: "exists" }];
}

type PodMakers = ReadonlyMap<string, LabelIndex<GraphObject>>;

/** What makes pods (or is one), by namespace and then by the labels that the pods get. */
function podsByNamespace(set: ObjectSet): PodMakers {
  if (!SELECTING.some((kind) => set.byKind.has(kind))) return new Map();
  const makers = set.objects.filter((object) => podLabelsOf(object) !== undefined);
  const byNamespace = groupBy(makers, ({ id }) => id.namespace);
  return new Map(
    [...byNamespace].map(([namespace, own]) => [namespace, indexLabels(own, podLabelsOf)]),
  );
}

function podLabelsOf({ id, body }: GraphObject): JsonObject | undefined {
  return id.group === "" && id.kind === "Pod"
    ? objectAt(body, "metadata", "labels")
    : objectAt(podTemplateOf(body), "metadata", "labels");
}

const BUDGET = "PodDisruptionBudget.policy";

/** Kinds whose edges are found by the labels of pods. */
const SELECTING = [
  BUDGET,
  "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
  "MutatingWebhookConfiguration.admissionregistration.k8s.io",
  "APIService.apiregistration.k8s.io",
];

/** Kinds that they name, or are in. */
const NAMED: ReadonlySet<string> = new Set(["Namespace", "Service"]);

/** Whether nothing but labels leads from one to the other: any other object with the same would do. */
export function isFoundByLabels({ dependent, target, origin }: Edge): boolean {
  return (
    origin === `structure:${target.kind}` &&
    SELECTING.includes(kindKey(dependent)) &&
    !NAMED.has(kindKey(target))
  );
}

/** Groups of Kubernetes' own kinds whose pods go on serving; a Job's end. */
const SERVING_GROUPS: ReadonlySet<string> = new Set(["", "apps"]);

/** The workloads whose pods answer behind a Service that has to be ready. One without a selector is somebody else's to fill. */
function answering({ id, gate }: Need, set: ObjectSet, pods: PodMakers): readonly Need[] {
  const service = gate === "ready" ? set.byKey.get(objectKey(id)) : undefined;
  const matchLabels = objectAt(service?.body, "spec", "selector") ?? {};
  const makers = pods.get(id.namespace);
  if (makers === undefined || Object.keys(matchLabels).length === 0) return [];
  return selectByLabels(makers, { matchLabels })
    .filter((maker) => SERVING_GROUPS.has(maker.id.group))
    .map((maker) => ({ id: maker.id, gate }));
}

/** A PodDisruptionBudget comes after the workloads whose pods it selects; in `policy/v1` an empty selector means all. */
function disruptedBy({ id, body }: GraphObject, pods: PodMakers): readonly Need[] {
  const selector = valueAt(body, "spec", "selector");
  const makers = pods.get(id.namespace);
  if (kindKey(id) !== BUDGET || selector === undefined || selector === null) return [];
  if (makers === undefined) return [];
  return selectByLabels(makers, selector).map((maker) => ({ id: maker.id, gate: "exists" }));
}

const SETUP_KINDS: readonly string[] = [
  "LimitRange",
  "RoleBinding.rbac.authorization.k8s.io",
  "ClusterRoleBinding.rbac.authorization.k8s.io",
];

const ORIGIN = "structure:pod-setup";

/**
 * Orders workloads after what affects their pods without being named by them: the LimitRanges of their namespace, which
 * only apply to new pods, and the bindings of their ServiceAccount.
 */
export function findPodSetupEdges(set: ObjectSet): readonly Edge[] {
  const setup = SETUP_KINDS.flatMap((kind) => set.byKind.get(kind) ?? []).flatMap((object) => {
    const { id } = object;
    const scopes = id.kind === "LimitRange" ? [id.namespace] : accountsOf(object, set);
    return scopes.map((scope) => ({ scope, target: id }));
  });
  if (setup.length === 0) return [];
  const byScope = groupBy(setup, ({ scope }) => scope);
  return set.objects
    .filter(({ id }) => workloadFamilyOfKind(kindKey(id)) !== undefined)
    .flatMap((object) =>
      [object.id.namespace, ...accountsOf(object, set)]
        .flatMap((scope) => byScope.get(scope) ?? [])
        .map(({ target }) =>
          makeEdge(
            { dependent: object.id, target, gate: { kind: "exists" }, origin: ORIGIN },
            { isOptional: true },
          ),
        ),
    );
}

/** Such an edge is only an order: the workload can do without its target. */
export function isPodSetup({ origin }: Edge): boolean {
  return origin === ORIGIN;
}

function accountsOf(object: GraphObject, { templates }: ObjectSet): readonly string[] {
  return findNeeds(object, templates)
    .filter(({ id }) => id.kind === "ServiceAccount")
    .map(({ id }) => objectKey(id));
}
