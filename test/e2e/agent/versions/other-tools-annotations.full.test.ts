import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  deployment,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { rolloutEvents } from "../../../support/rollout/events.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const KAPP_CHANGE_GROUP = "kapp.k14s.io/change-group";
const KAPP_CHANGE_RULE = "kapp.k14s.io/change-rule";

type OrderAnnotations = (namespace: string) => {
  readonly db: JsonObject;
  readonly mq: JsonObject;
  readonly web: JsonObject;
};

/** The same order in each tool's annotations: db and mq, then web. */
const ANNOTATIONS_BY_TOOL: Readonly<Record<string, OrderAnnotations>> = {
  "lockstep.dev/after": () => ({
    db: {},
    mq: {},
    web: { "lockstep.dev/after": "Deployment.apps/db, Deployment.apps/mq" },
  }),
  "depends-on": (namespace) => ({
    db: {},
    mq: {},
    web: {
      "config.kubernetes.io/depends-on": `apps/namespaces/${namespace}/Deployment/db,apps/namespaces/${namespace}/Deployment/mq`,
    },
  }),
  "sync waves": () => ({
    db: { "argocd.argoproj.io/sync-wave": "-1" },
    mq: { "argocd.argoproj.io/sync-wave": "-1" },
    web: {},
  }),
  "kapp change rules, after": () => ({
    db: { [KAPP_CHANGE_GROUP]: "example.org/base" },
    mq: { [`${KAPP_CHANGE_GROUP}.one`]: "example.org/base" },
    web: { [KAPP_CHANGE_RULE]: "upsert after upserting example.org/base" },
  }),
  "kapp change rules, before": () => ({
    db: { [KAPP_CHANGE_RULE]: "upsert before upserting example.org/front" },
    mq: { [KAPP_CHANGE_RULE]: "upsert before upserting example.org/front" },
    web: { [KAPP_CHANGE_GROUP]: "example.org/front" },
  }),
};

describeReal("ordering annotations of other tools", () => {
  test.each(sampleRows(Object.entries(ANNOTATIONS_BY_TOOL), ([tool]) => tool === "sync waves"))(
    "%s: web is written after db and mq have replaced their pods",
    async (_, orderAnnotations) => {
      const stack = await openTestStack();
      const annotations = orderAnnotations(stack.namespace);
      const first = await commitAndRollOut(stack, filesOf(annotations, "1.0.0"));
      expect(first).toEqual(["db written", "mq written", "web written"]);
      const second = await commitAndRollOut(stack, filesOf(annotations, "2.0.0"));
      expect(second).toEqual([
        "db written",
        "mq written",
        "a pod of db gone",
        "a pod of mq gone",
        "web written",
        "a pod of web gone",
      ]);
    },
  );

  // Columns: outcome, annotations of the workload in the last wave, expected action for it.
  test.each(
    sampleRows(
      [
        ["holds", {}, "hold"],
        [
          "does not hold (ordering disabled by @none)",
          { "lockstep.dev/after": "Deployment.apps/one@none" },
          "keep",
        ],
      ],
      ([outcome]) => outcome === "holds",
    ),
  )(
    "a sync wave that is rolling out %s a later wave, with an unchanged wave between them",
    async (_, lastWaveAnnotations, lastWaveAction) => {
      const stack = await openTestStack();
      function files(version: string, firstPodAnnotations: JsonObject) {
        const objects = [
          workload("one", version, firstPodAnnotations),
          workload("two", "1.0.0"),
          withMetadata(workload("three", version), { annotations: lastWaveAnnotations }),
        ];
        return manifestFiles(
          ...objects.map((object, wave) =>
            withMetadata(object, { annotations: { "argocd.argoproj.io/sync-wave": String(wave) } }),
          ),
        );
      }
      await stack.commit(files("1.0.0", {}));
      await stack.sync();
      await stack.commit(files("2.0.0", { "test.lockstep.dev/ready": "never" }));
      await runPasses(stack, 5);
      expect(stack.reconciler.status.objects.map((each) => each.action)).toEqual([
        "keep",
        "keep",
        lastWaveAction,
      ]);
      await stack.commit(files("2.0.0", {}));
      expect(await stack.sync()).toMatchObject({ inSync: true, lints: [] });
    },
  );
});

function filesOf(
  orderAnnotations: ReturnType<OrderAnnotations>,
  version: string,
): ReturnType<typeof manifestFiles> {
  return manifestFiles(
    ...(["db", "mq", "web"] as const).map((name) =>
      withMetadata(workload(name, version), { annotations: orderAnnotations[name] }),
    ),
  );
}

/** A Deployment with one pod that stops slowly. mq's pod takes longer than db's. */
function workload(name: string, version: string, annotations: JsonObject = {}): JsonObject {
  const stopDelay = name === "mq" ? "1500ms" : "700ms";
  return deployment(name, {
    spec: {
      template: {
        metadata: {
          labels: { app: name },
          annotations: { "test.lockstep.dev/stops-after": stopDelay, ...annotations },
        },
        spec: { containers: [{ name, image: `${name}:${version}` }] },
      },
    },
  });
}

/**
 * Commits, syncs, and returns the sequence of events. The first two are sorted, because db and mq
 * are written concurrently.
 */
async function commitAndRollOut(
  stack: TestStack,
  files: ReturnType<typeof manifestFiles>,
): Promise<readonly string[]> {
  const mark = await auditMark();
  const revision = await stack.commit(files);
  await passUntil(stack, "in sync", (status) => status.inSync && status.revision === revision);
  const events = await rolloutEvents(stack, mark);
  return [...events.slice(0, 2).toSorted(), ...events.slice(2)];
}
