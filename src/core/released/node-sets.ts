import {
  canonicalText,
  type Json,
  type JsonObject,
  listAt,
  textAt,
  textsAt,
  valueAt,
} from "../object/json.ts";
import { namedItem } from "../ownership/fields/atomic-values.ts";
import { formatPath } from "../ownership/fields/path.ts";

/**
 * The paths that the policies of an ElasticsearchAutoscaler govern. A policy scales the node sets that have exactly its
 * roles, and only the resources for which it has a range.
 *
 * @param clusters The Elasticsearch in Git and in the cluster, which may still run node sets that Git has dropped.
 * @see https://github.com/elastic/cloud-on-k8s/blob/HEAD/pkg/controller/autoscaling/elasticsearch/reconcile.go
 */
export function findGovernedPaths(
  policies: readonly Json[],
  clusters: readonly JsonObject[],
): readonly string[] {
  const paths = clusters
    .flatMap((cluster) => listAt(cluster, "spec", "nodeSets"))
    .flatMap((nodeSet) => {
      const prefix = `/spec/nodeSets${formatPath([namedItem(textAt(nodeSet, "name") ?? "")])}`;
      return policies
        .filter((policy) => governs(policy, nodeSet))
        .flatMap((policy) => governedFields(policy).map((field) => `${prefix}/${field}`));
    });
  return [...new Set(paths)];
}

/** A node set that lists no roles has all of them. Assuming that it is scaled cannot remove data nodes. */
function governs(policy: Json, nodeSet: Json): boolean {
  const config = valueAt(nodeSet, "config");
  const roles = valueAt(config, "node.roles") ?? valueAt(config, "node", "roles");
  return roles === undefined || rolesText(roles) === rolesText(valueAt(policy, "roles"));
}

function rolesText(roles: Json | undefined): string {
  const names = typeof roles === "string" ? roles.split(",") : textsAt(roles);
  return canonicalText(names.map((name) => name.trim()).toSorted());
}

/** Newer operators write the node set's `resources`, older ones those of its container. */
const RESOURCES = ["resources", "podTemplate/spec/containers/[name=elasticsearch]/resources"];

/** The operator adds the default claim if Git has none. */
const CLAIMS = ["*", "[name=elasticsearch-data]"];

const FIELDS_BY_RANGE = {
  cpu: RESOURCES.map((place) => `${place}/*/cpu`),
  memory: RESOURCES.map((place) => `${place}/*/memory`),
  storage: CLAIMS.map((claim) => `volumeClaimTemplates/${claim}/spec/resources/requests/storage`),
};

function governedFields(policy: Json): readonly string[] {
  const ranged = Object.entries(FIELDS_BY_RANGE).flatMap(([range, fields]) =>
    valueAt(policy, "resources", range) === undefined ? [] : fields,
  );
  return ["count", ...ranged];
}
