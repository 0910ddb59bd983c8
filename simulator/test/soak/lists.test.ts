import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { container, deployment, identityOf, pod, service } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. The option `as` is the field manager of a write.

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
    await actor.apply(withContainers("a"), { as: "alice" });
    await actor.apply(withContainers("b"), { as: "bob" });
    await actor.apply(withContainers("a"), { as: "bob" });
    await actor.apply(withContainers("c"), { as: "alice" });
  }),
  scenario("removing an item with a single owner", async (actor) => {
    await actor.apply(withEnv("A", "B"), { as: "alice" });
    await actor.apply(withEnv("A"), { as: "alice" });
  }),
  scenario("removing an item in which another manager owns a field", async (actor) => {
    await actor.apply(withEnv("A", "B"), { as: "alice" });
    await actor.patch(
      withEnv(),
      {
        strategic: {
          spec: {
            template: { spec: { containers: [{ name: "web", env: [{ name: "B", value: "x" }] }] } },
          },
        },
      },
      { as: "bob" },
    );
    await actor.apply(withEnv("A"), { as: "alice" });
  }),
  scenario("an item that another manager added by a patch survives applies", async (actor) => {
    await actor.apply(withEnv("A"), { as: "alice" });
    await actor.patch(
      withEnv(),
      {
        strategic: {
          spec: {
            template: { spec: { containers: [{ name: "web", env: [{ name: "X", value: "x" }] }] } },
          },
        },
      },
      { as: "bob" },
    );
    await actor.apply(withEnv("A", "B"), { as: "alice" });
    await actor.apply(withEnv("B"), { as: "alice" });
  }),
  scenario("the order of the applied list wins", async (actor) => {
    await actor.apply(withEnv("A", "B", "C"), { as: "alice" });
    await actor.apply(withEnv("C", "B", "A"), { as: "alice" });
    await actor.apply(withEnv("B", "D", "A", "C"), { as: "alice" });
  }),
  scenario("other managers' items keep their position", async (actor) => {
    await actor.apply(withEnv("A", "B", "C"), { as: "alice" });
    await actor.apply(withEnv("X", "C", "Y", "A"), { as: "bob" });
    await actor.apply(withEnv("C", "A"), { as: "alice" });
    await actor.apply(withEnv("Y"), { as: "bob" });
  }),
  scenario("ports are keyed by number and protocol", async (actor) => {
    await actor.apply(service([HTTP]), { as: "alice" });
    await actor.apply(service([HTTPS]), { as: "bob" });
    await actor.apply(service([{ ...HTTP, protocol: "TCP" }]), { as: "alice" });
    await actor.apply(service([HTTP, { name: "dns", port: 80, protocol: "UDP" }]), { as: "alice" });
    await actor.apply(service([HTTP]), { as: "alice" });
  }),
  scenario("duplicate keys in an applied list", async (actor) => {
    await actor.apply(withEnv("A", "A"), { as: "alice" });
    await actor.apply(withContainers("a", "a"), { as: "alice" });
    await actor.apply(service([HTTP, { ...HTTP, name: "again" }]), { as: "alice" });
  }),
  scenario("duplicate items written by an update", async (actor) => {
    await actor.create(withEnv("A", "A", "B"), { as: "alice" });
    await actor.apply(withEnv("B"), { as: "bob" });
    await actor.apply(withEnv("A"), { as: "bob", force: "true" });
    await actor.patch(
      withEnv(),
      { json: [{ op: "remove", path: "/spec/template/spec/containers/0/env/0" }] },
      { as: "carol" },
    );
  }),
  scenario("an item without its key", async (actor) => {
    await actor.apply(deployment([{ image: "web:1.0.0" }]), { as: "alice" });
    await actor.apply(service([{ name: "http" }]), { as: "alice" });
  }),
  scenario("an atomic list is owned as a whole", async (actor) => {
    await actor.apply(withArgs("a", "b"), { as: "alice" });
    await actor.apply(withArgs("a", "b"), { as: "bob" });
    await actor.apply(withArgs("a"), { as: "bob" });
    await actor.apply(withArgs("a"), { as: "bob", force: "true" });
    await actor.apply(withArgs(), { as: "alice" });
  }),
  scenario("updating one item of an atomic list takes over the whole list", async (actor) => {
    await actor.apply(deployment([container("web", { command: ["a", "b"] })]), { as: "alice" });
    await actor.patch(
      deployment(),
      { json: [{ op: "replace", path: "/spec/template/spec/containers/0/command/1", value: "c" }] },
      { as: "bob" },
    );
    await actor.apply(deployment([container("web")]), { as: "alice" });
  }),
  scenario("atomic structs: a selector", async (actor) => {
    await actor.apply(service([HTTP], { selector: { app: "x" } }), { as: "alice" });
    await actor.apply(identityOf(service([]), { spec: { selector: { tier: "y" } } }), {
      as: "bob",
    });
    await actor.apply(identityOf(service([]), { spec: { selector: { app: "x" } } }), { as: "bob" });
    await actor.patch(
      service([]),
      { merge: { spec: { selector: { more: "1" } } } },
      { as: "carol" },
    );
  }),
  scenario("atomic lists in keyed items: tolerations", async (actor) => {
    await actor.apply(withTolerations("a"), { as: "alice" });
    await actor.apply(withTolerations("b"), { as: "bob" });
    await actor.apply(withTolerations("a", "b"), { as: "alice" });
  }),
  scenario("volumes and their mounts", async (actor) => {
    await actor.apply(withVolumes("a", "b"), { as: "alice" });
    await actor.apply(withVolumes("c", "a"), { as: "bob" });
    await actor.apply(withVolumes("b"), { as: "alice" });
  }),
  scenario("switching the member of a union", async (actor) => {
    await actor.apply(withVolume({ emptyDir: {} }), { as: "alice" });
    await actor.apply(withVolume({ configMap: { name: "x" } }), { as: "alice" });
    await actor.apply(withVolume({ secret: { secretName: "x" } }), { as: "bob" });
  }),
  scenario("topology constraints have two keys", async (actor) => {
    await actor.apply(withSpreadConstraints("zone"), { as: "alice" });
    await actor.apply(withSpreadConstraints("host"), { as: "bob" });
    await actor.apply(withSpreadConstraints("zone", "host"), { as: "alice" });
    await actor.apply(withSpreadConstraints("zone"), { as: "bob" });
  }),
  scenario("image pull secrets and host aliases", async (actor) => {
    await actor.apply(podWithSecretsAndAliases(["a"], ["10.0.0.1"]), { as: "alice" });
    await actor.apply(podWithSecretsAndAliases(["b"], ["10.0.0.1"]), { as: "bob" });
  }),
  scenario("empty lists", async (actor) => {
    await actor.apply(deployment([container("web", { env: [], args: [], ports: [] })]), {
      as: "alice",
    });
    await actor.apply(withEnv("A"), { as: "bob" });
    await actor.apply(deployment([]), { as: "carol" });
  }),
  scenario("conditions of a status are keyed by type", async (actor) => {
    await actor.create(deployment());
    await actor.apply(
      identityOf(deployment(), withCondition("Available")),
      { as: "alice" },
      "status",
    );
    await actor.apply(
      identityOf(deployment(), withCondition("Progressing")),
      { as: "bob" },
      "status",
    );
    await actor.get(deployment());
  }),
  scenario("a label with dots and slashes", async (actor) => {
    await actor.apply(
      deployment([container("web")], {
        metadata: { labels: { "app.kubernetes.io/name": "x", "a.b": "c" } },
      }),
      { as: "alice" },
    );
    await actor.apply(
      deployment([container("web")], { metadata: { labels: { "app.kubernetes.io/name": "y" } } }),
      { as: "bob" },
    );
  }),
  scenario("a quoted key in a conflict", async (actor) => {
    await actor.apply(withEnv("A"), { as: "alice" });
    await actor.apply(deployment([container("web", { env: [{ name: "A", value: "other" }] })]), {
      as: "bob",
    });
  }),
  scenario("value and valueFrom of one variable", async (actor) => {
    await actor.apply(withEnv("A"), { as: "alice" });
    const withValueFrom = deployment([
      container("web", {
        env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "x", key: "k" } } }],
      }),
    ]);
    await actor.apply(withValueFrom, { as: "bob" });
    await actor.apply(withValueFrom, { as: "alice" });
  }),
]);
