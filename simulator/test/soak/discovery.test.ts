import {
  isJsonList,
  isJsonObject,
  type Json,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { comparableSchema } from "./objects/comparable-schema.ts";

/** The API groups that both servers serve. */
const GROUPS = ["apps", "batch", "policy", "coordination.k8s.io", "rbac.authorization.k8s.io"];
const ACCEPT_AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";

/**
 * Resources and subresources that the embedded cluster does not serve; see
 * simulator/README.md.
 */
const NOT_SERVED =
  /^(componentstatuses|ipaddresses|servicecidrs|volumeattributesclasses)|\/(attach|ephemeralcontainers|exec|log|portforward|proxy|resize)$/;

/**
 * Matches the OpenAPI types that are compared: those of the core and apps groups, except the list
 * types. The ComponentStatus types are left out too, because the embedded cluster does not serve
 * that kind.
 */
const COMPARED_TYPES = /^io\.k8s\.api\.(apps|core)\.v1\.(?!Component)(?!\w+List$)/;

/** Keeps the items whose `field` is in `wanted` (all of them by default), sorted by that field. */
function selectSorted(list: readonly Json[], field: string, wanted?: readonly string[]): Json[] {
  return list
    .filter((each) => wanted === undefined || wanted.includes(nameOf(each, field)))
    .toSorted((a, b) => (nameOf(a, field) < nameOf(b, field) ? -1 : 1));
}

function nameOf(item: Json, field: string): string {
  return textAt(item, field) ?? textAt(item, "metadata", field) ?? "";
}

/**
 * The entries of a resource list that both servers serve, without `storageVersionHash`, which is not
 * compared.
 */
function comparableResources(document: Json): Json {
  const resources = selectSorted(listAt(document, "resources"), "name");
  return resources.filter(isServed).map((each) => {
    const { storageVersionHash: _, ...comparedFields } = objectAt(each) ?? {};
    return { ...comparedFields, verbs: sortStringLists(listAt(each, "verbs")) };
  });
}

function isServed(resource: Json): boolean {
  return !NOT_SERVED.test(textAt(resource, "name") ?? "");
}

/** The resources and subresources that both servers serve, from aggregated discovery. */
function servedResources(version: Json | undefined): Json {
  const resources = selectSorted(listAt(version, "resources"), "resource");
  return resources.flatMap((each) => {
    const name = textAt(each, "resource") ?? "";
    const subresources = listAt(each, "subresources").filter(
      (entry) => !NOT_SERVED.test(`${name}/${textAt(entry, "subresource") ?? ""}`),
    );
    return NOT_SERVED.test(name) ? [] : [sortStringLists({ ...objectAt(each), subresources })];
  });
}

function keysOf(value: Json): Json {
  return isJsonObject(value) ? Object.keys(value).toSorted() : value;
}

/** Sorts all lists of strings, whose order is irrelevant here. */
function sortStringLists(value: Json): Json {
  if (isJsonObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, sortStringLists(item)]),
    );
  }
  if (!isJsonList(value)) return value;
  return value.every((each) => typeof each === "string")
    ? value.toSorted()
    : value.map(sortStringLists);
}

compareScenarios("discovery", [
  scenario("the versions of the core group", async (client) => {
    const { serverAddressByClientCIDRs: _, ...comparedFields } =
      objectAt(await client.getUnrecorded("/api")) ?? {};
    client.record("/api", comparedFields);
  }),
  scenario("the groups", async (client) => {
    const { groups = [], ...comparedFields } = objectAt(await client.getUnrecorded("/apis")) ?? {};
    client.record("/apis", comparedFields);
    client.record("groups", selectSorted(listAt(groups), "name", GROUPS));
  }),
  scenario("each group by itself", async (client) => {
    await forEachInOrder(GROUPS, async (group) =>
      client.send({ method: "GET", path: `/apis/${group}` }),
    );
  }),
  scenario("the resources of each group", async (client) => {
    await forEachInOrder([...GROUPS.map((group) => `/apis/${group}/v1`), "/api/v1"], async (path) =>
      client.record(path, comparableResources(await client.getUnrecorded(path))),
    );
    await forEachInOrder(
      [
        "/apis/networking.k8s.io/v1",
        "/apis/storage.k8s.io/v1",
        "/apis/scheduling.k8s.io/v1",
        "/apis/discovery.k8s.io/v1",
        "/apis/apiextensions.k8s.io/v1",
        "/apis/autoscaling/v2",
        "/apis/authorization.k8s.io/v1",
        "/apis/authentication.k8s.io/v1",
      ],
      async (path) => {
        const resources = listAt(comparableResources(await client.getUnrecorded(path)));
        client.record(
          path,
          resources.map((each) => textAt(each, "name") ?? ""),
        );
      },
    );
  }),
  scenario("aggregated discovery", async (client) => {
    const document = await client.getUnrecorded("/apis", ACCEPT_AGGREGATED);
    client.record("kind", [textAt(document, "kind") ?? "", textAt(document, "apiVersion") ?? ""]);
    await forEachInOrder(selectSorted(listAt(document, "items"), "name", GROUPS), async (group) => {
      const versions = listAt(group, "versions").map((version) => ({
        version: textAt(version, "version") ?? "",
        freshness: textAt(version, "freshness") ?? "",
        resources: servedResources(version),
      }));
      client.record(nameOf(group, "name"), versions);
    });
  }),
  scenario("aggregated discovery of the core group", async (client) => {
    const document = await client.getUnrecorded("/api", ACCEPT_AGGREGATED);
    await forEachInOrder(listAt(document, "items"), async (group) => {
      const [version] = listAt(group, "versions");
      client.record("v1", servedResources(version));
    });
  }),
  scenario("the server's version", async (client) => {
    const version = objectAt(await client.getUnrecorded("/version")) ?? {};
    client.record("/version", keysOf(version));
    client.record("major and minor", [version["major"] ?? "", version["minor"] ?? ""]);
  }),
  scenario("health", async (client) => {
    await forEachInOrder(["/healthz", "/livez", "/readyz", "/livez/ping"], async (path) =>
      client.send({ method: "GET", path }),
    );
  }),
  scenario("the types of built-in kinds", async (client) => {
    await forEachInOrder(["/openapi/v3/apis/apps/v1", "/openapi/v3/api/v1"], async (path) =>
      client.record(path, typesOf(await client.getUnrecorded(path))),
    );
  }),
  scenario("the paths of apps/v1", async (client) => {
    const document = await client.getUnrecorded("/openapi/v3/apis/apps/v1");
    client.record(
      "paths",
      Object.keys(objectAt(document, "paths") ?? {})
        .filter(isDocumentedPath)
        .toSorted(),
    );
  }),
]);

/** The compared types of an OpenAPI document, by name. */
function typesOf(document: Json): Json {
  const schemas = Object.entries(objectAt(document, "components", "schemas") ?? {});
  const types = schemas.filter(([name]) => COMPARED_TYPES.test(name));
  return Object.fromEntries(types.map(([name, schema]) => [name, comparableSchema(schema)]));
}

/**
 * Whether the embedded cluster documents this path. It omits subresources and the deprecated watch
 * endpoints.
 */
function isDocumentedPath(path: string): boolean {
  return !path.includes("/watch/") && !/\}\/[a-z]+$/.test(path) && !path.endsWith("/");
}
