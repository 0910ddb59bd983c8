import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { isJsonObject, type Json, type JsonObject } from "../../../src/core/model/object/json.ts";
import { makeCertificate } from "../network/make-certificate.ts";
import type { MockRemote } from "./mock-remote.ts";

/** A pull request as both mock forges store it. */
export interface MockPull {
  readonly number: number;
  readonly head: string;
  base: string;
  /** The id of the head repository, which differs for a fork. */
  readonly headRepository: number;
  readonly labels: Set<string>;
  readonly comments: string[];
  reviewers?: readonly string[];
  /** The messages of its commits. */
  messages?: readonly string[];
  /** With a Git remote: the head's last commit while it was open. */
  headCommit?: string;
  /** With a Git remote: the base's tip after the merge. */
  mergeCommit?: string;
  title: string;
  body: string;
  state: "open" | "closed" | "merged";
}

/** The accounts that may review. */
export const MOCK_USERS: readonly string[] = ["alice", "bob"];

interface MockStatus {
  readonly commit: string;
  readonly context: string;
  state: string;
  description: string;
}

export interface MockRepository {
  readonly id: number;
  readonly path: string;
  /** The tip commit of each branch. */
  readonly branches: Map<string, string>;
  readonly pulls: MockPull[];
  /** Newest first. */
  readonly statuses: MockStatus[];
  /** If set, the branches are those of a real Git repository, and pull requests can be merged. */
  remote?: MockRemote;
}

export interface MockRequest {
  readonly method: string;
  /** The path relative to the API's base. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage["headers"];
  readonly body: JsonObject;
  /** The body as it was sent. */
  readonly text: string;
}

export interface MockResponse {
  readonly status: number;
  readonly json: Json;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Skips the check of this response, which the real forge sends although its API description omits
   * it.
   */
  readonly isUndocumented?: true;
}

/** Checks requests and responses against the forge's own OpenAPI description. */
export interface Judge {
  /** The id of the request's operation in the description. */
  operationOf(request: MockRequest): string | undefined;
  checkRequest(request: MockRequest): readonly string[];
  /** Checks a response after adding the required fields that it lacks. `json` is the result. */
  checkResponse(
    request: MockRequest,
    response: MockResponse,
  ): { readonly json: Json; readonly problems: readonly string[] };
}

/** The API of one forge. `respond` returns `undefined` for "not found". */
export interface MockDialect {
  /** The API's base path, such as `/api/v3`. */
  readonly base: string;
  readonly isAuthorized: (headers: IncomingMessage["headers"], token: string) => boolean;
  readonly unauthorizedBody: Json;
  readonly notFoundBody: Json;
  readonly respond: (
    request: MockRequest,
    repositories: readonly MockRepository[],
  ) => MockResponse | undefined;
  readonly openJudge?: () => Judge | undefined;
}

export interface MockForge {
  readonly api: string;
  readonly caFile: string;
  readonly token: string;
  readonly repositories: MockRepository[];
  /** The requests received, oldest first, such as `GET /repos/…`. */
  readonly requests: string[];
  /** The HTTP statuses of the responses, oldest first, except responses that `fault` sent. */
  readonly statuses: number[];
  /** The operation of each exchange whose request and response were both judged, oldest first. */
  readonly judgedOperations: string[];
  /** The mismatches with the API description that the judge has found. */
  readonly violations: string[];
  /** Replaces the dialect's response, unless it returns `undefined`. The result is judged. */
  override: (request: MockRequest) => MockResponse | undefined;
  /**
   * Sends a response that is broken on purpose or comes from a gateway, and returns true if it did.
   * Only the request is then judged.
   */
  fault: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Serves a request that another server has received. */
  handle(request: IncomingMessage, response: ServerResponse): void;
  addRepository(path: string): MockRepository;
  /** @throws {Error} if there are violations. */
  close(): Promise<void>;
}

