import { describe, expect, test } from "vitest";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { ownersOf, WIDGET, widget } from "../../../../test/support/ownership/tracked-kinds.ts";
import { runWrites, type Write } from "../../../../test/support/ownership/write-history.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

describe("the last client-side apply", () => {
  const config = widget({ title: "1", list: ["a"] });
  const annotations = { [LAST_APPLIED]: JSON.stringify(config) };
  const clientSideApply: Write = {
    manager: "kubectl-client-side-apply",
    update: { spec: config["spec"] ?? {}, metadata: { annotations } },
  };

  test("can be taken over by kubectl without force, which updates the annotation", () => {
    const { object, error } = runWrites(WIDGET, [
      clientSideApply,
      applyBy("kubectl", { title: "<2>" }),
    ]);
    expect(error).toBeUndefined();
    expect(objectAt(object, "metadata", "annotations")).toEqual({
      [LAST_APPLIED]: `{"apiVersion":"test.dev/v1","kind":"Widget","metadata":{"name":"w"},"spec":{"title":"\\u003c2\\u003e"}}\n`,
    });
    // The first entry is kubectl's apply. It has the time of the second write, and owns the title.
    expect(ownersOf(object)[0]).toBe("kubectl/Apply@2 .title");
  });

  test("conflicts for other managers, and for fields that have changed since", () => {
    const byOtherManager = runWrites(WIDGET, [clientSideApply, applyBy("flux", { title: "2" })]);
    expect(byOtherManager.error?.code).toBe(409);
    const afterChange = runWrites(WIDGET, [
      clientSideApply,
      updateBy("u", { title: "9", list: ["a"] }),
      applyBy("kubectl", { title: "2", list: ["b"] }),
    ]);
    expect(afterChange.error?.message).toBe(
      `Apply failed with 1 conflict: conflict with "u" using test.dev/v1: .spec.title`,
    );
  });

  test.each([
    ["not JSON", "{"],
    ["not an object", "[]"],
    ["of another API version", JSON.stringify({ ...config, apiVersion: "test.dev/v2" })],
    ["invalid for the schema", JSON.stringify(widget({ zoo: 1 }))],
  ])("is ignored when it is %s", (_, text) => {
    const write = {
      ...clientSideApply,
      update: { ...clientSideApply.update, metadata: { annotations: { [LAST_APPLIED]: text } } },
    };
    expect(runWrites(WIDGET, [write, applyBy("kubectl", { title: "2" })]).error?.code).toBe(409);
  });

  test("leaves no annotation where there was none", () => {
    const { object } = runWrites(WIDGET, [applyBy("kubectl", { title: "1" })]);
    expect(objectAt(object, "metadata", "annotations")).toBeUndefined();
  });

  test("is dropped when the annotations would become too large", () => {
    const long = "x".repeat(256 * 1024);
    const { object } = runWrites(WIDGET, [clientSideApply, applyBy("kubectl", { title: long })]);
    expect(objectAt(object, "metadata", "annotations")).toEqual({});
  });
});

function applyBy(manager: string, spec: JsonObject): Write {
  return { manager, apply: { spec } };
}

function updateBy(manager: string, spec: JsonObject): Write {
  return { manager, update: { spec } };
}
