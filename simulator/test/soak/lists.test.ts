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
  scenario("containers of two managers", async (actor) => {
    await actor.apply(withContainers("a"), { fieldManager: "alice" });
    await actor.apply(withContainers("b"), { fieldManager: "bob" });
    await actor.apply(withContainers("a"), { fieldManager: "bob" });
    await actor.apply(withContainers("c"), { fieldManager: "alice" });
  }),
  scenario("removing an item with a single owner", async (actor) => {
    await actor.apply(withEnv("A", "B"), { fieldManager: "alice" });
    await actor.apply(withEnv("A"), { fieldManager: "alice" });
  }),
  scenario("removing an item in which another manager owns a field", async (actor) => {
    await actor.apply(withEnv("A", "B"), { fieldManager: "alice" });
    await actor.patch(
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
    await actor.apply(withEnv("A"), { fieldManager: "alice" });
  }),
  scenario("an item that another manager added by a patch survives applies", async (actor) => {
    await actor.apply(withEnv("A"), { fieldManager: "alice" });
    await actor.patch(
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
    await actor.apply(withEnv("A", "B"), { fieldManager: "alice" });
    await actor.apply(withEnv("B"), { fieldManager: "alice" });
  }),
  scenario("the order of the applied list wins", async (actor) => {
    await actor.apply(withEnv("A", "B", "C"), { fieldManager: "alice" });
    await actor.apply(withEnv("C", "B", "A"), { fieldManager: "alice" });
    await actor.apply(withEnv("B", "D", "A", "C"), { fieldManager: "alice" });
  }),
  scenario("other managers' items keep their position", async (actor) => {
    await actor.apply(withEnv("A", "B", "C"), { fieldManager: "alice" });
    await actor.apply(withEnv("X", "C", "Y", "A"), { fieldManager: "bob" });
    await actor.apply(withEnv("C", "A"), { fieldManager: "alice" });
    await actor.apply(withEnv("Y"), { fieldManager: "bob" });
  }),
  scenario("ports are keyed by number and protocol", async (actor) => {
    await actor.apply(service([HTTP]), { fieldManager: "alice" });
    await actor.apply(service([HTTPS]), { fieldManager: "bob" });
    await actor.apply(service([{ ...HTTP, protocol: "TCP" }]), { fieldManager: "alice" });
    await actor.apply(service([HTTP, { name: "dns", port: 80, protocol: "UDP" }]), {
      fieldManager: "alice",
    });
    await actor.apply(service([HTTP]), { fieldManager: "alice" });
  }),
  scenario("duplicate keys in an applied list", async (actor) => {
    await actor.apply(withEnv("A", "A"), { fieldManager: "alice" });
    await actor.apply(withContainers("a", "a"), { fieldManager: "alice" });
    await actor.apply(service([HTTP, { ...HTTP, name: "again" }]), { fieldManager: "alice" });
  }),
  scenario("duplicate items written by an update", async (actor) => {
    await actor.create(withEnv("A", "A", "B"), { fieldManager: "alice" });
    await actor.apply(withEnv("B"), { fieldManager: "bob" });
    await actor.apply(withEnv("A"), { fieldManager: "bob", force: "true" });
    await actor.patch(
      withEnv(),
      { json: [{ op: "remove", path: "/spec/template/spec/containers/0/env/0" }] },
      { fieldManager: "carol" },
    );
  }),
  scenario("an item without its key", async (actor) => {
    await actor.apply(deployment([{ image: "web:1.0.0" }]), { fieldManager: "alice" });
    await actor.apply(service([{ name: "http" }]), { fieldManager: "alice" });
  }),
  scenario("an atomic list is owned as a whole", async (actor) => {
    await actor.apply(withArgs("a", "b"), { fieldManager: "alice" });
    await actor.apply(withArgs("a", "b"), { fieldManager: "bob" });
    await actor.apply(withArgs("a"), { fieldManager: "bob" });
    await actor.apply(withArgs("a"), { fieldManager: "bob", force: "true" });
    await actor.apply(withArgs(), { fieldManager: "alice" });
  }),
  scenario("updating one item of an atomic list takes over the whole list", async (actor) => {
    await actor.apply(deployment([container("web", { command: ["a", "b"] })]), {
      fieldManager: "alice",
    });
    await actor.patch(
      deployment(),
      { json: [{ op: "replace", path: "/spec/template/spec/containers/0/command/1", value: "c" }] },
      { fieldManager: "bob" },
    );
    await actor.apply(deployment([container("web")]), { fieldManager: "alice" });
  }),
  scenario("atomic structs: a selector", async (actor) => {
    await actor.apply(service([HTTP], { selector: { app: "x" } }), { fieldManager: "alice" });
    await actor.apply(identityOf(service([]), { spec: { selector: { tier: "y" } } }), {
      fieldManager: "bob",
    });
    await actor.apply(identityOf(service([]), { spec: { selector: { app: "x" } } }), {
      fieldManager: "bob",
    });
    await actor.patch(
      service([]),
      { merge: { spec: { selector: { more: "1" } } } },
      { fieldManager: "carol" },
    );
  }),
  scenario("atomic lists in keyed items: tolerations", async (actor) => {
    await actor.apply(withTolerations("a"), { fieldManager: "alice" });
    await actor.apply(withTolerations("b"), { fieldManager: "bob" });
    await actor.apply(withTolerations("a", "b"), { fieldManager: "alice" });
  }),
  scenario("volumes and their mounts", async (actor) => {
    await actor.apply(withVolumes("a", "b"), { fieldManager: "alice" });
    await actor.apply(withVolumes("c", "a"), { fieldManager: "bob" });
    await actor.apply(withVolumes("b"), { fieldManager: "alice" });
  }),
  scenario("switching the member of a union", async (actor) => {
    await actor.apply(withVolume({ emptyDir: {} }), { fieldManager: "alice" });
    await actor.apply(withVolume({ configMap: { name: "x" } }), { fieldManager: "alice" });
    await actor.apply(withVolume({ secret: { secretName: "x" } }), { fieldManager: "bob" });
  }),
  scenario("topology constraints have two keys", async (actor) => {
    await actor.apply(withSpreadConstraints("zone"), { fieldManager: "alice" });
    await actor.apply(withSpreadConstraints("host"), { fieldManager: "bob" });
    await actor.apply(withSpreadConstraints("zone", "host"), { fieldManager: "alice" });
    await actor.apply(withSpreadConstraints("zone"), { fieldManager: "bob" });
  }),
  scenario("image pull secrets and host aliases", async (actor) => {
    await actor.apply(podWithSecretsAndAliases(["a"], ["10.0.0.1"]), { fieldManager: "alice" });
    await actor.apply(podWithSecretsAndAliases(["b"], ["10.0.0.1"]), { fieldManager: "bob" });
  }),
  scenario("empty lists", async (actor) => {
    await actor.apply(deployment([container("web", { env: [], args: [], ports: [] })]), {
      fieldManager: "alice",
    });
    await actor.apply(withEnv("A"), { fieldManager: "bob" });
    await actor.apply(deployment([]), { fieldManager: "carol" });
  }),
  scenario("conditions of a status are keyed by type", async (actor) => {
    await actor.create(deployment());
    await actor.apply(
      identityOf(deployment(), withCondition("Available")),
      { fieldManager: "alice" },
      "status",
    );
    await actor.apply(
      identityOf(deployment(), withCondition("Progressing")),
      { fieldManager: "bob" },
      "status",
    );
    await actor.get(deployment());
  }),
  scenario("a label with dots and slashes", async (actor) => {
    await actor.apply(
      deployment([container("web")], {
        metadata: { labels: { "app.kubernetes.io/name": "x", "a.b": "c" } },
      }),
      { fieldManager: "alice" },
    );
    await actor.apply(
      deployment([container("web")], { metadata: { labels: { "app.kubernetes.io/name": "y" } } }),
      { fieldManager: "bob" },
    );
  }),
  scenario("a quoted key in a conflict", async (actor) => {
    await actor.apply(withEnv("A"), { fieldManager: "alice" });
    await actor.apply(deployment([container("web", { env: [{ name: "A", value: "other" }] })]), {
      fieldManager: "bob",
    });
  }),
  scenario("value and valueFrom of one variable", async (actor) => {
    await actor.apply(withEnv("A"), { fieldManager: "alice" });
    const withValueFrom = deployment([
      container("web", {
        env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "x", key: "k" } } }],
      }),
    ]);
    await actor.apply(withValueFrom, { fieldManager: "bob" });
    await actor.apply(withValueFrom, { fieldManager: "alice" });
  }),
]);
