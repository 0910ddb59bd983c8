import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import type { Actor } from "./harness/actor.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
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

async function serveWithStatus(actor: Actor): Promise<void> {
  await serveWidgets(
    actor,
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
  scenario("a PUT of the status", async (actor) => {
    await serveWithStatus(actor);
    const created = await actor.create(widget({ a: "1" }), { fieldManager: "alice" });
    await actor.update(
      { ...created, status: { phase: "Ready" } },
      { fieldManager: "operator" },
      "status",
    );
    await actor.update(
      { ...created, status: { phase: "Failed" } },
      { fieldManager: "operator" },
      "status",
    );
    await actor.update(
      widget({}, { status: { phase: "Failed" } }),
      { fieldManager: "operator" },
      "status",
    );
    await actor.get(widget({}), {}, "status");
  }),
  scenario("the spec and the metadata of a status write are ignored", async (actor) => {
    await serveWithStatus(actor);
    const created = await actor.create(widget({ a: "1" }), { fieldManager: "alice" });
    const metadata = {
      name: "x",
      resourceVersion: resourceVersionOf(created),
      labels: { a: "1" },
      annotations: { a: "1" },
      finalizers: ["example.com/a"],
    };
    await actor.update(
      widget({ a: "9" }, { metadata, status: { phase: "Ready" } }),
      { fieldManager: "operator" },
      "status",
    );
    await actor.get(widget({}));
  }),
  scenario("a status that the schema forbids", async (actor) => {
    await serveWithStatus(actor);
    await actor.create(widget({ a: "1" }));
    await actor.patch(
      widget({}),
      { merge: { status: { phase: "Bogus" } } },
      { subresource: "status" },
    );
    await actor.patch(
      widget({}),
      { merge: { status: { conditions: [{ type: "A" }] } } },
      { subresource: "status" },
    );
  }),
  scenario("conditions of two operators", async (actor) => {
    await serveWithStatus(actor);
    await actor.create(widget({ a: "1" }));
    await actor.apply(withCondition("A", "True"), { fieldManager: "operator-a" }, "status");
    await actor.apply(withCondition("B", "True"), { fieldManager: "operator-b" }, "status");
    await actor.apply(withCondition("A", "False"), { fieldManager: "operator-b" }, "status");
    await actor.apply(
      withCondition("A", "False"),
      { fieldManager: "operator-b", force: "true" },
      "status",
    );
    await actor.apply(widget({}, { status: {} }), { fieldManager: "operator-a" }, "status");
  }),
  scenario("a status apply to a missing object", async (actor) => {
    await serveWithStatus(actor);
    await actor.apply(
      widget({}, { status: { phase: "Ready" } }),
      { fieldManager: "operator-a" },
      "status",
    );
  }),
  scenario("a strategic patch of the status", async (actor) => {
    await serveWithStatus(actor);
    await actor.create(widget({ a: "1" }));
    await actor.patch(
      widget({}),
      { strategic: { status: { phase: "Ready" } } },
      { subresource: "status" },
    );
    await actor.patch(
      widget({}),
      { json: [{ op: "add", path: "/status", value: { phase: "Ready" } }] },
      { subresource: "status", fieldManager: "operator" },
    );
  }),
  scenario("a scale by PUT", async (actor) => {
    await serveWithStatus(actor);
    await actor.create(widget({ replicas: 1 }), { fieldManager: "alice" });
    await actor.patch(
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
    await actor.send({ method: "GET", path: `${WIDGETS}/x/scale` });
    await actor.send({
      method: "PUT",
      path: `${WIDGETS}/x/scale?fieldManager=scaler`,
      body: scale,
    });
    await actor.send({
      method: "PUT",
      path: `${WIDGETS}/x/scale`,
      body: { ...scale, spec: { replicas: -1 } },
    });
    await actor.get(widget({}));
  }),
  scenario("a scale of an object without replicas", async (actor) => {
    await serveWithStatus(actor);
    await actor.create(widget({ a: "1" }));
    await actor.send({ method: "GET", path: `${WIDGETS}/x/scale` });
    await actor.patch(
      widget({}),
      { merge: { spec: { replicas: 2 } } },
      { subresource: "scale", fieldManager: "scaler" },
    );
  }),
]);
