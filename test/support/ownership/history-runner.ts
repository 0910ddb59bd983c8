import { isJsonObject, type JsonObject, valueAt } from "../../../src/core/model/object/json.ts";
import { type KubeClient, KubeError, type ObjectAddress } from "../cluster/kube-client.ts";
import { createFieldRecord, type FieldRecord, recordWrite } from "./field-record.ts";
import { mergeAll, type RandomHistory, type RandomWrite } from "./random-history.ts";

/** The HTTP statuses of a conflicting or invalid write, which is skipped. */
const SKIPPED_STATUSES = [409, 422, 400];

/** Sends a history's writes to an existing object, and records which manager wrote each field. */
export async function runHistory(
  { writes }: RandomHistory,
  target: ObjectAddress,
  client: KubeClient,
): Promise<FieldRecord> {
  let live = await client.get(target);
  const record = createFieldRecord(live);
  for (const write of writes) {
    const body = requestBodyOf(write, live);
    try {
      await send({ write, body, target, live }, client);
    } catch (error) {
      if (!(error instanceof KubeError && SKIPPED_STATUSES.includes(error.status))) throw error;
    }
    live = await client.get(target);
    recordWrite(record, { by: write.by, result: live });
  }
  return record;
}

/** The fields that a write sends. */
function requestBodyOf(write: RandomWrite, live: JsonObject): JsonObject {
  switch (write.kind) {
    case "merge":
    case "put":
      return write.patch;
    case "apply":
      return write.fields;
    case "co-own":
      return mergeAll(write.pointers.map((pointer) => partAt(live, pointer)));
    case "scale":
      return { spec: { replicas: write.replicas } };
    case "reset":
      return {};
  }
}

interface WriteRequest {
  readonly write: RandomWrite;
  readonly body: JsonObject;
  readonly target: ObjectAddress;
  readonly live: JsonObject;
}

async function send(
  { write, body, target, live }: WriteRequest,
  client: KubeClient,
): Promise<void> {
  const fieldManager = write.by;
  switch (write.kind) {
    case "merge":
      await client.patch(target, { merge: body }, { fieldManager });
      return;
    case "put":
      await client.update(mergeAll([live, body]), { fieldManager });
      return;
    case "apply":
    case "co-own":
      await client.apply(mergeAll([emptyManifestOf(target), body]), { fieldManager, force: true });
      return;
    case "scale":
      await client.patch(target, { merge: body }, { fieldManager, subresource: "scale" });
      return;
    case "reset":
      await client.patch(
        target,
        { merge: { metadata: { managedFields: [{}] } } },
        { fieldManager },
      );
  }
}

function emptyManifestOf({ apiVersion, kind, namespace = "", name }: ObjectAddress): JsonObject {
  return { apiVersion, kind, metadata: { namespace, name } };
}

/**
 * The part of an object at a pointer, including the keys of list items on the path. Empty if it is
 * absent.
 */
function partAt(live: JsonObject, pointer: string): JsonObject {
  const part = partBelow(live, pointer.split("/").slice(1));
  return isJsonObject(part) ? part : {};
}

function partBelow(
  value: unknown,
  steps: readonly string[],
): JsonObject | readonly JsonObject[] | string | number | boolean | undefined {
  const [step, ...remainingSteps] = steps;
  if (step === undefined) return isObjectOrScalar(value) ? value : undefined;
  if (Array.isArray(value)) {
    // A step into a list selects an item by its keys, such as `[port=81,protocol=TCP]`.
    const keyValuePairs = step
      .slice(1, -1)
      .split(",")
      .map((each) => each.split("="));
    const item = value
      .filter(isJsonObject)
      .find((each) =>
        keyValuePairs.every(([key = "", text = ""]) => equalsKeyValue(valueAt(each, key), text)),
      );
    if (item === undefined) return undefined;
    const keys = Object.fromEntries(keyValuePairs.map(([key = ""]) => [key, item[key] ?? ""]));
    const child = remainingSteps.length === 0 ? item : partBelow(item, remainingSteps);
    return isJsonObject(child) ? [{ ...keys, ...child }] : undefined;
  }
  if (!isJsonObject(value) || value[step] === undefined) return undefined;
  const childPart = partBelow(value[step], remainingSteps);
  return childPart === undefined ? undefined : { [step]: childPart };
}

/**
 * Whether a string or number equals a key value in a pointer, where numbers are written as strings.
 */
function equalsKeyValue(value: unknown, text: string): boolean {
  return value === text || (typeof value === "number" && `${value}` === text);
}

function isObjectOrScalar(value: unknown): value is JsonObject | string | number | boolean {
  return isJsonObject(value) || ["string", "number", "boolean"].includes(typeof value);
}
