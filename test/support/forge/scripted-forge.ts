import { onTestFinished } from "vitest";
import { openForge } from "../../../src/adapters/forge/connection.ts";
import { type MockRequest, type MockResponse, startMockForge } from "./mock-forge.ts";
import { GITHUB } from "./mock-github.ts";

/** The size limit of the client that `openScriptedForge` returns. */
export const RESPONSE_BYTES_MAX = 100_000;

/** A client for the repository `a/b`, and a server that answers it through `respond`. */
export async function openScriptedForge(
  forge: "gitea" | "github" | "gitlab",
  respond: (request: MockRequest) => Partial<MockResponse>,
) {
  const server = await startMockForge(
    {
      ...GITHUB,
      isAuthorized: () => true,
      respond: (each) => ({ status: 200, json: {}, ...respond(each) }),
    },
    "token",
  );
  const client = openForge(
    { forge, api: server.api, caFile: server.caFile, repository: "a/b" },
    { configFolder: "/", token: "token", limits: { responseBytesMax: RESPONSE_BYTES_MAX } },
  );
  onTestFinished(async () => {
    await client.close();
    await server.close();
  });
  return { server, previews: client.previews };
}
