import { createExternalClient } from "../../../src/adapters/external/client.ts";
import type { ExternalOptions } from "../../../src/adapters/external/connection.ts";
import type { AnalysisCheck, ExternalHost } from "../../../src/core/config/agent-config.ts";
import { judgeCheckResponse } from "../../../src/core/release/checks/response.ts";
import { secretData } from "./version-server.ts";

interface AskOptions extends Partial<ExternalOptions> {
  readonly allow?: readonly ExternalHost[];
  readonly secretValues?: Readonly<Record<string, string>>;
}

/** Runs a check through the real adapter, which may ask 127.0.0.1. @returns `outcome: message`. */
export async function askOnce(
  server: Pick<AnalysisCheck, "http" | "prometheus">,
  { allow = [{ host: "127.0.0.1", port: undefined }], secretValues, ...options }: AskOptions = {},
): Promise<string> {
  const check = { name: "a", every: 1000, failures: 1, ...server };
  const client = createExternalClient({ findServer: async () => "https://[::1]", ...options });
  const secret = secretValues && { kind: "Secret", data: secretData(secretValues) };
  const response = await client.check({ check, allow, secret });
  const { outcome, message } = judgeCheckResponse(check, response);
  return `${outcome}: ${message}`;
}
