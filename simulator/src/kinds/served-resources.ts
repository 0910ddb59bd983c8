import { compareUtf16 } from "../../../src/core/model/base/text.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { loadKubernetesTypes } from "../schema/kubernetes-types.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { builtInColumns } from "../tables/built-in-columns.ts";
import { readApiResources } from "./api-resources.ts";
import { builtInStrategy } from "./built-in-strategies.ts";
import { customResources } from "./custom-resources.ts";
import { CRDS } from "./model/collections.ts";
import type { ApiResource, Resource, ScalePaths, ServedResources } from "./model/resource.ts";
import { compareVersions } from "./version-order.ts";
import { virtualCreateHandlerOf } from "./virtual-kinds.ts";

/**
 * Returns the registry of the API resources that the cluster serves: the built-in ones, and those of the
 * CRDs in the store. It watches the store, so it follows changes to CRDs.
 * @throws {Error} if a data file cannot be read.
 */
export function watchServedResources(store: ObjectStore): ServedResources {
  const builtIn = builtInResources();
  const resourcesByCrd = new Map<string, readonly Resource[]>();
  let servedResources = builtIn;
  let index = buildIndex(servedResources);

  function addCrd(crd: JsonObject): void {
    resourcesByCrd.set(textAt(crd, "metadata", "name") ?? "", customResources(crd));
  }

  function refresh(): void {
    servedResources = [...builtIn, ...sortForDiscovery([...resourcesByCrd.values()].flat())];
    index = buildIndex(servedResources);
  }

  store.list(CRDS).items.forEach(addCrd);
  refresh();
  store.watch((change) => {
    if (change.kind === "deleted") resourcesByCrd.delete(change.location.name);
    else addCrd(change.object);
    refresh();
  }, CRDS);

  return {
    resources: () => servedResources,
    find: ({ group, version, plural }) => index.get(`plural ${group}/${version}/${plural}`),
    ofKind: ({ group, version, kind }) => index.get(`kind ${group}/${version}/${kind}`),
  };
}

function buildIndex(resources: readonly Resource[]): ReadonlyMap<string, Resource> {
  return new Map(
    resources.flatMap((each) => [
      [`plural ${each.group}/${each.version}/${each.plural}`, each],
      [`kind ${each.group}/${each.version}/${each.kind}`, each],
    ]),
  );
}

/**
 * Sorts custom resources for discovery. Their groups have equal priority, so the real server orders the
 * groups by the name of their first APIService, which is `VERSION.GROUP`.
 */
function sortForDiscovery(resources: readonly Resource[]): readonly Resource[] {
  const firstApiServiceByGroup = new Map<string, string>();
  for (const { group, version } of resources) {
    const apiServiceName = `${version}.${group}`;
    const firstApiServiceName = firstApiServiceByGroup.get(group);
    if (firstApiServiceName === undefined || apiServiceName < firstApiServiceName) {
      firstApiServiceByGroup.set(group, apiServiceName);
    }
  }
  return resources.toSorted(
    (a, b) =>
      compareUtf16(
        firstApiServiceByGroup.get(a.group) ?? "",
        firstApiServiceByGroup.get(b.group) ?? "",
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

function resourceOf(apiResource: ApiResource): Resource {
  const schema = loadKubernetesTypes().ofKind(apiResource);
  if (schema === undefined) {
    throw new Error(
      `no type of ${apiResource.kind} in ${apiResource.group}/${apiResource.version}`,
    );
  }
  const handleVirtualCreate = virtualCreateHandlerOf(apiResource.kind);
  return {
    ...apiResource,
    listKind: `${apiResource.kind}List`,
    scale: apiResource.subresources.some((each) => each.name === "scale")
      ? WORKLOAD_SCALE
      : undefined,
    schema,
    isCustom: false,
    columns: builtInColumns(apiResource),
    strategy: builtInStrategy(apiResource, schema),
    ...(handleVirtualCreate === undefined ? {} : { handleVirtualCreate }),
  };
}
