import { resolve } from "node:path";
import { ServerError } from "../../core/model/base/errors.ts";
import { parseJson } from "../../core/model/object/json.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { PageAddress, PageClient } from "../../ports/page-client.ts";
import type { CredentialRecorder } from "../files/secrets.ts";
import { HttpClient } from "../http/client.ts";
import { CaFileError, isCertificateError, type NetworkSettings } from "../http/connections.ts";
import { errorCodeOf, translateNetworkError } from "../http/network-errors.ts";
import { awaitBrowser, openBrowser } from "./browser.ts";
import { LoginFile } from "./login-file.ts";

const LIMITS = {
  connectMs: 10_000,
  /** An action may wait in a queue, and then plan for 45 seconds. */
  idleMs: { GET: 45_000, POST: 120_000 },
  bytes: 256 * 2 ** 20,
} as const;

interface ClientOptions extends NetworkSettings {
  readonly clock: ClockPort;
  readonly recordCredentials: CredentialRecorder;
}

/** @throws {ServerError} */
export async function openPageClient(
  address: PageAddress,
  options: ClientOptions,
  variables: Readonly<Record<string, string | undefined>>,
): Promise<PageClient> {
  const { clock, httpsProxy, recordCredentials } = options;
  const tokenVariable = variables["LOCKSTEP_TOKEN"]?.trim() ?? "";
  const file = new LoginFile(address.url, variables["XDG_CONFIG_HOME"]);
  // With the variable, a home folder that cannot be read must not fail a CI job.
  const stored = await file.read().catch((error: unknown) => {
    if (tokenVariable === "") throw error;
  });
  recordCredentials([tokenVariable, stored?.token ?? ""]);
  const namedCa = address.caFile ?? variables["LOCKSTEP_CA_FILE"];
  const caFile = namedCa ? resolve(namedCa) : stored?.caFile;
  const http = new HttpClient({ ...options, caFile, connectTimeoutMs: LIMITS.connectMs });
  return {
    clock,
    hasTokenVariable: tokenVariable !== "",
    async send({ method, path, body, signal, token = tokenVariable || (stored?.token ?? "") }) {
      if (!/^[!-~]*$/.test(token)) {
        throw new ServerError("unauthorized", "the token has spaces or other invalid characters");
      }
      const headers = {
        accept: "application/json",
        ...(token !== "" && { authorization: `Bearer ${token}` }),
        ...(body && { "content-type": "application/json" }),
      };
      try {
        const response = await http.send({
          url: new URL(address.url + path),
          method,
          headers,
          body: body && JSON.stringify(body),
          signal,
          idleTimeoutMs: LIMITS.idleMs[method],
        });
        const bytes = await response.read(LIMITS.bytes);
        return { status: response.status, body: parseJson(bytes?.toString("utf8") ?? "") };
      } catch (error) {
        if (signal.aborted) throw new ServerError("stopped", `stopped waiting for ${address.url}`);
        throw translateError(error, address.url, httpsProxy);
      }
    },
    readLogin: async () => stored?.token,
    async saveLogin(token) {
      recordCredentials([token]);
      await file.write({ token, caFile });
    },
    removeLogin: async () => file.remove(),
    awaitBrowser,
    openBrowser: (url) => openBrowser(url, variables["BROWSER"]),
    close: async () => http.close(),
  };
}

function translateError(error: unknown, url: string, httpsProxy: string | undefined): unknown {
  if (error instanceof CaFileError) return new ServerError("untrusted", error.message);
  if (isCertificateError(error)) {
    const message = `${url}: the certificate is not trusted: ${errorCodeOf(error) ?? ""}; name its CA with --ca-file or LOCKSTEP_CA_FILE`;
    return new ServerError("untrusted", message);
  }
  const known = translateNetworkError(error, url, httpsProxy);
  return known === undefined ? error : new ServerError("unreachable", known.message);
}
