import { groupBy } from "../../base/group-by.ts";
import { workloadFamilyOfKind } from "../../object/kind-family.ts";
import { kindKey, objectKey } from "../../object/object-id.ts";
import { type Edge, makeEdge } from "../model/edge.ts";
import type { GraphObject } from "../model/graph-object.ts";
import type { ObjectSet } from "../model/object-set.ts";
import { findNeeds } from "./needs.ts";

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
