import { objectAt } from "../../../src/core/model/object/json.ts";
import type { Actor } from "./harness/actor.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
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

async function createNamed(actor: Actor, ...names: readonly string[]): Promise<void> {
  for (const name of names) {
    await actor.create(configMap({}, { name }));
  }
}

compareScenarios("objects that are not valid", [
  scenario("names", async (actor) => {
    await createNamed(
      actor,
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
    await actor.create({ apiVersion: "v1", kind: "ConfigMap", metadata: {} });
    await actor.create(service([{ port: 80 }], {}), {});
    await actor.create({ ...service([{ port: 80 }]), metadata: { name: "1st" } });
    await actor.create({ ...service([{ port: 80 }]), metadata: { name: "with.dot" } });
  }),
  scenario("the namespace of a body", async (actor) => {
    await actor.create(configMap({}, { namespace: "other" }));
    await actor.send({
      method: "POST",
      path: "/api/v1/namespaces/nowhere/configmaps",
      body: configMap({}),
    });
    await actor.send({
      method: "POST",
      path: "/api/v1/namespaces",
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: "Bad_Name" } },
    });
  }),
  scenario("labels and annotations", async (actor) => {
    await actor.create(configMap({}, { labels: { "bad key": "1" } }));
    await actor.create(configMap({}, { labels: { a: "bad value!" } }));
    await actor.create(configMap({}, { labels: { a: "x".repeat(64) } }));
    await actor.create(configMap({}, { labels: { "a/b/c": "1", "/x": "2" } }));
    await actor.create(configMap({}, { annotations: { "bad key": "1" } }));
    await actor.create(configMap({}, { labels: { a: 1 } }));
    await actor.create(configMap({}, { labels: { a: null } }));
    await actor.create(configMap({}, { finalizers: ["nonsense", "bad key!"] }));
    await actor.create(
      configMap({}, { ownerReferences: [{ apiVersion: "v1", kind: "", name: "", uid: "" }] }),
    );
  }),
  scenario("a create with server-set metadata", async (actor) => {
    await actor.create(configMap({}, { resourceVersion: "1" }));
    await actor.create(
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
  scenario("quantities and base64", async (actor) => {
    await actor.create(deploymentWithContainer({ resources: { requests: { cpu: "lots" } } }));
    await actor.create(deploymentWithContainer({ resources: { requests: { cpu: -1 } } }));
    await actor.create(
      deploymentWithContainer({ resources: { requests: { cpu: "2" }, limits: { cpu: "1" } } }),
    );
    await actor.create(secret({ a: "not base64!" }));
  }),
  scenario("a Deployment that is not valid", async (actor) => {
    await actor.create({
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: "x" },
      spec: {},
    });
    await actor.create({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "x" } });
    await actor.create(deployment([]));
    await actor.create(deployment([{ name: "web" }]));
    await actor.create(deployment([{ name: "Web_1", image: "x" }]));
    await actor.create(deployment([container("web"), container("web")]));
    await actor.create(
      deployment([container("web")], { spec: { selector: { matchLabels: { app: "y" } } } }),
    );
    await actor.create(
      deployment([container("web")], { spec: { replicas: -1, minReadySeconds: -1 } }),
    );
    await actor.create(deployment([container("web")], { spec: { strategy: { type: "Bogus" } } }));
    await actor.create(
      deployment([container("web")], {
        spec: { strategy: { type: "Recreate", rollingUpdate: {} } },
      }),
    );
    await actor.create(deployment([container("web")], { pod: { restartPolicy: "Never" } }));
  }),
  scenario("containers that are not valid", async (actor) => {
    await actor.create(deploymentWithContainer({ ports: [{ containerPort: 0 }] }));
    await actor.create(
      deploymentWithContainer({ ports: [{ containerPort: 80, protocol: "BOGUS" }] }),
    );
    await actor.create(
      deploymentWithContainer({ ports: [{ containerPort: 80, name: "Bad Name" }] }),
    );
    await actor.create(
      deploymentWithContainer({ volumeMounts: [{ name: "none", mountPath: "/x" }] }),
    );
    await actor.create(deploymentWithContainer({ env: [{ name: "" }] }));
    await actor.create(deploymentWithContainer({ imagePullPolicy: "Bogus" }));
    await actor.create(deploymentWithContainer({ livenessProbe: {} }));
    await actor.create(deploymentWithContainer({ readinessProbe: { httpGet: { port: 0 } } }));
    await actor.create(pod([container("a")], { volumes: [{ name: "v" }] }));
    await actor.create(pod([container("a")], { restartPolicy: "Bogus", dnsPolicy: "Bogus" }));
  }),
  scenario("a Service that is not valid", async (actor) => {
    await actor.create(service([]));
    await actor.create(service([{ port: 0 }]));
    await actor.create(service([{ port: 80 }, { port: 81 }]));
    await actor.create(
      service([
        { port: 80, name: "a" },
        { port: 80, name: "b" },
      ]),
    );
    await actor.create(service([{ port: 80, protocol: "BOGUS" }]));
    await actor.create(service([{ port: 80 }], { type: "Bogus" }));
    await actor.create(service([{ port: 80 }], { clusterIP: "nonsense" }));
    await actor.create(service([{ port: 80 }], { type: "ExternalName" }));
  }),
  scenario("keys of a ConfigMap and a Secret", async (actor) => {
    await actor.create(configMap({ "bad key!": "1" }));
    await actor.create(configMap({ "..": "1" }));
    await actor.create(secret({ "bad key!": "YQ==" }));
    await actor.create(secret({}, { type: "kubernetes.io/tls" }));
    await actor.create(
      secret({}, { type: "kubernetes.io/dockerconfigjson", data: { ".dockerconfigjson": "e30=" } }),
    );
  }),
  scenario("immutable fields", async (actor) => {
    await actor.create({ ...configMap({ a: "1" }), immutable: true });
    await actor.patch(configMap({}), { merge: { data: { a: "2" } } });
    await actor.patch(configMap({}), { merge: { immutable: false } });
    await actor.create(deployment());
    await actor.patch(deployment(), {
      merge: {
        spec: {
          selector: { matchLabels: { app: "y" } },
          template: { metadata: { labels: { app: "y" } } },
        },
      },
    });
  }),
  scenario("a generated name", async (actor) => {
    const created = await actor.send({
      method: "POST",
      path: `${CONFIG_MAPS_PATH}?dryRun=All`,
      body: {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: "x", generateName: "generated-" },
      },
    });
    if (objectAt(created, "metadata") === undefined) throw new Error("no answer");
    await actor.send({
      method: "POST",
      path: CONFIG_MAPS_PATH,
      body: { apiVersion: "v1", kind: "ConfigMap", metadata: { generateName: "Generated_" } },
    });
  }),
]);
