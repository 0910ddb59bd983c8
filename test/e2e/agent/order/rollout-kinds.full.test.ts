import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { nameOf, podsOf } from "../../../support/cluster/pods-of.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { idIn, manifestFiles } from "../../../support/manifests/kube-manifests.ts";
import { rolloutEvents } from "../../../support/rollout/events.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { blockersOf, passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/**
 * Rollout strategies, and the number of old pods that must stop before the dependent is written.
 */
const STRATEGIES: readonly {
  readonly what: string;
  readonly kind: Kind;
  readonly spec: JsonObject;
  readonly oldPodCount: number;
}[] = [
  { what: "a StatefulSet, pod by pod", kind: "StatefulSet", spec: { replicas: 2 }, oldPodCount: 2 },
  { what: "a DaemonSet", kind: "DaemonSet", spec: {}, oldPodCount: 1 },
  {
    what: "a Deployment with maxSurge 100%",
    kind: "Deployment",
    spec: { replicas: 3, strategy: { rollingUpdate: { maxSurge: "100%", maxUnavailable: 0 } } },
    oldPodCount: 3,
  },
  {
    what: "a Deployment that recreates its pods",
    kind: "Deployment",
    spec: { replicas: 2, strategy: { type: "Recreate" } },
    oldPodCount: 2,
  },
];

type Kind = "Deployment" | "StatefulSet" | "DaemonSet";

const VERSION_GAP = "wants 2.0.0 has 1.0.0";

describeReal("the order of workloads of each kind", () => {
  test.each(
    sampleRows(STRATEGIES, ({ kind }) => kind === "StatefulSet").map(
      (row) => [row.what, row] as const,
    ),
  )(
    "%s: its dependent is written after the last old pod is gone",
    async (_, { kind, spec, oldPodCount }) => {
      const stack = await openTestStack();
      await stack.commit(manifestFiles(db(kind, "1.0.0", spec), api(kind, "1.0.0")));
      stack.start();
      await stack.until("db and api are ready", ({ inSync }) => inSync);
      const mark = await auditMark();
      const revision = await stack.commit(
        manifestFiles(db(kind, "2.0.0", spec), api(kind, "2.0.0")),
      );
      await stack.until(
        "db and api run the new version",
        (status) => status.inSync && status.revision === revision,
      );
      const events = await rolloutEvents(stack, mark);
      expect(events.slice(0, oldPodCount + 2)).toEqual([
        "db written",
        ...Array.from({ length: oldPodCount }, () => "a pod of db gone"),
        "api written",
      ]);
    },
  );

  test.each(sampleRows(["StatefulSet", "DaemonSet"] as const, (kind) => kind === "DaemonSet"))(
    "a %s with OnDelete keeps the gate closed until its old pods are deleted",
    async (kind) => {
      const stack = await openTestStack();
      const spec = { updateStrategy: { type: "OnDelete" } };
      await stack.commit(manifestFiles(db(kind, "1.0.0", spec), api(kind, "1.0.0")));
      await passUntil(stack, "db and api are ready", ({ inSync }) => inSync);
      const revision = await stack.commit(
        manifestFiles(db(kind, "2.0.0", spec), api(kind, "2.0.0")),
      );
      await passUntil(
        stack,
        "db is written",
        () => stack.object(dbId(stack, kind))?.appliedRevision === revision,
      );
      await runPasses(stack, 5);
      expect(blockersOf(stack, apiId(stack))).toEqual([`${kind}/db VersionBehind ${VERSION_GAP}`]);
      for (const pod of await podsOf(stack.namespace, "db")) {
        const { namespace } = stack;
        await admin().delete({ apiVersion: "v1", kind: "Pod", namespace, name: nameOf(pod) });
      }
      await passUntil(stack, "db and api run the new version", ({ inSync }) => inSync);
    },
  );
});

/** A workload named `db` whose pods take 1.2 s to stop. */
function db(kind: Kind, version: string, spec: JsonObject): JsonObject {
  const service = kind === "StatefulSet" ? { serviceName: "db" } : {};
  const template = podTemplate("db", version, { "test.lockstep.dev/stops-after": "1200ms" });
  const selector = { matchLabels: { app: "db" } };
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name: "db" },
    spec: { selector, template, ...service, ...spec },
  };
}

/** A Deployment that waits until `db`, a workload of `dbKind`, runs at least its version. */
function api(dbKind: Kind, version: string): JsonObject {
  const annotations = { "lockstep.dev/after": `${dbKind}.apps/db@lockstep` };
  const selector = { matchLabels: { app: "api" } };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "api", annotations },
    spec: { selector, template: podTemplate("api", version, {}) },
  };
}

function podTemplate(app: string, version: string, annotations: JsonObject): JsonObject {
  return {
    metadata: { labels: { app }, annotations },
    spec: { containers: [{ name: app, image: `${app}:${version}` }] },
  };
}

function apiId(stack: TestStack): string {
  return idIn(stack.namespace, api("Deployment", "1.0.0"));
}

function dbId(stack: TestStack, kind: Kind): string {
  return idIn(stack.namespace, db(kind, "1.0.0", {}));
}
