import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import type { Actor } from "./actor.ts";

export const WIDGETS = "/apis/$ns.example.com/v1/namespaces/$ns/widgets";

/** Registers the CRD and waits until it is served. Only the response to the create is recorded. */
export async function serveWidgets(actor: Actor, crd: JsonObject): Promise<void> {
  await actor.create(crd);
  await actor.untilServed(WIDGETS);
}
