import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { builtInKind, ownersOf, WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import { runWrites, type Write } from "../../../../test/support/ownership/write-history.ts";

// Owners are written as `manager/operation[/subresource]@time paths`. Write n happens at time n,
// `@-` is an entry without a time, and paths below `.spec` omit that prefix.

const DEPLOYMENT = builtInKind("apps/v1", "Deployment", { replicas: ["spec", "replicas"] });

describe("a write to the scale subresource", () => {
  const updateToTwoReplicas = updated("u", { replicas: 2 });

  test.each<{
    what: string;
    writes: readonly Write[];
    owners: readonly string[];
    replicas?: number;
  }>([
    {
      what: "moves the replicas to an entry without time",
      writes: [updateToTwoReplicas, scaled("v", 3)],
      owners: ["v/Update/scale@- .replicas"],
      replicas: 3,
    },
    {
      what: "to 0 leaves the replicas unowned",
      writes: [updateToTwoReplicas, scaled("v", 0)],
      owners: [],
      replicas: 0,
    },
    {
      what: "of unowned replicas is not tracked",
      writes: [applied("a", { paused: true }), scaled("v", 5)],
      owners: ["a/Apply@1 .paused"],
      replicas: 5,
    },
    {
      what: "that changes nothing splits an Update entry",
      writes: [updated("u", { replicas: 2, paused: true }), scaled("v", 2)],
      owners: ["u/Update@- .replicas", "u/Update@1 .paused"],
      replicas: 2,
    },
    {
      what: "that changes nothing keeps an Apply entry",
      writes: [applied("a", { replicas: 2, paused: true }), scaled("v", 2)],
      owners: ["a/Apply@1 .paused .replicas"],
      replicas: 2,
    },
    {
      what: "as an apply of the same value shares the replicas",
      writes: [applied("a", { replicas: 2 }), scaleApplied("b", 2)],
      owners: ["b/Apply/scale@- .replicas", "a/Apply@1 .replicas"],
      replicas: 2,
    },
    {
      what: "as a forced apply takes the replicas",
      writes: [applied("a", { replicas: 2, paused: true }), forced("b", 3)],
      owners: ["b/Apply/scale@- .replicas", "a/Apply@1 .paused"],
      replicas: 3,
    },
    {
      what: "as a forced apply takes unowned replicas",
      writes: [updated("u", { paused: true, replicas: 0 }), scaled("u", 0), forced("b", 4)],
      owners: ["b/Apply/scale@- .replicas", "u/Update@1 .paused"],
      replicas: 4,
    },
  ])("$what", ({ writes, owners, replicas }) => {
    const { object, error } = runWrites(DEPLOYMENT, writes);
    expect(error).toBeUndefined();
    expect(ownersOf(object)).toEqual(owners);
    expect(objectAt(object, "spec")?.["replicas"]).toBe(replicas);
  });

  test("reports conflicts with the API version of Scale", () => {
    const { error } = runWrites(DEPLOYMENT, [updateToTwoReplicas, scaleApplied("b", 3)]);
    expect(error?.message).toBe(
      `Apply failed with 1 conflict: conflict with "u" using autoscaling/v1: .spec.replicas`,
    );
  });

  test("an apply that would change a custom resource fails, as on the real server", () => {
    const { error } = runWrites(WIDGET, [applied("a", { replicas: 2 }), forced("b", 3)]);
    expect(error?.message).toBe(
      "failed to convert new object (/w; autoscaling/v1, Kind=Scale) to proper version: request to convert CR to an invalid group/version: autoscaling/v1",
    );
  });
});
function applied(by: string, spec: JsonObject): Write {
  return { by, apply: { spec } };
}

function updated(by: string, spec: JsonObject): Write {
  return { by, update: { spec } };
}

function scaled(by: string, replicas: number): Write {
  return { by, update: { spec: { replicas } }, subresource: "scale" };
}

function scaleApplied(by: string, replicas: number): Write {
  return { by, apply: { spec: { replicas } }, subresource: "scale" };
}

function forced(by: string, replicas: number): Write {
  return { ...scaleApplied(by, replicas), force: true };
}
