import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { compareScenarios } from "../harness/compare-servers.ts";
import { scenario } from "../harness/scenario.ts";
import { configMap, container, deployment, service } from "../objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses.

const CONFIG_MAP = configMap({});
const WEB = deployment([container("web", { env: [{ name: "A", value: "1" }] })], {
  spec: { replicas: 2 },
});

function containersPatch(...containers: readonly JsonObject[]): { readonly strategic: JsonObject } {
  return { strategic: { spec: { template: { spec: { containers } } } } };
}

compareScenarios("strategic merge patches", [
  scenario("a strategic patch merges containers by name", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.patch(WEB, containersPatch({ name: "web", image: "web:2.0.0" }), {
      fieldManager: "bob",
    });
    await client.patch(WEB, containersPatch(container("side")), { fieldManager: "bob" });
    await client.patch(WEB, containersPatch({ name: "side", $patch: "delete" }), {
      fieldManager: "bob",
    });
  }),
  scenario("a strategic patch replaces with $patch", async (client) => {
    await client.create(WEB, { fieldManager: "alice" });
    await client.patch(WEB, containersPatch({ $patch: "replace" }, container("new")), {
      fieldManager: "bob",
    });
    await client.patch(
      WEB,
      { strategic: { metadata: { labels: { $patch: "replace", a: "1" } } } },
      { fieldManager: "bob" },
    );
    await client.patch(
      WEB,
      { strategic: { metadata: { labels: { $patch: "delete" } } } },
      { fieldManager: "bob" },
    );
  }),
  scenario("a strategic patch follows $setElementOrder", async (client) => {
    await client.create(deployment([container("a"), container("b"), container("c")]));
    await client.patch(
      WEB,
      {
        strategic: {
          spec: {
            template: {
              spec: {
                "$setElementOrder/containers": [{ name: "d" }, { name: "c" }, { name: "a" }],
                containers: [container("d"), { name: "a", image: "a:2.0.0" }],
              },
            },
          },
        },
      },
      { fieldManager: "bob" },
    );
  }),
  scenario("a strategic patch of a set of values", async (client) => {
    await client.create(configMap({}, { finalizers: ["example.com/a", "example.com/b"] }));
    await client.patch(CONFIG_MAP, { strategic: { metadata: { finalizers: ["example.com/c"] } } });
    await client.patch(CONFIG_MAP, {
      strategic: { metadata: { "$deleteFromPrimitiveList/finalizers": ["example.com/a"] } },
    });
    await client.patch(CONFIG_MAP, { strategic: { metadata: { finalizers: null } } });
  }),
  scenario("a strategic patch with retainKeys", async (client) => {
    await client.create(
      deployment([container("web")], {
        spec: { strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1 } } },
      }),
    );
    await client.patch(WEB, { strategic: { spec: { strategy: { type: "Recreate" } } } });
    await client.patch(WEB, {
      strategic: { spec: { strategy: { $retainKeys: ["type"], type: "Recreate" } } },
    });
  }),
  scenario("a strategic patch of volumes keeps one source", async (client) => {
    await client.create(
      deployment([container("web")], { pod: { volumes: [{ name: "v", emptyDir: {} }] } }),
    );
    await client.patch(
      WEB,
      {
        strategic: {
          spec: {
            template: {
              spec: {
                volumes: [
                  { $retainKeys: ["name", "configMap"], name: "v", configMap: { name: "x" } },
                ],
              },
            },
          },
        },
      },
      { fieldManager: "bob" },
    );
  }),
  scenario("a strategic patch removes with null", async (client) => {
    await client.create(WEB);
    await client.patch(
      WEB,
      {
        strategic: {
          spec: { replicas: null, template: { metadata: { labels: { extra: null } } } },
        },
      },
      { fieldManager: "bob" },
    );
    await client.patch(WEB, containersPatch({ name: "web", env: null }), { fieldManager: "bob" });
  }),
  scenario("a strategic patch without a merge key", async (client) => {
    await client.create(WEB);
    await client.patch(WEB, containersPatch({ image: "web:2.0.0" }));
    await client.patch(WEB, containersPatch({ $patch: "bogus", name: "web" }));
    await client.patch(WEB, { strategic: [] });
    await client.patch(WEB, { strategic: "x" });
  }),
  scenario("a strategic patch of service ports", async (client) => {
    await client.create(service([{ name: "http", port: 80 }]));
    await client.patch(
      service([]),
      {
        strategic: {
          spec: {
            ports: [
              { port: 80, name: "web", targetPort: 8080 },
              { port: 81, name: "b" },
            ],
          },
        },
      },
      { fieldManager: "bob" },
    );
  }),
]);
