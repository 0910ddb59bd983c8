import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { container, deployment, identityOf, pod, service } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

const HTTP = { name: "http", port: 80 };
const HTTPS = { name: "https", port: 443 };

function withEnv(...names: readonly string[]): JsonObject {
  return deployment([container("web", { env: names.map((name) => ({ name, value: name })) })]);
}

function withContainers(...names: readonly string[]): JsonObject {
  return deployment(names.map((name) => container(name)));
}

function withArgs(...args: readonly string[]): JsonObject {
  return deployment([container("web", { args })]);
}

function withTolerations(...keys: readonly string[]): JsonObject {
  return deployment([container("web")], {
    pod: { tolerations: keys.map((key) => ({ key, operator: "Exists" })) },
  });
}

function withVolumes(...names: readonly string[]): JsonObject {
  const volumeMounts = names.map((name) => ({ name, mountPath: `/${name}` }));
  const volumes = names.map((name) => ({ name, emptyDir: {} }));
  return deployment([container("web", { volumeMounts })], { pod: { volumes } });
}

function withVolume(source: JsonObject): JsonObject {
  return deployment([container("web")], { pod: { volumes: [{ name: "a", ...source }] } });
}

function withSpreadConstraints(...keys: readonly string[]): JsonObject {
  const topologySpreadConstraints = keys.map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: "DoNotSchedule",
    labelSelector: { matchLabels: { app: "x" } },
  }));
  return deployment([container("web")], { pod: { topologySpreadConstraints } });
}

function podWithSecretsAndAliases(secrets: readonly string[], ips: readonly string[]): JsonObject {
  return pod([container("web")], {
    imagePullSecrets: secrets.map((name) => ({ name })),
    hostAliases: ips.map((ip) => ({ ip, hostnames: ["h"] })),
  });
}

function withCondition(type: string): JsonObject {
  const time = "2024-01-01T00:00:00Z";
  const condition = { type, status: "True", reason: "R", message: "", lastUpdateTime: time };
  return { status: { conditions: [{ ...condition, lastTransitionTime: time }] } };
}

