import { describe, expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { auditMark, auditSince, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { CONFIG_MAPS, configMap, configMapRef } from "../../../support/cluster/config-maps.ts";
import { connectTestCluster } from "../../../support/cluster/connect-test-cluster.ts";
import {
  admin,
  describeReal,
  freshNamespace,
  reserveUser,
} from "../../../support/cluster/real-cluster.ts";
import { hasFeature, requireFeature } from "../../../support/cluster/server-features.ts";

describeReal("ClusterPort on a real API server", () => {
  describe("kinds", () => {
    test.each([
      // API version, plural, scope, and whether it has a status subresource and observedGeneration.
      {
        kind: "Deployment.apps",
        expected: "apps/v1 deployments namespaced status observedGeneration",
      },
      { kind: "ConfigMap", expected: "v1 configmaps namespaced" },
      { kind: "Namespace", expected: "v1 namespaces cluster status" },
      { kind: "Job.batch", expected: "batch/v1 jobs namespaced status" },
      {
        kind: "HorizontalPodAutoscaler.autoscaling",
        expected: `autoscaling/${hasFeature("autoscaling/v2") ? "v2" : "v1"} horizontalpodautoscalers namespaced status observedGeneration`,
      },
      {
        kind: "Beat.beat.k8s.elastic.co",
        expected: "beat.k8s.elastic.co/v1beta1 beats namespaced status observedGeneration",
      },
      { kind: "Deployment.nowhere.example", expected: "none" },
    ])("$kind → $expected", async ({ kind, expected }) => {
      const { cluster } = await connectTestCluster();
      const [name = "", ...group] = kind.split(".");
      const served = await cluster.findKind({ group: group.join("."), kind: name });
      const text =
        served === undefined
          ? "none"
          : [
              served.group === "" ? served.version : `${served.group}/${served.version}`,
              served.plural,
              served.isNamespaced ? "namespaced" : "cluster",
              ...(served.facts.hasStatusSubresource ? ["status"] : []),
              ...(served.facts.declaresObservedGeneration ? ["observedGeneration"] : []),
            ].join(" ");
      expect(text).toBe(expected);
    });

    test("discovery is cached, and repeated at most once a second for a missing kind", async () => {
      requireFeature("apidiscovery.k8s.io/v2");
      const { cluster, user } = await connectTestCluster();
      const mark = await auditMark();
      await cluster.findKind({ group: "apps", kind: "Deployment" });
      await cluster.findKind({ group: "nowhere.example", kind: "Nothing" });
      await cluster.findKind({ group: "apps", kind: "Deployment" });
      await cluster.findKind({ group: "nowhere.example", kind: "Nothing" });
      await cluster.findKind({ group: "apps", kind: "Deployment" });
      await cluster.findKind({ group: "nowhere.example", kind: "Nothing" });
      const requests = (await auditSince(mark, { user: user.name })).map((each) => each.uri);
      expect(requests.toSorted()).toEqual(["/api", "/apis", "/apis"]);
    });
  });

  describe("reads", () => {
    test("distinguish an existing object, a missing object, a missing namespace and an unserved kind", async () => {
      const { cluster } = await connectTestCluster();
      const namespace = await freshNamespace();
      await admin().create(configMap(namespace, "existing"));
      const refs = [
        configMapRef(namespace, "existing"),
        configMapRef(namespace, "missing"),
        configMapRef("no-such-namespace", "existing"),
        {
          id: { group: "nowhere.example", kind: "Thing", namespace, name: "a" },
          apiVersion: "nowhere.example/v1",
        },
      ];
      const observations = await Promise.all(refs.map(async (ref) => cluster.read(ref)));
      expect(observations.map((each) => each.kind)).toEqual([
        "present",
        "absent",
        "absent",
        "not-served",
      ]);
      const observationsByKey = await cluster.readMany(refs);
      expect([...observationsByKey].map(([key, each]) => `${key} ${each.kind}`)).toEqual([
        `ConfigMap/${namespace}/existing present`,
        `ConfigMap/${namespace}/missing absent`,
        "ConfigMap/no-such-namespace/existing absent",
        `Thing.nowhere.example/${namespace}/a not-served`,
      ]);
    });

    test("a forbidden object is unreadable, never absent", async () => {
      const user = await reserveUser({ isAdmin: false });
      const { cluster } = await connectTestCluster({ user });
      const ref = configMapRef("default", "anything");
      await expect(cluster.read(ref)).rejects.toMatchObject({
        code: "forbidden",
        message: `ConfigMap/default/anything: configmaps "anything" is forbidden: User "${user.name}" cannot get resource "configmaps" in API group "" in the namespace "default"`,
      });
      const observationsByKey = await cluster.readMany(
        Array.from({ length: 25 }, (_, n) => configMapRef("default", `a-${n}`)),
      );
      expect(new Set([...observationsByKey.values()].map((each) => each.kind))).toEqual(
        new Set(["unreadable"]),
      );
    });

    test("reading 100 objects, of which two exist, takes one list request and two gets", async () => {
      const { cluster, user } = await connectTestCluster();
      const namespace = await freshNamespace();
      await admin().create(configMap(namespace, "a-7"));
      await admin().create(configMap(namespace, "a-70"));
      const mark = await auditMark();
      const refs = Array.from({ length: 100 }, (_, n) => configMapRef(namespace, `a-${n}`));
      const observationsByKey = await cluster.readMany(refs);
      const existingKeys = [...observationsByKey]
        .filter(([, each]) => each.kind === "present")
        .map(([key]) => key);
      expect(existingKeys).toEqual(
        [7, 70].map((n) => objectKey(configMapRef(namespace, `a-${n}`).id)),
      );
      const requests = (await auditSince(mark, { user: user.name, namespace })).map(summarizeEntry);
      expect(requests.toSorted()).toEqual([
        "get configmaps/a-7 200",
        "get configmaps/a-70 200",
        "list configmaps 200",
      ]);
    });

    test("a list is paginated, and its items have a kind and apiVersion", async () => {
      const { cluster, user } = await connectTestCluster();
      const namespace = await freshNamespace();
      const names = Array.from({ length: 620 }, (_, n) => `item-${n}`);
      await Promise.all(names.map(async (name) => admin().create(configMap(namespace, name))));
      const mark = await auditMark();
      const items = await cluster.list({ ...CONFIG_MAPS, namespace, labelSelector: "app=test" });
      expect(items.map(describeObject).toSorted()).toEqual(
        names.map((name) => `v1 ConfigMap ${name}`).toSorted(),
      );
      const requests = await auditSince(mark, { user: user.name, namespace });
      expect(requests.map(summarizeEntry)).toEqual(["list configmaps 200", "list configmaps 200"]);
    });
  });
});

function describeObject(object: JsonObject): string {
  return `${textAt(object, "apiVersion")} ${textAt(object, "kind")} ${textAt(object, "metadata", "name")}`;
}
