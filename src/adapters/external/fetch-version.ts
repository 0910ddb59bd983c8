import type { LookupFunction } from "node:net";
import { Agent, type Dispatcher } from "undici";
import type { EndpointEntry } from "../../core/catalogue/schema/integration.ts";
import { parseJson } from "../../core/object/json.ts";
import {
  type ExternalAnswer,
  type ExternalFault,
  readExternalVersion,
} from "../../core/rollout/versions/external.ts";
import { readChunks } from "../http/response.ts";
import type { TargetAccess } from "./read-target-secret.ts";

const ANSWER_BYTES_MAX = 64 * 1024;

const FAULT_OF_STATUS: Readonly<Record<number, ExternalFault>> = {
  401: "unauthorized",
  403: "forbidden",
};

interface Fetching {
  readonly access: TargetAccess;
  readonly endpoint: EndpointEntry;
  /** The addresses that were checked; the connection goes nowhere else. */
  readonly addresses: readonly PinnedAddress[];
  readonly signal: AbortSignal;
}

export interface PinnedAddress {
  readonly address: string;
  readonly family: number;
}

/** One GET over a connection of its own, to addresses that were checked; no redirects, no proxy. Throws what undici throws. */
export async function fetchVersion({
  access,
  endpoint,
  addresses,
  signal,
}: Fetching): Promise<ExternalAnswer> {
  const { url, authorization, ca } = access;
  const dispatcher = new Agent({
    connections: 1,
    // Said aloud, so that no setting of the process turns it off.
    connect: {
      rejectUnauthorized: true,
      lookup: pin(addresses),
      ...(ca === undefined ? {} : { ca }),
    },
  });
  try {
    const response = await dispatcher.request({
      origin: url.origin,
      path: `${url.pathname.replace(/\/+$/, "")}${endpoint.path}`,
      method: "GET",
      headers: { accept: "application/json", authorization, "user-agent": "lockstep" },
      signal,
    });
    return await readAnswer(response, endpoint);
  } finally {
    // Not waited for: what is still on its way is of no interest.
    void dispatcher.destroy();
  }
}

/** What names lead to was looked up and checked before: asking again could give another answer. */
function pin(addresses: readonly PinnedAddress[]): LookupFunction {
  return (_host, options, callback) => {
    if (options.all === true) callback(null, [...addresses]);
    else callback(null, addresses[0]?.address ?? "", addresses[0]?.family);
  };
}

async function readAnswer(
  { statusCode, body }: Dispatcher.ResponseData,
  endpoint: EndpointEntry,
): Promise<ExternalAnswer> {
  if (statusCode !== 200) {
    // A body that nobody reads ends with the connection. Its status said enough.
    body.on("error", () => undefined);
    return { kind: "unreachable", fault: faultOf(statusCode) };
  }
  const chunks = await readChunks(body, ANSWER_BYTES_MAX);
  if (chunks === undefined) return { kind: "unreachable", fault: "too-large" };
  const json = parseJson(Buffer.concat(chunks).toString("utf8"));
  const version = readExternalVersion(endpoint, json ?? null);
  return version === undefined
    ? { kind: "unreachable", fault: "no-version" }
    : { kind: "version", version };
}

function faultOf(status: number): ExternalFault {
  if (status >= 300 && status < 400) return "redirected";
  return FAULT_OF_STATUS[status] ?? "other-status";
}
