import {
  type Json,
  type JsonObject,
  textAt,
  textsAt,
} from "../../../src/core/model/object/json.ts";
import { openGitHubJudge } from "./github/judge.ts";
import {
  hasCommit,
  MOCK_USERS,
  type MockDialect,
  type MockPull,
  type MockRepository,
  type MockRequest,
  type MockResponse,
  pageOf,
} from "./mock-forge.ts";
import { MERGE_METHODS } from "./mock-remote.ts";

/**
 * A mock of the GitHub Enterprise Server endpoints for pull requests and commit statuses. It sets
 * the fields that Lockstep reads. `openGitHubJudge` adds the other fields that GitHub's OpenAPI
 * description requires.
 * @see https://docs.github.com/en/rest/pulls/pulls
 * @see https://docs.github.com/en/rest/commits/statuses
 */
export const GITHUB: MockDialect = {
  base: "/api/v3",
  isAuthorized: (headers, token) =>
    headers.authorization === `Bearer ${token}` &&
    headers["x-github-api-version"] === "2022-11-28" &&
    headers["user-agent"] !== undefined,
  unauthorizedBody: { message: "Bad credentials", status: "401" },
  notFoundBody: { message: "Not Found", status: "404" },
  openJudge: openGitHubJudge,
  respond(request, repositories) {
    const [, path, subpath = ""] = /^\/repos\/([^/]+\/[^/]+)(\/.*)?$/.exec(request.path) ?? [];
    const repository = repositories.find((each) => each.path === path);
    return repository && respondForRepository({ ...request, path: subpath }, repository);
  },
};

function respondForRepository(
  request: MockRequest,
  repository: MockRepository,
): MockResponse | undefined {
  const { method, path, body } = request;
  if (path === "") {
    return { status: 200, json: { html_url: `https://github.example/${repository.path}` } };
  }
  if (path === "/pulls") {
    return method === "POST" ? openPull(body, repository) : listPulls(request, repository);
  }
  const [, statusCommit] = /^\/commits\/([0-9a-f]{40})\/status$/.exec(path) ?? [];
  if (statusCommit !== undefined) {
    const commitStatuses = repository.statuses
      .filter(({ commit }) => commit === statusCommit)
      .toReversed();
    const newestByContext = new Map(commitStatuses.map((each) => [each.context, each]));
    const statuses = [...newestByContext.values()].map(({ context, state, description }) => ({
      context,
      state,
      description,
    }));
    return { status: 200, json: { statuses } };
  }
  const statusPathMatch = /^\/statuses\/([0-9a-f]{40})$/.exec(path);
  if (statusPathMatch !== null) return addStatus(statusPathMatch[1] ?? "", body, repository);
  const [, number, pullSubpath = ""] = /^\/(?:pulls|issues)\/(\d+)(\/\w+)?$/.exec(path) ?? [];
  const pull = repository.pulls.find((each) => String(each.number) === number);
  return pull && respondForPull({ ...request, path: pullSubpath }, pull, repository);
}

function respondForPull(
  { method, path, body }: MockRequest,
  pull: MockPull,
  repository: MockRepository,
): MockResponse {
  switch (`${method} ${path}`) {
    case "POST /comments":
      pull.comments.push(textAt(body, "body") ?? "");
      return { status: 201, json: { id: pull.comments.length } };
    case "GET /comments":
      return { status: 200, json: pull.comments.map((text, id) => ({ id, body: text })) };
    case "GET /commits":
      return {
        status: 200,
        json: (pull.messages ?? []).map((message) => ({ commit: { message } })),
      };
    case "POST /requested_reviewers":
      return requestReviewers(body, pull, repository);
    case "POST /labels":
      for (const name of textsAt(body, "labels")) pull.labels.add(name);
      return { status: 200, json: [...pull.labels].map((name) => ({ name })) };
    case "PUT /merge":
      return mergePull(body, pull, repository);
    case "PATCH ":
      updatePull(pull, body);
      return { status: 200, json: toPullJson(pull, repository) };
    default:
      return { status: 200, json: toPullJson(pull, repository) };
  }
}

/** @see https://docs.github.com/en/rest/pulls/pulls#merge-a-pull-request */
function mergePull(body: JsonObject, pull: MockPull, repository: MockRepository): MockResponse {
  const { remote, path } = repository;
  const method = MERGE_METHODS.find((each) => each === body["merge_method"]) ?? "merge";
  const { number, head, title, messages = [] } = pull;
  const message =
    method === "merge"
      ? `Merge pull request #${number} from ${path.split("/")[0]}/${head}\n\n${title}`
      : [`${title} (#${number})`, ...messages.map((each) => `* ${each}`)].join("\n\n");
  const deletesHead = remote?.settings.deletesMergedBranches === true;
  const sha = remote?.merge(pull, { method, message, deletesHead });
  return sha === undefined
    ? { status: 405, json: { message: "Pull Request is not mergeable" } }
    : { status: 200, json: { sha, merged: true, message: "Pull Request successfully merged" } };
}

