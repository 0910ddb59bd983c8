import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap, container, deployment, pod, secret } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

const CONFIG_MAP = configMap({});
const WEB = deployment([container("web", { env: [{ name: "A", value: "1" }] })], {
  spec: { replicas: 2 },
});

compareScenarios("patches of all kinds", [
  scenario("patches of a missing object", async (client) => {
    await client.patch(CONFIG_MAP, { merge: {} });
    await client.patch(CONFIG_MAP, { json: [] });
    await client.patch(CONFIG_MAP, { strategic: {} });
  }),
  scenario("patches with unknown fields", async (client) => {
    await client.create(WEB);
    await client.patch(WEB, { merge: { spec: { surprise: 1 } } }, { fieldValidation: "Strict" });
    await client.patch(WEB, { merge: { spec: { surprise: 1 } } });
    await client.patch(
      WEB,
      { json: [{ op: "add", path: "/spec/surprise", value: 1 }] },
      { fieldValidation: "Strict" },
    );
    await client.patch(
      WEB,
      { strategic: { spec: { surprise: 1 } } },
      { fieldValidation: "Strict" },
    );
    await client.patch(
      WEB,
      { strategic: { spec: { surprise: 1 } } },
      { fieldValidation: "Ignore" },
    );
  }),
  scenario("patches with wrong types", async (client) => {
    await client.create(WEB);
    await client.patch(WEB, { merge: { spec: { replicas: "x" } } });
    await client.patch(WEB, { strategic: { spec: { replicas: "x" } } });
    await client.patch(WEB, { json: [{ op: "replace", path: "/spec/replicas", value: "x" }] });
  }),
  scenario("patches that make the object invalid", async (client) => {
    await client.create(WEB);
    await client.patch(WEB, { merge: { spec: { replicas: -1 } } });
    await client.patch(WEB, { merge: { spec: { selector: { matchLabels: { app: "y" } } } } });
    await client.patch(WEB, {
      merge: { spec: { template: { metadata: { labels: { app: "y" } } } } },
    });
  }),
  scenario("dry runs of patches", async (client) => {
    await client.create(configMap({ a: "1" }));
    await client.patch(CONFIG_MAP, { merge: { data: { a: "2" } } }, { dryRun: "All" });
    await client.patch(CONFIG_MAP, { merge: { data: { a: "1" } } }, { dryRun: "All" });
    await client.get(CONFIG_MAP);
  }),
  scenario("the data of a Secret by patches", async (client) => {
    await client.create(secret({ a: "YQ==" }));
    await client.patch(secret({}), { merge: { stringData: { b: "b" } } }, { fieldManager: "bob" });
    await client.patch(secret({}), { merge: { data: { a: "not base64!" } } });
    await client.patch(secret({}), { merge: { type: "other" } });
  }),
  scenario("a pod's image may change, but not its restartPolicy", async (client) => {
    await client.create(pod([container("web")]));
    await client.patch(pod([]), {
      strategic: { spec: { containers: [{ name: "web", image: "web:2.0.0" }] } },
    });
    await client.patch(pod([]), { merge: { spec: { restartPolicy: "Never" } } });
  }),
]);