compareScenarios("lists", [
  scenario("containers of two managers", async (client) => {
    await client.apply(withContainers("a"), { fieldManager: "alice" });
    await client.apply(withContainers("b"), { fieldManager: "bob" });
    await client.apply(withContainers("a"), { fieldManager: "bob" });
    await client.apply(withContainers("c"), { fieldManager: "alice" });
  }),
  scenario("removing an item with a single owner", async (client) => {
    await client.apply(withEnv("A", "B"), { fieldManager: "alice" });
    await client.apply(withEnv("A"), { fieldManager: "alice" });
  }),
  scenario("removing an item in which another manager owns a field", async (client) => {
    await client.apply(withEnv("A", "B"), { fieldManager: "alice" });
    await client.patch(
      withEnv(),
      {
        strategic: {
          spec: {
            template: { spec: { containers: [{ name: "web", env: [{ name: "B", value: "x" }] }] } },
          },
        },
      },
      { fieldManager: "bob" },
    );
    await client.apply(withEnv("A"), { fieldManager: "alice" });
  }),
  scenario("an item that another manager added by a patch survives applies", async (client) => {
    await client.apply(withEnv("A"), { fieldManager: "alice" });
    await client.patch(
      withEnv(),
      {
        strategic: {
          spec: {
            template: { spec: { containers: [{ name: "web", env: [{ name: "X", value: "x" }] }] } },
          },
        },
      },
      { fieldManager: "bob" },
    );
    await client.apply(withEnv("A", "B"), { fieldManager: "alice" });
    await client.apply(withEnv("B"), { fieldManager: "alice" });
  }),
  scenario("the order of the applied list wins", async (client) => {
    await client.apply(withEnv("A", "B", "C"), { fieldManager: "alice" });
    await client.apply(withEnv("C", "B", "A"), { fieldManager: "alice" });
    await client.apply(withEnv("B", "D", "A", "C"), { fieldManager: "alice" });
  }),
  scenario("other managers' items keep their position", async (client) => {
    await client.apply(withEnv("A", "B", "C"), { fieldManager: "alice" });
    await client.apply(withEnv("X", "C", "Y", "A"), { fieldManager: "bob" });
    await client.apply(withEnv("C", "A"), { fieldManager: "alice" });
    await client.apply(withEnv("Y"), { fieldManager: "bob" });
  }),
  scenario("ports are keyed by number and protocol", async (client) => {
    await client.apply(service([HTTP]), { fieldManager: "alice" });
    await client.apply(service([HTTPS]), { fieldManager: "bob" });
    await client.apply(service([{ ...HTTP, protocol: "TCP" }]), { fieldManager: "alice" });
    await client.apply(service([HTTP, { name: "dns", port: 80, protocol: "UDP" }]), {
      fieldManager: "alice",
    });
    await client.apply(service([HTTP]), { fieldManager: "alice" });
  }),
  scenario("duplicate keys in an applied list", async (client) => {
    await client.apply(withEnv("A", "A"), { fieldManager: "alice" });
    await client.apply(withContainers("a", "a"), { fieldManager: "alice" });
    await client.apply(service([HTTP, { ...HTTP, name: "again" }]), { fieldManager: "alice" });
  }),
  scenario("duplicate items written by an update", async (client) => {
    await client.create(withEnv("A", "A", "B"), { fieldManager: "alice" });
    await client.apply(withEnv("B"), { fieldManager: "bob" });
    await client.apply(withEnv("A"), { fieldManager: "bob", force: "true" });
    await client.patch(
      withEnv(),
      { json: [{ op: "remove", path: "/spec/template/spec/containers/0/env/0" }] },
      { fieldManager: "carol" },
    );
  }),
  scenario("an item without its key", async (client) => {
    await client.apply(deployment([{ image: "web:1.0.0" }]), { fieldManager: "alice" });
    await client.apply(service([{ name: "http" }]), { fieldManager: "alice" });
  }),
  scenario("an atomic list is owned as a whole", async (client) => {
    await client.apply(withArgs("a", "b"), { fieldManager: "alice" });
    await client.apply(withArgs("a", "b"), { fieldManager: "bob" });
    await client.apply(withArgs("a"), { fieldManager: "bob" });
    await client.apply(withArgs("a"), { fieldManager: "bob", force: "true" });
    await client.apply(withArgs(), { fieldManager: "alice" });
  }),
  scenario("updating one item of an atomic list takes over the whole list", async (client) => {
    await client.apply(deployment([container("web", { command: ["a", "b"] })]), {
      fieldManager: "alice",
    });
    await client.patch(
      deployment(),
      { json: [{ op: "replace", path: "/spec/template/spec/containers/0/command/1", value: "c" }] },
      { fieldManager: "bob" },
    );
    await client.apply(deployment([container("web")]), { fieldManager: "alice" });
  }),
  scenario("atomic structs: a selector", async (client) => {
    await client.apply(service([HTTP], { selector: { app: "x" } }), { fieldManager: "alice" });
    await client.apply(identityOf(service([]), { spec: { selector: { tier: "y" } } }), {
      fieldManager: "bob",
    });
    await client.apply(identityOf(service([]), { spec: { selector: { app: "x" } } }), {
      fieldManager: "bob",
    });
    await client.patch(
      service([]),
      { merge: { spec: { selector: { more: "1" } } } },
      { fieldManager: "carol" },
    );
  }),
  scenario("atomic lists in keyed items: tolerations", async (client) => {
    await client.apply(withTolerations("a"), { fieldManager: "alice" });
    await client.apply(withTolerations("b"), { fieldManager: "bob" });
    await client.apply(withTolerations("a", "b"), { fieldManager: "alice" });
  }),
  scenario("volumes and their mounts", async (client) => {
    await client.apply(withVolumes("a", "b"), { fieldManager: "alice" });
    await client.apply(withVolumes("c", "a"), { fieldManager: "bob" });
    await client.apply(withVolumes("b"), { fieldManager: "alice" });
  }),
  scenario("switching the member of a union", async (client) => {
    await client.apply(withVolume({ emptyDir: {} }), { fieldManager: "alice" });
    await client.apply(withVolume({ configMap: { name: "x" } }), { fieldManager: "alice" });
    await client.apply(withVolume({ secret: { secretName: "x" } }), { fieldManager: "bob" });
  }),
  scenario("topology constraints have two keys", async (client) => {
    await client.apply(withSpreadConstraints("zone"), { fieldManager: "alice" });
    await client.apply(withSpreadConstraints("host"), { fieldManager: "bob" });
    await client.apply(withSpreadConstraints("zone", "host"), { fieldManager: "alice" });
    await client.apply(withSpreadConstraints("zone"), { fieldManager: "bob" });
  }),
  scenario("image pull secrets and host aliases", async (client) => {
    await client.apply(podWithSecretsAndAliases(["a"], ["10.0.0.1"]), { fieldManager: "alice" });
    await client.apply(podWithSecretsAndAliases(["b"], ["10.0.0.1"]), { fieldManager: "bob" });
  }),
  scenario("empty lists", async (client) => {
    await client.apply(deployment([container("web", { env: [], args: [], ports: [] })]), {
      fieldManager: "alice",
    });
    await client.apply(withEnv("A"), { fieldManager: "bob" });
    await client.apply(deployment([]), { fieldManager: "carol" });
  }),
  scenario("conditions of a status are keyed by type", async (client) => {
    await client.create(deployment());
    await client.apply(
      identityOf(deployment(), withCondition("Available")),
      { fieldManager: "alice" },
      "status",
    );
    await client.apply(
      identityOf(deployment(), withCondition("Progressing")),
      { fieldManager: "bob" },
      "status",
    );
    await client.get(deployment());
  }),
  scenario("a label with dots and slashes", async (client) => {
    await client.apply(
      deployment([container("web")], {
        metadata: { labels: { "app.kubernetes.io/name": "x", "a.b": "c" } },
      }),
      { fieldManager: "alice" },
    );
    await client.apply(
      deployment([container("web")], { metadata: { labels: { "app.kubernetes.io/name": "y" } } }),
      { fieldManager: "bob" },
    );
  }),
  scenario("a quoted key in a conflict", async (client) => {
    await client.apply(withEnv("A"), { fieldManager: "alice" });
    await client.apply(deployment([container("web", { env: [{ name: "A", value: "other" }] })]), {
      fieldManager: "bob",
    });
  }),
  scenario("value and valueFrom of one variable", async (client) => {
    await client.apply(withEnv("A"), { fieldManager: "alice" });
    const withValueFrom = deployment([
      container("web", {
        env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "x", key: "k" } } }],
      }),
    ]);
    await client.apply(withValueFrom, { fieldManager: "bob" });
    await client.apply(withValueFrom, { fieldManager: "alice" });
  }),
]);
