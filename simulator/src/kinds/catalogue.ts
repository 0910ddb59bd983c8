import { compareUtf16 } from "../../../src/core/model/base/text.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { loadKubernetesTypes } from "../schema/kubernetes-types.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { builtInColumns } from "../tables/built-in-columns.ts";
import { readApiResources } from "./api-resources.ts";
import { chooseStrategy } from "./built-in-strategies.ts";
import { customResources } from "./custom-resources.ts";
import { CRDS } from "./model/collections.ts";
import type { ApiResource, Catalogue, Resource, ScalePaths } from "./model/resource.ts";
import { reviewHandlerOf } from "./reviews.ts";
import { compareVersions } from "./version-order.ts";

/**
 * The served kinds: the built-in ones, and those of the CRDs in the store, which it watches.
 *
 * @throws {Error} if a data file cannot be read.
 */
export function openCatalogue(store: ObjectStore): Catalogue {
  const builtIn = builtInResources();
  const custom = new Map<string, readonly Resource[]>();
  let servedResources = builtIn;
  let index = indexOf(servedResources);

  function addCrd(crd: JsonObject): void {
    custom.set(textAt(crd, "metadata", "name") ?? "", customResources(crd));
  }

  function refresh(): void {
    servedResources = [...builtIn, ...sortForDiscovery([...custom.values()].flat())];
    index = indexOf(servedResources);
  }

  store.list(CRDS).items.forEach(addCrd);
  refresh();
  store.watch((change) => {
    if (change.kind === "deleted") custom.delete(change.location.name);
    else addCrd(change.object);
    refresh();
  }, CRDS);

  return {
    resources: () => servedResources,
    find: ({ group, version, plural }) => index.get(`plural ${group}/${version}/${plural}`),
    ofKind: ({ group, version, kind }) => index.get(`kind ${group}/${version}/${kind}`),
  };
}

function indexOf(resources: readonly Resource[]): ReadonlyMap<string, Resource> {
  return new Map(
    resources.flatMap((each) => [
      [`plural ${each.group}/${each.version}/${each.plural}`, each],
      [`kind ${each.group}/${each.version}/${each.kind}`, each],
    ]),
  );
}

/**
 * Sorts custom resources for discovery. Their groups have equal priority, so the real server orders
 * them by the name of their first APIService.
 */
function sortForDiscovery(resources: readonly Resource[]): readonly Resource[] {
  const firstServiceByGroup = new Map<string, string>();
  for (const { group, version } of resources) {
    const service = `${version}.${group}`;
    const firstService = firstServiceByGroup.get(group);
    if (firstService === undefined || service < firstService) {
      firstServiceByGroup.set(group, service);
    }
  }
  return resources.toSorted(
    (a, b) =>
      compareUtf16(
        firstServiceByGroup.get(a.group) ?? "",
        firstServiceByGroup.get(b.group) ?? "",
      ) ||
      compareVersions(a.version, b.version) ||
      compareUtf16(a.plural, b.plural),
  );
}

const WORKLOAD_SCALE: ScalePaths = {
  specReplicas: ["spec", "replicas"],
  statusReplicas: ["status", "replicas"],
  selector: ["spec", "selector"],
};

/**
 * Every built-in kind, in discovery order.
 * @throws {Error} If a data file cannot be read.
 */
function builtInResources(): readonly Resource[] {
  return readApiResources().map(resourceOf);
}

function resourceOf(row: ApiResource): Resource {
  const schema = loadKubernetesTypes().ofKind(row);
  if (schema === undefined) {
    throw new Error(`no type of ${row.kind} in ${row.group}/${row.version}`);
  }
  const handleReview = reviewHandlerOf(row.kind);
  return {
    ...row,
    listKind: `${row.kind}List`,
    scale: row.subresources.some((each) => each.name === "scale") ? WORKLOAD_SCALE : undefined,
    schema,
    isCustom: false,
    columns: builtInColumns(row),
    strategy: chooseStrategy(row, schema),
    ...(handleReview === undefined ? {} : { handleReview }),
  };
}
