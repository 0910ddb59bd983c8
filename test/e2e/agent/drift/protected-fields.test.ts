import { expect, onTestFinished, test } from "vitest";
import {
  isJsonList,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import type { DriftStatus } from "../../../../src/core/state/status/status-document.ts";
import { type ObjectAddress, objectAddressOf } from "../../../support/cluster/kube-client.ts";
import { installWebhook } from "../../../support/cluster/mutating-webhook.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { deployment, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import {
  comparableText,
  entriesOf,
  entryOf,
  ownersOf,
} from "../../../support/ownership/managed-fields.ts";
import {
  FOREIGN_MANAGER,
  PROTECTED_FIELDS,
  type ProtectedField,
  patchAsForeignManager,
  scaleAsForeignManager,
  withoutReplicas,
} from "../../../support/ownership/protected-fields.ts";
import { TOOL_FIELDS } from "../../../support/ownership/tool-fields.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

function isForeignLabel({ path }: DriftStatus): boolean {
  return path === "/metadata/labels/neighbour";
}

const CLUSTER_SCOPED: readonly string[] = [
  "MutatingWebhookConfiguration",
  "ValidatingWebhookConfiguration",
  "CustomResourceDefinition",
  "APIService",
];
const ROWS = [...PROTECTED_FIELDS, ...TOOL_FIELDS];

/** A protected field (one that others set and a revert must keep), and the object that has it. */
interface ProtectedObject {
  readonly field: ProtectedField;
  readonly manifest: JsonObject;
  readonly target: ObjectAddress;
}

/** Applies one object for each field, then sets the fields as another manager. */
async function applyProtectedObjects(
  stack: TestStack,
  fields: readonly ProtectedField[],
): Promise<readonly ProtectedObject[]> {
  const { namespace } = stack;
  const protectedObjects: ProtectedObject[] = [];
  for (const [index, field] of fields.entries()) {
    await field.installCrd?.();
    const manifest = field.manifest(`web-${index}-${stack.name}`);
    const unscopedTarget = objectAddressOf(manifest);
    const target = CLUSTER_SCOPED.includes(unscopedTarget.kind)
      ? unscopedTarget
      : { ...unscopedTarget, namespace };
    onTestFinished(async () => admin().delete(target));
    const existing = await field.existingObject?.(target.name, namespace);
    if (existing !== undefined) {
      const metadata = { ...objectAt(existing, "metadata"), namespace };
      await admin().create({ ...existing, metadata }, { fieldManager: FOREIGN_MANAGER });
    }
    protectedObjects.push({ field, manifest, target });
  }
  await stack.commit(manifestFiles(...protectedObjects.map(({ manifest }) => manifest)));
  await passUntil(stack, "every object is applied", ({ objects }) =>
    objects.every(({ appliedRevision }) => appliedRevision !== ""),
  );
  for (const { field, target } of protectedObjects) await field.setField?.(target);
  return protectedObjects;
}

function expectPreserved(field: ProtectedField, before: JsonObject, after: JsonObject): void {
  const { what, entries = [], foreignOwnedPaths = [] } = field;
  expect.soft(field.valueOf(before), what).toBeDefined();
  expect.soft(entriesOf(before), what).toEqual(expect.arrayContaining([...entries]));
  const owners = foreignOwnedPaths.flatMap((path) => ownersOf(before, path));
  expect.soft(owners, what).toEqual(foreignOwnedPaths.map(() => `${FOREIGN_MANAGER} Update`));

  expect.soft(comparableText(after), what).toBe(comparableText(before));
  expect.soft(field.valueOf(after), what).toEqual(field.valueOf(before));
  expect.soft(textAt(after, "metadata", "labels", "neighbour"), what).toBeUndefined();
  for (const name of entries) {
    expect.soft(entryOf(after, name), what).toEqual(entryOf(before, name));
  }
}

