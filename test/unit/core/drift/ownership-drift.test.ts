import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  driftLines,
  findDriftWithDefaults,
  type PartialDriftInput,
} from "../../../support/drift/drift-finding.ts";
import { rawEntry, withManagedFields } from "../../../support/ownership/managed-object.ts";

// `driftLines` gives `class path desired → live by manager (attribution)`. `-` is an absent value,
// `!` marks an ownership transfer, and the attribution `recorded` means that the writer is certain.
// `rawEntry` builds a managedFields entry from `manager[/operation]`; the default is Update.
describe("findDrift for ownership drift", () => {
  const ownedFields = { "f:data": { "f:a": {} } };
  const desired = body({ a: "1" });
  const lockstepEntry = rawEntry("lockstep/Apply", ownedFields);

  test.each<{ what: string; input: PartialDriftInput; expected: readonly string[] }>([
    {
      what: "another manager that applied the same value is a co-owner",
      input: {
        live: live({ a: "1" }, lockstepEntry, rawEntry("peer/Apply", ownedFields)),
        desired,
      },
      expected: [`coowned /data/a "1" → "1" by peer/Apply (recorded) !`],
    },
    {
      what: "an Update under Lockstep's name is foreign",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("lockstep", { "f:data": { "f:b": {} } }),
        ),
        desired,
      },
      expected: [`added /data/b - → "2" by lockstep/Update (recorded) !`],
    },
    {
      what: "for a client-side apply, fields in Git are migrated and the others are additions",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("kubectl-client-side-apply", { "f:data": { ".": {}, "f:a": {}, "f:b": {} } }),
        ),
        desired,
      },
      expected: [
        // `legacy` is leftover ownership, such as from a client-side apply.
        `legacy /data - → - by kubectl-client-side-apply/Update (recorded) !`,
        `added /data/b - → "2" by kubectl-client-side-apply/Update (recorded) !`,
      ],
    },
    {
      what: "before-first-apply identifies the owner but not the writer",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("before-first-apply", { "f:data": { ".": {}, "f:a": {}, "f:b": {} } }),
        ),
        desired,
      },
      expected: [
        `legacy /data - → - by before-first-apply/Update (unknown) !`,
        `added /data/b - → "2" by before-first-apply/Update (unknown) !`,
      ],
    },
    {
      what: "ancient-changes is reported but not reverted",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("ancient-changes", { "f:data": { "f:b": {} } }),
        ),
        desired,
      },
      expected: [`added /data/b - → "2" by ancient-changes/Update (unknown)`],
    },
    {
      what: "an addition at another apiVersion is reported but not reverted",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("x", { "f:data": { "f:b": {} } }, { apiVersion: "v1beta1" }),
        ),
        desired,
      },
      expected: [`added /data/b - → "2" by x/Update (recorded)`],
    },
    {
      what: "ancient-changes is reverted at paths in ownership.revert",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("ancient-changes", { "f:data": { "f:b": {} } }),
        ),
        desired,
        // The setting `ownership.revert`: paths to revert although they are normally preserved.
        preservedPaths: { revert: ["/data/b"], labels: [] },
      },
      expected: [`added /data/b - → "2" by ancient-changes/Update (unknown) !`],
    },
    {
      what: "an entry under an earlier name of the agent is migrated whole, including fields that Git removed",
      input: {
        live: live(
          { a: "1", b: "2" },
          lockstepEntry,
          rawEntry("old/Apply", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired,
        rules: { manager: "lockstep", renamedFrom: ["old"], allow: [] },
      },
      expected: [`legacy /data - → - by old/Apply (recorded) !`],
    },
  ])("$what", ({ input, expected }) => {
    expect(driftLines(input)).toEqual(expected);
  });

  test("after Lockstep's entry is lost, unowned fields are claimed unless they are defaults", () => {
    const input = {
      live: withManagedFields(withStackLabel({ a: "1", b: "2", d: "default" }), [
        rawEntry("x", { "f:data": { "f:c": {} } }),
      ]),
      desired: withStackLabel({ a: "1" }),
    };
    expect(findDriftWithDefaults(input)).toMatchObject({
      // A dry-run create is needed to rule out defaults.
      needsDryRunCreate: true,
      found: [{ drift: { class: "legacy" } }],
    });
    expect(
      driftLines({ ...input, dryRunCreated: withStackLabel({ a: "1", d: "default" }) }),
    ).toEqual([
      // The lost entry itself is reported with the class `legacy`, and no path, values or writer.
      "legacy  - → - by nobody (unknown)",
      // `claim` means that the revert takes ownership of an unowned field.
      `added /data/b - → "2" by nobody (unknown) claim`,
    ]);
  });
});

describe("findDrift for an object that was released", () => {
  const itemFields = { ".": {}, "f:name": {} };
  const envFields = { 'k:{"name":"A"}': itemFields, 'k:{"name":"B"}': itemFields };
  const fields = { "f:spec": { "f:env": envFields, "f:policy": {}, "f:port": {} } };
  const spec = { env: [{ name: "A" }, { name: "B" }], policy: "Always", port: 80 };
  const desired = { ...body({}), spec: { env: [{ name: "A" }] } };
  const dryRunCreated = withManagedFields(
    { ...desired, spec: { ...desired.spec, policy: "Never", port: 80 } },
    [rawEntry("lockstep", { "f:spec": { "f:env": { 'k:{"name":"A"}': itemFields } } })],
  );

  test.each([
    {
      what: "fields that Git dropped are claimed, unless they have their default",
      released: fields,
      others: [],
      expected: ["/spec/env/[name=B]", "/spec/policy"],
    },
    {
      what: "a field with a new owner is not claimed",
      released: fields,
      others: [rawEntry("operator", { "f:spec": { "f:policy": {} } }, { subresource: "status" })],
      expected: ["/spec/env/[name=B]"],
    },
    {
      what: "a dropped list item is claimed even if the release did not record its fields",
      released: {},
      others: [],
      expected: ["/spec/env/[name=B]"],
    },
  ])("$what", ({ released, others, expected }) => {
    const marker = rawEntry("lockstep-released", {
      "f:metadata": { "f:annotations": { "f:lockstep.dev/released": { ".": {}, ...released } } },
    });
    const releasedObject = withManagedFields({ ...body({}), spec }, [marker, ...others]);
    const claims = driftLines({ live: releasedObject, desired, dryRunCreated }).filter((line) =>
      line.endsWith("claim"),
    );
    expect(claims.map((line) => line.split(" ")[1])).toEqual(expected);
  });
});

function body(data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" }, data };
}

function live(data: JsonObject, ...entries: readonly JsonObject[]): JsonObject {
  return withManagedFields(body(data), entries);
}

function withStackLabel(data: JsonObject): JsonObject {
  const labels = { "lockstep.dev/stack": "shop" };
  return { ...body(data), metadata: { name: "c", labels, finalizers: ["x/y"], uid: "u" } };
}
