import { expect, test } from "vitest";
import {
  type JsonObject,
  listAt,
  objectAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import { playRecording } from "../../../support/pods/playback.ts";
import type { RecordingName } from "../../../support/pods/scenarios.ts";
import { SimClock } from "../sim-clock.ts";
import { type Behavior, KubeletPod } from "./pod.ts";

/** Later states depend on how long after its back-off the kubelet gets round to a container. */
const STATES_MAX = 11;

/** The container's states without their times, from its first start. */
function outline(statuses: readonly (JsonObject | undefined)[]): readonly string[] {
  const lines = statuses.flatMap((status) =>
    listAt(status, "containerStatuses").map((each) =>
      JSON.stringify([
        Object.keys(objectAt(each, "state") ?? {}),
        valueAt(each, "state", "waiting", "reason"),
        valueAt(each, "ready"),
        valueAt(each, "restartCount"),
        valueAt(each, "lastState", "terminated", "reason"),
      ]),
    ),
  );
  return [...new Set(lines)].filter((line) => !line.includes("ContainerCreating"));
}

test.each<readonly [RecordingName, Behavior]>([
  ["late-crash", { crash: { kind: "late-crash", afterMs: 20_000 } }],
  ["out-of-memory", { crash: { kind: "out-of-memory", afterMs: 15_000 } }],
  ["liveness-kill", { crash: { kind: "liveness-kill", afterMs: 15_000 } }],
  ["slow-dependency", { failedStarts: 2 }],
  ["crash-at-start", { failedStarts: Infinity }],
])("a simulated pod goes through the states of the recording %s", (name, behavior) => {
  const recorded = outline(
    playRecording(name).map(({ rollout }) => objectAt(rollout.pods[0], "status")),
  ).slice(0, STATES_MAX);
  const clock = new SimClock();
  const statuses: JsonObject[] = [];
  const pod: KubeletPod = new KubeletPod(behavior, clock, 1_000, () => statuses.push(pod.status));
  const endMs = clock.now() + 600_000;
  while (clock.fireNextTimer(endMs));
  expect(recorded.length).toBeGreaterThan(4);
  expect(outline(statuses).slice(0, recorded.length)).toEqual(recorded);
});
