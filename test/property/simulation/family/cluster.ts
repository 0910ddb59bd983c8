import { gunzipSync } from "node:zlib";
import { ownEntryOf } from "../../../../src/core/drift/ownership/field-owners.ts";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  generationOf,
  labelOf,
  resourceVersionOf,
} from "../../../../src/core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../../src/core/model/object/object-id.ts";
import { stateConfigMapId } from "../../../../src/core/state/objects/state-config-map.ts";
import { applyObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { isWorkload, type Member } from "./history.ts";

export const AGENT_NAMESPACE = "agents";
const STATE_PREFIX = stateKeyOf("");

/** The Secret with the chart's generated password. */
export const LOGIN_KEY = keyFrom("Secret/web/login");
/** The ConfigMap that shows what the chart's `lookup` has found. */
export const LINEAGE_KEY = keyFrom("ConfigMap/web/lineage");
export const HOOK_KEY = keyFrom("Job.batch/web/migrate");
/** What the chart adds to the files of `web`. */
export const CHART_KEYS: ReadonlySet<ObjectKey> = new Set([LOGIN_KEY, LINEAGE_KEY, HOOK_KEY]);

/** What the API server stores. */
export class FamilyCluster {
  readonly objects = new Map<ObjectKey, JsonObject>();
  /** That of the newest write. */
  resourceVersion = "0";

  /** `undefined` deletes the object. */
  store(key: ObjectKey, object: JsonObject | undefined): void {
    if (object === undefined) return void this.objects.delete(key);
    this.objects.set(key, object);
    const version = resourceVersionOf(object);
    if (Number(version) > Number(this.resourceVersion)) this.resourceVersion = version;
  }

  storedCommitsOf(stack: string): readonly string[] {
    const key = keyFrom(`Secret/${AGENT_NAMESPACE}/lockstep-${stack}.revisions`);
    const content = textAt(this.objects.get(key), "data", "index");
    if (content === undefined) return [];
    const index: JsonObject = JSON.parse(String(gunzipSync(Buffer.from(content, "base64"))));
    return listAt(index, "entries").flatMap((entry) => textAt(entry, "commit") ?? []);
  }

  /** The state ConfigMaps, by the name of their stack. */
  states(): ReadonlyMap<string, JsonObject> {
    const states = [...this.objects].filter(([key]) => key.startsWith(STATE_PREFIX));
    return new Map(states.map(([key, live]) => [key.slice(STATE_PREFIX.length), live]));
  }
}

/**
 * Sets the times of the creation and of the last apply, which the model of the server leaves constant.
 * @param lastApplied For a write by someone else, the object with the time of the last apply.
 */
export function withTimes(object: JsonObject, nowMs: number, lastApplied?: JsonObject): JsonObject {
  const now = new Date(nowMs).toISOString();
  const time = (lastApplied && ownEntryOf(lastApplied, "lockstep")?.time) ?? now;
  const managedFields = listAt(object, "metadata", "managedFields")
    .filter(isJsonObject)
    .map((entry) => ({ ...entry, time: entry["manager"] === "lockstep" ? time : now }));
  const metadata = { creationTimestamp: now, ...objectAt(object, "metadata"), managedFields };
  return { ...object, metadata };
}

/** A ConfigMap after a command has changed these keys. `null` removes one. */
export function withData(live: JsonObject | undefined, changes: JsonObject): JsonObject {
  const entries = Object.entries({ ...objectAt(live, "data"), ...changes });
  const data = Object.fromEntries(entries.filter(([, value]) => value !== null));
  return applyObject(live, { ...live, data });
}

export function stateKeyOf(stack: string): ObjectKey {
  return objectKey(stateConfigMapId(stack, AGENT_NAMESPACE));
}

export function keyOfObject(member: Member, name: "main" | "extra"): ObjectKey {
  return name === "main" && isWorkload(member)
    ? objectKey({ group: "example.org", kind: "Server", namespace: member, name })
    : objectKey({ group: "", kind: "ConfigMap", namespace: member, name });
}

/** The namespace into which a member's objects are restored as copies. */
export function copyNamespaceOf(member: Member): string {
  return `restored-${member}`;
}

export function ownerOf(live: JsonObject | undefined): string | undefined {
  return live && labelOf(live, "lockstep.dev/stack");
}

function fieldOf(live: JsonObject | undefined, name: string): string | undefined {
  return textAt(live, "spec", name) ?? textAt(live, "data", name);
}

/** The `Release.number` that an object has. */
export function releaseNumberOf(live: JsonObject | undefined): number | undefined {
  return live && Number(fieldOf(live, "release"));
}

export function isEdited(live: JsonObject): boolean {
  return fieldOf(live, "setting") !== "from-git";
}

/** The major version that a Server declares (`spec`) or runs (`status`). */
export function majorVersionOf(
  live: JsonObject | undefined,
  part: "spec" | "status",
): number | undefined {
  const text = textAt(live, part, "version");
  return text === undefined ? undefined : Number.parseInt(text, 10);
}

export function isRolledOut(live: JsonObject): boolean {
  return (
    live["kind"] !== "Server" ||
    (valueAt(live, "status", "observedGeneration") === generationOf(live) &&
      textAt(live, "status", "phase") === "Ready")
  );
}

export function completeJob(live: JsonObject): JsonObject {
  return withStatus(live, { conditions: [{ type: "Complete", status: "True" }] });
}

/** A Server after its operator has finished. A broken one keeps running the previous version. */
export function rollOutServer(live: JsonObject): JsonObject {
  const isBroken = valueAt(live, "spec", "isBroken") === true;
  const version = textAt(live, isBroken ? "status" : "spec", "version");
  return withStatus(live, {
    observedGeneration: generationOf(live) ?? 1,
    phase: isBroken ? "Failed" : "Ready",
    ...(version !== undefined && { version }),
  });
}
