import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../../../src/core/model/object/json.ts";
import type { Judge, MockRequest, MockResponse } from "../mock-forge.ts";
import { isGitHubJudged, PRODUCTS, type Product, readDescription } from "./description.ts";
import { Schemas } from "./schemas.ts";

/**
 * Errors that GitHub documents once for the whole API, and not at each operation: a bad token, a
 * missing permission, a repository that the token cannot see, and rate limits.
 *
 * @see https://docs.github.com/en/rest/using-the-rest-api/troubleshooting-the-rest-api
 * @see https://docs.github.com/en/rest/authentication/authenticating-to-the-rest-api#failed-login-limit
 */
const GENERAL_STATUSES = new Set([401, 403, 404, 429]);
const GENERAL_ERROR = { $ref: "#/components/schemas/basic-error" };

/** GitHub's OpenAPI description states this limit only in prose, not in the schema. */
const PAGE_SIZE_MAX = 100;

interface Api {
  readonly product: Product;
  readonly operations: readonly JsonObject[];
  readonly schemas: Schemas;
}

const apis = new Map<Product, Api>();

function apiOf(product: Product): Api {
  const loaded = apis.get(product);
  if (loaded !== undefined) return loaded;
  const description = readDescription(product);
  const api = { product, operations: description.operations, schemas: new Schemas(description) };
  apis.set(product, api);
  return api;
}

/**
 * Checks requests against the descriptions of github.com and GitHub Enterprise Server, and responses
 * against that of github.com. Returns `undefined` if the description is neither installed nor required.
 */
export function openGitHubJudge(): Judge | undefined {
  if (!isGitHubJudged()) return undefined;
  const api = apiOf("api.github.com");
  return {
    operationOf: (request) => textAt(findOperation(api, request), "operationId"),
    checkRequest: (request) =>
      PRODUCTS.flatMap((product) =>
        checkRequest(apiOf(product), request).map((problem) => `${problem} (${product})`),
      ),
    checkResponse: (request, response) => checkResponse(api, request, response),
  };
}

/**
 * The body of GitHub's push webhook for a repository with these fields.
 * @throws {Error} if the description does not allow it.
 */
export function gitHubPushBody(repository: JsonObject): string {
  const payload = { ref: "refs/heads/main", repository };
  if (!isGitHubJudged()) return JSON.stringify(payload);
  const { operations, schemas } = apiOf("api.github.com");
  const push = operations.find((each) => each["operationId"] === "push");
  const schema = schemaOf(objectAt(push, "requestBody")) ?? { not: {} };
  const completed = schemas.complete(schema, payload);
  const problems = schemas.findProblems("push", schema, completed);
  if (problems.length > 0) throw new Error(problems.join("\n"));
  return JSON.stringify(completed);
}

function findOperation({ operations }: Api, request: MockRequest): JsonObject | undefined {
  return operations.find(
    (each) => each["method"] === request.method && matchPath(each, request) !== undefined,
  );
}

/** The path parameters, or `undefined` if the path is not the operation's. */
function matchPath(
  operation: JsonObject,
  { path }: MockRequest,
): Readonly<Record<string, string>> | undefined {
  const pattern = (textAt(operation, "path") ?? "").replaceAll(/\{(\w+)\}/g, "(?<$1>[^/]+)");
  const match = new RegExp(`^${pattern}$`).exec(path);
  return match === null ? undefined : { ...match.groups };
}

function schemaOf(bodyOrResponse: JsonObject | undefined): JsonObject | undefined {
  return objectAt(bodyOrResponse, "content", "application/json", "schema");
}

function checkRequest(api: Api, request: MockRequest): string[] {
  const operation = findOperation(api, request);
  if (operation === undefined) return ["no operation in OPERATION_IDS has this method and path"];
  return [
    ...checkParameters(api, operation, request),
    ...checkBody(api, operation, request),
    ...checkToken(operation, request),
  ];
}

function checkParameters({ schemas }: Api, operation: JsonObject, request: MockRequest): string[] {
  const described = listAt(operation, "parameters").map((each) => schemas.resolve(each));
  const sent = { path: Object.entries(matchPath(operation, request) ?? {}), query: request.query };
  const problems = Object.entries(sent).flatMap(([place, parameters]) =>
    [...parameters].flatMap(([name, text]) => {
      const label = `the ${place} parameter ${name}`;
      const parameter = described.find((each) => each["in"] === place && each["name"] === name);
      const schema = objectAt(parameter, "schema");
      if (schema === undefined) return [`${label} is unknown`];
      const value = schema["type"] === "integer" && /^\d+$/.test(text) ? Number(text) : text;
      if (name === "per_page" && Number(text) > PAGE_SIZE_MAX) return [`${label} is too large`];
      return schemas.findProblems(label, schema, value);
    }),
  );
  const missing = described
    .filter((each) => each["in"] === "query" && each["required"] === true)
    .map((each) => textAt(each, "name") ?? "")
    .filter((name) => !request.query.has(name));
  return [...problems, ...missing.map((name) => `the query parameter ${name} is missing`)];
}

function checkBody({ schemas }: Api, operation: JsonObject, request: MockRequest): string[] {
  const described = schemas.resolve(operation["requestBody"]);
  if (request.text === "") return described["required"] === true ? ["the body is missing"] : [];
  const schema = schemaOf(described);
  if (schema === undefined) return ["the operation takes no body"];
  if (request.headers["content-type"] !== "application/json") return ["the body is not JSON"];
  return schemas.findProblems("body", schema, JSON.parse(request.text));
}

/**
 * A GitHub App has two kinds of token, a JWT (`eyJ…`) and an installation token (`ghs_…`). Each
 * works only for some operations.
 */
function checkToken(operation: JsonObject, { headers }: MockRequest): string[] {
  const { authorization = "" } = headers;
  const needsJwt = textAt(operation, "description")?.includes("You must use a [JWT]") === true;
  if (needsJwt !== authorization.startsWith("Bearer eyJ")) {
    return [needsJwt ? "the operation needs an app's JWT" : "the operation does not take a JWT"];
  }
  const isForApps = valueAt(operation, "x-github", "enabledForGitHubApps") === true;
  return authorization.startsWith("Bearer ghs_") && !isForApps
    ? ["the operation does not take an installation token"]
    : [];
}

function checkResponse(
  api: Api,
  request: MockRequest,
  { status, json }: MockResponse,
): { readonly json: Json; readonly problems: readonly string[] } {
  const { schemas } = api;
  const described = objectAt(findOperation(api, request), "responses", String(status));
  const schema =
    schemaOf(schemas.resolve(described)) ??
    (GENERAL_STATUSES.has(status) ? GENERAL_ERROR : undefined);
  if (schema === undefined) return { json, problems: [`the status ${status} is not documented`] };
  const completed = schemas.complete(schema, json);
  return { json: completed, problems: schemas.findProblems("response", schema, completed) };
}
