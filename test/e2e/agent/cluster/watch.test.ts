import { describe, expect, test } from "vitest";
import { type JsonObject } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import { CONFIG_MAPS, configMap, namesIn } from "../../../support/cluster/config-maps.ts";
import { connectTestCluster } from "../../../support/cluster/connect-test-cluster.ts";
import {
  admin,
  describeReal,
  freshNamespace,
  reserveUser,
} from "../../../support/cluster/real-cluster.ts";
import { eventually } from "../../../support/runner/eventually.ts";

describeReal("ClusterPort on a real API server", () => {
  describe("a watch", () => {
    test("lists, then delivers changes and deletions", async () => {
      const { cluster, errors } = await connectTestCluster();
      const namespace = await freshNamespace();
      await admin().create(configMap(namespace, "first"));
      let calls = 0;
      const watch = cluster.watch({ ...CONFIG_MAPS, namespace, labelSelector: "app=test" }, () => {
        calls += 1;
      });
      expect([watch.state().kind, calls]).toEqual(["syncing", 0]);
      await eventually("synced", () => watch.state().kind === "synced");
      expect(namesIn(watch)).toEqual(["first"]);
      const version = watch.state().version;

      const second = await admin().create(configMap(namespace, "second"));
      await eventually("second exists", () => namesIn(watch).length === 2);
      expect(watch.state().version).toBeGreaterThan(version);
      expect(BigInt(watch.state().resourceVersion)).toBeGreaterThanOrEqual(
        BigInt(resourceVersionOf(second)),
      );
      await admin().delete({ apiVersion: "v1", kind: "ConfigMap", namespace, name: "first" });
      await eventually("first is gone", () => namesIn(watch).join() === "second");
      await admin().patch(
        { apiVersion: "v1", kind: "ConfigMap", namespace, name: "second" },
        { merge: { metadata: { labels: { app: null } } } },
      );
      await eventually("second left the selection", () => namesIn(watch).length === 0);
      expect(calls).toBeGreaterThanOrEqual(4);
      watch.stop();
      expect(errors).toEqual([]);
    });

    test("is shared between stacks, each of which sees only its own members", async () => {
      const { cluster, errors } = await connectTestCluster();
      const namespace = await freshNamespace();
      const label = "applyset.kubernetes.io/part-of";
      // Each entry is `<stack index>: <names of its members>`.
      const notifications: string[] = [];
      const stackWatches = Array.from({ length: 30 }, (_, index) =>
        cluster.watch(
          { ...CONFIG_MAPS, namespace, labelSelector: `${label}=set-${index}` },
          (key) => {
            if (key !== undefined) {
              notifications.push(`${index}: ${namesIn(stackWatches[index]).join()}`);
            }
          },
        ),
      );
      await eventually("synced", () =>
        stackWatches.every((each) => each.state().kind === "synced"),
      );
      await admin().create(configMap(namespace, "a"));
      for (const set of ["set-1", "set-2", null]) {
        await admin().patch(
          { apiVersion: "v1", kind: "ConfigMap", namespace, name: "a" },
          { merge: { metadata: { labels: { [label]: set } } } },
        );
      }
      await eventually("it left the second stack", () => notifications.includes("2: "));
      expect(notifications.toSorted()).toEqual(["1: ", "1: a", "2: ", "2: a"]);
      expect([cluster.requestCounts().watches, errors]).toEqual([1, []]);
    });

    test("by name sees only that object", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      await Promise.all(
        ["one", "two"].map(async (name) => admin().create(configMap(namespace, name))),
      );
      const watch = cluster.watch({ ...CONFIG_MAPS, namespace, name: "two" }, () => {});
      await eventually("synced", () => watch.state().kind === "synced");
      expect(namesIn(watch)).toEqual(["two"]);
    });

    test("starts when its CRD is created, and empties when the CRD is deleted", async () => {
      const { cluster, errors } = await connectTestCluster();
      const namespace = await freshNamespace();
      const group = `${namespace}.example.com`;
      const apiVersion = `${group}/v1`;
      const watch = cluster.watch(
        { ...CONFIG_MAPS, apiVersion, kind: "Late", namespace },
        () => {},
      );
      await eventually("not served", () => watch.state().kind === "not-served");
      expect(watch.state().reason).toBe(`the cluster does not serve Late in ${apiVersion}`);

      await admin().create(lateCrd(group));
      await eventually("served", () => watch.state().kind === "synced", { timeoutMs: 15_000 });
      await admin().create({ apiVersion, kind: "Late", metadata: { name: "a", namespace } });
      await eventually("a exists", () => namesIn(watch).join() === "a");
      expect((await cluster.findKind({ group, kind: "Late" }))?.facts).toEqual({
        hasStatusSubresource: false,
        declaresObservedGeneration: false,
        statusSchema: { fields: [], isOpen: false },
        typedFields: [],
      });

      await admin().delete({
        apiVersion: "apiextensions.k8s.io/v1",
        kind: "CustomResourceDefinition",
        name: `lates.${group}`,
      });
      await eventually("no longer served", () => watch.state().kind === "not-served", {
        timeoutMs: 30_000,
      });
      expect(namesIn(watch)).toEqual([]);
      expect(errors).toEqual([]);
    });

    test("reports that it is forbidden, retries, and works once it is allowed", async () => {
      const user = await reserveUser({ isAdmin: false });
      const { cluster } = await connectTestCluster({ user });
      const namespace = await freshNamespace();
      await admin().create(configMap(namespace, "a"));
      const watch = cluster.watch({ ...CONFIG_MAPS, namespace }, () => {});
      await eventually("unreadable", () => watch.state().kind === "unreadable");
      expect(watch.state().reason).toContain("forbidden");
      await admin().create({
        apiVersion: "rbac.authorization.k8s.io/v1",
        kind: "RoleBinding",
        metadata: { name: "read", namespace },
        roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "view" },
        subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: user.name }],
      });
      await eventually("synced", () => watch.state().kind === "synced");
      expect(namesIn(watch)).toContain("a");
    });

    test("delivers no changes after it is stopped", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      let calls = 0;
      const watch = cluster.watch({ ...CONFIG_MAPS, namespace }, () => {
        calls += 1;
      });
      await eventually("synced", () => watch.state().kind === "synced");
      watch.stop();
      const callsAtStop = calls;
      await admin().create(configMap(namespace, "later"));
      const secondWatch = cluster.watch({ ...CONFIG_MAPS, namespace }, () => {});
      await eventually("another watch has the new object", () =>
        namesIn(secondWatch).includes("later"),
      );
      expect([calls, namesIn(watch).includes("later")]).toEqual([callsAtStop, false]);
    });
  });
});

function lateCrd(group: string): JsonObject {
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `lates.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind: "Late", listKind: "LateList", plural: "lates", singular: "late" },
      versions: [
        {
          name: "v1",
          served: true,
          storage: true,
          schema: { openAPIV3Schema: { type: "object" } },
        },
      ],
    },
  };
}
