import { objectAt } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import type { RecordingClient } from "./harness/recording-client.ts";
import { scenario } from "./harness/scenario.ts";
import {
  configMap,
  container,
  deployment,
  deploymentWithContainer,
  pod,
  secret,
  service,
} from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const CONFIG_MAPS_PATH = "/api/v1/namespaces/$ns/configmaps";

async function createNamed(client: RecordingClient, ...names: readonly string[]): Promise<void> {
  for (const name of names) {
    await client.create(configMap({}, { name }));
  }
}

compareScenarios("objects that are not valid", [
  scenario("names", async (client) => {
    await createNamed(
      client,
      "",
      "Upper",
      "under_score",
      "-dash",
      "dash-",
      "a..b",
      "a.b",
      "with/slash",
      "x".repeat(254),
    );
    await client.create({ apiVersion: "v1", kind: "ConfigMap", metadata: {} });
    await client.create(service([{ port: 80 }], {}), {});
    await client.create({ ...service([{ port: 80 }]), metadata: { name: "1st" } });
    await client.create({ ...service([{ port: 80 }]), metadata: { name: "with.dot" } });
  }),
  scenario("a mismatched, missing or invalid namespace", async (client) => {
    await client.create(configMap({}, { namespace: "other" }));
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces/nowhere/configmaps",
      body: configMap({}),
    });
    await client.send({
      method: "POST",
      path: "/api/v1/namespaces",
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: "Bad_Name" } },
    });
  }),
  scenario("labels and annotations", async (client) => {
    await client.create(configMap({}, { labels: { "bad key": "1" } }));
    await client.create(configMap({}, { labels: { a: "bad value!" } }));
    await client.create(configMap({}, { labels: { a: "x".repeat(64) } }));
    await client.create(configMap({}, { labels: { "a/b/c": "1", "/x": "2" } }));
    await client.create(configMap({}, { annotations: { "bad key": "1" } }));
    await client.create(configMap({}, { labels: { a: 1 } }));
    await client.create(configMap({}, { labels: { a: null } }));
    await client.create(configMap({}, { finalizers: ["nonsense", "bad key!"] }));
    await client.create(
      configMap({}, { ownerReferences: [{ apiVersion: "v1", kind: "", name: "", uid: "" }] }),
    );
  }),
  scenario("a create with server-set metadata", async (client) => {
    await client.create(configMap({}, { resourceVersion: "1" }));
    await client.create(
      configMap(
        {},
        {
          uid: "01234567-89ab-cdef-0123-456789abcdef",
          creationTimestamp: "2001-01-01T00:00:00Z",
          generation: 5,
          selfLink: "/x",
        },
      ),
    );
  }),
  scenario("quantities and base64", async (client) => {
    await client.create(deploymentWithContainer({ resources: { requests: { cpu: "lots" } } }));
    await client.create(deploymentWithContainer({ resources: { requests: { cpu: -1 } } }));
    await client.create(
      deploymentWithContainer({ resources: { requests: { cpu: "2" }, limits: { cpu: "1" } } }),
    );
    await client.create(secret({ a: "not base64!" }));
  }),
  scenario("a Deployment that is not valid", async (client) => {
    await client.create({
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: "x" },
      spec: {},
    });
    await client.create({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "x" } });
    await client.create(deployment([]));
    await client.create(deployment([{ name: "web" }]));
    await client.create(deployment([{ name: "Web_1", image: "x" }]));
    await client.create(deployment([container("web"), container("web")]));
    await client.create(
      deployment([container("web")], { spec: { selector: { matchLabels: { app: "y" } } } }),
    );
    await client.create(
      deployment([container("web")], { spec: { replicas: -1, minReadySeconds: -1 } }),
    );
    await client.create(deployment([container("web")], { spec: { strategy: { type: "Bogus" } } }));
    await client.create(
      deployment([container("web")], {
        spec: { strategy: { type: "Recreate", rollingUpdate: {} } },
      }),
    );
    await client.create(deployment([container("web")], { pod: { restartPolicy: "Never" } }));
  }),
  scenario("containers that are not valid", async (client) => {
    await client.create(deploymentWithContainer({ ports: [{ containerPort: 0 }] }));
    await client.create(
      deploymentWithContainer({ ports: [{ containerPort: 80, protocol: "BOGUS" }] }),
    );
    await client.create(
      deploymentWithContainer({ ports: [{ containerPort: 80, name: "Bad Name" }] }),
    );
    await client.create(
      deploymentWithContainer({ volumeMounts: [{ name: "none", mountPath: "/x" }] }),
    );
    await client.create(deploymentWithContainer({ env: [{ name: "" }] }));
    await client.create(deploymentWithContainer({ imagePullPolicy: "Bogus" }));
    await client.create(deploymentWithContainer({ livenessProbe: {} }));
    await client.create(deploymentWithContainer({ readinessProbe: { httpGet: { port: 0 } } }));
    await client.create(pod([container("a")], { volumes: [{ name: "v" }] }));
    await client.create(pod([container("a")], { restartPolicy: "Bogus", dnsPolicy: "Bogus" }));
  }),
  scenario("a Service that is not valid", async (client) => {
    await client.create(service([]));
    await client.create(service([{ port: 0 }]));
    await client.create(service([{ port: 80 }, { port: 81 }]));
    await client.create(
      service([
        { port: 80, name: "a" },
        { port: 80, name: "b" },
      ]),
    );
    await client.create(service([{ port: 80, protocol: "BOGUS" }]));
    await client.create(service([{ port: 80 }], { type: "Bogus" }));
    await client.create(service([{ port: 80 }], { clusterIP: "nonsense" }));
    await client.create(service([{ port: 80 }], { type: "ExternalName" }));
  }),
  scenario("keys of a ConfigMap and a Secret", async (client) => {
    await client.create(configMap({ "bad key!": "1" }));
    await client.create(configMap({ "..": "1" }));
    await client.create(secret({ "bad key!": "YQ==" }));
    await client.create(secret({}, { type: "kubernetes.io/tls" }));
    await client.create(
      secret({}, { type: "kubernetes.io/dockerconfigjson", data: { ".dockerconfigjson": "e30=" } }),
    );
  }),
  scenario("immutable fields", async (client) => {
    await client.create({ ...configMap({ a: "1" }), immutable: true });
    await client.patch(configMap({}), { merge: { data: { a: "2" } } });
    await client.patch(configMap({}), { merge: { immutable: false } });
    await client.create(deployment());
    await client.patch(deployment(), {
      merge: {
        spec: {
          selector: { matchLabels: { app: "y" } },
          template: { metadata: { labels: { app: "y" } } },
        },
      },
    });
  }),
  scenario("generateName beside a name, and an invalid generateName", async (client) => {
    const created = await client.send({
      method: "POST",
      path: `${CONFIG_MAPS_PATH}?dryRun=All`,
      body: {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: "x", generateName: "generated-" },
      },
    });
    if (objectAt(created, "metadata") === undefined) throw new Error("no answer");
    await client.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: { apiVersion: "v1", kind: "ConfigMap", metadata: { generateName: "Generated_" } },
    });
  }),
]);
