import { objectAt } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { serveWidgets, WIDGETS } from "./harness/serve-widgets.ts";
import { widget, widgetCrd } from "./objects/objects.ts";
import { objectOf, RICH_SPEC, STRING } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

compareScenarios("custom resources", [
  scenario("a CRD gets its names and defaults", async (client) => {
    await client.create(widgetCrd(RICH_SPEC), { dryRun: "All" });
  }),
  scenario("an established CRD", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
    await client.send({
      method: "GET",
      path: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.$ns.example.com",
    });
    await client.send({ method: "GET", path: "/apis/$ns.example.com/v1" });
    await client.send({ method: "GET", path: "/apis/$ns.example.com" });
  }),
  scenario("create, get and list", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
    await client.create(widget({ a: "1" }), { fieldManager: "alice" });
    await client.get(widget({}));
    await client.send({ method: "GET", path: WIDGETS });
    await client.delete(widget({}));
  }),
  scenario(
    "without a status subresource, a status change raises the generation",
    async (client) => {
      await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
      await client.create(widget({ a: "1" }, { status: { b: "1" } }), { fieldManager: "alice" });
      await client.patch(widget({}), { merge: { status: { b: "2" } } }, { fieldManager: "bob" });
      await client.patch(
        widget({}),
        { merge: { metadata: { labels: { a: "1" } } } },
        { fieldManager: "bob" },
      );
    },
  ),
  scenario("writes to a kind with a status subresource", async (client) => {
    await serveWidgets(
      client,
      widgetCrd(objectOf({ a: STRING }), { version: { subresources: { status: {} } } }),
    );
    await client.create(widget({ a: "1" }, { status: { b: "1" } }), { fieldManager: "alice" });
    await client.patch(widget({}), { merge: { status: { b: "2" } } }, { fieldManager: "bob" });
    await client.patch(
      widget({}),
      { merge: { status: { b: "2" }, spec: { a: "9" }, metadata: { labels: { a: "1" } } } },
      { fieldManager: "bob", subresource: "status" },
    );
    await client.patch(widget({}), { merge: { spec: { a: "2" } } }, { fieldManager: "carol" });
    await client.apply(widget({}, { status: { c: "3" } }), { fieldManager: "dave" }, "status");
  }),
  scenario("reading and patching the scale subresource", async (client) => {
    const scale = {
      specReplicasPath: ".spec.replicas",
      statusReplicasPath: ".status.replicas",
      labelSelectorPath: ".status.selector",
    };
    await serveWidgets(
      client,
      widgetCrd(objectOf({ replicas: { type: "integer" } }), {
        version: { subresources: { status: {}, scale } },
      }),
    );
    await client.create(widget({ replicas: 2 }), { fieldManager: "alice" });
    await client.send({ method: "GET", path: `${WIDGETS}/x/scale` });
    await client.send({
      method: "PATCH",
      path: `${WIDGETS}/x/scale?fieldManager=scaler`,
      body: { spec: { replicas: 4 } },
      contentType: "application/merge-patch+json",
    });
    await client.get(widget({}));
  }),
  scenario("a strategic patch fails, and a JSON patch works", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
    await client.create(widget({ a: "1" }));
    await client.patch(widget({}), { strategic: { spec: { a: "2" } } });
    await client.patch(
      widget({}),
      { json: [{ op: "replace", path: "/spec/a", value: "3" }] },
      { fieldManager: "bob" },
    );
  }),
  scenario("an update needs a resourceVersion", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
    const created = await client.create(widget({ a: "1" }), { fieldManager: "alice" });
    await client.update(widget({ a: "2" }), { fieldManager: "bob" });
    await client.update({ ...created, spec: { a: "2" } }, { fieldManager: "bob" });
    await client.update({ ...created, spec: { a: "3" } }, { fieldManager: "bob" });
  }),
  scenario("invalid metadata", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
    await client.create(widget({}, { metadata: { name: "Upper_Case" } }));
    await client.create(widget({}, { metadata: { name: "x", labels: { "bad key!": "1" } } }));
    await client.create(widget({}, { metadata: { name: "x", namespace: "elsewhere" } }));
    await client.create(widget({}, { metadata: { name: "x", notAField: "field" } }));
    await client.create(widget({}, { metadata: { name: "x", labels: { a: 1 } } }));
  }),
  scenario("invalid CRDs", async (client) => {
    await client.create(widgetCrd({ properties: { a: STRING } }));
    await client.create({
      ...widgetCrd(objectOf({})),
      metadata: { name: "wrong.$ns.example.com" },
    });
    await client.create(widgetCrd(objectOf({}), { version: { storage: false } }));
    await client.create(widgetCrd(objectOf({}), { version: { schema: null } }));
  }),
  scenario("a table with the CRD's columns", async (client) => {
    const additionalPrinterColumns = [
      { name: "A", type: "string", jsonPath: ".spec.a" },
      { name: "Wide", type: "string", jsonPath: ".spec.a", priority: 1 },
    ];
    await serveWidgets(
      client,
      widgetCrd(objectOf({ a: STRING }), { version: { additionalPrinterColumns } }),
    );
    await client.create(widget({ a: "1" }));
    await client.create(widget({}, { metadata: { name: "y" } }));
    await client.send({
      method: "GET",
      path: `${WIDGETS}?includeObject=None`,
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
  }),
  scenario("two served versions", async (client) => {
    const crd = widgetCrd(objectOf({ a: STRING }));
    const spec = objectAt(crd, "spec") ?? {};
    const version = objectAt(spec, "versions", 0) ?? {};
    const versions = [version, { ...version, name: "v2", storage: false }];
    await serveWidgets(client, { ...crd, spec: { ...spec, versions } });
    await client.apply(widget({ a: "1" }), { fieldManager: "alice" });
    await client.send({ method: "GET", path: "/apis/$ns.example.com/v2/namespaces/$ns/widgets/x" });
    await client.apply(
      { ...widget({ a: "2" }), apiVersion: "$ns.example.com/v2" },
      { fieldManager: "bob" },
    );
    await client.apply(
      { ...widget({ a: "2" }), apiVersion: "$ns.example.com/v2" },
      { fieldManager: "alice" },
    );
    await client.get(widget({}));
  }),
]);
