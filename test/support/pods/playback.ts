import { readFileSync } from "node:fs";
import { mergePatch } from "../../../simulator/src/requests/patch/patch-formats.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
} from "../../../src/core/model/object/json.ts";
import { idOf, labelOf } from "../../../src/core/model/object/live-object.ts";
import type { RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import { rolloutStatusOf } from "../rollout/builders.ts";
import { decodeWrites } from "./recording-format.ts";
import { type RecordingName, SCENARIOS } from "./scenarios.ts";

/** The cluster just after one write of a recording. */
export interface Frame {
  /** Since the workload was created. */
  readonly atMs: number;
  /** The workload with its ReplicaSets and pods, in the namespace `shop`. */
  readonly rollout: RolloutStatus;
  /** The Warning Events so far. */
  readonly events: readonly JsonObject[];
}

export function recordingUrl(name: RecordingName): URL {
  return new URL(`../../fixtures/pods/${name}.jsonl`, import.meta.url);
}

/**
 * Replays what a real kubelet and the real controllers wrote in one of the `SCENARIOS`.
 *
 * @param startMs When the workload is created. All timestamps count from it.
 */
export function playRecording(
  name: RecordingName,
  startMs = Date.UTC(2026, 0, 1),
): readonly Frame[] {
  const [, ...lines] = readFileSync(recordingUrl(name), "utf8").trimEnd().split("\n");
  const { workload } = SCENARIOS[name];
  const objects = new Map<string, JsonObject>();
  function ofKind(kind: string): readonly JsonObject[] {
    return [...objects.values()].filter((each) => each["kind"] === kind);
  }
  return decodeWrites(lines, startMs).map(({ atMs, key, body }) => {
    if (body === undefined) objects.delete(key);
    else objects.set(key, completeObject(key, body, workload));
    const [object = {}] = ofKind(idOf(workload).kind);
    const related = { pods: ofKind("Pod"), replicaSets: ofKind("ReplicaSet") };
    const rollout = rolloutStatusOf(object, { ...related, readAtMs: startMs + atMs });
    return { atMs, rollout, events: ofKind("Event") };
  });
}

/** Adds the name and the spec, which recordings leave out. */
function completeObject(key: string, body: JsonObject, workload: JsonObject): JsonObject {
  const [kind = "", name = ""] = key.split("/");
  const template = objectAt(workload, "spec", "template") ?? {};
  const labels = { "pod-template-hash": labelOf(body, "pod-template-hash") ?? null };
  const bases: Readonly<Record<string, JsonObject>> = {
    Pod: { apiVersion: "v1", spec: { restartPolicy: "Always", ...objectAt(template, "spec") } },
    ReplicaSet: {
      apiVersion: "apps/v1",
      spec: { template: merge(template, { metadata: { labels } }) },
    },
    Event: { apiVersion: "v1", type: "Warning" },
  };
  return merge(merge(bases[kind] ?? workload, body), {
    kind,
    metadata: { name, namespace: "shop" },
  });
}

function merge(target: JsonObject, patch: Json): JsonObject {
  const merged = mergePatch(target, patch);
  return isJsonObject(merged) ? merged : {};
}
