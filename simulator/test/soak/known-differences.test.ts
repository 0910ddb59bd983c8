import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { describeBoth, runOnBoth } from "./harness/compare-servers.ts";
import { type Scenario, scenario } from "./harness/scenario.ts";
import { serveWidgets } from "./harness/serve-widgets.ts";
import {
  configMap,
  container,
  deployment,
  namespacedObject,
  pod,
  service,
  widget,
  widgetCrd,
} from "./objects/objects.ts";
import { objectOf, STRING } from "./objects/widget-schema.ts";

// `$ns` stands for the scenario's namespace.

const DOCS_PAGE = join(import.meta.dirname, "../../README.md");
const EVENT = {
  involvedObject: { kind: "Pod", name: "p", namespace: "$ns" },
  reason: "R",
  message: "m",
};
const WITH_STATUS_SUBRESOURCE = { subresources: { status: {} } };

/**
 * One scenario for each difference that simulator/README.md lists. Each test expects
 * the two servers to respond differently. If one fails, that difference is gone: remove it here and in
 * the docs.
 */
const KNOWN_DIFFERENCES: readonly Scenario[] = [
  scenario("admission: limit ranges are not applied to pods", async (client) => {
    const limits = [{ type: "Container", default: { cpu: "1" } }];
    await client.create(namespacedObject("v1", "LimitRange", { spec: { limits } }));
    await client.create(pod([container("a")]), { dryRun: "All" });
  }),
  scenario("admission: pod security standards are not enforced", async (client) => {
    await client.send({
      method: "PATCH",
      path: "/api/v1/namespaces/$ns",
      contentType: "application/merge-patch+json",
      body: { metadata: { labels: { "pod-security.kubernetes.io/enforce": "restricted" } } },
    });
    await client.create(pod([container("a")]));
  }),
  scenario("admission: CEL rules are not evaluated", async (client) => {
    const rule = { rule: "self.a == 'good'", message: "be good" };
    await serveWidgets(
      client,
      widgetCrd(objectOf({ a: STRING }, { "x-kubernetes-validations": [rule] })),
    );
    await client.create(widget({ a: "bad" }));
  }),
  scenario("CRDs: an unchanged value that violates a new schema is rejected", async (client) => {
    const crd = widgetCrd(objectOf({ a: STRING, b: STRING }));
    const fieldSchemaPath = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/a";
    await serveWidgets(client, crd);
    await client.create(widget({ a: "short" }));
    await client.patch(crd, {
      json: [{ op: "add", path: `${fieldSchemaPath}/minLength`, value: 9 }],
    });
    await client.untilRejected(widget({ a: "new" }, { metadata: { name: "y" } }));
    await client.patch(widget({}), { merge: { spec: { b: "1" } } });
  }),
  scenario("CRDs: null labels from an apply are normalized by the next write", async (client) => {
    await serveWidgets(
      client,
      widgetCrd(objectOf({ a: STRING }), { version: WITH_STATUS_SUBRESOURCE }),
    );
    const applied = widget({ a: "1" }, { metadata: { name: "x", labels: { b: null } } });
    await client.apply(applied, { fieldManager: "alice" });
    await client.patch(widget({}), { merge: {} });
  }),
  scenario("kinds: core and events.k8s.io Events are stored separately", async (client) => {
    await client.create(namespacedObject("v1", "Event", EVENT));
    await client.send({ method: "GET", path: "/apis/events.k8s.io/v1/namespaces/$ns/events/x" });
  }),
  scenario("kinds: some subresources are not served", async (client) => {
    await client.create(pod([container("a")]));
    await client.patch(
      pod([]),
      { strategic: { spec: { ephemeralContainers: [container("debug")] } } },
      { subresource: "ephemeralcontainers" },
    );
  }),
  scenario("kinds: some are not served", async (client) => {
    await client.send({ method: "GET", path: "/api/v1/componentstatuses?limit=1" });
    await client.send({ method: "GET", path: "/apis/networking.k8s.io/v1/servicecidrs" });
  }),
  scenario("validation: events with an eventTime are not checked", async (client) => {
    await client.create(
      namespacedObject("v1", "Event", { ...EVENT, eventTime: "2024-01-01T00:00:00.000000Z" }),
    );
  }),
  scenario("validation: fields of disabled feature gates are kept", async (client) => {
    const spec = { strategy: "OldestEmulationVersion" };
    await client.create(namespacedObject("coordination.k8s.io/v1", "Lease", { spec }));
  }),
  scenario("validation: addresses with leading zeros are refused", async (client) => {
    await client.create(service([{ port: 80 }], { externalIPs: ["010.0.0.1"] }));
  }),
  scenario("numbers and texts: a duplicate JSON key takes its last value", async (client) => {
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces/$ns/configmaps",
      text: '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x"},"data":{"a":"1"},"data":{"b":"1"}}',
    });
  }),
  scenario("numbers and texts: whole numbers may be written as 2.0", async (client) => {
    // 77 is a placeholder, because JSON.stringify cannot write `2.0`.
    const text = JSON.stringify(deployment([container("a")], { spec: { replicas: 77 } }));
    const path = "/apis/apps/v1/namespaces/$ns/deployments";
    await client.send({ method: "POST", path, text: text.replace("77", "2.0") });
  }),
  scenario("ownership: an empty list that Go writes as null has no owner", async (client) => {
    await client.create(namespacedObject("rbac.authorization.k8s.io/v1", "Role", { rules: [] }));
  }),
  scenario(
    "ownership: a Service's defaulted policy after a change to ExternalName and back",
    async (client) => {
      // The Service regains its defaulted policy fields in the last patch. The embedded cluster
      // makes the manager of that patch their owner, and the real server does not.
      const webService = service([{ port: 80, name: "http" }]);
      await client.create(webService, { fieldManager: "alice" });
      await client.patch(webService, {
        merge: { spec: { type: "ExternalName", externalName: "a.b" } },
      });
      await client.patch(webService, {
        merge: { spec: { type: "ClusterIP", externalName: null } },
      });
    },
  ),
  scenario("limits: object size is measured as JSON", async (client) => {
    await client.create(configMap({ a: '"'.repeat(1_000_000) }));
  }),
  scenario("tables and OpenAPI: documents have less detail", async (client) => {
    await client.send({ method: "GET", path: "/openapi/v3/apis/apps/v1" });
  }),
  scenario("tables and OpenAPI: cells are empty for a JSONPath with `..`", async (client) => {
    const additionalPrinterColumns = [{ name: "A", type: "string", jsonPath: ".spec..a" }];
    const version = { additionalPrinterColumns };
    await serveWidgets(client, widgetCrd(objectOf({ a: STRING }), { version }));
    await client.create(widget({ a: "1" }));
    await client.send({
      method: "GET",
      path: "/apis/$ns.example.com/v1/namespaces/$ns/widgets?includeObject=None",
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
  }),
  scenario("HTTP: responses are never protobuf", async (client) => {
    await client.send({
      method: "GET",
      path: "/api/v1/namespaces/$ns/configmaps",
      accept: "application/vnd.kubernetes.protobuf",
    });
  }),
];

describeBoth("known differences", (servers) => {
  test.concurrent.each(KNOWN_DIFFERENCES)(
    "still differs from the real server: $title",
    async ({ title, run }) => {
      const { real, embedded } = await runOnBoth({ title: `known: ${title}`, run }, servers());
      expect(embedded).not.toEqual(real);
      // The part of the title before the colon must name a row in the docs' table of differences.
      const [rowName = ""] = title.split(":");
      expect(await readFile(DOCS_PAGE, "utf8")).toMatch(new RegExp(`^\\| ${rowName} +\\|`, "m"));
    },
  );
});
