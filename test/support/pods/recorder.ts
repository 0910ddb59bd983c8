import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import {
  idOf,
  labelOf,
  resourceVersionOf,
  uidOf,
} from "../../../src/core/model/object/live-object.ts";
import { encodeWrites, type RecordedWrite } from "./recording-format.ts";
import { RECORDED_IMAGE, type Scenario } from "./scenarios.ts";

/** A disposable cluster with a real kubelet. */
export interface RecordedCluster {
  readonly spawnKubectl: (args: readonly string[]) => ChildProcessWithoutNullStreams;
  /** An image with BusyBox. */
  readonly image: string;
}

interface WatchEvent {
  readonly type: string;
  readonly object: JsonObject;
  readonly atMs: number;
}

const COLLECTIONS = [
  "/api/v1/namespaces/*/pods?",
  "/api/v1/namespaces/*/events?fieldSelector=type=Warning&",
  "/apis/apps/v1/namespaces/*/deployments?",
  "/apis/apps/v1/namespaces/*/replicasets?",
  "/apis/batch/v1/namespaces/*/jobs?",
];

const METADATA_FIELDS = [
  "uid",
  "generation",
  "labels",
  "ownerReferences",
  "finalizers",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
];

/** They describe the machine, or repeat the spec. */
const OMITTED_STATUS_FIELDS = new Set([
  "hostIP",
  "hostIPs",
  "podIP",
  "podIPs",
  "qosClass",
  "allocatedResources",
  "resources",
  "user",
  "volumeMounts",
]);

/** Runs a scenario in a namespace of its own. @returns the text of its recording. */
export async function record(
  cluster: RecordedCluster,
  namespace: string,
  { workload, steps }: Scenario,
): Promise<string> {
  async function kubectl(args: readonly string[], input = ""): Promise<string> {
    const child = cluster.spawnKubectl([`--namespace=${namespace}`, ...args]);
    child.stdin.end(input);
    const [output, errors] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "close"),
    ]);
    if (child.exitCode !== 0) throw new Error(`${namespace}: kubectl ${args.join(" ")}: ${errors}`);
    return output;
  }
  const nodes: Json = JSON.parse(await kubectl(["get", "nodes", "--output=json"]));
  const versions = pick(objectAt(nodes, "items", 0, "status", "nodeInfo"), [
    "kubeletVersion",
    "containerRuntimeVersion",
  ]);
  await kubectl(["create", "namespace", namespace]);
  const events: WatchEvent[] = [];
  const watches = COLLECTIONS.map((path) => {
    const child = cluster.spawnKubectl(["get", "--raw", `${path.replace("*", namespace)}watch=1`]);
    createInterface(child.stdout).on("line", (line) =>
      events.push({ ...JSON.parse(line), atMs: Date.now() }),
    );
    return child;
  });
  try {
    await kubectl(["wait", "serviceaccount/default", "--for=create", "--timeout=2m"]);
    // kubectl does not say when a watch has begun.
    await sleep(5_000);
    await kubectl(
      ["create", "--filename=-"],
      JSON.stringify(workload).replaceAll(RECORDED_IMAGE, cluster.image),
    );
    for (const step of steps) {
      await (typeof step === "number" ? sleep(step * 1_000) : kubectl(step));
    }
    const names = new Map([
      [cluster.image, RECORDED_IMAGE],
      [namespace, "shop"],
      ...renameObjects(events),
    ]);
    return `${[JSON.stringify(versions), ...encodeEvents(events, names)].join("\n")}\n`;
  } finally {
    for (const watch of watches) watch.kill();
    await kubectl(["delete", "namespace", namespace, "--timeout=2m"]);
  }
}

