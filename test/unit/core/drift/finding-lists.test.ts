import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  allowRule,
  driftLines,
  findDriftWithDefaults,
  formatDrift,
  ownershipRules,
  transferredPaths,
} from "../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

// `driftLines` gives `class path desired → live by manager (attribution)`. `-` is an absent value,
// `!` marks an ownership transfer, and the attribution `recorded` means that the writer is certain.
// `rawEntry` builds a managedFields entry from `manager[/operation]`; the default is Update.
describe("findDrift in keyed lists", () => {
  const allPortFields = {
    ".": {},
    "f:name": {},
    "f:port": {},
    "f:protocol": {},
    "f:targetPort": {},
  };
  const service = { group: "", kind: "Service", namespace: "shop", name: "s" };
  const desired: JsonObject = {
    spec: { selector: { a: "b" }, ports: [{ port: 80, name: "http" }] },
  };
  const selectorEntry = rawEntry("lockstep/Apply", { "f:spec": { "f:selector": {} } });

  test("a changed merge key is one removed and one added item, even without a dry run", () => {
    const port = { name: "http", protocol: "TCP", port: 81, targetPort: 80 };
    const live = withManagedFields(
      { spec: { selector: { a: "b" }, clusterIP: "10.0.0.1", ports: [port] } },
      [
        selectorEntry,
        rawEntry("kubectl-edit", { "f:spec": { "f:ports": { [portKey(81)]: allPortFields } } }),
      ],
    );
    expect(driftLines({ id: service, live, desired })).toEqual([
      `removed /spec/ports/[port=80,protocol=TCP] {"port":80,"name":"http"} → - by nobody (unknown)`,
      `added /spec/ports/[port=81,protocol=TCP] - → ${JSON.stringify(port)} by kubectl-edit/Update (recorded) !`,
    ]);
  });

  test("an added port is removed with its nodePort, and a port in Git keeps its nodePort", () => {
    const ports = [
      { port: 80, protocol: "TCP", name: "http", nodePort: 30080 },
      { port: 81, protocol: "TCP", name: "x", nodePort: 30081 },
    ];
    const live = withManagedFields({ spec: { selector: { a: "b" }, ports } }, [
      rawEntry("lockstep/Apply", {
        "f:spec": {
          "f:selector": {},
          "f:ports": { [portKey(80)]: { ".": {}, "f:name": {}, "f:port": {} } },
        },
      }),
      rawEntry("kubectl-edit", {
        "f:spec": {
          "f:ports": {
            [portKey(80)]: { "f:nodePort": {} },
            [portKey(81)]: {
              ".": {},
              "f:name": {},
              "f:port": {},
              "f:protocol": {},
              "f:nodePort": {},
            },
          },
        },
      }),
    ]);
    expect(driftLines({ id: service, live, desired })).toEqual([
      `added /spec/ports/[port=81,protocol=TCP] - → ${JSON.stringify(ports[1])} by kubectl-edit/Update (recorded) !`,
    ]);
  });

  test("an added item is removed whole, unless an allowed manager owns the item itself", () => {
    const ports = [
      { port: 80, name: "http" },
      { port: 81, name: "x", appProtocol: "h2" },
    ];
    const [withSharedField, withSharedItem] = [
      { "f:appProtocol": {} },
      { ".": {}, "f:appProtocol": {} },
    ].map((owned) =>
      withManagedFields({ spec: { selector: { a: "b" }, ports } }, [
        rawEntry("lockstep/Apply", {
          "f:spec": {
            "f:selector": {},
            "f:ports": { [portKey(80)]: { ".": {}, "f:name": {}, "f:port": {} } },
          },
        }),
        rawEntry("kubectl-edit", {
          "f:spec": { "f:ports": { [portKey(81)]: { ".": {}, "f:name": {}, "f:port": {} } } },
        }),
        rawEntry("op", { "f:spec": { "f:ports": { [portKey(81)]: owned } } }),
      ]),
    );
    const input = { id: service, desired, rules: ownershipRules(allowRule("op")) };
    expect(driftLines({ ...input, live: withSharedField ?? {} })).toEqual([
      `added /spec/ports/[port=81,protocol=TCP] - → ${JSON.stringify(ports[1])} by kubectl-edit/Update (shared with op) !`,
    ]);
    const found = findDriftWithDefaults({ ...input, live: withSharedItem ?? {} }).found;
    expect(found.map(formatDrift)).toEqual([
      `added /spec/ports/[port=81,protocol=TCP]/name - → "x" by kubectl-edit/Update (recorded) !`,
    ]);
    expect(transferredPaths(found)).toEqual(["/spec/ports/[port=81,protocol=TCP]/name"]);
  });

  test("reordering Git's items is drift, but the position of other items is not", () => {
    const lockstepEntry = rawEntry("lockstep/Apply", containerFields("a", "b"));
    expect(
      driftLines({
        live: withManagedFields(withContainers(["b", "a"]), [lockstepEntry]),
        desired: withContainers(["a", "b"]),
        dryRunApplied: withContainers(["a", "b"]),
      }),
    ).toEqual([
      `changed /spec/containers [{"name":"a"},{"name":"b"}] → [{"name":"b"},{"name":"a"}] by nobody (unknown)`,
    ]);
    const operatorEntry = rawEntry("op", containerFields("x"));
    const input = {
      live: withManagedFields(withContainers(["x", "a", "b"]), [lockstepEntry, operatorEntry]),
      desired: withContainers(["a", "b"]),
      dryRunApplied: withContainers(["a", "x", "b"]),
    };
    expect(driftLines({ ...input, rules: ownershipRules(allowRule("op")) })).toEqual([]);
  });

  test("an atomic list is reported whole", () => {
    const live = withManagedFields({ spec: { args: ["c"] } }, [
      rawEntry("lockstep/Apply", { "f:spec": { "f:x": {} } }),
      rawEntry("team/Apply", { "f:spec": { "f:args": {} } }),
    ]);
    expect(driftLines({ live, desired: { spec: { args: ["a"] } } })).toEqual([
      `changed /spec/args ["a"] → ["c"] by team/Apply (unknown)`,
    ]);
    expect(driftLines({ live, desired: { spec: {} } })).toEqual([
      `added /spec/args - → ["c"] by team/Apply (unknown) !`,
    ]);
  });

  test("an atomic map is reported whole", () => {
    const live = withManagedFields({ spec: { selector: { a: "x", b: "2" } } }, [
      rawEntry("lockstep/Apply", { "f:spec": { "f:x": {} } }),
      rawEntry("team/Apply", { "f:spec": { "f:selector": {} } }),
    ]);
    const dryRunApplied: JsonObject = { spec: { selector: { a: "1" } } };
    expect(driftLines({ live, desired: dryRunApplied, dryRunApplied })).toEqual([
      `changed /spec/selector {"a":"1"} → {"a":"x","b":"2"} by team/Apply (unknown)`,
    ]);
  });

  test("additions are reported by field if their parent is a default or partly owned by an allowed manager", () => {
    const live = withManagedFields(
      { spec: { security: { user: 1 }, probe: { port: 1, period: 2 } } },
      [
        rawEntry("x", {
          "f:spec": {
            "f:security": { ".": {}, "f:user": {} },
            "f:probe": { ".": {}, "f:port": {} },
          },
        }),
        rawEntry("op", { "f:spec": { "f:probe": { "f:period": {} } } }),
      ],
    );
    const found = findDriftWithDefaults({
      live,
      desired: {},
      dryRunCreated: { spec: { security: {} } },
      rules: ownershipRules(allowRule("op")),
    }).found;
    expect(found.map(formatDrift)).toEqual([
      `added /spec/probe/port - → 1 by x/Update (recorded) !`,
      `added /spec/security/user - → 1 by x/Update (recorded) !`,
    ]);
    // Only the leaves are transferred. Without a schema, removing `probe` as a whole would also
    // remove the allowed manager's field.
    expect(transferredPaths(found)).toEqual(["/spec/probe/port", "/spec/security/user"]);
  });

  test("a webhook's change to an added item in the dry run is not a second drift", () => {
    const live = withManagedFields(withContainers(["a", "b"]), [
      rawEntry("lockstep/Apply", containerFields("a")),
      rawEntry("x", containerFields("b")),
    ]);
    const dryRunApplied: JsonObject = {
      spec: { containers: [{ name: "a" }, { name: "b", injected: 1 }] },
    };
    expect(driftLines({ live, desired: withContainers(["a"]), dryRunApplied })).toEqual([
      `added /spec/containers/[name=b] - → {"name":"b"} by x/Update (recorded) !`,
    ]);
  });
});

/** The FieldsV1 key of a Service port. */
function portKey(port: number): string {
  return `k:{"port":${port},"protocol":"TCP"}`;
}

function withContainers(names: readonly string[]): JsonObject {
  return { spec: { containers: names.map((name) => ({ name })) } };
}

function containerFields(...names: readonly string[]): JsonObject {
  const nodes = names.map((name) => [`k:{"name":"${name}"}`, { ".": {}, "f:name": {} }] as const);
  return { "f:spec": { "f:containers": Object.fromEntries(nodes) } };
}
