import { describe, expect, test } from "vitest";
import { findCoOwners } from "../../../../../src/core/drift/ownership/co-owners.ts";
import {
  findEmptiedCollections,
  findRemovedPaths,
} from "../../../../../src/core/drift/ownership/dropped-paths.ts";
import { EMPTY_SET, isEmptySet } from "../../../../../src/core/drift/ownership/fields/field-set.ts";
import { formatFieldSet } from "../../../../../src/core/drift/ownership/fields/fields-v1.ts";
import { readManagerEntries } from "../../../../../src/core/drift/ownership/fields/manager-entry.ts";
import type { FieldTransfer } from "../../../../../src/core/drift/ownership/transfer.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  entryOf,
  rawEntry,
  withManagedFields,
} from "../../../../support/ownership/managed-object.ts";

describe("findRemovedPaths and findCoOwners", () => {
  const volumeKey = 'k:{"name":"cfg"}';
  const volumes = { [volumeKey]: { ".": {}, "f:name": {}, "f:emptyDir": {} } };
  const lockstepEntry = rawEntry("lockstep/Apply", {
    "f:spec": { "f:volumes": volumes, "f:paused": {} },
  });
  const desired: JsonObject = { spec: { paused: true, volumes: [] } };
  const rules = {
    manager: "lockstep",
    renamedFrom: [],
    allow: [
      {
        manager: { kind: "exact" as const, text: "operator" },
        operation: undefined,
        kinds: [],
        paths: [],
      },
    ],
  };

  test("transfers a removed item from foreign co-owners, and reports allowed ones as remaining", () => {
    const live = withManagedFields({}, [
      lockstepEntry,
      rawEntry("kubectl-edit", {
        "f:spec": {
          "f:volumes": { [volumeKey]: { "f:emptyDir": { "f:sizeLimit": {} } } },
          "f:paused": {},
        },
      }),
      rawEntry("operator", { "f:spec": { "f:volumes": { [volumeKey]: { ".": {} } } } }),
      rawEntry(
        "reporter",
        { "f:spec": { "f:volumes": { [volumeKey]: { ".": {} } } } },
        { subresource: "status" },
      ),
      rawEntry("bystander", { "f:spec": { "f:paused": {} } }),
    ]);
    const removed = findRemovedPaths(entryOf(live, "lockstep/Apply").fields, desired);
    expect(formatFieldSet(removed)).toEqual({ "f:spec": { "f:volumes": volumes } });
    const found = findCoOwners({
      id: { group: "apps", kind: "Deployment", namespace: "shop", name: "web" },
      entries: readManagerEntries(live).entries,
      removed,
      emptiedCollections: EMPTY_SET,
      rules,
    });
    expect(formatTransfers(found.transfers)).toEqual([
      `kubectl-edit {"f:spec":{"f:volumes":{"k:{\\"name\\":\\"cfg\\"}":{"f:emptyDir":{"f:sizeLimit":{}}}}}}`,
    ]);
    expect(formatTransfers(found.retainedPaths)).toEqual([
      `operator {"f:spec":{"f:volumes":{"k:{\\"name\\":\\"cfg\\"}":{}}}}`,
      `reporter {"f:spec":{"f:volumes":{"k:{\\"name\\":\\"cfg\\"}":{}}}}`,
    ]);
  });

  test("removes an allowed manager's fields with their item if no allowed manager owns the item", () => {
    const live = withManagedFields({}, [
      lockstepEntry,
      rawEntry("operator", { "f:spec": { "f:volumes": { [volumeKey]: { "f:emptyDir": {} } } } }),
      rawEntry("peer/Apply", {
        "f:spec": { "f:volumes": { [volumeKey]: { ".": {}, "f:name": {} } } },
      }),
    ]);
    const found = findCoOwners({
      id: { group: "apps", kind: "Deployment", namespace: "shop", name: "web" },
      entries: readManagerEntries(live).entries,
      removed: findRemovedPaths(entryOf(live, "lockstep/Apply").fields, desired),
      emptiedCollections: EMPTY_SET,
      rules,
    });
    expect([formatTransfers(found.transfers), formatTransfers(found.retainedPaths)]).toEqual([
      [`peer {"f:spec":{"f:volumes":{"k:{\\"name\\":\\"cfg\\"}":{".":{},"f:name":{}}}}}`],
      [],
    ]);
  });

  test.each([
    {
      what: "a map that would be left empty is taken from a foreign co-owner",
      owned: { "f:spec": { "f:rules": { "f:a": {} } } },
      coOwner: rawEntry("kubectl-create", { "f:spec": { ".": {}, "f:rules": { ".": {} } } }),
      transfers: [`kubectl-create {"f:spec":{".":{},"f:rules":{}}}`],
      collectionsToStopOwning: {},
    },
    {
      what: "a map that would be left empty is taken from an allowed manager that owns nothing in it",
      owned: { "f:spec": { "f:rules": { "f:a": {} } } },
      coOwner: rawEntry("operator", { "f:spec": { "f:rules": {}, "f:size": {} } }),
      transfers: [`operator {"f:spec":{"f:rules":{}}}`],
      collectionsToStopOwning: {},
    },
    {
      what: "Lockstep gives up ownership of a map with an allowed manager's field, so that the field remains",
      owned: { "f:spec": { "f:rules": { ".": {}, "f:a": {} } } },
      coOwner: rawEntry("operator", { "f:spec": { "f:rules": { ".": {}, "f:tuned": {} } } }),
      transfers: [],
      collectionsToStopOwning: { "f:spec": { "f:rules": {} } },
    },
    {
      what: "replicas that a user scaled to the same number are taken over",
      owned: { "f:spec": { "f:replicas": {} } },
      coOwner: rawEntry("kubectl", { "f:spec": { "f:replicas": {} } }, { subresource: "scale" }),
      transfers: [`kubectl {"f:spec":{"f:replicas":{}}}`],
      collectionsToStopOwning: {},
    },
    {
      what: "replicas that an autoscaler set are kept",
      owned: { "f:spec": { "f:replicas": {} } },
      coOwner: rawEntry(
        "kube-controller-manager",
        { "f:spec": { "f:replicas": {} } },
        { subresource: "scale" },
      ),
      transfers: [],
      collectionsToStopOwning: {},
    },
  ])("$what", ({ owned, coOwner, transfers, collectionsToStopOwning }) => {
    const live = withManagedFields({}, [rawEntry("lockstep/Apply", owned), coOwner]);
    const { fields } = entryOf(live, "lockstep/Apply");
    const found = findCoOwners({
      id: { group: "apps", kind: "Deployment", namespace: "shop", name: "web" },
      entries: readManagerEntries(live).entries,
      removed: findRemovedPaths(fields, {}),
      emptiedCollections: findEmptiedCollections(fields, {}),
      rules,
    });
    expect(formatTransfers(found.transfers)).toEqual(transfers);
    expect(formatFieldSet(found.collectionsToStopOwning)).toEqual(collectionsToStopOwning);
  });

  test("removes nothing if the desired object sets every owned path, or none is owned", () => {
    const completeObject: JsonObject = {
      spec: { paused: true, volumes: [{ name: "cfg", emptyDir: {} }] },
    };
    const entry = entryOf(withManagedFields({}, [lockstepEntry]), "lockstep/Apply");
    expect(isEmptySet(findRemovedPaths(entry.fields, completeObject))).toBe(true);
    expect(isEmptySet(findRemovedPaths(EMPTY_SET, {}))).toBe(true);
  });
});

function formatTransfers(transfers: readonly FieldTransfer[]): readonly string[] {
  return transfers.map(
    ({ entry, paths }) => `${entry.manager} ${JSON.stringify(formatFieldSet(paths))}`,
  );
}
