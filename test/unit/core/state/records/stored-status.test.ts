import { describe, expect, test } from "vitest";
import {
  isSameStatusText,
  readStatus,
  renderStatusText,
} from "../../../../../src/core/state/records/stored-status.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

/**
 * The API server's size limit for a ConfigMap.
 * @see https://kubernetes.io/docs/concepts/configuration/configmap/
 */
const CONFIG_MAP_BYTES = 1024 * 1024;

const heldObject = objectStatus("Deployment.apps/shop/web", {
  phase: "DelayingChanges",
  blockers: [blockerStatus("Deployment.apps/shop/db")],
});

function storeAndRead(status: StackStatus): StackStatus | undefined {
  const text = renderStatusText(status);
  return text === "" ? undefined : readStatus(text);
}

function manyObjects(
  count: number,
  phase: "Ready" | "Stalled",
  message: string,
): StackStatus["objects"] {
  return Array.from({ length: count }, (_, index) =>
    objectStatus(`ConfigMap/shop/c-${index}`, {
      phase,
      ...(message === "" ? {} : { cause: { pod: "", reason: "r", message } }),
    }),
  );
}

describe("the stored status", () => {
  test("survives a round trip", () => {
    const status = stackStatus({ objects: [heldObject], drift: [driftStatus("ConfigMap/shop/a")] });
    expect(storeAndRead(status)).toEqual(status);
  });

  test("ignores the write count, so a restart in a quiet cluster writes nothing", () => {
    const before = renderStatusText(stackStatus({ objects: [heldObject], writes: 13 }));
    const withoutWrites = renderStatusText(stackStatus({ objects: [heldObject], writes: 0 }));
    const withoutObjects = renderStatusText(stackStatus({ objects: [], writes: 13 }));
    expect([
      isSameStatusText(before, withoutWrites),
      isSameStatusText(before, withoutObjects),
    ]).toEqual([true, false]);
  });

  test("drops ready objects first when it leaves the other keys little room, and keeps held ones", () => {
    const status = stackStatus({ objects: [...manyObjects(3_500, "Ready", ""), heldObject] });
    expect(storeAndRead(status)?.objects).toEqual([heldObject]);
  });

  test("drops whole lists when it is still too large", () => {
    const status = stackStatus({
      objects: manyObjects(5_000, "Stalled", "x".repeat(200)),
      writes: 7,
    });
    expect(storeAndRead(status)).toMatchObject({
      objects: [],
      writes: 7,
      revision: status.revision,
    });
  });

  test("is empty when it is too large even without its lists", () => {
    const problem = { where: "a", what: "x".repeat(1_100_000), expected: "" };
    expect(renderStatusText(stackStatus({ problems: [problem] }))).toBe("");
  });

  test.each(["x", "é", "名", "😀"])("a status full of %s fits into a ConfigMap", (letter) => {
    const sizes = [150, 250, 350, 450, 550].map((count) => {
      const objects = manyObjects(count, "Stalled", letter.repeat(1_000));
      return Buffer.byteLength(renderStatusText(stackStatus({ objects })));
    });
    expect(Math.max(...sizes)).toBeLessThan(CONFIG_MAP_BYTES);
  });

  test.each([
    { title: "no document", json: 7 },
    { title: "an empty list", json: { stacks: [] } },
    { title: "a status with parts missing", json: { stacks: [{ name: "shop" }] } },
  ])("$title is read as no status", ({ json }) => {
    expect(readStatus(JSON.stringify(json))).toBeUndefined();
  });
});
