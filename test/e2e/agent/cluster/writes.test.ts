import { describe, expect, test } from "vitest";
import { listAt, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import {
  configMap,
  configMapRef,
  errorOf,
  managersOf,
  withPreconditions,
} from "../../../support/cluster/config-maps.ts";
import { connectTestCluster } from "../../../support/cluster/connect-test-cluster.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";

describeReal("ClusterPort on a real API server", () => {
  describe("writes", () => {
    test("a create can ask for only the metadata", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      const ref = configMapRef(namespace, "settings");
      const body = configMap(namespace, "settings", { a: "1" });
      const created = await cluster.create({ ref, body, isMetadataOnly: true });
      expect(created["data"]).toBeUndefined();
      expect(await admin().get({ ...ref.id, apiVersion: "v1" })).toMatchObject({
        metadata: { uid: uidOf(created) },
        data: { a: "1" },
      });
    });

    test("an apply creates and then updates, leaving one Apply entry for Lockstep", async () => {
      const { cluster, user } = await connectTestCluster();
      const namespace = await freshNamespace();
      const ref = configMapRef(namespace, "settings");
      const mark = await auditMark();
      const created = await cluster.apply({
        ref,
        body: configMap(namespace, "settings", { a: "1" }),
        isDryRun: false,
      });
      const changed = await cluster.apply({
        ref,
        body: withPreconditions(configMap(namespace, "settings", { a: "2" }), created.object),
        isDryRun: false,
      });
      expect([created.isCreated, changed.isCreated]).toEqual([true, false]);
      const entries = listAt(changed.object, "metadata", "managedFields");
      expect(
        entries.map((entry) => `${textAt(entry, "manager")} ${textAt(entry, "operation")}`),
      ).toEqual(["lockstep Apply"]);
      const sent = await auditSince(mark, { user: user.name, namespace });
      expect(sent.map((each) => new URL(each.uri, "https://x").search)).toEqual([
        "?fieldManager=lockstep&force=true&fieldValidation=Strict",
        "?fieldManager=lockstep&force=true&fieldValidation=Strict",
      ]);
    });

    test("a dry-run apply and a dry-run create change nothing and are not counted as writes", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      const ref = configMapRef(namespace, "trial");
      const body = configMap(namespace, "trial");
      expect((await cluster.apply({ ref, body, isDryRun: true })).isCreated).toBe(true);
      expect(uidOf(await cluster.dryRunCreate({ ref, body }))).not.toBe("");
      expect(await cluster.read(ref)).toEqual({ kind: "absent" });
      expect(cluster.requestCounts()).toMatchObject({ writes: 0, watches: 0 });
    });

    test.each([
      { when: "the object changed since the read", stale: "resourceVersion" },
      { when: "the object was recreated", stale: "uid" },
      { when: "the object is gone", stale: "object" },
    ])("an apply conflicts when $when", async ({ stale }) => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      const ref = configMapRef(namespace, "raced");
      const snapshot = await admin().create(configMap(namespace, "raced"));
      const body = withPreconditions(configMap(namespace, "raced", { a: "ours" }), snapshot);
      const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "raced" };
      if (stale === "resourceVersion") {
        await admin().patch(target, { merge: { data: { a: "theirs" } } });
      } else {
        await admin().delete(target);
      }
      if (stale === "uid") await admin().create(configMap(namespace, "raced"));
      const error = await errorOf(cluster.apply({ ref, body, isDryRun: false }));
      expect(error.code).toBe("conflict");
      expect((await cluster.read(ref)).kind).toBe(stale === "object" ? "absent" : "present");
    });

    test("an ownership patch on an object that has changed conflicts and changes nothing", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      const ref = configMapRef(namespace, "owned");
      await admin().apply(configMap(namespace, "owned", { a: "1" }), { fieldManager: "lockstep" });
      const target = { apiVersion: "v1", kind: "ConfigMap", namespace, name: "owned" };
      const snapshot = await admin().patch(
        target,
        { merge: { data: { b: "2" } } },
        { fieldManager: "somebody" },
      );
      const lockstepEntries = listAt(snapshot, "metadata", "managedFields").filter(
        (entry) => textAt(entry, "manager") === "lockstep",
      );
      const patch = [
        { op: "replace", path: "/metadata/managedFields", value: lockstepEntries },
        { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(snapshot) },
      ] as const;
      const latest = await admin().patch(
        target,
        { merge: { data: { c: "3" } } },
        { fieldManager: "third" },
      );
      expect((await errorOf(cluster.patchMetadata({ ref, patch }))).code).toBe("conflict");
      expect(managersOf(await admin().get(target))).toEqual(managersOf(latest));

      const precondition = {
        op: "replace",
        path: "/metadata/resourceVersion",
        value: resourceVersionOf(latest),
      } as const;
      const patched = await cluster.patchMetadata({ ref, patch: [patch[0], precondition] });
      expect(managersOf(patched)).toEqual(["lockstep Apply"]);
    });

    test("a missing namespace has its own error code", async () => {
      const { cluster } = await connectTestCluster();
      const body = configMap("no-such-namespace", "a");
      const error = await errorOf(
        cluster.apply({ ref: configMapRef("no-such-namespace", "a"), body, isDryRun: true }),
      );
      expect(`${error.code}: ${error.message}`).toBe(
        'missing-namespace: ConfigMap/no-such-namespace/a: namespaces "no-such-namespace" not found',
      );
    });

    test("identical Events form one series with a growing count, and long messages are truncated", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      const object = await admin().create(configMap(namespace, "web"));
      const regarding = { ...configMapRef(namespace, "web"), uid: uidOf(object) };
      const heldEvent = {
        regarding,
        type: "Normal",
        reason: "Held",
        note: "waits for db",
      } as const;
      await Promise.all([cluster.recordEvent(heldEvent), cluster.recordEvent(heldEvent)]);
      await cluster.recordEvent({ ...heldEvent, note: "ü".repeat(2_000) });
      await cluster.recordEvent(heldEvent);
      const events = await admin().list({ apiVersion: "v1", kind: "Event", namespace });
      const summaries = events.map(
        (event) =>
          `${textAt(event, "reason")} ${numberAt(event, "count")} ${textAt(event, "message")?.length} ${textAt(event, "involvedObject", "name")}`,
      );
      // Reason, count, message length and object name.
      expect(summaries.toSorted()).toEqual(["Held 1 511 web", "Held 3 12 web"]);
    });
  });
});
