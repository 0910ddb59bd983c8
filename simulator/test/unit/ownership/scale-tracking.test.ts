import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { builtInKind, ownersOf, WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import { runWrites, type Write } from "../../../../test/support/ownership/write-history.ts";

// Each expected owner is one `managedFields` entry, written as
// `manager/operation[/subresource]@time paths`. The nth write of a test happens at time n, and `@-` is
// an entry without a time. Paths below `.spec` omit that prefix.

const DEPLOYMENT = builtInKind("apps/v1", "Deployment", { replicas: ["spec", "replicas"] });

describe("a write to the scale subresource", () => {
  const updateToTwoReplicas = updateBy("u", { replicas: 2 });

  test.each<{
    title: string;
    writes: readonly Write[];
    owners: readonly string[];
    replicas?: number;
  }>([
    {
      title: "moves the replicas to an entry without time",
      writes: [updateToTwoReplicas, scaleUpdateBy("v", 3)],
      owners: ["v/Update/scale@- .replicas"],
      replicas: 3,
    },
    {
      title: "to 0 leaves the replicas unowned",
      writes: [updateToTwoReplicas, scaleUpdateBy("v", 0)],
      owners: [],
      replicas: 0,
    },
    {
      title: "of unowned replicas is not tracked",
      writes: [applyBy("a", { paused: true }), scaleUpdateBy("v", 5)],
      owners: ["a/Apply@1 .paused"],
      replicas: 5,
    },
    {
      title: "that changes nothing splits an Update entry",
      writes: [updateBy("u", { replicas: 2, paused: true }), scaleUpdateBy("v", 2)],
      owners: ["u/Update@- .replicas", "u/Update@1 .paused"],
      replicas: 2,
    },
    {
      title: "that changes nothing keeps an Apply entry",
      writes: [applyBy("a", { replicas: 2, paused: true }), scaleUpdateBy("v", 2)],
      owners: ["a/Apply@1 .paused .replicas"],
      replicas: 2,
    },
    {
      title: "as an apply of the same value shares the replicas",
      writes: [applyBy("a", { replicas: 2 }), scaleApplyBy("b", 2)],
      owners: ["b/Apply/scale@- .replicas", "a/Apply@1 .replicas"],
      replicas: 2,
    },
    {
      title: "as a forced apply takes the replicas",
      writes: [applyBy("a", { replicas: 2, paused: true }), forcedScaleApplyBy("b", 3)],
      owners: ["b/Apply/scale@- .replicas", "a/Apply@1 .paused"],
      replicas: 3,
    },
    {
      title: "as a forced apply takes unowned replicas",
      writes: [
        updateBy("u", { paused: true, replicas: 0 }),
        scaleUpdateBy("u", 0),
        forcedScaleApplyBy("b", 4),
      ],
      owners: ["b/Apply/scale@- .replicas", "u/Update@1 .paused"],
      replicas: 4,
    },
  ])("$title", ({ writes, owners, replicas }) => {
    const { object, error } = runWrites(DEPLOYMENT, writes);
    expect(error).toBeUndefined();
    expect(ownersOf(object)).toEqual(owners);
    expect(objectAt(object, "spec")?.["replicas"]).toBe(replicas);
  });

  test("reports conflicts with the API version of Scale", () => {
    const { error } = runWrites(DEPLOYMENT, [updateToTwoReplicas, scaleApplyBy("b", 3)]);
    expect(error?.message).toBe(
      `Apply failed with 1 conflict: conflict with "u" using autoscaling/v1: .spec.replicas`,
    );
  });

  test("an apply that would change a custom resource fails, as on the real server", () => {
    const { error } = runWrites(WIDGET, [
      applyBy("a", { replicas: 2 }),
      forcedScaleApplyBy("b", 3),
    ]);
    expect(error?.message).toBe(
      "failed to convert new object (/w; autoscaling/v1, Kind=Scale) to proper version: request to convert CR to an invalid group/version: autoscaling/v1",
    );
  });
});
function applyBy(manager: string, spec: JsonObject): Write {
  return { manager, apply: { spec } };
}

function updateBy(manager: string, spec: JsonObject): Write {
  return { manager, update: { spec } };
}

function scaleUpdateBy(manager: string, replicas: number): Write {
  return { manager, update: { spec: { replicas } }, subresource: "scale" };
}

function scaleApplyBy(manager: string, replicas: number): Write {
  return { manager, apply: { spec: { replicas } }, subresource: "scale" };
}

function forcedScaleApplyBy(manager: string, replicas: number): Write {
  return { ...scaleApplyBy(manager, replicas), force: true };
}
