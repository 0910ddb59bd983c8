import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap, container, deployment } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAP = configMap({});
const WEB = deployment([container("web", { env: [{ name: "A", value: "1" }] })], {
  spec: { replicas: 2 },
});

compareScenarios("merge patches", [
  scenario("a merge patch sets, replaces and removes", async (client) => {
    await client.create(configMap({ a: "1", b: "1" }), { fieldManager: "alice" });
    await client.patch(
      CONFIG_MAP,
      { merge: { data: { a: "2", b: null, c: "3" } } },
      { fieldManager: "bob" },
    );
  }),
  scenario("a merge patch that changes nothing", async (client) => {
    await client.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.patch(CONFIG_MAP, { merge: { data: { a: "1" } } }, { fieldManager: "bob" });
    await client.patch(CONFIG_MAP, { merge: {} }, { fieldManager: "bob" });
    await client.patch(CONFIG_MAP, { merge: { data: { zz: null } } }, { fieldManager: "bob" });
  }),
  scenario("a merge patch replaces lists", async (client) => {
    await client.create(WEB);
    await client.patch(
      WEB,
      { merge: { spec: { template: { spec: { containers: [container("new")] } } } } },
      { fieldManager: "bob" },
    );
  }),
  scenario("a merge patch of null data", async (client) => {
    await client.create(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.patch(CONFIG_MAP, { merge: { data: null } }, { fieldManager: "bob" });
  }),
  scenario("merge patches that are not objects", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { merge: [] });
    await client.patch(CONFIG_MAP, { merge: "text" });
    await client.patch(CONFIG_MAP, { merge: null });
    await client.send({
      method: "PATCH",
      path: "/api/v1/namespaces/$ns/configmaps/x",
      text: "{",
      contentType: "application/merge-patch+json",
    });
  }),
  scenario("a merge patch with a resourceVersion", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, {
      merge: { metadata: { resourceVersion: "1" }, data: { a: "2" } },
    });
  }),
  scenario("a merge patch of the name, uid, kind or server-set metadata", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { merge: { metadata: { name: "y" } } });
    await client.patch(CONFIG_MAP, {
      merge: { metadata: { uid: "01234567-89ab-cdef-0123-456789abcdef" } },
    });
    await client.patch(CONFIG_MAP, { merge: { kind: "Secret" } });
    await client.patch(CONFIG_MAP, { merge: { apiVersion: "v2" } });
    await client.patch(CONFIG_MAP, {
      merge: { metadata: { creationTimestamp: null, generation: 7 } },
    });
  }),
]);
