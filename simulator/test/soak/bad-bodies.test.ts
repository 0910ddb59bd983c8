import { type Json } from "../../../src/core/model/object/json.ts";
import type { Actor } from "./harness/actor.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { configMap, container, deployment, deploymentWithContainer } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";
const DEPLOYMENTS = "/apis/apps/v1/namespaces/$ns/deployments";

async function post(actor: Actor, text: string, contentType?: string): Promise<void> {
  await actor.send({ method: "POST", path: CONFIG_MAPS_PATH, text, contentType });
}

compareScenarios("bad bodies", [
  scenario("a body that is not a JSON object", async (actor) => {
    await post(actor, "{");
    await post(actor, "nonsense");
    await post(actor, "");
    await post(actor, "[]");
    await post(actor, "null");
    await post(actor, '"text"');
    await post(actor, '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"}} trailing');
  }),
  scenario("no kind or version", async (actor) => {
    await post(actor, "{}");
    await post(actor, '{"kind":"ConfigMap"}');
    await post(actor, '{"apiVersion":"v1"}');
    await post(actor, '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"x"}}');
    await post(actor, '{"apiVersion":"v2","kind":"ConfigMap","metadata":{"name":"x"}}');
    await post(actor, '{"apiVersion":"nonsense/v1","kind":"Thing","metadata":{"name":"x"}}');
    await post(actor, '{"apiVersion":"a/b/c","kind":"ConfigMap","metadata":{"name":"x"}}');
  }),
  scenario("content types", async (actor) => {
    const text = '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"}}';
    await post(actor, text, "text/plain");
    await post(actor, text, "application/x-www-form-urlencoded");
    await post(actor, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: y}\n", "application/yaml");
    await post(actor, "a: [", "application/yaml");
    await actor.send({
      method: "PATCH",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: {},
      contentType: "application/json",
    });
    await actor.send({
      method: "PATCH",
      path: `${CONFIG_MAPS_PATH}/x`,
      body: {},
      contentType: "text/plain",
    });
  }),
  scenario("YAML for an apply", async (actor) => {
    const contentType = "application/apply-patch+yaml";
    const path = `${CONFIG_MAPS_PATH}/x?fieldManager=alice`;
    await actor.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\ndata:\n  a: 'yes'\n",
    });
    await actor.send({ method: "PATCH", path, contentType, text: "a: [" });
    await actor.send({ method: "PATCH", path, contentType, text: "" });
    await actor.send({ method: "PATCH", path, contentType, text: "text" });
    await actor.send({ method: "PATCH", path, contentType, text: "{}" });
    await actor.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: Secret\nmetadata: {name: x}\n",
    });
    await actor.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: y}\n",
    });
    await actor.send({
      method: "PATCH",
      path,
      contentType,
      text: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x, namespace: other}\n",
    });
  }),
  scenario("unknown fields", async (actor) => {
    const withUnknownFields = {
      ...configMap({}),
      surprise: 1,
      metadata: { name: "x", notAField: 2 },
    };
    await actor.create(withUnknownFields, { fieldValidation: "Strict" });
    await actor.create(withUnknownFields, { fieldValidation: "Bogus" });
    await actor.create(withUnknownFields, { fieldValidation: "Warn" });
    await actor.create(
      deployment([container("web", { imag: "x", ports: [{ containerPort: 1, notAField: true }] })]),
      { fieldValidation: "Strict" },
    );
  }),
  scenario("duplicate fields", async (actor) => {
    const text =
      '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"},"data":{"a":"1","a":"2"},"immutable":false,"immutable":true}';
    await actor.send({ method: "POST", path: `${CONFIG_MAPS_PATH}?fieldValidation=Strict`, text });
    await actor.send({ method: "POST", path: `${CONFIG_MAPS_PATH}?fieldValidation=Warn`, text });
  }),
  scenario("wrong types", async (actor) => {
    const invalidValues: readonly Json[] = ["many", 1.5, true, [], {}, 99999999999];
    for (const replicas of invalidValues) {
      await actor.create(deployment([container("web")], { spec: { replicas } }));
    }
    await actor.create(configMap({ a: 1 }));
    await actor.create(configMap({ a: { b: 1 } }));
    await actor.create({ ...configMap({}), data: "x" });
    await actor.create({ ...configMap({}), metadata: [] });
    await actor.create(deploymentWithContainer({ command: "sh" }));
    await actor.create(deploymentWithContainer({ env: { A: "1" } }));
    await actor.create(deploymentWithContainer({ env: [{ name: "A", value: 1 }] }));
    await actor.create(deploymentWithContainer({ tty: "yes" }));
    await actor.create(deploymentWithContainer({ ports: [{ containerPort: "80" }] }));
    await actor.create(deployment(["web"]));
  }),
  scenario("invalid query parameters", async (actor) => {
    const body = configMap({});
    for (const query of [
      "dryRun=Some",
      "fieldManager=%09",
      "fieldValidation=x",
      "dryRun=All&dryRun=Some",
      "pretty=x",
      "unknown=1",
    ]) {
      await actor.send({ method: "POST", path: `${CONFIG_MAPS_PATH}?${query}`, body });
    }
    await actor.patch(configMap({}), { merge: {} }, { force: "true" });
    await actor.patch(configMap({}), { merge: {} }, { force: "perhaps" });
  }),
  scenario("a body that is a list", async (actor) => {
    await actor.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: { apiVersion: "v1", kind: "List", items: [configMap({})] },
    });
    await actor.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: { apiVersion: "v1", kind: "ConfigMapList", items: [] },
    });
  }),
  scenario("a body that is too large", async (actor) => {
    await actor.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: configMap({ a: "x".repeat(1_100_000) }),
    });
    await actor.send({
      method: "POST",
      path: DEPLOYMENTS,
      body: configMap({ a: "x".repeat(3_200_000) }),
    });
  }),
]);
