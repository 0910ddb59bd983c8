import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { serveWidgets } from "./harness/serve-widgets.ts";
import { container, identityOf, widget, widgetCrd } from "./objects/objects.ts";
import { objectOf, RICH_SPEC, STRING } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

// RICH_SPEC is a schema with a field of each type. `keyed`, `set` and `atomic` have the list types
// map, set and atomic, and `plain` has none. `whole` is an atomic map, `open` has no schema,
// `nothing` is nullable, and `template` is an embedded resource. `size` and `nested.deep` have
// defaults.
compareScenarios("fields of custom resources", [
  scenario("unknown fields are pruned", async (client) => {
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING })));
    await client.create(widget({ a: "1", b: { c: 1 } }), { fieldManager: "alice" });
    await client.create(widget({ a: "1", b: 2 }, { metadata: { name: "y" } }), {
      fieldValidation: "Strict",
    });
    await client.apply(widget({ a: "1", b: 2 }), { fieldManager: "bob" });
    await client.patch(widget({}), { merge: { spec: { b: 2 }, other: 1 } });
  }),
  scenario("defaults of a schema", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.create(widget({ nested: {} }), { fieldManager: "alice" });
    await client.apply(widget({ size: 4 }, { metadata: { name: "y" } }), { fieldManager: "alice" });
    await client.apply(widget({}, { metadata: { name: "y" } }), { fieldManager: "alice" });
    await client.create(
      widget({ size: null, nothing: null, mode: null }, { metadata: { name: "z" } }),
    );
  }),
  scenario("values that the schema forbids", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.create(widget({ size: 0 }));
    await client.create(widget({ size: 10, mode: "Bogus", name: "UPPER" }));
    await client.create(widget({ name: "toolongname" }));
    await client.create(widget({ size: "3" }));
    await client.create(widget({ ratio: "x", isOn: "yes" }));
    await client.create(widget({ size: 1.5 }));
    await client.create(widget("text"));
    await client.create(widget({ keyed: [{ value: "no name" }] }));
    await client.create(widget({ keyed: [{ name: "a" }, { name: "a" }] }));
    await client.create(widget({ set: ["a", "a"] }));
    await client.create(widget({ keyed: ["a", "b", "c", "d", "e"].map((name) => ({ name })) }));
  }),
  scenario("required fields", async (client) => {
    await serveWidgets(
      client,
      widgetCrd(objectOf({ a: STRING, b: STRING }, { required: ["a", "b"] }), {
        root: { required: ["spec"] },
      }),
    );
    await client.create(widget({}));
    await client.create(identityOf({ apiVersion: "$ns.example.com/v1", kind: "Widget" }));
    await client.create(widget({ a: "1", b: "2" }));
    await client.patch(widget({}), { merge: { spec: { b: null } } });
  }),
  scenario("oneOf in a schema", async (client) => {
    await serveWidgets(
      client,
      widgetCrd(
        objectOf({ a: STRING, b: STRING }, { oneOf: [{ required: ["a"] }, { required: ["b"] }] }),
      ),
    );
    await client.create(widget({}));
    await client.create(widget({ a: "1", b: "1" }));
    await client.create(widget({ a: "1" }));
  }),
  scenario("int-or-string", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.create(widget({ port: 80 }));
    await client.create(widget({ port: "http" }, { metadata: { name: "y" } }));
    await client.create(widget({ port: true }, { metadata: { name: "z" } }));
  }),
  scenario("keyed lists are owned by item", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.apply(widget({ keyed: [{ name: "a", value: "1" }] }), { fieldManager: "alice" });
    await client.apply(
      widget({
        keyed: [
          { name: "b", value: "1" },
          { name: "a", port: 1 },
        ],
      }),
      { fieldManager: "bob" },
    );
    await client.apply(widget({ keyed: [{ name: "a", value: "2" }] }), { fieldManager: "bob" });
    await client.apply(widget({ keyed: [] }), { fieldManager: "alice" });
    await client.apply(widget({}), { fieldManager: "bob" });
  }),
  scenario("sets are owned by value", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.apply(widget({ set: ["a", "b"] }), { fieldManager: "alice" });
    await client.apply(widget({ set: ["c", "b"] }), { fieldManager: "bob" });
    await client.apply(widget({ set: ["a"] }), { fieldManager: "alice" });
    await client.apply(widget({ set: ["d", "d"] }), { fieldManager: "alice" });
  }),
  scenario("atomic and plain lists are owned whole", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.apply(widget({ atomic: ["a"], plain: ["a"] }), { fieldManager: "alice" });
    await client.apply(widget({ plain: ["a", "b"] }), { fieldManager: "bob" });
    await client.apply(widget({ plain: ["a", "b"] }), { fieldManager: "bob", force: "true" });
    await client.apply(widget({ plain: ["a", "a"] }), { fieldManager: "bob" });
  }),
  scenario("maps are owned by key, atomic ones whole", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.apply(widget({ labels: { a: "1" }, whole: { a: "1" } }), {
      fieldManager: "alice",
    });
    await client.apply(widget({ labels: { b: "1" } }), { fieldManager: "bob" });
    await client.apply(widget({ whole: { b: "1" } }), { fieldManager: "bob" });
    await client.apply(widget({ labels: {} }), { fieldManager: "alice" });
  }),
  scenario("ownership of content without a schema is deduced", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.apply(widget({ open: { a: { b: [1, { c: "x" }] }, n: null } }), {
      fieldManager: "alice",
    });
    await client.apply(widget({ open: { a: { d: true } } }), { fieldManager: "bob" });
    await client.apply(widget({ open: { a: { b: [2] } } }), { fieldManager: "bob" });
    await client.apply(widget({ open: {} }), { fieldManager: "alice" });
  }),
  scenario("an embedded object", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.create(
      widget({
        template: {
          apiVersion: "v1",
          kind: "Pod",
          metadata: { name: "a", notAField: 1 },
          spec: { containers: [container("a")] },
        },
      }),
    );
    await client.create(widget({ template: { spec: {} } }, { metadata: { name: "y" } }));
  }),
  scenario("a wrong type in an apply", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.apply(widget({ keyed: "x" }), { fieldManager: "alice" });
    await client.apply(widget({ labels: ["x"] }), { fieldManager: "alice" });
    await client.apply(widget({ size: "x" }), { fieldManager: "alice" });
  }),
]);
