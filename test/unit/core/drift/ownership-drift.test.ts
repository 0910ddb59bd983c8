import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  driftLines,
  findGivenDrift,
  type GivenDrift,
} from "../../../support/drift/drift-finding.ts";
import { managed, rawEntry } from "../../../support/ownership/managed-object.ts";

// `driftLines` gives `class path desired → live by manager (attribution)`. `-` is an absent value,
// and `!` marks an ownership transfer.
describe("findDrift for ownership drift", () => {
  const own = { "f:data": { "f:a": {} } };
  const desired = body({ a: "1" });
  const ours = rawEntry("lockstep/Apply", own);

  test.each<{ what: string; given: GivenDrift; out: readonly string[] }>([
    {
      what: "another manager that applied the same value is a co-owner",
      given: { live: live({ a: "1" }, ours, rawEntry("peer/Apply", own)), desired },
      out: [`coowned /data/a "1" → "1" by peer/Apply (recorded) !`],
    },
    {
      what: "an Update under Lockstep's name is foreign",
      given: {
        live: live({ a: "1", b: "2" }, ours, rawEntry("lockstep", { "f:data": { "f:b": {} } })),
        desired,
      },
      out: [`added /data/b - → "2" by lockstep/Update (recorded) !`],
    },
    {
      what: "for a client-side apply, fields in Git are migrated and the others are additions",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("kubectl-client-side-apply", { "f:data": { ".": {}, "f:a": {}, "f:b": {} } }),
        ),
        desired,
      },
      out: [
        `legacy /data - → - by kubectl-client-side-apply/Update (recorded) !`,
        `added /data/b - → "2" by kubectl-client-side-apply/Update (recorded) !`,
      ],
    },
    {
      what: "before-first-apply identifies the owner but not the writer",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("before-first-apply", { "f:data": { ".": {}, "f:a": {}, "f:b": {} } }),
        ),
        desired,
      },
      out: [
        `legacy /data - → - by before-first-apply/Update (unknown) !`,
        `added /data/b - → "2" by before-first-apply/Update (unknown) !`,
      ],
    },
    {
      what: "ancient-changes is reported but not reverted",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("ancient-changes", { "f:data": { "f:b": {} } }),
        ),
        desired,
      },
      out: [`added /data/b - → "2" by ancient-changes/Update (unknown)`],
    },
    {
      what: "an addition at another apiVersion is reported but not reverted",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("x", { "f:data": { "f:b": {} } }, { apiVersion: "v1beta1" }),
        ),
        desired,
      },
      out: [`added /data/b - → "2" by x/Update (recorded)`],
    },
    {
      what: "ancient-changes is reverted at paths in ownership.revert",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("ancient-changes", { "f:data": { "f:b": {} } }),
        ),
        desired,
        neverTouched: { revert: ["/data/b"], labels: [] },
      },
      out: [`added /data/b - → "2" by ancient-changes/Update (unknown) !`],
    },
    {
      what: "an entry under an earlier name is migrated whole, including fields that Git removed",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("old/Apply", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired,
        rules: { manager: "lockstep", renamedFrom: ["old"], allow: [] },
      },
      out: [`legacy /data - → - by old/Apply (recorded) !`],
    },
  ])("$what", ({ given, out }) => {
    expect(driftLines(given)).toEqual(out);
  });

  test("after Lockstep's entry is lost, unowned fields are claimed unless they are defaults", () => {
    const given = {
      live: managed(labelled({ a: "1", b: "2", d: "default" }), [
        rawEntry("x", { "f:data": { "f:c": {} } }),
      ]),
      desired: labelled({ a: "1" }),
    };
    expect(findGivenDrift(given)).toMatchObject({
      needsProbe: true,
      found: [{ drift: { class: "legacy" } }],
    });
    expect(driftLines({ ...given, clean: labelled({ a: "1", d: "default" }) })).toEqual([
      "legacy  - → - by nobody (unknown)",
      `added /data/b - → "2" by nobody (unknown) claim`,
    ]);
  });
});

function body(data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" }, data };
}

function live(data: JsonObject, ...entries: readonly JsonObject[]): JsonObject {
  return managed(body(data), entries);
}

function labelled(data: JsonObject): JsonObject {
  const labels = { "lockstep.dev/stack": "shop" };
  return { ...body(data), metadata: { name: "c", labels, finalizers: ["x/y"], uid: "u" } };
}
