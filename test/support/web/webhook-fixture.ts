import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { openWebhookSecret } from "../../../src/adapters/files/secrets.ts";
import { startWebhookServer } from "../../../src/web/webhooks/server.ts";

/** The content of the fixture's `secret` file. */
export const WEBHOOK_SECRET = "a secret of hooks";

/** A webhook listener, with a record of what it did. */
export interface WebhookFixture {
  readonly port: number;
  /** The folder of the `secret` file. */
  readonly folder: string;
  /** The repository URLs of each accepted webhook. */
  readonly triggered: (readonly string[])[];
  /** The ref that each accepted webhook names. */
  readonly refs: (string | undefined)[];
  readonly outcomes: string[];
  /** The log lines, each with its fields as JSON. */
  readonly logged: string[];
  /** The secrets that were registered for masking. */
  readonly masked: string[];
  /** How many stacks a webhook triggers. */
  matchingStackCount: number;
  /** Epoch milliseconds. */
  nowMs: number;
}

/**
 * Starts a webhook listener on a free port until the test ends.
 * @param secret The content of the secret file, or `"no file"`.
 */
export async function openWebhookFixture(
  secret: { readonly text: string } | "no file" = { text: `${WEBHOOK_SECRET}\n` },
): Promise<WebhookFixture> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-hooks-"));
  if (secret !== "no file") await writeFile(join(folder, "secret"), secret.text);
  const listen = { host: "127.0.0.1", port: 0 };
  const initialRecords = {
    folder,
    triggered: [],
    refs: [],
    outcomes: [],
    logged: [],
    masked: [],
    matchingStackCount: 1,
    nowMs: 0,
  };
  const records: Omit<WebhookFixture, "port"> = initialRecords;
  function record(message: string, fields: object = {}): void {
    records.logged.push(`${message} ${JSON.stringify(fields)}`);
  }
  const readSecret = openWebhookSecret(
    { listen, secretFile: "secret", secretEnv: undefined },
    {
      configFolder: folder,
      read: () => undefined,
      recordCredentials: (values) => records.masked.push(...values),
    },
  );
  if (readSecret === undefined) throw new Error("a config with hooks has a secret");
  const server = await startWebhookServer(listen, {
    readSecret,
    triggerFetch(repositories, ref) {
      records.refs.push(ref);
      records.triggered.push(repositories);
      return records.matchingStackCount;
    },
    metrics: { webhookHandled: (outcome) => records.outcomes.push(outcome) },
    log: { debug: record, info: record, warn: record, error: record },
    now: () => records.nowMs,
  });
  onTestFinished(async () => {
    await server.close();
    await rm(folder, { recursive: true });
  });
  return Object.assign(records, { port: server.port });
}
