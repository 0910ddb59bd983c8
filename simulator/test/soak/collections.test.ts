import { textAt } from "../../../src/core/model/object/json.ts";
import type { Actor } from "./harness/actor.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { configMap, container, pod } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";

async function createFive(actor: Actor): Promise<void> {
  await forEachInOrder(["a", "b", "c", "d", "e"], async (name) =>
    actor.create(configMap({}, { name, labels: { app: name < "c" ? "x" : "y", all: "1" } })),
  );
}

async function get(actor: Actor, query: string): ReturnType<Actor["send"]> {
  return actor.send({ method: "GET", path: `${CONFIG_MAPS_PATH}?${query}` });
}

async function remove(actor: Actor, query: string, body?: object): Promise<void> {
  const text = body === undefined ? undefined : JSON.stringify(body);
  await actor.send({ method: "DELETE", path: `${CONFIG_MAPS_PATH}?${query}`, text });
}

/** Requests every page of a list. */
async function listAllPages(actor: Actor, query: string): Promise<void> {
  const first = await get(actor, query);
  let token = textAt(first, "metadata", "continue") ?? "";
  while (token !== "") {
    const page = await get(actor, `${query}&continue=${encodeURIComponent(token)}`);
    token = textAt(page, "metadata", "continue") ?? "";
  }
}

compareScenarios("collections", [
  scenario("pages of two", async (actor) => {
    await createFive(actor);
    await listAllPages(actor, "limit=2");
  }),
  scenario("pages with a label selector", async (actor) => {
    await createFive(actor);
    await listAllPages(actor, "limit=1&labelSelector=app%3Dy");
  }),
  scenario("pages with a field selector", async (actor) => {
    await createFive(actor);
    await listAllPages(actor, "limit=1&fieldSelector=metadata.name%3Dd");
    await listAllPages(actor, "limit=1&fieldSelector=metadata.name!%3Dd");
  }),
  scenario("both selectors at once", async (actor) => {
    await createFive(actor);
    await get(actor, "labelSelector=app%3Dy&fieldSelector=metadata.name!%3Dd");
    await get(actor, "labelSelector=app%3Dx&fieldSelector=metadata.name%3Dd");
  }),
  scenario("a page of a list that changed", async (actor) => {
    await createFive(actor);
    const first = await get(actor, "limit=2");
    await actor.delete(configMap({}, { name: "c" }));
    await actor.create(configMap({}, { name: "cc" }));
    const token = encodeURIComponent(textAt(first, "metadata", "continue") ?? "");
    await get(actor, `limit=2&continue=${token}`);
    await get(actor, `limit=2&continue=${token}&labelSelector=app%3Dy`);
  }),
  scenario("large, negative and fractional limits", async (actor) => {
    await createFive(actor);
    await forEachInOrder(
      ["limit=5", "limit=6", "limit=500", "limit=-1", "limit=1.5"],
      async (query) => get(actor, query),
    );
  }),
  scenario("a page as a table", async (actor) => {
    await createFive(actor);
    await actor.send({
      method: "GET",
      path: `${CONFIG_MAPS_PATH}?limit=2&includeObject=None`,
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
  }),
  scenario("deleting by field selector", async (actor) => {
    await createFive(actor);
    await remove(actor, "fieldSelector=metadata.name%3Db");
    await get(actor, "limit=500");
  }),
  scenario("deleting all", async (actor) => {
    await createFive(actor);
    await remove(actor, "");
    await get(actor, "limit=500");
    await remove(actor, "");
  }),
  scenario("deleting all in a dry run", async (actor) => {
    await createFive(actor);
    await remove(actor, "dryRun=All&labelSelector=app%3Dx");
    await remove(actor, "labelSelector=app%3Dx", { dryRun: ["All"] });
    await get(actor, "limit=500");
  }),
  scenario("deleting all in the foreground", async (actor) => {
    await createFive(actor);
    await remove(actor, "labelSelector=app%3Dx", { propagationPolicy: "Foreground" });
    await remove(actor, "propagationPolicy=Orphan&labelSelector=app%3Dy");
    await get(actor, "limit=500");
  }),
  scenario("deleting with invalid options", async (actor) => {
    await createFive(actor);
    await forEachInOrder(
      ["labelSelector=%3D", "fieldSelector=data.a%3D1", "propagationPolicy=Bogus", "limit=x"],
      async (query) => remove(actor, query),
    );
    await remove(actor, "", { propagationPolicy: "Bogus" });
    await remove(actor, "labelSelector=app%3Dx", {
      preconditions: { uid: "01234567-89ab-cdef-0123-456789abcdef" },
    });
    await get(actor, "limit=500");
  }),
  scenario("deleting pods on a node", async (actor) => {
    await actor.create(pod([container("a")], { nodeName: "n" }));
    await actor.send({
      method: "DELETE",
      path: "/api/v1/namespaces/$ns/pods?labelSelector=!none",
      body: { gracePeriodSeconds: 7 },
    });
    await actor.get(pod([]));
  }),
  scenario("deleting all of a kind that does not allow it", async (actor) => {
    await actor.send({ method: "DELETE", path: "/api/v1/namespaces" });
    await actor.send({ method: "DELETE", path: "/api/v1/configmaps?labelSelector=none%3D$ns" });
  }),
]);
