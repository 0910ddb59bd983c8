import { objectAt } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { serveWidgets, WIDGETS } from "./harness/serve-widgets.ts";
import { widget, widgetCrd } from "./objects/objects.ts";
import { objectOf, RICH_SPEC, STRING } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

compareScenarios("custom resources", [
  scenario("a CRD gets its names and defaults", async (actor) => {
    await actor.create(widgetCrd(RICH_SPEC), { dryRun: "All" });
  }),
  scenario("an established CRD", async (actor) => {
    await serveWidgets(actor, widgetCrd(objectOf({ a: STRING })));
    await actor.send({
      method: "GET",
      path: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.$ns.example.com",
    });
    await actor.send({ method: "GET", path: "/apis/$ns.example.com/v1" });
    await actor.send({ method: "GET", path: "/apis/$ns.example.com" });
  }),
  scenario("create, get and list", async (actor) => {
    await serveWidgets(actor, widgetCrd(objectOf({ a: STRING })));
    await actor.create(widget({ a: "1" }), { fieldManager: "alice" });
    await actor.get(widget({}));
    await actor.send({ method: "GET", path: WIDGETS });
    await actor.delete(widget({}));
  }),
  scenario("without a status subresource, a status change raises the generation", async (actor) => {
    await serveWidgets(actor, widgetCrd(objectOf({ a: STRING })));
    await actor.create(widget({ a: "1" }, { status: { b: "1" } }), { fieldManager: "alice" });
    await actor.patch(widget({}), { merge: { status: { b: "2" } } }, { fieldManager: "bob" });
    await actor.patch(
      widget({}),
      { merge: { metadata: { labels: { a: "1" } } } },
      { fieldManager: "bob" },
    );
  }),
  scenario("with a status subresource", async (actor) => {
    await serveWidgets(
      actor,
      widgetCrd(objectOf({ a: STRING }), { version: { subresources: { status: {} } } }),
    );
    await actor.create(widget({ a: "1" }, { status: { b: "1" } }), { fieldManager: "alice" });
    await actor.patch(widget({}), { merge: { status: { b: "2" } } }, { fieldManager: "bob" });
    await actor.patch(
      widget({}),
      { merge: { status: { b: "2" }, spec: { a: "9" }, metadata: { labels: { a: "1" } } } },
      { fieldManager: "bob", subresource: "status" },
    );
    await actor.patch(widget({}), { merge: { spec: { a: "2" } } }, { fieldManager: "carol" });
    await actor.apply(widget({}, { status: { c: "3" } }), { fieldManager: "dave" }, "status");
  }),
  scenario("with a scale subresource", async (actor) => {
    const scale = {
      specReplicasPath: ".spec.replicas",
      statusReplicasPath: ".status.replicas",
      labelSelectorPath: ".status.selector",
    };
    await serveWidgets(
      actor,
      widgetCrd(objectOf({ replicas: { type: "integer" } }), {
        version: { subresources: { status: {}, scale } },
      }),
    );
    await actor.create(widget({ replicas: 2 }), { fieldManager: "alice" });
    await actor.send({ method: "GET", path: `${WIDGETS}/x/scale` });
    await actor.send({
      method: "PATCH",
      path: `${WIDGETS}/x/scale?fieldManager=scaler`,
      body: { spec: { replicas: 4 } },
      contentType: "application/merge-patch+json",
    });
    await actor.get(widget({}));
  }),
  scenario("no strategic patches", async (actor) => {
    await serveWidgets(actor, widgetCrd(objectOf({ a: STRING })));
    await actor.create(widget({ a: "1" }));
    await actor.patch(widget({}), { strategic: { spec: { a: "2" } } });
    await actor.patch(
      widget({}),
      { json: [{ op: "replace", path: "/spec/a", value: "3" }] },
      { fieldManager: "bob" },
    );
  }),
  scenario("an update needs a resourceVersion", async (actor) => {
    await serveWidgets(actor, widgetCrd(objectOf({ a: STRING })));
    const created = await actor.create(widget({ a: "1" }), { fieldManager: "alice" });
    await actor.update(widget({ a: "2" }), { fieldManager: "bob" });
    await actor.update({ ...created, spec: { a: "2" } }, { fieldManager: "bob" });
    await actor.update({ ...created, spec: { a: "3" } }, { fieldManager: "bob" });
  }),
  scenario("names that are not allowed", async (actor) => {
    await serveWidgets(actor, widgetCrd(objectOf({ a: STRING })));
    await actor.create(widget({}, { metadata: { name: "Upper_Case" } }));
    await actor.create(widget({}, { metadata: { name: "x", labels: { "bad key!": "1" } } }));
    await actor.create(widget({}, { metadata: { name: "x", namespace: "elsewhere" } }));
    await actor.create(widget({}, { metadata: { name: "x", notAField: "field" } }));
    await actor.create(widget({}, { metadata: { name: "x", labels: { a: 1 } } }));
  }),
  scenario("invalid CRDs", async (actor) => {
    await actor.create(widgetCrd({ properties: { a: STRING } }));
    await actor.create({ ...widgetCrd(objectOf({})), metadata: { name: "wrong.$ns.example.com" } });
    await actor.create(widgetCrd(objectOf({}), { version: { storage: false } }));
    await actor.create(widgetCrd(objectOf({}), { version: { schema: null } }));
  }),
  scenario("a table with the CRD's columns", async (actor) => {
    const additionalPrinterColumns = [
      { name: "A", type: "string", jsonPath: ".spec.a" },
      { name: "Wide", type: "string", jsonPath: ".spec.a", priority: 1 },
    ];
    await serveWidgets(
      actor,
      widgetCrd(objectOf({ a: STRING }), { version: { additionalPrinterColumns } }),
    );
    await actor.create(widget({ a: "1" }));
    await actor.create(widget({}, { metadata: { name: "y" } }));
    await actor.send({
      method: "GET",
      path: `${WIDGETS}?includeObject=None`,
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
  }),
  scenario("two served versions", async (actor) => {
    const crd = widgetCrd(objectOf({ a: STRING }));
    const spec = objectAt(crd, "spec") ?? {};
    const version = objectAt(spec, "versions", 0) ?? {};
    const versions = [version, { ...version, name: "v2", storage: false }];
    await serveWidgets(actor, { ...crd, spec: { ...spec, versions } });
    await actor.apply(widget({ a: "1" }), { fieldManager: "alice" });
    await actor.send({ method: "GET", path: "/apis/$ns.example.com/v2/namespaces/$ns/widgets/x" });
    await actor.apply(
      { ...widget({ a: "2" }), apiVersion: "$ns.example.com/v2" },
      { fieldManager: "bob" },
    );
    await actor.apply(
      { ...widget({ a: "2" }), apiVersion: "$ns.example.com/v2" },
      { fieldManager: "alice" },
    );
    await actor.get(widget({}));
  }),
]);
