import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

const CONFIG_MAP = configMap({});

function managedFieldsPatch(entry: JsonObject): { readonly merge: JsonObject } {
  return { merge: { metadata: { managedFields: [entry] } } };
}

compareScenarios("managedFields that a client writes", [
  scenario("JSON patch of managedFields moves ownership", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    const entry = {
      manager: "bob",
      operation: "Apply",
      apiVersion: "v1",
      time: "2024-01-01T00:00:00Z",
      fieldsType: "FieldsV1",
      fieldsV1: { "f:data": { "f:a": {} } },
    };
    await client.patch(
      CONFIG_MAP,
      { json: [{ op: "replace", path: "/metadata/managedFields", value: [entry] }] },
      { fieldManager: "carol" },
    );
    await client.apply(configMap({}), { fieldManager: "bob" });
  }),
  scenario("managedFields are reset by an empty list, not by null", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.patch(
      CONFIG_MAP,
      { merge: { metadata: { managedFields: null } } },
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      { merge: { metadata: { managedFields: [] } } },
      { fieldManager: "bob" },
    );
    await client.patch(CONFIG_MAP, { merge: { data: { b: "1" } } }, { fieldManager: "bob" });
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.apply(configMap({}), { fieldManager: "alice" });
  }),
  scenario("managedFields are reset by a list of one empty entry", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.patch(
      CONFIG_MAP,
      { merge: { metadata: { managedFields: [{}] } } },
      { fieldManager: "bob" },
    );
    await client.apply(configMap({ a: "2" }), { fieldManager: "bob" });
  }),
  scenario("managedFields that cannot be read", async (client) => {
    await client.apply(configMap({ a: "1" }), { fieldManager: "alice" });
    await client.patch(
      CONFIG_MAP,
      managedFieldsPatch({
        manager: "x",
        operation: "Other",
        apiVersion: "v1",
        fieldsType: "FieldsV1",
        fieldsV1: {},
      }),
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      managedFieldsPatch({
        manager: "x",
        operation: "Update",
        apiVersion: "v1",
        fieldsType: "FieldsV2",
        fieldsV1: {},
      }),
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      managedFieldsPatch({
        manager: "x",
        operation: "Update",
        apiVersion: "v1",
        fieldsType: "FieldsV1",
        fieldsV1: { nocolon: {} },
      }),
      { fieldManager: "bob" },
    );
    await client.patch(
      CONFIG_MAP,
      managedFieldsPatch({
        manager: "x",
        operation: "Update",
        apiVersion: "v1",
        fieldsType: "FieldsV1",
        fieldsV1: { "z:bogus": {}, "f:data": { ".": {} } },
      }),
      { fieldManager: "bob" },
    );
  }),
]);
