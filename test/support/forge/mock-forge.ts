import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { isJsonObject, type Json, type JsonObject } from "../../../src/core/model/object/json.ts";
import { makeCertificate } from "../network/make-certificate.ts";

/** A pull request as both mock forges store it. */
export interface MockPull {
  readonly number: number;
  readonly head: string;
  base: string;
  /** The id of the head repository, which differs for a fork. */
  readonly headRepository: number;
  readonly labels: Set<string>;
  readonly comments: string[];
  title: string;
  body: string;
  state: "open" | "closed" | "merged";
}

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
}

export interface MockRequest {
  readonly method: string;
  /** The path relative to the API's base. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage["headers"];
  readonly body: JsonObject;
}

export interface MockResponse {
  readonly status: number;
  readonly json: Json;
  readonly headers?: Readonly<Record<string, string>>;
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
}

/** A hook that runs before the mock handles a request. Returns true if it has sent the response. */
type Intercept = (request: IncomingMessage, response: ServerResponse) => boolean;

export interface MockForge {
  readonly api: string;
  readonly caFile: string;
  readonly token: string;
  readonly repositories: MockRepository[];
  /** The requests received, oldest first, such as `GET /repos/…`. */
  readonly requests: string[];
  /** The HTTP statuses of the responses, oldest first, except responses that `intercept` sent. */
  readonly statuses: number[];
  intercept: Intercept;
  addRepository(path: string): MockRepository;
  close(): Promise<void>;
}

/** A mock forge with TLS, whose responses follow the public documentation of the real API. */
export async function startMockForge(dialect: MockDialect, token: string): Promise<MockForge> {
  const folder = await mkdtemp(join(tmpdir(), "mock-forge-"));
  const { caFile, keyFile } = await makeCertificate(folder);
  const repositories: MockRepository[] = [];
  const requests: string[] = [];
  const statuses: number[] = [];
  const state: { intercept: Intercept } = { intercept: () => false };

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    requests.push(`${request.method} ${(request.url ?? "").slice(dialect.base.length)}`);
    if (state.intercept(request, response)) return;
    const url = new URL(request.url ?? "/", "https://localhost");
    const parsedBody: unknown = JSON.parse((await text(request)) || "{}");
    const mockRequest = {
      method: request.method ?? "",
      path: url.pathname.slice(dialect.base.length),
      query: url.searchParams,
      headers: request.headers,
      body: isJsonObject(parsedBody) ? parsedBody : {},
    };
    const isAuthorized = dialect.isAuthorized(request.headers, token);
    const { status, json, headers } = isAuthorized
      ? (dialect.respond(mockRequest, repositories) ?? { status: 404, json: dialect.notFoundBody })
      : { status: 401, json: dialect.unauthorizedBody };
    const body = JSON.stringify(json);
    const etag = `W/"${createHash("sha1").update(body).digest("hex")}"`;
    const isUnchanged = status === 200 && request.headers["if-none-match"] === etag;
    statuses.push(isUnchanged ? 304 : status);
    if (isUnchanged) response.writeHead(304, { etag });
    else response.writeHead(status, { "content-type": "application/json", etag, ...headers });
    response.end(isUnchanged ? undefined : body);
  }

  const server = createServer(
    { cert: await readFile(caFile), key: await readFile(keyFile) },
    (request, response) => {
      handle(request, response).catch(() => response.destroy());
    },
  );
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  return {
    api: `https://localhost:${port}${dialect.base}`,
    caFile,
    token,
    repositories,
    requests,
    statuses,
    get intercept() {
      return state.intercept;
    },
    set intercept(intercept) {
      state.intercept = intercept;
    },
    addRepository(path) {
      const id = repositories.length + 1;
      const repository = { id, path, branches: new Map<string, string>(), pulls: [], statuses: [] };
      repositories.push(repository);
      pushTo(repository, "main");
      return repository;
    },
    async close() {
      server.closeAllConnections();
      await new Promise<void>((resolve) => {
        server.close(() => resolve());
      });
      await rm(folder, { recursive: true });
    },
  };
}

/** Adds a commit to a branch, and returns its id. */
export function pushTo({ id, branches }: MockRepository, branch: string): string {
  const seed = `${id} ${branch} ${branches.get(branch) ?? ""}`;
  const commit = createHash("sha1").update(seed).digest("hex");
  branches.set(branch, commit);
  return commit;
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
