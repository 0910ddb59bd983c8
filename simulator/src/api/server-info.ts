import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { methodNotAllowed, StatusError } from "../base/status-error.ts";
import type { Resource } from "../kinds/model/resource.ts";
import type { ApiRequest } from "./http/api-request.ts";
import { parseAccept } from "./http/negotiation.ts";
import { type Reply, textReply } from "./http/reply.ts";
import type { ServerInfo } from "./http/target.ts";

const STATIC_PATHS = [
  "/api",
  "/api/v1",
  "/apis",
  "/apis/",
  "/healthz",
  "/livez",
  "/openapi/v2",
  "/openapi/v3",
  "/readyz",
  "/version",
];

const VERSION_INFO: JsonObject = {
  major: "1",
  minor: "34",
  emulationMajor: "1",
  emulationMinor: "34",
  minCompatibilityMajor: "1",
  minCompatibilityMinor: "33",
  gitVersion: "v1.34.4+lockstep",
  gitCommit: "",
  gitTreeState: "",
  buildDate: "1970-01-01T00:00:00Z",
  goVersion: "",
  compiler: "",
  platform: "embedded",
};

/** Serves the path list, the version and the health endpoints. @throws {StatusError} 405 or 406. */
export function handleServerInfo(
  info: ServerInfo,
  request: ApiRequest,
  resources: readonly Resource[],
): Reply {
  switch (info.kind) {
    case "paths":
      return documentReply({ paths: pathsOf(resources) });
    case "version":
      checkVersionRequest(request);
      return documentReply(VERSION_INFO);
    case "health":
      return textReply(200, info.check === "" ? renderHealth(info.endpoint, request.query) : "ok");
  }
}

function checkVersionRequest({ method, accept }: ApiRequest): void {
  if (method !== "GET") throw methodNotAllowed();
  const isAccepted = parseAccept(accept).some(({ type }) =>
    ["*/*", "application/json"].includes(type),
  );
  if (isAccepted) return;
  throw new StatusError(406, {
    reason: "NotAcceptable",
    message: "406: Not Acceptable\n\nAvailable representations: application/json",
    details: {},
  });
}

function pathsOf(resources: readonly Resource[]): readonly string[] {
  const nonCoreResources = resources.filter(({ group }) => group !== "");
  const paths = nonCoreResources.flatMap(({ group, version }) => [
    `/apis/${group}`,
    `/apis/${group}/${version}`,
  ]);
  return [...new Set([...STATIC_PATHS, ...paths])].toSorted();
}

function documentReply(body: JsonObject): Reply {
  const text = JSON.stringify(body, undefined, 2);
  return { status: 200, contentType: "application/json", body: text };
}

export const HEALTH_ENDPOINTS: readonly string[] = ["healthz", "livez", "readyz"];

/** The names of the health checks. Each also has its own path, such as `/readyz/ping`. */
export const HEALTH_CHECKS: readonly string[] = ["ping", "log", "etcd"];

/**
 * The body of a health endpoint. The checks always pass, because this server has no dependency that
 * could fail.
 */
function renderHealth(endpoint: string, query: URLSearchParams): string {
  if (!query.has("verbose")) return "ok";
  const excluded = query.getAll("exclude");
  const lines = HEALTH_CHECKS.map((check) =>
    excluded.includes(check) ? `[+]${check} excluded: ok` : `[+]${check} ok`,
  );
  return `${[...lines, `${endpoint} check passed`].join("\n")}\n`;
}
