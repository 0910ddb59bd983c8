import { describe, expect, test } from "vitest";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { builtInKind, ownersOf, WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import { runWrites, type Write } from "../../../../test/support/ownership/write-history.ts";
import { trackUpdate } from "../../../src/ownership/tracking.ts";

// Each expected owner is one `managedFields` entry, written as
// `manager/operation[/apiVersion][/subresource]@time paths`, with the apiVersion only if it differs
// from the object's. The nth write of a test happens at time n, and `@-` is an entry without a
// time. Paths below `.spec` omit that prefix.
//
// In the Widget schema, `whole` and `list` are atomic, and `open` preserves unknown fields.

const CONFIG_MAP = builtInKind("v1", "ConfigMap");
const DEPLOYMENT = builtInKind("apps/v1", "Deployment", { hasStatus: true });

function ownersAfter(...writes: readonly Write[]): readonly string[] {
  return ownersOf(runWrites(WIDGET, writes).object);
}

function specOf(spec: JsonObject): JsonObject {
  return { spec };
}

function entry(manager: string, fieldsV1: JsonObject, extraFields: JsonObject = {}): JsonObject {
  const time = "1970-01-01T00:00:01Z";
  const fieldsType = "FieldsV1";
  return {
    manager,
    operation: "Update",
    apiVersion: "test.dev/v1",
    time,
    fieldsType,
    fieldsV1,
    ...extraFields,
  };
}

const initialCreate: Write = { manager: "u", update: { spec: { title: "1" } } };

describe("an update", () => {
  test("that creates a custom resource also owns its maps, lists and structs themselves", () => {
    const metadata = { labels: { a: "1" }, uid: "u", generateName: "w-", resourceVersion: "1" };
    const write = {
      manager: "u",
      update: { ...specOf({ items: [{ name: "a" }], map: {} }), metadata },
    };
    expect(ownersAfter(write)).toEqual([
      `u/Update@1 .metadata.generateName .metadata.labels .metadata.labels.a .spec .items .items[name="a"] .items[name="a"].name .map`,
    ]);
  });

  test("that creates a built-in object does not own the structs that always exist in Go", () => {
    const spec = {
      selector: { matchLabels: { a: "b" } },
      strategy: { type: "RollingUpdate", rollingUpdate: { maxSurge: 1 } },
      template: {
        metadata: { labels: { a: "b" } },
        spec: { containers: [{ name: "c", image: "i", resources: {} }] },
      },
    };
    const { object } = runWrites(DEPLOYMENT, [{ manager: "u", update: specOf(spec) }]);
    const container = `.template.spec.containers[name="c"]`;
    expect(ownersOf(object)).toEqual([
      [
        "u/Update@1 .selector .strategy.rollingUpdate .strategy.rollingUpdate.maxSurge .strategy.type",
        ".template.metadata.labels .template.metadata.labels.a",
        `${container} ${container}.image ${container}.name ${container}.resources`,
      ].join(" "),
    ]);
  });

  test("takes changed fields from all managers, and leaves removed fields unowned", () => {
    expect(
      ownersAfter(
        { manager: "u", update: specOf({ title: "1", flag: true, map: { a: "1", b: "1" } }) },
        { manager: "a", apply: specOf({ title: "1", map: { a: "1", b: "1" } }) },
        { manager: "v", update: specOf({ title: "2", map: { b: "1" } }) },
      ),
    ).toEqual(["a/Apply@- .map.b", "u/Update@1 .spec .map .map.b", "v/Update@3 .title"]);
  });

  test("changes its entry's time only if it changes a field", () => {
    const first = { manager: "u", update: specOf({ title: "1" }) };
    expect(ownersAfter(first, first)).toEqual(["u/Update@1 .spec .title"]);
    expect(ownersAfter(first, { manager: "u", update: specOf({ title: "2" }) })).toEqual([
      "u/Update@2 .spec .title",
    ]);
    expect(ownersAfter(first, { manager: "v", update: specOf({}) })).toEqual(["u/Update@1 .spec"]);
  });

  test("without a manager name is recorded as unknown", () => {
    expect(ownersAfter({ manager: "", update: specOf({ title: "1" }) })).toEqual([
      "unknown/Update@1 .spec .title",
    ]);
  });

  test("owns status only through the status subresource, which cannot own spec", () => {
    const specAndStatus = { ...specOf({ title: "1" }), status: { phase: "a" } };
    expect(ownersAfter({ manager: "u", update: specAndStatus })).toEqual([
      "u/Update@1 .spec .title",
    ]);
    const statusWrite = { manager: "s", update: specAndStatus, subresource: "status" };
    expect(ownersAfter({ manager: "u", update: specOf({}) }, statusWrite)).toEqual([
      "u/Update@1 .spec",
      "s/Update/status@2 .status .status.phase",
    ]);
  });

  test("through a Deployment's status owns annotations but not labels", () => {
    const metadata = { labels: { l: "1" }, annotations: { a: "1" } };
    const { object } = runWrites(DEPLOYMENT, [
      { manager: "u", update: specOf({ replicas: 1 }) },
      { manager: "s", update: { metadata, status: { replicas: 1 } }, subresource: "status" },
    ]);
    expect(ownersOf(object)[1]).toBe(
      "s/Update/status@2 .metadata.annotations .metadata.annotations.a .status .status.replicas",
    );
  });
});

describe("managedFields in the body of an update", () => {
  const unchangedOwners = ["u/Update@1 .spec .title"];
  const titleFields = { "f:spec": { "f:title": {} } };

  test("replace the stored ones, without an entry for the updater", () => {
    expect(
      ownersAfterSending([
        entry("x", titleFields, { operation: "Apply", time: "1970-01-01T01:00:02+01:00" }),
      ]),
    ).toEqual(["x/Apply@2 .title"]);
    expect(ownersAfterSending([entry("x", {}), entry("x", titleFields), entry("y", {})])).toEqual([
      "x/Update@1 .title",
    ]);
  });

  test("leave a custom resource without owners if they have a version that its CRD lacks", () => {
    expect(ownersAfterSending([entry("x", titleFields, { apiVersion: "test.dev/v2" })])).toEqual([
      "x/Update/test.dev/v2@1 .title",
    ]);
    expect(
      ownersAfterSending([
        entry("x", titleFields, { apiVersion: "test.dev/v9" }),
        entry("y", titleFields),
      ]),
    ).toEqual([]);
  });

  test("are ignored when they are missing or invalid", () => {
    expect(ownersAfterSending(null)).toEqual(unchangedOwners);
    expect(ownersAfterSending([{}, {}])).toEqual(unchangedOwners);
    expect(ownersAfterSending([entry("x", titleFields, { operation: "Replace" })])).toEqual(
      unchangedOwners,
    );
    expect(ownersAfterSending([entry("x", titleFields, { apiVersion: "" })])).toEqual(
      unchangedOwners,
    );
    expect(ownersAfterSending([entry("x", titleFields, { fieldsType: "FieldsV2" })])).toEqual(
      unchangedOwners,
    );
    expect(ownersAfterSending([entry("x", { "k:{": {} })])).toEqual(unchangedOwners);
    expect(ownersAfterSending([entry("x", titleFields)], "status")).toEqual(unchangedOwners);
  });

  test("reset ownership if they are one empty entry or, for a built-in kind, an empty list", () => {
    expect(ownersAfterSending([{}])).toEqual([]);
    expect(ownersAfterSending([])).toEqual(unchangedOwners);
    const { object } = runWrites(CONFIG_MAP, [
      { manager: "u", update: { data: { a: "1" } } },
      { manager: "u", update: { metadata: { managedFields: [] } } },
    ]);
    expect(ownersOf(object)).toEqual([]);
    expect(objectAt(object, "metadata")).toEqual({ name: "w" });
  });

  test("stop tracking updates after a reset, until the next apply", () => {
    const reset: Write = { manager: "u", update: { metadata: { managedFields: [{}] } } };
    const update: Write = { manager: "v", update: specOf({ title: "2" }) };
    expect(ownersAfter(initialCreate, reset, update)).toEqual([]);
    expect(
      ownersAfter(initialCreate, reset, update, {
        manager: "a",
        apply: specOf({ title: "2", flag: true }),
      }),
    ).toEqual(["a/Apply@4 .flag .title", "before-first-apply/Update@4 .spec .title"]);
  });

  test("of a built-in kind in a version that is not served are dropped", () => {
    const { object } = runWrites(CONFIG_MAP, [
      { manager: "u", update: { data: { a: "1" } } },
      {
        manager: "u",
        update: {
          metadata: {
            managedFields: [
              entry("x", { "f:data": { "f:a": {} } }, { apiVersion: "v9" }),
              entry("y", { "f:data": { "f:a": {} } }, { apiVersion: "v1" }),
            ],
          },
        },
      },
    ]);
    expect(ownersOf(object)).toEqual(["y/Update@1 .data.a"]);
  });

  test("own a whole value once it has become atomic", () => {
    const fieldsV1 = {
      "f:spec": { "f:whole": { "f:a": {} }, "f:list": { 'v:"x"': {} }, "f:map": { "f:a": {} } },
    };
    expect(ownersAfterSending([entry("x", fieldsV1)])).toEqual(["x/Update@1 .list .map.a .whole"]);
  });
});

describe("more than ten updaters", () => {
  const names = Array.from({ length: 12 }, (_, index) => `m${index}`);

  test("the oldest become ancient-changes", () => {
    const owners = ownersAfter(...updatesBy(...names));
    expect(owners).toHaveLength(10);
    expect(owners[0]).toBe("ancient-changes/Update@3 .spec .open .open.f0 .open.f1 .open.f2");
    expect(owners[1]).toBe("m3/Update@4 .open.f3");
  });

  test("are merged in order when they arrive in one request", () => {
    const managedFields = Array.from({ length: 13 }, (_, index) =>
      entry(`g${String(index).padStart(2, "0")}`, { "f:spec": { [`f:x${index}`]: {} } }),
    );
    const owners = ownersAfter(initialCreate, {
      manager: "u",
      update: { metadata: { managedFields } },
    });
    expect(owners.slice(0, 2)).toEqual([
      "ancient-changes/Update@1 .x0 .x1 .x2 .x3",
      "g04/Update@1 .x4",
    ]);
    expect(owners).toHaveLength(10);
  });

  test("the only entry of another version is not merged, and Apply entries do not count", () => {
    const otherVersion = { apiVersion: "test.dev/v2" };
    const { object } = runWrites(WIDGET, updatesBy(...names.slice(0, 9)));
    const next = {
      ...object,
      metadata: {
        ...objectAt(object, "metadata"),
        managedFields: [
          ...listAt(object, "metadata", "managedFields").filter(isJsonObject),
          entry(
            "old",
            { "f:spec": { "f:title": {} } },
            { ...otherVersion, time: "1970-01-01T00:00:00Z" },
          ),
          entry("last", { "f:spec": { "f:flag": {} } }),
          entry("a", { "f:spec": {} }, { operation: "Apply" }),
        ],
      },
    };
    const tracked = trackUpdate({
      live: object,
      next,
      manager: "u",
      subresource: "",
      resource: WIDGET,
      now: 9000,
    });
    expect(ownersOf(tracked).slice(0, 4)).toEqual([
      "a/Apply@1 .spec",
      "old/Update/test.dev/v2@0 .title",
      "ancient-changes/Update@1 .spec .flag .open .open.f0",
      "m1/Update@2 .open.f1",
    ]);
  });
});

function numberedFieldsUpTo(last: number): JsonObject {
  const fields = Array.from({ length: last + 1 }, (_, index) => [`f${index}`, 1] as const);
  return { open: Object.fromEntries(fields) };
}

/** One update per manager. The nth update, counted from 0, adds the field `open.f<n>`. */
function updatesBy(...managers: readonly string[]): readonly Write[] {
  return managers.map((manager, index) => ({ manager, update: specOf(numberedFieldsUpTo(index)) }));
}

/** The owners after `initialCreate` and an update by `v` that sends only these `managedFields`. */
function ownersAfterSending(managedFields: JsonObject["x"], subresource = ""): readonly string[] {
  const update = { metadata: { managedFields: managedFields ?? null } };
  return ownersAfter(initialCreate, { manager: "v", update, subresource });
}
