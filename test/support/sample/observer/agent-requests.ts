import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { z } from "zod";

const AUDIT_ENTRY_SCHEMA = z.object({
  stage: z.string(),
  verb: z.string(),
  requestURI: z.string(),
  user: z.object({ username: z.string() }),
  objectRef: z
    .object({ namespace: z.string().default(""), name: z.string().default("") })
    .default({ namespace: "", name: "" }),
  requestReceivedTimestamp: z.string(),
  requestObject: z.unknown().optional(),
});

const REQUEST_BODY_SCHEMA = z.object({
  metadata: z.object({ resourceVersion: z.string().default("") }),
});

/** One request of the agent that names an object of the stack. */
export interface AgentRequest {
  readonly isRead: boolean;
  readonly name: string;
  /** When the server received it, in epoch milliseconds. */
  readonly receivedAt: number;
  /** The resourceVersion that guards a write. Empty if the write may create the object. */
  readonly resourceVersion: string;
}

/**
 * The agent's reads and writes of single objects in one namespace, from the audit log, excluding
 * dry runs. Responses are ignored, because the watches show which writes succeeded. `log.from`
 * is a byte offset.
 */
export async function readRequests(
  log: { readonly path: string; readonly from: number },
  filter: { readonly user: string; readonly namespace: string },
): Promise<readonly AgentRequest[]> {
  const requests: AgentRequest[] = [];
  const lines = createInterface({ input: createReadStream(log.path, { start: log.from }) });
  for await (const line of lines) {
    // Most lines belong to other tests and are slow to parse.
    if (!line.includes(filter.namespace)) continue;
    const entry = AUDIT_ENTRY_SCHEMA.parse(JSON.parse(line));
    const { user, objectRef, verb, requestURI } = entry;
    const isAgentRequest =
      user.username === filter.user && objectRef.namespace === filter.namespace;
    if (!isAgentRequest || objectRef.name === "" || requestURI.includes("dryRun=")) continue;
    if (verb !== "get" && verb !== "patch") continue;
    const body = REQUEST_BODY_SCHEMA.safeParse(entry.requestObject);
    requests.push({
      isRead: verb === "get",
      name: objectRef.name,
      receivedAt: Date.parse(entry.requestReceivedTimestamp),
      resourceVersion: body.success ? body.data.metadata.resourceVersion : "",
    });
  }
  return requests;
}
