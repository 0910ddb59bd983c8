import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { RecordingClient } from "./recording-client.ts";

export const WIDGETS = "/apis/$ns.example.com/v1/namespaces/$ns/widgets";

/** Registers the CRD and waits until it is served. Only the response to the create is recorded. */
export async function serveWidgets(client: RecordingClient, crd: JsonObject): Promise<void> {
  await client.create(crd);
  await client.untilServed(WIDGETS);
}
