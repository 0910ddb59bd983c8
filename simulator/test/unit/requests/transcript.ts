import { readdirSync, readFileSync } from "node:fs";
import { textAt } from "../../../../src/core/model/object/json.ts";
import { StatusError, toStatus } from "../../../src/base/status-error.ts";
import type { ClusterContext } from "../../../src/kinds/model/resource.ts";
import type { ObjectCall } from "../../../src/requests/call/object-call.ts";
import { handleCall } from "../../../src/requests/dispatch.ts";
import { type RecordedResponse, summarizeResult } from "./result-summary.ts";

/**
 * One request of a transcript and the lines of its response. `response` is empty if the response is not
 * compared.
 */
export interface Exchange {
  readonly request: string;
  readonly response: readonly string[];
}

/** A sequence of requests, with the responses of kube-apiserver 1.34. */
export interface Transcript {
  readonly title: string;
  readonly exchanges: readonly Exchange[];
}

const FOLDER = new URL("transcripts/", import.meta.url);
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  json: "application/json",
  yaml: "application/yaml",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
  jsonpatch: "application/json-patch+json",
  apply: "application/apply-patch+yaml",
  none: "",
};
/**
 * Matches a request line of a transcript: `> METHOD path [content type [body]] [=> metadata fields to
 * save]`. Later requests can use a saved field as `${name}`.
 */
const REQUEST_LINE =
  /^> (?<method>\S+) (?<path>\S+)(?: (?!=>)(?<type>\S+)(?: (?<body>.*?))??)?(?: => (?<toSave>[\w ]+))?$/;
/** The metadata fields that a transcript can save, by their short names. */
const METADATA_FIELDS_BY_SHORT_NAME: Readonly<Record<string, string>> = {
  c: "continue",
  rv: "resourceVersion",
};
const VERBS: Readonly<Record<string, ObjectCall["verb"]>> = {
  GET: "get",
  POST: "create",
  PUT: "update",
  PATCH: "patch",
  DELETE: "delete",
};

const COLLECTION_VERBS: Readonly<Record<string, ObjectCall["verb"]>> = {
  ...VERBS,
  GET: "list",
  DELETE: "deletecollection",
};

/** The recorded transcripts by file. Those in one file share a cluster context. */
export function readTranscripts(): readonly {
  readonly file: string;
  readonly transcripts: readonly Transcript[];
}[] {
  return readdirSync(FOLDER)
    .toSorted()
    .map((file) => {
      const text = readFileSync(new URL(file, FOLDER), "utf8");
      return { file, transcripts: text.split(/^(?=# )/m).map(parseTranscript) };
    });
}

/** Replays a transcript's requests, and returns it with the actual responses. */
export function replayTranscript(
  transcript: Transcript,
  { context, savedValues }: { context: ClusterContext; savedValues: Map<string, string> },
): readonly Exchange[] {
  return transcript.exchanges.map(({ request, response }) => {
    const actualResponse = sendRequest(request, { context, savedValues });
    return { request, response: response.length === 0 ? [] : summarizeResult(actualResponse) };
  });
}

function parseTranscript(text: string): Transcript {
  const [title = "", ...blocks] = text.trim().split("\n\n");
  return {
    title: title.replace(/^# /, ""),
    exchanges: blocks.map((block) => {
      const [request = "", ...response] = block.split("\n");
      return { request, response };
    }),
  };
}

type RequestTarget = Pick<ObjectCall, "resource" | "namespace" | "name" | "subresource" | "query">;

function sendRequest(
  request: string,
  { context, savedValues }: { context: ClusterContext; savedValues: Map<string, string> },
): RecordedResponse {
  const { method, path, contentType, body, namesToSave } = partsOf(request);
  const url = new URL(expand(path, savedValues), "http://server");
  const target = parseTarget(url, context);
  const verb = target.name === "" ? COLLECTION_VERBS[method] : VERBS[method];
  if (verb === undefined) throw new Error(`no verb for ${method}`);
  const userAgent = "probe/1";
  const call = { ...target, verb, contentType, body: expand(body, savedValues), userAgent };
  const response = responseTo(call, context);
  for (const name of namesToSave) {
    savedValues.set(
      name,
      textAt(response.body, "metadata", METADATA_FIELDS_BY_SHORT_NAME[name] ?? name) ?? "",
    );
  }
  return response;
}

interface RequestParts {
  readonly method: string;
  readonly path: string;
  readonly contentType: string;
  readonly body: string;
  /** The names of the response's values to save for later requests. */
  readonly namesToSave: readonly string[];
}

function partsOf(request: string): RequestParts {
  const { groups } = REQUEST_LINE.exec(request) ?? {};
  if (groups === undefined) throw new Error(`no request: ${request}`);
  const { method = "", path = "", type = "none", body = "", toSave = "" } = groups;
  const namesToSave = toSave.split(" ").filter((name) => name !== "");
  return { method, path, contentType: CONTENT_TYPES[type] ?? type, body, namesToSave };
}

/** Expands `${name}` to a saved value, `{{x*3}}` to `xxx`, and escaped newlines. */
function expand(text: string, savedValues: ReadonlyMap<string, string>): string {
  return text
    .replaceAll(/\$\{(\w+)\}/g, (_, name: string) => savedValues.get(name) ?? "")
    .replaceAll(/\{\{(.)\*(\d+)\}\}/g, (_, character: string, count: string) =>
      character.repeat(Number(count)),
    )
    .replaceAll(String.raw`\n`, "\n");
}

function responseTo(call: ObjectCall, context: ClusterContext): RecordedResponse {
  try {
    return handleCall(call, context);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return { code: error.code, body: toStatus(error), warnings: [] };
  }
}

function parseTarget(url: URL, { servedResources }: ClusterContext): RequestTarget {
  const [root, ...parts] = url.pathname.split("/").filter((part) => part !== "");
  const [group = "", version = "", ...rest] = root === "api" ? ["", ...parts] : parts;
  const isNamespaced = rest[0] === "namespaces" && rest.length > 2 && rest[2] !== "finalize";
  const namespace = isNamespaced ? rest[1] : undefined;
  const [plural = "", name, subresource] = isNamespaced ? rest.slice(2) : rest;
  const resource = servedResources.find({ group, version, plural });
  if (resource === undefined) throw new Error(`no resource ${url.pathname}`);
  const empty = { namespace: "", name: "", subresource: "" };
  const presentParts = Object.entries({ namespace, name, subresource }).filter(
    ([, text]) => text !== undefined,
  );
  return { ...empty, ...Object.fromEntries(presentParts), resource, query: url.searchParams };
}
