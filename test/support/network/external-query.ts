import { createExternalClient, fetchVersion } from "../../../src/adapters/external/client.ts";
import { classifyError, type ExternalOptions } from "../../../src/adapters/external/connection.ts";
import { checkHostAndPort } from "../../../src/core/config/values/network.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { ExternalResult } from "../../../src/core/rollout/versions/external.ts";
import { secretData, type VersionServer } from "./version-server.ts";

const ELASTICSEARCH = "Elasticsearch.elasticsearch.k8s.elastic.co";
export const SERVER_PASSWORD = "s3cr3t";

/** Overrides for an otherwise valid query. */
export interface RequestOptions extends Partial<ExternalOptions> {
  readonly kind?: string;
  /** Replaces the keys of the Secret. */
  readonly secretValues?: Readonly<Record<string, string>>;
  readonly host?: string;
  /** The allowlist of external hosts. */
  readonly allow?: readonly string[];
  readonly signal?: AbortSignal;
}

/** Queries the server with a valid Secret, apart from the overrides. */
export async function queryServer(
  server: VersionServer,
  overrides: RequestOptions = {},
): Promise<ExternalResult> {
  const { kind = ELASTICSEARCH, secretValues, host = "127.0.0.1", signal, ...options } = overrides;
  const external = createExternalClient({
    // The cluster's API server. The address is from a range that is reserved for documentation.
    findServer: async () => "https://192.0.2.80:6443",
    ...options,
  });
  return external.query({
    kind,
    secret: secretOf({
      url: `https://${host}:${server.port}`,
      username: "elastic",
      password: SERVER_PASSWORD,
      "ca.crt": server.ca,
      ...secretValues,
    }),
    allow: (overrides.allow ?? ["127.0.0.1"]).map((allowedHost) => {
      const checked = checkHostAndPort(allowedHost);
      if (!checked.ok) throw new Error(allowedHost);
      return checked.value;
    }),
    signal,
  });
}

function secretOf(keys: Readonly<Record<string, string>>): JsonObject {
  return { apiVersion: "v1", kind: "Secret", data: secretData(keys) };
}

/**
 * Queries the local server as if `name` resolved to it, without a DNS lookup. Returns the version,
 * or the error.
 */
export async function fetchWithHostName(
  { ca, port }: VersionServer,
  name: string,
): Promise<string> {
  const url = new URL(`https://${name}:${port}`);
  const addresses = [{ address: "127.0.0.1", family: 4 }];
  const signal = AbortSignal.timeout(5_000);
  try {
    const access = { url, authorization: "Basic eDp5", ca };
    const endpoint = { kind: ELASTICSEARCH, path: "/", version: "version.number" };
    const result = await fetchVersion(access, endpoint, addresses, signal);
    return result.kind === "version" ? result.version : errorOf(result);
  } catch (error) {
    return classifyError(error) ?? String(error);
  }
}

/** Options for a host name that resolves to these addresses. */
export function resolvingTo(...addresses: readonly string[]): RequestOptions {
  return {
    host: "es.example",
    allow: ["es.example"],
    resolve: async () =>
      addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 })),
  };
}

function errorOf(result: ExternalResult): string {
  return result.kind === "unreachable" ? result.error : result.kind;
}
