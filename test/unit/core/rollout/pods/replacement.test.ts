import { expect, test } from "vitest";
import { uidOf } from "../../../../../src/core/model/object/live-object.ts";
import { wasNeverReady } from "../../../../../src/core/rollout/pods/replacement.ts";
import { conditionStatus } from "../../../../../src/core/rollout/status-fields.ts";
import { playRecording } from "../../../../support/pods/playback.ts";

test.each(["crash-at-start", "late-crash", "liveness-kill", "slow-dependency"] as const)(
  "in the kubelet's recording %s, a pod counts as never ready until it first is ready",
  (name) => {
    const pods = playRecording(name).flatMap(({ rollout }) => rollout.pods);
    const ready = new Set<string>();
    const expected = pods.map((pod) => {
      if (conditionStatus(pod, "Ready") === "True") ready.add(uidOf(pod));
      return !ready.has(uidOf(pod));
    });
    expect(pods.map(wasNeverReady)).toEqual(expected);
  },
);
