import { onTestFinished } from "vitest";
import { openForge } from "../../../src/adapters/forge/connection.ts";
import { type MockRequest, type MockResponse, startMockForge } from "./mock-forge.ts";
import { GITHUB } from "./mock-github.ts";
import { GITLAB } from "./mock-gitlab.ts";

/** The largest response that the client from `openScriptedForge` accepts by default. */
export const RESPONSE_BYTES_MAX = 100_000;

/**
 * Starts a mock forge whose responses come from `respond`. Returns the server, and the preview API of
 * a real client for the repository `a/b`.
 */
export async function openScriptedForge(
  forge: "gitea" | "github" | "gitlab",
  respond: (request: MockRequest) => Partial<MockResponse>,
  responseBytesMax = RESPONSE_BYTES_MAX,
) {
  const server = await startMockForge(
    {
      ...(forge === "github" ? GITHUB : GITLAB),
      isAuthorized: () => true,
      respond: (each) => ({ status: 200, json: {}, ...respond(each) }),
    },
    "token",
  );
  const client = openForge(
    { forge, api: server.api, caFile: server.caFile, repository: "a/b" },
    { configFolder: "/", token: "token", limits: { responseBytesMax } },
  );
  onTestFinished(async () => {
    await client.close();
    await server.close();
  });
  return { server, previews: client.previews };
}
