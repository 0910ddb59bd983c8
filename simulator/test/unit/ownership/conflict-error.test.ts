import { describe, expect, test } from "vitest";
import type { Json } from "../../../../src/core/model/object/json.ts";
import { WIDGET } from "../../../../test/support/ownership/tracked-kinds.ts";
import {
  causesOf,
  runWrites,
  type Write,
} from "../../../../test/support/ownership/write-history.ts";
import type { StatusError } from "../../../src/base/status-error.ts";

describe("conflicts", () => {
  test("a single conflict is reported on one line", () => {
    const error = errorOf(updateBy("u", { title: "1" }), applyBy("a", { title: "2" }));
    expect(error?.code).toBe(409);
    expect(error?.message).toBe(
      `Apply failed with 1 conflict: conflict with "u" using test.dev/v1: .spec.title`,
    );
    expect(causesOf(error)).toEqual([
      `{"reason":"FieldManagerConflict","message":"conflict with \\"u\\" using test.dev/v1","field":".spec.title"}`,
    ]);
  });

  test("several conflicts are grouped by manager, with shallow paths before deeper ones", () => {
    const error = errorOf(
      applyBy("a", { items: [{ name: "a", value: "1" }], title: "1" }),
      applyBy("b", { title: "1" }),
      { manager: "s", update: { metadata: { labels: { l: "1" } } }, subresource: "status" },
      {
        manager: "c",
        apply: {
          metadata: { name: "w", labels: { l: "2" } },
          spec: { items: [{ name: "a", value: "2" }], title: "2" },
        },
      },
    );
    expect(error?.message.split("\n")).toEqual([
      `Apply failed with 4 conflicts: conflicts with "a":`,
      "- .spec.title",
      `- .spec.items[name="a"].value`,
      `conflicts with "b":`,
      "- .spec.title",
      `conflicts with "s" with subresource "status" using test.dev/v1:`,
      "- .metadata.labels.l",
    ]);
  });

  test("removing a shared field, or changing one's own, is not a conflict", () => {
    expect(
      errorOf(
        applyBy("a", { title: "1", list: ["a"] }),
        applyBy("b", { title: "1" }),
        applyBy("a", { list: ["b"] }),
      ),
    ).toBeUndefined();
  });

  test("a duplicate live item conflicts as a whole", () => {
    const error = errorOf(
      updateBy("u", { items: [{ name: "a", value: "1" }, { name: "a" }] }),
      applyBy("a", { items: [{ name: "a", value: "1" }] }),
    );
    expect(error?.message).toBe(
      `Apply failed with 1 conflict: conflict with "u" using test.dev/v1: .spec.items[name="a"]`,
    );
  });
});

function applyBy(manager: string, spec: Json): Write {
  return { manager, apply: { spec } };
}

function updateBy(manager: string, spec: Json): Write {
  return { manager, update: { spec } };
}

function errorOf(...writes: readonly Write[]): StatusError | undefined {
  return runWrites(WIDGET, writes).error;
}
