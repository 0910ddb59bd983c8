import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import { identityOf } from "../objects/objects.ts";
import type { RecordingClient } from "./recording-client.ts";

/**
 * One write in a history, which is a random sequence of writes to one object named `x`. It has the input
 * for every verb, and `verb` decides which input is sent.
 */
export interface Write {
  readonly manager: string;
  readonly verb: Verb;
  readonly content: JsonObject;
  /** The body of a status write: only the object's apiVersion, kind, name and status. */
  readonly status: JsonObject;
  /** The operations to send if `verb` is `json`. */
  readonly operations: readonly JsonObject[];
  /** The replica count to send if `verb` is `scale`. */
  readonly replicas: number;
}

/** The request that a write sends. `merge`, `strategic` and `json` are the patch types. */
export type Verb =
  | "apply"
  | "force-apply"
  | "dry-run-apply"
  | "create"
  | "update"
  | "merge"
  | "strategic"
  | "json"
  | "apply-status"
  | "force-status"
  | "merge-status"
  | "scale"
  | "reset-managed-fields"
  | "delete";

/** Sends the writes in order, and records each with its response. */
export async function runHistory(client: RecordingClient, writes: readonly Write[]): Promise<void> {
  for (const write of writes) {
    await send(client, write);
  }
}

// oxlint-disable-next-line complexity -- one line per verb
async function send(client: RecordingClient, write: Write): Promise<unknown> {
  const { manager: fieldManager, content, status } = write;
  switch (write.verb) {
    case "apply":
      return client.apply(content, { fieldManager });
    case "force-apply":
      return client.apply(content, { fieldManager, force: "true" });
    case "dry-run-apply":
      return client.apply(content, { fieldManager, force: "true", dryRun: "All" });
    case "create":
      return client.create(content, { fieldManager });
    case "merge":
      return client.patch(content, { merge: content }, { fieldManager });
    case "strategic":
      return client.patch(content, { strategic: content }, { fieldManager });
    case "update":
      return update(client, content, fieldManager);
    case "json":
      return client.patch(content, { json: write.operations }, { fieldManager });
    case "apply-status":
      return client.apply(status, { fieldManager }, "status");
    case "force-status":
      return client.apply(status, { fieldManager, force: "true" }, "status");
    case "merge-status":
      return client.patch(status, { merge: status }, { fieldManager, subresource: "status" });
    case "scale":
      return client.patch(
        content,
        { merge: { spec: { replicas: write.replicas } } },
        { fieldManager, subresource: "scale" },
      );
    case "reset-managed-fields":
      return client.patch(
        content,
        { merge: { metadata: { managedFields: [{}] } } },
        { fieldManager },
      );
    case "delete":
      return client.delete(identityOf(content));
  }
}

/**
 * Sends a PUT of `content` with the object's current resourceVersion, as a client's read-modify-write
 * does.
 */
async function update(
  client: RecordingClient,
  content: JsonObject,
  fieldManager: string,
): Promise<unknown> {
  const resourceVersion = resourceVersionOf(await client.get(content));
  const metadata = { ...objectAt(content, "metadata"), resourceVersion };
  return client.update({ ...content, metadata }, { fieldManager });
}
