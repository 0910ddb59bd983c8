import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { compareScenarios } from "./harness/compare-servers.ts";
import { scenario } from "./harness/scenario.ts";
import { forEachInOrder } from "./harness/sequential.ts";
import { namespacedObject } from "./objects/objects.ts";

// Each scenario sends the same requests to a real API server and to the embedded one, and expects equal
// responses. `$ns` stands for the scenario's namespace.

const EVENTS = "/api/v1/namespaces/$ns/events";

function lease(spec: JsonObject): JsonObject {
  return namespacedObject("coordination.k8s.io/v1", "Lease", { spec });
}

function event(extraFields: JsonObject = {}): JsonObject {
  return namespacedObject("v1", "Event", {
    involvedObject: { kind: "Pod", name: "p", namespace: "$ns" },
    reason: "R",
    message: "m",
    type: "Normal",
    source: { component: "c" },
    firstTimestamp: "2024-01-01T00:00:00Z",
    lastTimestamp: "2024-01-01T00:00:00Z",
    count: 1,
    ...extraFields,
  });
}

compareScenarios("leases and events", [
  scenario("a lease is renewed", async (client) => {
    const first = await client.create(
      lease({ holderIdentity: "a", renewTime: "2024-01-01T00:00:00.000001Z" }),
      { fieldManager: "a" },
    );
    const metadata = { name: "x", resourceVersion: resourceVersionOf(first) };
    const next = {
      holderIdentity: "a",
      renewTime: "2024-01-01T00:00:02.500000Z",
      acquireTime: "2024-01-01T00:00:02.123456Z",
      leaseTransitions: 1,
    };
    await client.update({ ...lease(next), metadata }, { fieldManager: "a" });
    await client.update({ ...lease(next), metadata }, { fieldManager: "b" });
    await client.update(lease(next), { fieldManager: "b" });
    await client.patch(lease({}), {
      merge: { spec: { renewTime: "2024-01-01T00:00:09.000000Z" } },
    });
  }),
  scenario("a PUT creates a missing lease", async (client) => {
    await client.update(lease({ holderIdentity: "a" }), { fieldManager: "a" });
    await client.update(
      { ...lease({}), metadata: { name: "x", resourceVersion: "5" } },
      { fieldManager: "a" },
    );
  }),
  scenario("invalid leases", async (client) => {
    await forEachInOrder<JsonObject>(
      [
        { leaseDurationSeconds: 0 },
        { leaseDurationSeconds: -1 },
        { leaseTransitions: -1 },
        { renewTime: "yesterday" },
        { renewTime: "2024-01-01T00:00:02.5Z" },
        { renewTime: 5 },
        { renewTime: "2024-01-01T00:00:00" },
        { holderIdentity: 1 },
      ],
      async (spec) => client.create(lease(spec), { dryRun: "All" }),
    );
  }),
  scenario("leases by apply", async (client) => {
    await client.apply(lease({ holderIdentity: "a", leaseDurationSeconds: 5 }), {
      fieldManager: "a",
    });
    await client.apply(lease({ holderIdentity: "b" }), { fieldManager: "b" });
    await client.apply(lease({ holderIdentity: "b" }), { fieldManager: "b", force: "true" });
    await client.apply(lease({}), { fieldManager: "a" });
  }),
  scenario("an event's count is patched", async (client) => {
    await client.create(event(), { fieldManager: "c" });
    await client.patch(
      event(),
      { strategic: { count: 2, lastTimestamp: "2024-01-01T00:01:00Z" } },
      { fieldManager: "c" },
    );
    await client.get(event());
  }),
  scenario("an event of events.k8s.io", async (client) => {
    await client.create(
      {
        apiVersion: "events.k8s.io/v1",
        kind: "Event",
        metadata: { name: "y" },
        eventTime: "2024-01-01T00:00:00.000000Z",
        action: "A",
        reason: "R",
        regarding: { kind: "Pod", name: "p", namespace: "$ns" },
        note: "n",
        type: "Normal",
        reportingController: "example.com/c",
        reportingInstance: "i",
      },
      { fieldManager: "c" },
    );
    await client.send({ method: "GET", path: "/apis/events.k8s.io/v1/namespaces/$ns/events/y" });
  }),
  scenario("invalid events", async (client) => {
    await forEachInOrder<JsonObject>(
      [
        { involvedObject: { kind: "Pod", name: "p", namespace: "elsewhere" } },
        { involvedObject: {} },
        { involvedObject: { kind: "Node", name: "n" } },
        { type: "Bogus", reason: "" },
      ],
      async (extraFields) => client.create(event(extraFields), { dryRun: "All" }),
    );
  }),
  scenario("events by field", async (client) => {
    await client.create(event());
    await client.create({ ...event({ reason: "S", type: "Warning" }), metadata: { name: "y" } });
    await forEachInOrder(
      [
        "involvedObject.name=p",
        "involvedObject.kind=Pod,reason=S",
        "type!=Normal",
        "source=c",
        "reportingComponent=c",
        "metadata.name=x",
        "count=1",
      ],
      async (selector) =>
        client.send({
          method: "GET",
          path: `${EVENTS}?fieldSelector=${encodeURIComponent(selector)}`,
        }),
    );
  }),
]);