function encodeEvents(
  events: readonly WatchEvent[],
  names: ReadonlyMap<string, string>,
): readonly string[] {
  // Separate watches deliver out of order. All of these kinds share etcd's revision.
  const ordered = events.toSorted(
    (a, b) => Number(resourceVersionOf(a.object)) - Number(resourceVersionOf(b.object)),
  );
  const startMs = Date.parse(textAt(ordered[0]?.object, "metadata", "creationTimestamp") ?? "");
  let latestMs = startMs;
  const writes = ordered.map(({ type, object, atMs }): RecordedWrite => {
    latestMs = Math.max(latestMs, atMs);
    const { kind, name } = idOf(object);
    const body = type === "DELETED" ? undefined : reduce(object);
    const write = JSON.stringify({ atMs: latestMs - startMs, key: `${kind}/${name}`, body });
    return JSON.parse(replaceNames(write, names));
  });
  return encodeWrites(writes, startMs);
}

/** Keeps what controllers and the kubelet decide. The specs follow from the scenario. */
function reduce(object: JsonObject): JsonObject {
  if (object["kind"] === "Event") {
    const involvedObject = pick(objectAt(object, "involvedObject"), ["kind", "name", "uid"]);
    return {
      involvedObject,
      ...pick(object, ["reason", "message", "count", "lastTimestamp", "eventTime"]),
    };
  }
  const status = JSON.stringify(object["status"], (key, value: unknown) =>
    OMITTED_STATUS_FIELDS.has(key) ? undefined : value,
  );
  return {
    metadata: pick(objectAt(object, "metadata"), METADATA_FIELDS),
    spec: pick(objectAt(object, "spec"), ["nodeName", "replicas", "selector"]),
    status: JSON.parse(status),
  };
}

/** Fixed names for whatever is random or belongs to the machine, in the order in which to replace them. */
function renameObjects(events: readonly WatchEvent[]): readonly (readonly [string, string])[] {
  const objects = [...new Map(events.map(({ object }) => [uidOf(object), object])).values()];
  const pods = objects.filter((each) => each["kind"] === "Pod");
  const statuses = events.flatMap(({ object }) => [
    ...listAt(object, "status", "initContainerStatuses"),
    ...listAt(object, "status", "containerStatuses"),
  ]);
  return [
    ...numbered(
      objects.filter((each) => each["kind"] === "Event").map((each) => idOf(each).name),
      (n) => `warning-${n}`,
    ),
    ...pods.map(
      (pod, index) =>
        [idOf(pod).name, `${textAt(pod, "metadata", "generateName")}${index + 1}`] as const,
    ),
    ...numbered(
      pods.map((pod) => labelOf(pod, "pod-template-hash")),
      (n) => `r${n}`,
    ),
    ...numbered(
      objects.map(uidOf),
      (n) => `00000000-0000-0000-0000-${String(n).padStart(12, "0")}`,
    ),
    ...numbered(
      statuses.map((each) => textAt(each, "containerID")?.split("//")[1]),
      (n) => `c${n}`,
    ),
    ...numbered(
      statuses.map((each) => textAt(each, "imageID")),
      (n) => `${RECORDED_IMAGE.split(":")[0]}@sha256:${String(n).repeat(64)}`,
    ),
    ...numbered(
      pods.map((pod) => textAt(pod, "spec", "nodeName")).map((name) => name && `"${name}"`),
      (n) => `"node-${n}"`,
    ),
  ];
}

function numbered(
  values: readonly (string | undefined)[],
  nameOf: (n: number) => string,
): readonly (readonly [string, string])[] {
  return [...new Set(values.flatMap((each) => each || []))].map((each, index) => [
    each,
    nameOf(index + 1),
  ]);
}

function replaceNames(json: string, names: ReadonlyMap<string, string>): string {
  return [...names].reduce((result, [from, to]) => result.replaceAll(from, to), json);
}

function pick(value: Json | undefined, keys: readonly string[]): JsonObject {
  return Object.fromEntries(
    Object.entries(isJsonObject(value) ? value : {}).filter(([key]) => keys.includes(key)),
  );
}
