import { type Json } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import type { RecordingClient } from "./harness/recording-client.ts";
import { scenario } from "./harness/scenario.ts";
import { configMap, container, deployment, deploymentWithContainer } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";
const DEPLOYMENTS = "/apis/apps/v1/namespaces/$ns/deployments";

async function post(client: RecordingClient, text: string, contentType?: string): Promise<void> {
  await client.send({ method: "POST", path: CONFIG_MAPS_PATH, text, contentType });
}

compareScenarios("bad bodies", [
  scenario("a body that is not a JSON object", async (client) => {
    await post(client, "{");
    await post(client, "nonsense");
    await post(client, "");
    await post(client, "[]");
    await post(client, "null");
    await post(client, '"text"');
    await post(client, '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"}} trailing');
  }),
  scenario("a missing or wrong kind or apiVersion", async (client) => {
    await post(client, "{}");
    await post(client, '{"kind":"ConfigMap"}');
    await post(client, '{"apiVersion":"v1"}');
    await post(client, '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"x"}}');
    await post(client, '{"apiVersion":"v2","kind":"ConfigMap","metadata":{"name":"x"}}');
    await post(client, '{"apiVersion":"nonsense/v1","kind":"Thing","metadata":{"name":"x"}}');
    await post(client, '{"apiVersion":"a/b/c","kind":"ConfigMap","metadata":{"name":"x"}}');
  }),
  scenario("content types", async (client) => {
    const text = '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"}}';
    await post(client, text, "text/plain");
    await post(client, text, "application/x-www-form-urlencoded");
    await post(
      client,
      "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: y}\n",
      "application/yaml",
    );
    await post(client, "a: [", "application/yaml");
    await client.send({
      method: "PATCH",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: {},
      contentType: "application/json",
    });
    await client.send({
      method: "PATCH",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: {},
      contentType: "text/plain",
    });
  }),
  scenario("YAML for an apply", async (client) => {
    const contentType = "application/apply-patch+yaml";
    const path = `${CONFIG_MAPS_PATH}/x?fieldManager=alice`;
    await client.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\ndata:\n  a: 'yes'\n",
    });
    await client.send({ method: "PATCH", path, contentType, text: "a: [" });
    await client.send({ method: "PATCH", path, contentType, text: "" });
    await client.send({ method: "PATCH", path, contentType, text: "text" });
    await client.send({ method: "PATCH", path, contentType, text: "{}" });
    await client.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: Secret\nmetadata: {name: x}\n",
    });
    await client.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: y}\n",
    });
    await client.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x, namespace: other}\n",
    });
  }),
  scenario("unknown fields", async (client) => {
    const withUnknownFields = {
      ...configMap({}),
      surprise: 1,
      metadata: { name: "x", notAField: 2 },
    };
    await client.create(withUnknownFields, { fieldValidation: "Strict" });
    await client.create(withUnknownFields, { fieldValidation: "Bogus" });
    await client.create(withUnknownFields, { fieldValidation: "Warn" });
    await client.create(
      deployment([container("web", { imag: "x", ports: [{ containerPort: 1, notAField: true }] })]),
      { fieldValidation: "Strict" },
    );
  }),
  scenario("duplicate fields", async (client) => {
    const text =
      '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"},"data":{"a":"1","a":"2"},"immutable":false,"immutable":true}';
    await client.send({ method: "POST", path: `${CONFIG_MAPS_PATH}?fieldValidation=Strict`, text });
    await client.send({ method: "POST", path: `${CONFIG_MAPS_PATH}?fieldValidation=Warn`, text });
  }),
  scenario("wrong types", async (client) => {
    const invalidValues: readonly Json[] = ["many", 1.5, true, [], {}, 99999999999];
    for (const replicas of invalidValues) {
      await client.create(deployment([container("web")], { spec: { replicas } }));
    }
    await client.create(configMap({ a: 1 }));
    await client.create(configMap({ a: { b: 1 } }));
    await client.create({ ...configMap({}), data: "x" });
    await client.create({ ...configMap({}), metadata: [] });
    await client.create(deploymentWithContainer({ command: "sh" }));
    await client.create(deploymentWithContainer({ env: { A: "1" } }));
    await client.create(deploymentWithContainer({ env: [{ name: "A", value: 1 }] }));
    await client.create(deploymentWithContainer({ tty: "yes" }));
    await client.create(deploymentWithContainer({ ports: [{ containerPort: "80" }] }));
    await client.create(deployment(["web"]));
  }),
  scenario("invalid query parameters", async (client) => {
    const body = configMap({});
    for (const query of [
      "dryRun=Some",
      "fieldManager=%09",
      "fieldValidation=x",
      "dryRun=All&dryRun=Some",
      "pretty=x",
      "unknown=1",
    ]) {
      await client.send({ method: "POST", path: `${CONFIG_MAPS_PATH}?${query}`, body });
    }
    await client.patch(configMap({}), { merge: {} }, { force: "true" });
    await client.patch(configMap({}), { merge: {} }, { force: "perhaps" });
  }),
  scenario("a body that is a list", async (client) => {
    await client.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: { apiVersion: "v1", kind: "List", items: [configMap({})] },
    });
    await client.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: { apiVersion: "v1", kind: "ConfigMapList", items: [] },
    });
  }),
  scenario("a body that is too large", async (client) => {
    await client.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: configMap({ a: "x".repeat(1_100_000) }),
    });
    await client.send({
      method: "POST",
      path: DEPLOYMENTS,
      body: configMap({ a: "x".repeat(3_200_000) }),
    });
  }),
]);
