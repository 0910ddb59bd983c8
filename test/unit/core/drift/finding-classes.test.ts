import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  allowing,
  driftLines,
  findGivenDrift,
  type GivenDrift,
  ownershipRules,
} from "../../../support/drift/drift-finding.ts";
import { managed, rawEntry } from "../../../support/ownership/managed-object.ts";

// `driftLines` gives `class path desired → live by manager (attribution)`. `-` is an absent value,
// and `!` marks an ownership transfer.
describe("findDrift for each drift class", () => {
  const own = { "f:data": { "f:a": {} } };
  const desired = body({ a: "1" });
  const ours = rawEntry("lockstep/Apply", own);

  test.each<{ what: string; given: GivenDrift; out: readonly string[] }>([
    {
      what: "an unchanged object has no drift",
      given: { live: live({ a: "1" }, ours), desired, applied: body({ a: "1" }) },
      out: [],
    },
    {
      what: "an addition with two foreign owners is attributed to the updater, and transferred from both",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("x", { "f:data": { "f:b": {} } }),
          rawEntry("y/Apply", { "f:data": { "f:b": {} } }, { time: "2026-01-02T00:00:00Z" }),
        ),
        desired,
      },
      out: [`added /data/b - → "2" by x/Update (shared with y) !`],
    },
    {
      what: "an addition shared with an allowed manager is not drift",
      given: {
        live: live(
          { a: "1", b: "2" },
          ours,
          rawEntry("x", { "f:data": { "f:b": {} } }),
          rawEntry("op", { "f:data": { "f:b": {} } }),
        ),
        desired,
        rules: ownershipRules(allowing("op")),
      },
      out: [],
    },
    {
      what: "a map in which Lockstep has no key left is not atomic, so its keys are reported separately",
      given: {
        live: live(
          { a: "9", b: "2" },
          rawEntry("lockstep/Apply", { "f:data": {} }),
          rawEntry("x", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired,
        applied: body({ a: "1", b: "2" }),
      },
      out: [
        `changed /data/a "1" → "9" by x/Update (recorded)`,
        `added /data/b - → "2" by x/Update (recorded) !`,
      ],
    },
    {
      what: "an addition that Lockstep already owns after an interrupted transfer is left to the apply",
      given: {
        live: live(
          { a: "1", b: "2" },
          rawEntry("lockstep/Apply", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired,
        applied: body({ a: "1" }),
      },
      out: [`added /data/b - → "2" by nobody (unknown)`],
    },
    {
      what: "a value that a dry-run create also produces is a default",
      given: {
        live: live(
          { a: "1", b: "default", c: "x" },
          ours,
          rawEntry("kubectl-create", { "f:data": { "f:b": {}, "f:c": {} } }),
        ),
        desired,
        clean: body({ a: "1", b: "default", c: "default" }),
      },
      out: [`added /data/c - → "x" by kubectl-create/Update (recorded) !`],
    },
    {
      what: "a removal leaves no owner",
      given: {
        live: live({}, rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } })),
        desired,
        applied: body({ a: "1" }),
      },
      out: [`removed /data/a "1" → - by nobody (unknown)`],
    },
    {
      what: "a removal is not attributed to a manager that still owns the path",
      given: {
        live: live(
          { b: "2" },
          rawEntry("peer/Apply", own),
          rawEntry("x", { "f:data": { "f:b": {} } }),
        ),
        desired: body({ a: "1", b: "2" }),
        applied: body({ a: "1", b: "2" }),
      },
      out: [`removed /data/a "1" → - by nobody (unknown)`],
    },
    {
      what: "a change is unattributed if one of its owners is a merged entry",
      given: {
        live: live(
          { a: "9" },
          rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } }),
          rawEntry("ancient-changes", own),
          rawEntry("peer/Apply", own, { time: "2026-01-02T00:00:00Z" }),
        ),
        desired,
        applied: body({ a: "1" }),
      },
      out: [`changed /data/a "1" → "9" by ancient-changes/Update (unknown with peer)`],
    },
    {
      what: "a removal is found without a dry run",
      given: {
        live: live({ b: "1" }, rawEntry("lockstep/Apply", { "f:data": { "f:b": {} } })),
        desired: body({ a: "1", b: "1" }),
      },
      out: [`removed /data/a "1" → - by nobody (unknown)`],
    },
    {
      what: "a co-owner is not blamed for a value that a webhook rewrote",
      given: {
        live: live({ a: "rewritten" }, ours, rawEntry("peer/Apply", own)),
        desired,
        applied: body({ a: "1" }),
        rules: ownershipRules(allowing("peer")),
      },
      out: [`changed /data/a "1" → "rewritten" by nobody (unknown)`],
    },
    {
      what: "a built-in controller may add fields but not change Git's, because its name can be forged",
      given: {
        live: live(
          { a: "9", b: "2" },
          rawEntry("kube-controller-manager", { "f:data": { "f:a": {}, "f:b": {} } }),
          rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } }),
        ),
        desired,
        applied: body({ a: "1", b: "2" }),
      },
      out: [`changed /data/a "1" → "9" by kube-controller-manager/Update (recorded)`],
    },
    {
      what: "without a dry run, a value that the server normalized is not drift",
      given: { live: live({ a: "1" }, ours), desired: body({ a: "1000m" }) },
      out: [],
    },
    {
      what: "if the last applied object is unknown, the pending one identifies additions to transfer",
      given: {
        live: live(
          { a: "9", b: "2" },
          rawEntry("lockstep/Apply", { "f:metadata": { "f:labels": {} } }),
          rawEntry("x", { "f:data": { "f:a": {}, "f:b": {} } }),
        ),
        desired: "unknown",
        pending: desired,
      },
      out: [
        `changed /data/a - → "9" by x/Update (recorded)`,
        `added /data/b - → "2" by x/Update (recorded) !`,
      ],
    },
    {
      what: "if no desired object is known, nothing is transferred",
      given: {
        live: live({ a: "1", b: "2" }, ours, rawEntry("x", { "f:data": { "f:b": {} } })),
        desired: "unknown",
      },
      out: [`changed /data/b - → "2" by x/Update (recorded)`],
    },
    {
      what: "scaled replicas that Git does not set are not drift",
      given: {
        live: managed({ spec: { replicas: 3 } }, [
          ours,
          rawEntry("kubectl", { "f:spec": { "f:replicas": {} } }, { subresource: "scale" }),
        ]),
        desired: {},
        applied: { spec: { replicas: 3 } },
      },
      out: [],
    },
    {
      what: "a differing value on an object without managedFields is unattributed",
      given: { live: body({ a: "9" }), desired, applied: body({ a: "1" }) },
      out: [`changed /data/a "1" → "9" by nobody (unknown)`],
    },
  ])("$what", ({ given, out }) => {
    expect(driftLines(given)).toEqual(out);
  });

  test("an addition needs a probe until a dry-run create is available", () => {
    const given = {
      live: live({ a: "1", b: "2" }, ours, rawEntry("x", { "f:data": { "f:b": {} } })),
      desired,
    };
    expect([
      findGivenDrift(given).needsProbe,
      findGivenDrift({ ...given, clean: desired }).needsProbe,
    ]).toEqual([true, false]);
  });
});

function body(data: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" }, data };
}

function live(data: JsonObject, ...entries: readonly JsonObject[]): JsonObject {
  return managed(body(data), entries);
}
