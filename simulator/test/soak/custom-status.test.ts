import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import type { RecordingClient } from "./harness/recording-client.ts";
import { scenario } from "./harness/scenario.ts";
import { serveWidgets, WIDGETS } from "./harness/serve-widgets.ts";
import { widget, widgetCrd } from "./objects/objects.ts";
import { objectOf, STRING } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONDITIONS = {
  type: "array",
  items: objectOf({ type: STRING, status: STRING }, { required: ["type", "status"] }),
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["type"],
};
const STATUS = objectOf({
  phase: { type: "string", enum: ["Ready", "Failed"] },
  conditions: CONDITIONS,
  replicas: { type: "integer" },
  selector: STRING,
});

async function serveWithStatus(client: RecordingClient): Promise<void> {
  await serveWidgets(
    client,
    widgetCrd(objectOf({ a: STRING, replicas: { type: "integer" } }), {
      status: STATUS,
      version: {
        subresources: {
          status: {},
          scale: {
            specReplicasPath: ".spec.replicas",
            statusReplicasPath: ".status.replicas",
            labelSelectorPath: ".status.selector",
          },
        },
      },
    }),
  );
}

function withCondition(type: string, status: string): JsonObject {
  return widget({}, { status: { conditions: [{ type, status }] } });
}

compareScenarios("status and scale of custom objects", [
  scenario("a PUT of the status", async (client) => {
    await serveWithStatus(client);
    const created = await client.create(widget({ a: "1" }), { fieldManager: "alice" });
    await client.update(
      { ...created, status: { phase: "Ready" } },
      { fieldManager: "operator" },
      "status",
    );
    await client.update(
      { ...created, status: { phase: "Failed" } },
      { fieldManager: "operator" },
      "status",
    );
    await client.update(
      widget({}, { status: { phase: "Failed" } }),
      { fieldManager: "operator" },
      "status",
    );
    await client.get(widget({}), {}, "status");
  }),
  scenario("the spec and the metadata of a status write are ignored", async (client) => {
    await serveWithStatus(client);
    const created = await client.create(widget({ a: "1" }), { fieldManager: "alice" });
    const metadata = {
      name: "x",
      resourceVersion: resourceVersionOf(created),
      labels: { a: "1" },
      annotations: { a: "1" },
      finalizers: ["example.com/a"],
    };
    await client.update(
      widget({ a: "9" }, { metadata, status: { phase: "Ready" } }),
      { fieldManager: "operator" },
      "status",
    );
    await client.get(widget({}));
  }),
  scenario("a status that the schema forbids", async (client) => {
    await serveWithStatus(client);
    await client.create(widget({ a: "1" }));
    await client.patch(
      widget({}),
      { merge: { status: { phase: "Bogus" } } },
      { subresource: "status" },
    );
    await client.patch(
      widget({}),
      { merge: { status: { conditions: [{ type: "A" }] } } },
      { subresource: "status" },
    );
  }),
  scenario("conditions of two operators", async (client) => {
    await serveWithStatus(client);
    await client.create(widget({ a: "1" }));
    await client.apply(withCondition("A", "True"), { fieldManager: "operator-a" }, "status");
    await client.apply(withCondition("B", "True"), { fieldManager: "operator-b" }, "status");
    await client.apply(withCondition("A", "False"), { fieldManager: "operator-b" }, "status");
    await client.apply(
      withCondition("A", "False"),
      { fieldManager: "operator-b", force: "true" },
      "status",
    );
    await client.apply(widget({}, { status: {} }), { fieldManager: "operator-a" }, "status");
  }),
  scenario("a status apply to a missing object", async (client) => {
    await serveWithStatus(client);
    await client.apply(
      widget({}, { status: { phase: "Ready" } }),
      { fieldManager: "operator-a" },
      "status",
    );
  }),
  scenario("a strategic patch and a JSON patch of the status", async (client) => {
    await serveWithStatus(client);
    await client.create(widget({ a: "1" }));
    await client.patch(
      widget({}),
      { strategic: { status: { phase: "Ready" } } },
      { subresource: "status" },
    );
    await client.patch(
      widget({}),
      { json: [{ op: "add", path: "/status", value: { phase: "Ready" } }] },
      { subresource: "status", fieldManager: "operator" },
    );
  }),
  scenario("a PUT of the scale subresource", async (client) => {
    await serveWithStatus(client);
    await client.create(widget({ replicas: 1 }), { fieldManager: "alice" });
    await client.patch(
      widget({}),
      { merge: { status: { replicas: 1, selector: "app=x" } } },
      { subresource: "status" },
    );
    const scale = {
      apiVersion: "autoscaling/v1",
      kind: "Scale",
      metadata: { name: "x", namespace: "$ns" },
      spec: { replicas: 4 },
    };
    await client.send({ method: "GET", path: `${WIDGETS}/x/scale` });
    await client.send({
      method: "PUT",
      path: `${WIDGETS}/x/scale?fieldManager=scaler`,
      body: scale,
    });
    await client.send({
      method: "PUT",
      path: `${WIDGETS}/x/scale`,
      body: { ...scale, spec: { replicas: -1 } },
    });
    await client.get(widget({}));
  }),
  scenario("the scale of an object without replicas", async (client) => {
    await serveWithStatus(client);
    await client.create(widget({ a: "1" }));
    await client.send({ method: "GET", path: `${WIDGETS}/x/scale` });
    await client.patch(
      widget({}),
      { merge: { spec: { replicas: 2 } } },
      { subresource: "scale", fieldManager: "scaler" },
    );
  }),
]);
