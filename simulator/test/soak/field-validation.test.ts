import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import type { RecordingClient } from "./harness/recording-client.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { serveWidgets, WIDGETS } from "./harness/serve-widgets.ts";
import {
  configMap,
  container,
  deployment,
  deploymentWithContainer,
  widget,
  widgetCrd,
} from "./objects/objects.ts";
import { RICH_SPEC } from "./objects/widget-schema.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";
const WITH_UNKNOWN_FIELD = configMap({ a: "1" }, { notAField: 1, labels: { a: "1" } });
const VALIDATION_MODES = ["Strict", "Warn", "Ignore"];

async function forEachValidationMode(
  action: (fieldValidation: string) => Promise<unknown>,
): Promise<void> {
  await forEachInOrder(VALIDATION_MODES, action);
}

async function postWidget(client: RecordingClient, text: string, mode: string): Promise<void> {
  await client.send({
    method: "POST",
    path: `${WIDGETS}?fieldValidation=${mode}&dryRun=All`,
    text,
  });
}

function widgetJson(spec: string): string {
  return `{"apiVersion":"$ns.example.com/v1","kind":"Widget","metadata":{"name":"x"},"spec":${spec}}`;
}

compareScenarios("field validation", [
  scenario("a PUT", async (client) => {
    await client.create(configMap({}));
    await forEachValidationMode(async (fieldValidation) =>
      client.update(WITH_UNKNOWN_FIELD, { fieldValidation }),
    );
  }),
  scenario("merge patches of metadata", async (client) => {
    await client.create(configMap({}));
    await forEachValidationMode(async (fieldValidation) =>
      client.patch(
        configMap({}),
        { merge: { metadata: { notAField: 1 }, more: {} } },
        { fieldValidation },
      ),
    );
  }),
  scenario("unknown fields at many depths", async (client) => {
    const deep: JsonObject = deployment([
      container("web", {
        one: 1,
        env: [{ name: "A", two: 2 }],
        livenessProbe: { httpGet: { port: 1, three: 3 } },
        resources: { four: { cpu: "1" } },
      }),
    ]);
    await forEachValidationMode(async (fieldValidation) =>
      client.create(deep, { fieldValidation, dryRun: "All" }),
    );
  }),
  scenario("more than a hundred unknown fields", async (client) => {
    const unknownFields = Object.fromEntries(
      Array.from({ length: 120 }, (_, index) => [`notAField${index}`, 1]),
    );
    await client.create({ ...configMap({}), ...unknownFields }, { fieldValidation: "Strict" });
  }),
  scenario("field names with the wrong capitalization", async (client) => {
    const miscasedFields: readonly JsonObject[] = [
      { Data: { a: "1" } },
      { metadata: { name: "x", Labels: { a: "1" } } },
      { metaData: { name: "y" } },
    ];
    await forEachInOrder(miscasedFields, async (extraFields) =>
      client.create({ ...configMap({}), ...extraFields }, { dryRun: "All" }),
    );
    await client.create(deploymentWithContainer({ imagepullpolicy: "Always" }), {
      fieldValidation: "Strict",
    });
  }),
  scenario("duplicate fields of a patch", async (client) => {
    await client.create(configMap({}));
    await forEachInOrder(["merge-patch+json", "strategic-merge-patch+json"], async (type) =>
      forEachValidationMode(async (mode) =>
        client.send({
          method: "PATCH",
          path: `${CONFIG_MAPS_PATH}/x?fieldValidation=${mode}`,
          contentType: `application/${type}`,
          text: '{"data":{"a":"1","a":"2"},"data":{"a":"3"}}',
        }),
      ),
    );
  }),
  scenario("duplicate fields of an apply", async (client) => {
    await forEachValidationMode(async (mode) =>
      client.send({
        method: "PATCH",
        path: `${CONFIG_MAPS_PATH}/x?fieldValidation=${mode}&fieldManager=alice`,
        contentType: "application/apply-patch+yaml",
        text: "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\ndata:\n  a: '1'\n  a: '2'\n",
      }),
    );
  }),
  scenario("custom objects", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await forEachValidationMode(async (mode) => {
      await postWidget(client, widgetJson('{"size":1,"size":2}'), mode);
      await postWidget(
        client,
        widgetJson('{"notAField":1,"keyed":[{"name":"a","notAField":1}]}'),
        mode,
      );
      await postWidget(
        client,
        widgetJson('{"template":{"apiVersion":"v1","kind":"Pod","metadata":{"notAField":1}}}'),
        mode,
      );
    });
  }),
  scenario("patches of custom objects", async (client) => {
    await serveWidgets(client, widgetCrd(RICH_SPEC));
    await client.create(widget({}));
    await forEachValidationMode(async (fieldValidation) => {
      await client.patch(
        widget({}),
        { merge: { spec: { notAField: 1 }, notAField: 2 } },
        { fieldValidation },
      );
      await client.patch(
        widget({}),
        { json: [{ op: "add", path: "/spec/notAField", value: 1 }] },
        { fieldValidation },
      );
      await client.apply(widget({ notAField: 1 }), { fieldManager: "alice", fieldValidation });
    });
  }),
]);
