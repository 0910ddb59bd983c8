import {
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import {
  generationOf,
  idOf,
  resourceVersionOf,
} from "../../../../src/core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../../src/core/model/object/object-id.ts";
import { stateConfigMapId } from "../../../../src/core/plan/inventory/state-config-map.ts";
import type { ClusterPort, ServedKind } from "../../../../src/ports/cluster-port.ts";
import { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { isWorkload, MEMBERS, type Member } from "./history.ts";

export const AGENT_NAMESPACE = "agents";

/** Called before the agent's write takes effect. `after` is `undefined` for a delete. */
type WriteHandler = (key: ObjectKey, before?: JsonObject, after?: JsonObject) => void;

/**
 * The API server as one agent process reaches it. The next process gets a copy, so that the watches
 * of a killed one cost nothing.
 */
export class FamilyCluster extends FakeCluster {
  readonly #onAgentWrite: WriteHandler;

  constructor(objects: ReadonlyMap<ObjectKey, JsonObject>, onAgentWrite: WriteHandler) {
    super();
    this.#onAgentWrite = onAgentWrite;
    for (const [key, object] of objects) this.objects.set(key, object);
    for (const namespace of [AGENT_NAMESPACE, ...MEMBERS]) this.namespaces.add(namespace);
  }

  override put(object: JsonObject): void {
    const key = objectKey(idOf(object));
    this.#onAgentWrite(key, this.objects.get(key), object);
    const isNewState = key.startsWith(stateKeyOf("")) && !this.objects.has(key);
    super.put(isNewState ? withCreationTime(object) : object);
  }

  override remove(id: string): void {
    const key = keyFrom(id);
    this.#onAgentWrite(key, this.objects.get(key));
    super.remove(id);
  }

  /** A write by a user or an operator. `undefined` deletes the object. */
  change(key: ObjectKey, object: JsonObject | undefined): void {
    if (object === undefined) super.remove(key);
    else super.put(object);
  }

  override async findKind(
    kind: Parameters<ClusterPort["findKind"]>[0],
  ): Promise<ServedKind | undefined> {
    const served = await super.findKind(kind);
    const facts = { hasStatusSubresource: true, declaresObservedGeneration: true };
    return served?.kind === "Server" ? { ...served, facts } : served;
  }

  /** The state ConfigMaps, by the name of their stack. */
  states(): ReadonlyMap<string, JsonObject> {
    const prefix = stateKeyOf("");
    const states = [...this.objects].filter(([key]) => key.startsWith(prefix));
    return new Map(states.map(([key, live]) => [key.slice(prefix.length), live]));
  }
}

/** Only the order of these times matters, and the fake's resource versions rise with each write. */
function withCreationTime(object: JsonObject): JsonObject {
  const creationTimestamp = new Date(Number(resourceVersionOf(object)) * 1_000).toISOString();
  return { ...object, metadata: { ...objectAt(object, "metadata"), creationTimestamp } };
}

export function stateKeyOf(stack: string): ObjectKey {
  return objectKey(stateConfigMapId(stack, AGENT_NAMESPACE));
}

export function keyOfObject(member: Member, name: "main" | "extra"): ObjectKey {
  return name === "main" && isWorkload(member)
    ? objectKey({ group: "example.org", kind: "Server", namespace: member, name })
    : objectKey({ group: "", kind: "ConfigMap", namespace: member, name });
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