/** A mock forge with TLS, whose responses follow the public documentation of the real API. */
export async function startMockForge(dialect: MockDialect, token: string): Promise<MockForge> {
  const judge = dialect.openJudge?.();
  const folder = await mkdtemp(join(tmpdir(), "mock-forge-"));
  const { caFile, keyFile } = await makeCertificate(folder);

  function record({ method, path }: MockRequest, problems: readonly string[]): void {
    forge.violations.push(...problems.map((problem) => `${method} ${path}: ${problem}`));
  }

  function chooseResponse(request: MockRequest): MockResponse {
    if (!dialect.isAuthorized(request.headers, token)) {
      return { status: 401, json: dialect.unauthorizedBody };
    }
    for (const each of forge.repositories) each.remote?.refresh(each);
    const notFound = { status: 404, json: dialect.notFoundBody };
    return forge.override(request) ?? dialect.respond(request, forge.repositories) ?? notFound;
  }

  function judgeResponse(request: MockRequest, response: MockResponse): MockResponse {
    if (judge === undefined || response.isUndocumented) return response;
    const { json, problems } = judge.checkResponse(request, response);
    record(request, problems);
    forge.judgedOperations.push(judge.operationOf(request) ?? "unknown");
    return { ...response, json };
  }

  function respond(incoming: IncomingMessage, bodyText: string, response: ServerResponse): void {
    const url = new URL(incoming.url ?? "/", "https://localhost");
    const parsedBody: unknown = JSON.parse(bodyText || "{}");
    const request = {
      method: incoming.method ?? "",
      path: url.pathname.slice(dialect.base.length),
      query: url.searchParams,
      headers: incoming.headers,
      body: isJsonObject(parsedBody) ? parsedBody : {},
      text: bodyText,
    };
    record(request, judge?.checkRequest(request) ?? []);
    if (forge.fault(incoming, response)) return;
    const { status, json, headers } = judgeResponse(request, chooseResponse(request));
    const body = JSON.stringify(json);
    const etag = `W/"${createHash("sha1").update(body).digest("hex")}"`;
    const isUnchanged = status === 200 && request.headers["if-none-match"] === etag;
    forge.statuses.push(isUnchanged ? 304 : status);
    if (isUnchanged) response.writeHead(304, { etag });
    else response.writeHead(status, { "content-type": "application/json", etag, ...headers });
    response.end(isUnchanged ? undefined : body);
  }

  function handle(request: IncomingMessage, response: ServerResponse): void {
    forge.requests.push(`${request.method} ${(request.url ?? "").slice(dialect.base.length)}`);
    text(request)
      .then(
        (bodyText) => respond(request, bodyText, response),
        () => response.destroy(),
      )
      .catch((error: unknown) => {
        // Otherwise a test that expects a network error would hide a crash of the judge.
        forge.violations.push(`${request.method} ${request.url}: ${String(error)}`);
        response.destroy();
      });
  }

  const server = createServer(
    { cert: await readFile(caFile), key: await readFile(keyFile) },
    handle,
  );
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const forge: MockForge = {
    api: `https://localhost:${port}${dialect.base}`,
    caFile,
    token,
    repositories: [],
    requests: [],
    statuses: [],
    judgedOperations: [],
    violations: [],
    override: () => undefined,
    fault: () => false,
    handle,
    addRepository(path) {
      const id = forge.repositories.length + 1;
      const repository = { id, path, branches: new Map<string, string>(), pulls: [], statuses: [] };
      forge.repositories.push(repository);
      pushTo(repository, "main");
      return repository;
    },
    async close() {
      server.closeAllConnections();
      await new Promise<void>((resolve) => {
        server.close(() => resolve());
      });
      await rm(folder, { recursive: true });
      if (forge.violations.length === 0) return;
      const list = [...new Set(forge.violations)].join("\n- ");
      throw new Error(`These exchanges break the forge's API description:\n- ${list}`);
    },
  };
  return forge;
}

/** Adds a commit to a branch, and returns its id. */
export function pushTo({ id, branches }: MockRepository, branch: string): string {
  const seed = `${id} ${branch} ${branches.get(branch) ?? ""}`;
  const commit = createHash("sha1").update(seed).digest("hex");
  branches.set(branch, commit);
  return commit;
}

export function hasCommit({ branches, remote }: MockRepository, commit: string): boolean {
  return remote?.hasCommit(commit) ?? [...branches.values()].includes(commit);
}

/** One page of a list, and the header that names the next one. */
export function pageOf(
  items: readonly Json[],
  { query, path }: MockRequest,
): Pick<MockResponse, "json" | "headers"> {
  const size = Math.min(Number(query.get("per_page") ?? "30"), 100);
  const page = Number(query.get("page") ?? "1");
  const isLast = page * size >= items.length;
  return {
    json: items.slice((page - 1) * size, page * size),
    headers: isLast ? {} : { link: `<https://localhost${path}?page=${page + 1}>; rel="next"` },
  };
}
