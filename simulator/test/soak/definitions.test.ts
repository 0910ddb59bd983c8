import { type JsonObject, listAt, objectAt } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { serveWidgets, WIDGETS } from "./harness/serve-widgets.ts";
import { widget, widgetCrd } from "./objects/objects.ts";
import { objectOf, STRING } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CRD_PATH = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.$ns.example.com";
const SIMPLE_CRD = widgetCrd(objectOf({ a: STRING }));

/** `SIMPLE_CRD` with one version per argument. Each argument overrides fields of its `v1`. */
function withVersions(...versions: readonly JsonObject[]): JsonObject {
  const [first] = listAt(SIMPLE_CRD, "spec", "versions");
  return {
    ...SIMPLE_CRD,
    spec: {
      ...objectAt(SIMPLE_CRD, "spec"),
      versions: versions.map((overrides) => ({ ...objectAt(first), ...overrides })),
    },
  };
}

function withNames(names: JsonObject): JsonObject {
  const spec = objectAt(SIMPLE_CRD, "spec") ?? {};
  return { ...SIMPLE_CRD, spec: { ...spec, names: { ...objectAt(spec, "names"), ...names } } };
}

compareScenarios("custom resource definitions", [
  scenario("by server-side apply", async (client) => {
    await client.apply(SIMPLE_CRD, { fieldManager: "alice" });
    await client.untilServed(WIDGETS);
    await client.apply(SIMPLE_CRD, { fieldManager: "alice" });
    await client.apply(widgetCrd(objectOf({ a: STRING, b: STRING })), { fieldManager: "alice" });
    await client.apply(widgetCrd(objectOf({ b: { type: "integer" } })), { fieldManager: "bob" });
    await client.apply(widgetCrd(objectOf({ b: { type: "integer" } })), {
      fieldManager: "bob",
      force: "true",
    });
  }),
  scenario("a field is added to the schema", async (client) => {
    await serveWidgets(client, SIMPLE_CRD);
    await client.create(widget({ a: "1", b: "1" }));
    await client.patch(SIMPLE_CRD, {
      json: [
        {
          op: "add",
          path: "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/b",
          value: { type: "string", default: "new" },
        },
      ],
    });
    await client.untilBodyContains(`${WIDGETS}/x`, '"b":"new"');
    await client.get(widget({}));
    await client.patch(widget({}), { merge: { spec: { a: "2" } } }, { fieldManager: "bob" });
  }),
  scenario("an update without a resourceVersion", async (client) => {
    const created = await client.create(SIMPLE_CRD, { fieldManager: "alice" });
    await client.update(SIMPLE_CRD, { fieldManager: "bob" });
    await client.untilServed(WIDGETS);
    const metadata = { name: "widgets.$ns.example.com", resourceVersion: "1" };
    await client.update({ ...SIMPLE_CRD, metadata }, { fieldManager: "bob" });
    if (resourceVersionOf(created) === "") throw new Error("no version");
  }),
  scenario("immutable fields of a CRD", async (client) => {
    await serveWidgets(client, SIMPLE_CRD);
    // A real server serves the kind a moment before it is established, and only then locks its names.
    await client.untilBodyContains(CRD_PATH, '"reason":"InitialNamesAccepted"');
    await forEachInOrder(
      [
        { scope: "Cluster" },
        { group: "other.example.com" },
        { names: { plural: "others" } },
        { names: { kind: "Other" } },
        { preserveUnknownFields: true },
      ],
      async (spec) => client.patch(SIMPLE_CRD, { merge: { spec } }),
    );
  }),
  scenario("deleting a CRD deletes its objects", async (client) => {
    await serveWidgets(client, SIMPLE_CRD);
    await client.create(widget({ a: "1" }));
    await client.delete(SIMPLE_CRD);
    await client.untilGone(CRD_PATH);
    // The real server stops serving the kind a moment after the CRD is deleted.
    await client.untilGone(WIDGETS);
    await client.send({ method: "GET", path: WIDGETS });
    await client.create(SIMPLE_CRD);
    await client.untilServed(WIDGETS);
    await client.send({ method: "GET", path: WIDGETS });
  }),
  scenario("three versions, one not served, one deprecated", async (client) => {
    await serveWidgets(
      client,
      withVersions(
        { name: "v1" },
        { name: "v1beta1", storage: false, deprecated: true },
        { name: "v1alpha1", storage: false, served: false },
        { name: "v2", storage: false, deprecated: true, deprecationWarning: "go to v1" },
      ),
    );
    await client.create(widget({ a: "1" }), { fieldManager: "alice" });
    await forEachInOrder(["v1", "v1beta1", "v1alpha1", "v2"], async (version) =>
      client.send({
        method: "GET",
        path: `/apis/$ns.example.com/${version}/namespaces/$ns/widgets/x`,
      }),
    );
    await client.send({ method: "GET", path: "/apis/$ns.example.com" });
    await client.apply(
      { ...widget({ a: "2" }), apiVersion: "$ns.example.com/v1beta1" },
      { fieldManager: "alice", force: "true" },
    );
    await client.get(widget({}));
  }),
  scenario("invalid versions", async (client) => {
    await forEachInOrder(
      [
        withVersions({ name: "v1" }, { name: "v1", storage: false }),
        withVersions({ name: "v1" }, { name: "v2" }),
        withVersions({ name: "V1" }),
        withVersions({ name: "v1", served: false, storage: false }),
        withVersions({ name: "v1", deprecationWarning: "no" }),
      ],
      async (crd) => client.create(crd),
    );
  }),
  scenario("invalid names", async (client) => {
    await forEachInOrder(
      [
        withNames({ kind: "" }),
        withNames({ kind: "bad kind" }),
        withNames({ plural: "" }),
        withNames({ singular: "Upper" }),
        withNames({ shortNames: ["Bad Name"] }),
        withNames({ categories: ["Bad Name"] }),
        withNames({ listKind: "Widget" }),
        { ...SIMPLE_CRD, spec: { ...objectAt(SIMPLE_CRD, "spec"), scope: "Bogus" } },
        { ...SIMPLE_CRD, spec: { ...objectAt(SIMPLE_CRD, "spec"), group: "x" } },
        { ...SIMPLE_CRD, spec: { versions: [] } },
      ],
      async (crd) => client.create(crd, { dryRun: "All" }),
    );
  }),
  scenario("names that another CRD has", async (client) => {
    await serveWidgets(client, withNames({ shortNames: ["wi"], categories: ["all"] }));
    const conflictingCrd = {
      ...withNames({ plural: "gadgets", kind: "Gadget", shortNames: ["wi"] }),
      metadata: { name: "gadgets.$ns.example.com" },
    };
    await client.create(conflictingCrd);
    await client.untilBodyContains(
      "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/gadgets.$ns.example.com",
      "NotAccepted",
    );
    await client.get(conflictingCrd);
    await client.send({ method: "GET", path: "/apis/$ns.example.com/v1" });
  }),
  scenario("columns and selectable fields", async (client) => {
    const version = {
      additionalPrinterColumns: [
        { name: "A", type: "string", jsonPath: ".spec.a" },
        { name: "N", type: "integer", jsonPath: ".spec.n" },
        { name: "When", type: "date", jsonPath: ".metadata.creationTimestamp" },
      ],
      selectableFields: [{ jsonPath: ".spec.a" }],
    };
    await serveWidgets(
      client,
      widgetCrd(objectOf({ a: STRING, n: { type: "integer" } }), { version }),
    );
    await client.create(widget({ a: "1", n: 5 }));
    await client.create({ ...widget({ a: "2" }), metadata: { name: "y" } });
    await client.send({ method: "GET", path: `${WIDGETS}?fieldSelector=spec.a%3D2` });
    await client.send({ method: "GET", path: `${WIDGETS}?fieldSelector=spec.n%3D5` });
    await client.send({
      method: "GET",
      path: `${WIDGETS}?includeObject=None&fieldSelector=metadata.name%3Dy`,
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
  }),
  scenario("invalid columns", async (client) => {
    await forEachInOrder(
      [
        { name: "A", type: "text", jsonPath: ".spec.a" },
        { name: "", type: "string", jsonPath: ".spec.a" },
        { name: "A", type: "string", jsonPath: "spec.a" },
        { name: "A", type: "string", jsonPath: "" },
        { name: "A", type: "string", format: "bogus", jsonPath: ".a" },
      ],
      async (column) =>
        client.create(
          widgetCrd(objectOf({ a: STRING }), { version: { additionalPrinterColumns: [column] } }),
        ),
    );
  }),
  scenario("schemas that are not structural", async (client) => {
    await forEachInOrder<JsonObject>(
      [
        { type: "object", properties: { a: {} } },
        { type: "object", properties: { a: { type: "bogus" } } },
        { type: "object", properties: { a: { type: "array" } } },
        { type: "object", properties: { a: { type: "array", items: [STRING] } } },
        { type: "object", additionalProperties: false, properties: { a: STRING } },
        { type: "object", properties: { a: STRING }, additionalProperties: STRING },
        { type: "object", properties: { a: { $ref: "#/x" } } },
        { type: "object", properties: { a: { type: "string", pattern: "(" } } },
        { type: "object", properties: { a: { type: "string", default: 1 } } },
        { type: "object", oneOf: [{ type: "object", required: ["a"] }], properties: { a: STRING } },
        { type: "object", oneOf: [{ properties: { b: { minLength: 1 } } }] },
        { type: "object", properties: { a: { type: "array", items: STRING, uniqueItems: true } } },
      ],
      async (spec) => client.create(widgetCrd(spec), { dryRun: "All" }),
    );
  }),
  scenario("invalid list types", async (client) => {
    const items = objectOf({ k: STRING });
    await forEachInOrder<JsonObject>(
      [
        { type: "array", items, "x-kubernetes-list-type": "map" },
        { type: "array", items, "x-kubernetes-list-type": "bogus" },
        { type: "array", items, "x-kubernetes-list-map-keys": ["k"] },
        {
          type: "array",
          items,
          "x-kubernetes-list-type": "map",
          "x-kubernetes-list-map-keys": ["z"],
        },
        {
          type: "array",
          items,
          "x-kubernetes-list-type": "map",
          "x-kubernetes-list-map-keys": ["k"],
        },
        { type: "array", items, "x-kubernetes-list-type": "set" },
        { type: "string", "x-kubernetes-list-type": "set" },
        { type: "object", "x-kubernetes-map-type": "bogus" },
      ],
      async (schema) => client.create(widgetCrd(objectOf({ a: schema })), { dryRun: "All" }),
    );
  }),
]);