describeReal("Protected fields", () => {
  test.each([
    { objects: "ready objects", isNeverReady: false },
    { objects: "objects that never become ready", isNeverReady: true },
  ])(
    "protected fields of $objects stay when a foreign label is reverted",
    async ({ isNeverReady }) => {
      const stack = await openTestStack();
      const fields = ROWS.filter((row) => (row.isNeverReady === true) === isNeverReady);
      const protectedObjects = await applyProtectedObjects(stack, fields);
      const targets = protectedObjects.map(({ target }) => target);
      await untilWatchDelivers(stack, ...targets);
      await passUntil(
        stack,
        "nothing is left to apply",
        ({ inSync, objects, drift }) =>
          inSync ||
          (isNeverReady && objects.every(({ action }) => action === "keep") && drift.length === 0),
      );
      const before = await Promise.all(targets.map(async (target) => admin().get(target)));

      for (const target of targets) {
        await patchAsForeignManager(target, { metadata: { labels: { neighbour: "x" } } });
      }
      await untilWatchDelivers(stack, ...targets);
      // Objects that never become ready get one pass, because a sync would wait for readiness.
      const { drift } = isNeverReady ? await stack.pass() : await stack.sync();

      expect(drift.filter(isForeignLabel).map(({ action }) => action)).toEqual(
        targets.map(() => "reverted"),
      );
      for (const [index, { field, target }] of protectedObjects.entries()) {
        expectPreserved(field, before[index] ?? {}, await admin().get(target));
      }
    },
  );

  test("after Git drops spec.replicas, a scaler's value and ownership survive the revert of a label", async () => {
    const stack = await openTestStack();
    const manifest = deployment("web");
    const target: ObjectAddress = { ...objectAddressOf(manifest), namespace: stack.namespace };
    await stack.commit(manifestFiles(manifest));
    await stack.sync();
    await scaleAsForeignManager(target, 3);
    await untilWatchDelivers(stack, target);
    await stack.commit(manifestFiles(withoutReplicas(manifest)));
    await stack.sync();

    const before = await admin().get(target);
    const entry = `${FOREIGN_MANAGER} Update scale`;
    expect(entriesOf(before)).toContain(entry);
    await patchAsForeignManager(target, { metadata: { labels: { neighbour: "x" } } });
    await untilWatchDelivers(stack, target);
    await stack.sync();

    const after = await admin().get(target);
    expect(comparableText(after)).toBe(comparableText(before));
    expect(valueAt(after, "spec", "replicas")).toBe(3);
    expect(entryOf(after, entry)).toEqual(entryOf(before, entry));
  });

  test("webhook injections and server defaults stay when a label is reverted", async () => {
    const stack = await openTestStack();
    const sidecar = { name: "proxy", image: "proxy:1.0.0" };
    await installWebhook({
      namespace: stack.namespace,
      apiGroup: "apps",
      resource: "deployments",
      mutate: (object) => {
        const containers = valueAt(object, "spec", "template", "spec", "containers");
        const hasSidecar = isJsonList(containers) && containers.length > 1;
        return hasSidecar
          ? []
          : [{ op: "add", path: "/spec/template/spec/containers/-", value: sidecar }];
      },
    });
    const manifest = deployment("web");
    const target: ObjectAddress = { ...objectAddressOf(manifest), namespace: stack.namespace };
    await stack.commit(manifestFiles(manifest));
    await stack.sync();

    const before = await admin().get(target);
    expect(valueAt(before, "spec", "template", "spec", "containers", 1, "name")).toBe("proxy");
    await patchAsForeignManager(target, { metadata: { labels: { neighbour: "x" } } });
    await untilWatchDelivers(stack, target);
    const status = await stack.sync();

    expect(comparableText(await admin().get(target))).toBe(comparableText(before));
    expect(status.drift.map(({ path, action }) => `${path} ${action}`)).toEqual([
      "/metadata/labels/neighbour reverted",
    ]);
  });
});
