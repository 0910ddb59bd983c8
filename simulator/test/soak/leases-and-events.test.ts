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
  scenario("a lease is renewed", async (actor) => {
    const first = await actor.create(
      lease({ holderIdentity: "a", renewTime: "2024-01-01T00:00:00.000001Z" }),
      { fieldManager: "a" },
    );
    const metadata = { name: "x", resourceVersion: resourceVersionOf(first) };
    const next = {
      holderIdentity: "a",
      renewTime: "2024-01-01T00:00:02.5Z",
      acquireTime: "2024-01-01T00:00:02.123456789Z",
      leaseTransitions: 1,
    };
    await actor.update({ ...lease(next), metadata }, { fieldManager: "a" });
    await actor.update({ ...lease(next), metadata }, { fieldManager: "b" });
    await actor.update(lease(next), { fieldManager: "b" });
    await actor.patch(lease({}), { merge: { spec: { renewTime: "2024-01-01T00:00:09Z" } } });
  }),
  scenario("a PUT creates a missing lease", async (actor) => {
    await actor.update(lease({ holderIdentity: "a" }), { fieldManager: "a" });
    await actor.update(
      { ...lease({}), metadata: { name: "x", resourceVersion: "5" } },
      { fieldManager: "a" },
    );
  }),
  scenario("invalid leases", async (actor) => {
    await forEachInOrder<JsonObject>(
      [
        { leaseDurationSeconds: 0 },
        { leaseDurationSeconds: -1 },
        { leaseTransitions: -1 },
        { renewTime: "yesterday" },
        { renewTime: 5 },
        { renewTime: "2024-01-01T00:00:00" },
        { holderIdentity: 1 },
      ],
      async (spec) => actor.create(lease(spec), { dryRun: "All" }),
    );
  }),
  scenario("leases by apply", async (actor) => {
    await actor.apply(lease({ holderIdentity: "a", leaseDurationSeconds: 5 }), {
      fieldManager: "a",
    });
    await actor.apply(lease({ holderIdentity: "b" }), { fieldManager: "b" });
    await actor.apply(lease({ holderIdentity: "b" }), { fieldManager: "b", force: "true" });
    await actor.apply(lease({}), { fieldManager: "a" });
  }),
  scenario("an event's count is patched", async (actor) => {
    await actor.create(event(), { fieldManager: "c" });
    await actor.patch(
      event(),
      { strategic: { count: 2, lastTimestamp: "2024-01-01T00:01:00Z" } },
      { fieldManager: "c" },
    );
    await actor.get(event());
  }),
  scenario("an event of events.k8s.io", async (actor) => {
    await actor.create(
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
    await actor.send({ method: "GET", path: "/apis/events.k8s.io/v1/namespaces/$ns/events/y" });
  }),
  scenario("invalid events", async (actor) => {
    await forEachInOrder<JsonObject>(
      [
        { involvedObject: { kind: "Pod", name: "p", namespace: "elsewhere" } },
        { involvedObject: {} },
        { involvedObject: { kind: "Node", name: "n" } },
        { type: "Bogus", reason: "" },
      ],
      async (extraFields) => actor.create(event(extraFields), { dryRun: "All" }),
    );
  }),
  scenario("events by field", async (actor) => {
    await actor.create(event());
    await actor.create({ ...event({ reason: "S", type: "Warning" }), metadata: { name: "y" } });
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
        actor.send({
          method: "GET",
          path: `${EVENTS}?fieldSelector=${encodeURIComponent(selector)}`,
        }),
    );
  }),
]);
