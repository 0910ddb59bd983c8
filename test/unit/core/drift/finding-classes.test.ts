import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  allowRule,
  driftLines,
  findDriftWithDefaults,
  ownershipRules,
  type PartialDriftInput,
} from "../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

// `driftLines` gives `class path desired → live by manager (attribution)`. `-` is an absent value,
// `!` marks an ownership transfer, and the attribution `recorded` means that the writer is certain.
// `rawEntry` builds a managedFields entry from `manager[/operation]`; the default is Update.
describe("findDrift for each drift class", () => {
  const ownedFields = { "f:data": { "f:a": {} } };
  const desired = body({ a: "1" });
  const lockstepEntry = rawEntry("lockstep/Apply", ownedFields);

  test.each<{ what: string; input: PartialDriftInput; expected: readonly string[] }>([
    {
      what: "an unchanged object has no drift",
      input: { live: live({ a: "1" }, lockstepEntry), desired, dryRunApplied: body({ a: "1" }) },
      expected: [],
    },
    {
      what: "an addition with two foreign owners is attributed to the updater, and transferred from both",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("x", { "f:data": { "f:b": {} } }),
          rawEntry("y/Apply", { "f:data": { "f:b": {} } }, { time: "2026-01-02T00:00:00Z" }),
        ),
        desired,
      },
      expected: [`added /data/b - → "2" by x/Update (shared with y) !`],
    },
    {
      what: "an addition shared with an allowed manager is not drift",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("x", { "f:data": { "f:b": {} } }),
          rawEntry("op", { "f:data": { "f:b": {} } }),
        ),
        desired,
        rules: ownershipRules(allowRule("op")),
      },
      expected: [],
    },
    {
      what: "a map in which Lockstep has no key left is not atomic, so its keys are reported separately",
      input: {
        live: live(
          { a: "9", b: "2" },
          rawEntry("lockstep/Apply", { "f:data": {} }),
          rawEntry("x", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired,
        dryRunApplied: body({ a: "1", b: "2" }),
      },
      expected: [
        `changed /data/a "1" → "9" by x/Update (recorded)`,
        `added /data/b - → "2" by x/Update (recorded) !`,
      ],
    },
    {
      what: "an addition that Lockstep already owns after an interrupted transfer is left to the apply",
      input: {
        live: live(
          { a: "1", b: "2" },
          rawEntry("lockstep/Apply", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired,
        dryRunApplied: body({ a: "1" }),
      },
      expected: [`added /data/b - → "2" by nobody (unknown)`],
    },
    {
      what: "a value that a dry-run create also produces is a default",
      input: {
        live: live(
          { a: "1", b: "default", c: "x" },
          lockstepEntry,
          rawEntry("kubectl-create", { "f:data": { "f:b": {}, "f:c": {} } }),
        ),
        desired,
        dryRunCreated: body({ a: "1", b: "default", c: "default" }),
      },
      expected: [`added /data/c - → "x" by kubectl-create/Update (recorded) !`],
    },
    {
      what: "a removal leaves no owner",
      input: {
        live: live({}, rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } })),
        desired,
        dryRunApplied: body({ a: "1" }),
      },
      expected: [`removed /data/a "1" → - by nobody (unknown)`],
    },
    {
      what: "a removal is not attributed to a manager that still owns the path",
      input: {
        live: live(
          { b: "2" },
          rawEntry("peer/Apply", ownedFields),
          rawEntry("x", { "f:data": { "f:b": {} } }),
        ),
        desired: body({ a: "1", b: "2" }),
        dryRunApplied: body({ a: "1", b: "2" }),
      },
      expected: [`removed /data/a "1" → - by nobody (unknown)`],
    },
    {
      what: "a change is unattributed if one of its owners is the API server's ancient-changes entry",
      input: {
        live: live(
          { a: "9" },
          rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } }),
          rawEntry("ancient-changes", ownedFields),
          rawEntry("peer/Apply", ownedFields, { time: "2026-01-02T00:00:00Z" }),
        ),
        desired,
        dryRunApplied: body({ a: "1" }),
      },
      expected: [`changed /data/a "1" → "9" by ancient-changes/Update (unknown with peer)`],
    },
    {
      what: "a removal is found without a dry run",
      input: {
        live: live({ b: "1" }, rawEntry("lockstep/Apply", { "f:data": { "f:b": {} } })),
        desired: body({ a: "1", b: "1" }),
      },
      expected: [`removed /data/a "1" → - by nobody (unknown)`],
    },
    {
      what: "a co-owner is not blamed for a value that a webhook rewrote",
      input: {
        live: live({ a: "rewritten" }, lockstepEntry, rawEntry("peer/Apply", ownedFields)),
        desired,
        dryRunApplied: body({ a: "1" }),
        rules: ownershipRules(allowRule("peer")),
      },
      expected: [`changed /data/a "1" → "rewritten" by nobody (unknown)`],
    },
    {
      what: "a built-in controller may add fields but not change Git's, because its name can be forged",
      input: {
        live: live(
          { a: "9", b: "2" },
          rawEntry("kube-controller-manager", { "f:data": { "f:a": {}, "f:b": {} } }),
          rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } }),
        ),
        desired,
        dryRunApplied: body({ a: "1", b: "2" }),
      },
      expected: [`changed /data/a "1" → "9" by kube-controller-manager/Update (recorded)`],
    },
    {
      what: "without a dry run, a value that the server normalized is not drift",
      input: { live: live({ a: "1" }, lockstepEntry), desired: body({ a: "1000m" }) },
      expected: [],
    },
    {
      what: "if the last applied object is unknown, the object of the active revision identifies additions to transfer",
      input: {
        live: live(
          { a: "9", b: "2" },
          rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } }),
          rawEntry("x", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired: "unknown",
        pending: desired,
      },
      expected: [
        `changed /data/a - → "9" by x/Update (recorded)`,
        `added /data/b - → "2" by x/Update (recorded) !`,
      ],
    },
    {
      what: "if no desired object is known, nothing is transferred",
      input: {
        live: live({ a: "1", b: "2" }, lockstepEntry, rawEntry("x", { "f:data": { "f:b": {} } })),
        desired: "unknown",
      },
      expected: [`changed /data/b - → "2" by x/Update (recorded)`],
    },
    {
      what: "scaled replicas that Git does not set are not drift",
      input: {
        live: withManagedFields({ spec: { replicas: 3 } }, [
          lockstepEntry,
          rawEntry("kubectl", { "f:spec": { "f:replicas": {} } }, { subresource: "scale" }),
        ]),
        desired: {},
        dryRunApplied: { spec: { replicas: 3 } },
      },
      expected: [],
    },
    {
      what: "a differing value on an object without managedFields is unattributed",
      input: { live: body({ a: "9" }), desired, dryRunApplied: body({ a: "1" }) },
      expected: [`changed /data/a "1" → "9" by nobody (unknown)`],
    },
  ])("$what", ({ input, expected }) => {
    expect(driftLines(input)).toEqual(expected);
  });

  test("an addition needs a dry-run create (`needsDryRunCreate`) to rule out a default", () => {
    const input = {
      live: live({ a: "1", b: "2" }, lockstepEntry, rawEntry("x", { "f:data": { "f:b": {} } })),
      desired,
    };
    expect([
      findDriftWithDefaults(input).needsDryRunCreate,
      findDriftWithDefaults({ ...input, dryRunCreated: desired }).needsDryRunCreate,
    ]).toEqual([true, false]);
  });
});

function body(data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" }, data };
}

function live(data: JsonObject, ...entries: readonly JsonObject[]): JsonObject {
  return withManagedFields(body(data), entries);
}
