import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap, container, deployment } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAP = configMap({});
const WEB = deployment([container("web", { env: [{ name: "A", value: "1" }] })], {
  spec: { replicas: 2 },
});

compareScenarios("JSON patches", [
  scenario("JSON patch: all operations", async (client) => {
    await client.create(configMap({ a: "1", b: "2" }), { fieldManager: "alice" });
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "add", path: "/data/c", value: "3" }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "replace", path: "/data/a", value: "9" }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "remove", path: "/data/b" }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "move", from: "/data/a", path: "/data/m" }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "copy", from: "/data/m", path: "/data/n" }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "test", path: "/data/n", value: "9" }] },
      { fieldManager: "bob" },
    );
  }),
  scenario("JSON patch: lists", async (client) => {
    await client.create(WEB);
    const env = "/spec/template/spec/containers/0/env";
    await client.patch(
      WEB,
      { json: [{ op: "add", path: `${env}/-`, value: { name: "B", value: "2" } }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      WEB,
      { json: [{ op: "add", path: `${env}/0`, value: { name: "C", value: "3" } }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      WEB,
      { json: [{ op: "remove", path: `${env}/1` }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      WEB,
      { json: [{ op: "remove", path: `${env}/7` }] },
      { fieldManager: "bob" },
    );
    await client.patch(
      WEB,
      { json: [{ op: "add", path: `${env}/9`, value: {} }] },
      { fieldManager: "bob" },
    );
  }),
  scenario("JSON patch: failures", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { json: [{ op: "test", path: "/data/a", value: "2" }] });
    await client.patch(CONFIG_MAP, { json: [{ op: "remove", path: "/data/zz" }] });
    await client.patch(CONFIG_MAP, { json: [{ op: "replace", path: "/data/zz", value: "1" }] });
    await client.patch(CONFIG_MAP, { json: [{ op: "add", path: "/none/zz", value: "1" }] });
    await client.patch(CONFIG_MAP, { json: [{ op: "test", path: "/none", value: "1" }] });
    await client.patch(CONFIG_MAP, { json: [{ op: "bogus", path: "/data/a" }] });
    await client.patch(CONFIG_MAP, { json: [{ op: "move", from: "/zz", path: "/data/a" }] });
  }),
  scenario("JSON patch: bad bodies", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { json: {} });
    await client.patch(CONFIG_MAP, { json: [] });
    await client.patch(CONFIG_MAP, { json: [1] });
    await client.send({
      method: "PATCH",
      path: "/api/v1/namespaces/$ns/configmaps/x",
      text: "[",
      contentType: "application/json-patch+json",
    });
  }),
  scenario("JSON patch: nothing is written when one operation fails", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, {
      json: [
        { op: "replace", path: "/data/a", value: "2" },
        { op: "remove", path: "/data/zz" },
      ],
    });
    await client.get(CONFIG_MAP);
  }),
  scenario("JSON patch: escaped keys", async (client) => {
    await client.create(configMap({}, { annotations: { "a/b": "1", "c~d": "2" } }));
    await client.patch(CONFIG_MAP, {
      json: [
        { op: "replace", path: "/metadata/annotations/a~1b", value: "3" },
        { op: "remove", path: "/metadata/annotations/c~0d" },
      ],
    });
  }),
]);
