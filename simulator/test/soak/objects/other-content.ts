import * as fc from "fast-check";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  listOf,
  mapOf,
  metadataArbitrary,
  omitUndefined,
  optional,
  orNull,
  plainMetadata,
  rarely,
  VALUE,
} from "./field-arbitraries.ts";
import type { KindContent } from "./kind-content.ts";
import { configMap, identityOf, service, widget } from "./objects.ts";

export const CONFIG_MAPS: KindContent = {
  title: "ConfigMaps",
  content: fc
    .record({ data: orNull(mapOf("a", "b", "c")), metadata: metadataArbitrary() })
    .map(({ data, metadata }) => ({ ...configMap({}, metadata), data })),
  status: undefined,
  pointers: ["/data", "/data/a", "/data/b", "/metadata/labels", "/metadata/annotations/n"],
  values: ["1", "3", {}, { a: "3" }],
  hasScale: false,
};

const PORTS: ReadonlyMap<string, JsonObject> = new Map<string, JsonObject>([
  ["http", { port: 80 }],
  ["dns", { port: 80, protocol: "UDP" }],
  ["https", { port: 443, protocol: "TCP" }],
]);

/**
 * Random Services. Their ports are keyed by number and protocol, and the protocol has a default.
 */
export const SERVICES: KindContent = {
  title: "Services",
  content: fc
    .record({
      ports: listOf([...PORTS.keys()], port),
      selector: orNull(mapOf("app", "tier")),
      metadata: metadataArbitrary(),
      type: rarely(fc.constantFrom("NodePort", "LoadBalancer", "ClusterIP")),
      sessionAffinity: rarely(fc.constantFrom("ClientIP", "None", null)),
    })
    .map(({ ports, metadata, ...spec }) => ({
      ...service(ports, omitUndefined(spec)),
      metadata: { name: "x", ...metadata },
    })),
  status: fc
    .record({
      conditions: optional(listOf(["A", "B"], condition)),
    })
    .map((status) => identityOf(service([]), { status: omitUndefined(status) })),
  pointers: ["/spec/ports/0", "/spec/ports/-", "/spec/selector", "/spec/selector/app"],
  values: [{ port: 81, name: "more" }, {}, "1"],
  hasScale: false,
};

function port(name: string): fc.Arbitrary<JsonObject> {
  return fc
    .constantFrom(8080, 9090)
    .map((targetPort) => ({ name, targetPort, ...PORTS.get(name) }));
}

function condition(type: string): fc.Arbitrary<JsonObject> {
  return fc.constantFrom("True", "False").map((status) => ({
    type,
    status,
    reason: "R",
    message: "",
    lastTransitionTime: "2024-01-01T00:00:00Z",
  }));
}

const STRING_LISTS = fc.shuffledSubarray(["a", "b", "c"]);

/** Random custom objects, with a field of each type. */
export const WIDGETS: KindContent = {
  title: "custom objects",
  content: fc
    .record({
      metadata: plainMetadata(),
      spec: fc
        .record({
          // Fields of `RICH_SPEC` in widget-schema.ts. `keyed` is a list keyed by name, `whole` is
          // an atomic map, and `open` has no schema.
          keyed: optional(listOf(["a", "b", "c"], keyedItem)),
          set: optional(STRING_LISTS),
          atomic: optional(STRING_LISTS),
          labels: optional(orNull(mapOf("a", "b"))),
          whole: optional(mapOf("a", "b")),
          size: optional(orNull(fc.constantFrom(3, 4))),
          nested: rarely(fc.constantFrom<Json>({}, { deep: "up" }, null)),
          open: optional(
            fc.constantFrom<JsonObject>(
              { a: { b: 1 } },
              { a: { c: [1] } },
              { a: null },
              { a: [{ b: 1 }], d: "x" },
            ),
          ),
        })
        .map(omitUndefined),
    })
    .map(({ metadata, spec }) => historyWidget({ metadata: { name: "x", ...metadata }, spec })),
  status: mapOf("a", "b").map((status) => historyWidget({ metadata: { name: "x" }, status })),
  pointers: ["/spec", "/spec/set/0", "/spec/keyed/-", "/spec/keyed/0/value", "/spec/open/a"],
  values: ["a", "z", { name: "c" }, { name: "d", value: "1" }, {}],
  hasScale: false,
};

/** A Widget of the CRD that histories.test.ts registers for all of its tests. */
function historyWidget(extraFields: JsonObject): JsonObject {
  return { ...identityOf(widget({})), apiVersion: "histories.example.com/v1", ...extraFields };
}

function keyedItem(name: string): fc.Arbitrary<JsonObject> {
  return fc.record({ name: fc.constant(name), value: optional(orNull(VALUE)) }).map(omitUndefined);
}
