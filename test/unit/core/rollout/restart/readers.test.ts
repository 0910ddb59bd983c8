import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { listReaders, selectReadersOf } from "../../../../../src/core/rollout/restart/readers.ts";
import { deployment } from "../../../../support/manifests/kube-manifests.ts";
import { digest } from "../../../../support/plan/snapshot-builder.ts";

const SCHEDULED_MS = Date.parse("2026-01-01T12:00:00Z");

function at(seconds: number): string {
  return new Date(SCHEDULED_MS + seconds * 1_000).toISOString();
}

/** A pod whose container `web` started a minute after its scheduling, and whose `proxy` waits. */
function podOnNode(aheadSeconds: number): JsonObject {
  return {
    metadata: { uid: "a", creationTimestamp: at(-600) },
    status: {
      startTime: at(aheadSeconds),
      conditions: [{ type: "PodScheduled", status: "True", lastTransitionTime: at(0) }],
      containerStatuses: [
        { name: "web", state: { running: { startedAt: at(aheadSeconds + 60) } } },
        { name: "proxy", state: { waiting: { reason: "ContainerCreating" } } },
      ],
    },
  };
}

test.each([-300, 0, 300])("a node's clock that is %i s ahead does not move a start", (ahead) => {
  const readers = listReaders(podOnNode(ahead), digest);
  expect(readers.map(({ earliestMs }) => earliestMs - SCHEDULED_MS)).toEqual([0, 58_000]);
});

test.each([
  [{ volumes: [{ name: "db", secret: { secretName: "db" } }] }, [undefined, "web"]],
  [{ containers: [{ name: "web", envFrom: [{ secretRef: { name: "db" } }] }] }, ["web"]],
  [{ containers: [{ name: "proxy", envFrom: [{ secretRef: { name: "db" } }] }] }, []],
])("with %j, the Secret has been read by %j", (pod, expected) => {
  const all = listReaders(podOnNode(0), digest);
  const readers = selectReadersOf({ kind: "Secret", name: "db" }, deployment("web", { pod }), all);
  expect(readers.map(({ container }) => container)).toEqual(expected);
});