function requestReviewers(
  body: JsonObject,
  pull: MockPull,
  repository: MockRepository,
): MockResponse {
  const users = textsAt(body, "reviewers");
  if (!users.every((name) => MOCK_USERS.includes(name))) {
    const message = "Reviews may only be requested from collaborators.";
    return { status: 422, json: { message }, isUndocumented: true };
  }
  pull.reviewers = [...(pull.reviewers ?? []), ...users, ...textsAt(body, "team_reviewers")];
  return { status: 201, json: toListedPullJson(pull, repository) };
}

function updatePull(pull: MockPull, body: JsonObject): void {
  pull.title = textAt(body, "title") ?? pull.title;
  pull.body = textAt(body, "body") ?? pull.body;
  if (body["state"] === "closed" && pull.state === "open") pull.state = "closed";
}

function openPull(body: JsonObject, repository: MockRepository): MockResponse {
  const head = textAt(body, "head") ?? "";
  const base = textAt(body, "base") ?? "";
  if (!repository.branches.has(head)) {
    return validationFailed({ resource: "PullRequest", field: "head", code: "invalid" });
  }
  if (repository.branches.get(head) === repository.branches.get(base)) {
    return validationFailed({ code: "custom", message: `No commits between ${base} and ${head}` });
  }
  const isDuplicate = repository.pulls.some(
    (each) =>
      each.state === "open" &&
      each.head === head &&
      each.base === base &&
      each.headRepository === repository.id,
  );
  if (isDuplicate) {
    return validationFailed({
      code: "custom",
      message: `A pull request already exists for team:${head}.`,
    });
  }
  const pull: MockPull = {
    number: repository.pulls.length + 1,
    head,
    base,
    headRepository: repository.id,
    title: textAt(body, "title") ?? "",
    body: textAt(body, "body") ?? "",
    state: "open",
    labels: new Set(),
    comments: [],
  };
  repository.pulls.push(pull);
  return { status: 201, json: toPullJson(pull, repository) };
}

/**
 * Lists pull requests. As on GitHub, the `head` filter is ignored unless it has the form
 * `owner:branch`.
 */
function listPulls(request: MockRequest, repository: MockRepository): MockResponse {
  const { query } = request;
  const [owner = ""] = repository.path.split("/");
  const [, headBranch] = /^[^:]+:(.+)$/.exec(query.get("head") ?? "") ?? [];
  const isSameOwner = query.get("head")?.startsWith(`${owner}:`) === true;
  const state = query.get("state") ?? "open";
  const matchingPulls = repository.pulls
    .filter((each) => headBranch === undefined || (isSameOwner && each.head === headBranch))
    .filter((each) => each.base === (query.get("base") ?? each.base))
    .filter((each) => state === "all" || (each.state === "open") === (state === "open"))
    .toReversed();
  const items = matchingPulls.map((each) => toListedPullJson(each, repository));
  return { status: 200, ...pageOf(items, request) };
}

function addStatus(commit: string, body: JsonObject, repository: MockRepository): MockResponse {
  // GitHub's OpenAPI description mentions validation errors for this operation, but lists only the
  // status 201.
  const refusal = { status: 422, isUndocumented: true } as const;
  if (!hasCommit(repository, commit)) {
    return { ...refusal, json: { message: `No commit found for SHA: ${commit}` } };
  }
  const description = textAt(body, "description") ?? "";
  if (description.length > 140) {
    const message = "description is too long (maximum is 140 characters)";
    return { ...validationFailed({ code: "custom", message }), ...refusal };
  }
  if (/[\u{10000}-\u{10FFFF}]/u.test(description)) {
    const message = "description doesn't accept 4-byte Unicode";
    return { ...validationFailed({ code: "custom", message }), ...refusal };
  }
  const context = textAt(body, "context") ?? "default";
  repository.statuses.unshift({
    commit,
    context,
    state: textAt(body, "state") ?? "",
    description,
  });
  return { status: 201, json: { id: repository.statuses.length } };
}

function toPullJson(pull: MockPull, repository: MockRepository): JsonObject {
  return { ...toListedPullJson(pull, repository), merged: pull.state === "merged" };
}

function toListedPullJson(pull: MockPull, repository: MockRepository): JsonObject {
  const { number, head, base, title, body, state } = pull;
  return {
    number,
    html_url: `https://github.example/${repository.path}/pull/${number}`,
    state: state === "open" ? "open" : "closed",
    title,
    body: body === "" ? null : body,
    merged_at: state === "merged" ? "2030-01-01T00:00:00Z" : null,
    merge_commit_sha: pull.mergeCommit ?? null,
    head: {
      ref: head,
      sha: pull.headCommit ?? repository.branches.get(head) ?? "",
      repo: { id: pull.headRepository },
    },
    base: { ref: base, sha: repository.branches.get(base) ?? "", repo: { id: repository.id } },
  };
}

function validationFailed(error: Json): MockResponse {
  return { status: 422, json: { message: "Validation Failed", errors: [error] } };
}
