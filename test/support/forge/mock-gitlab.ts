import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";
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

/**
 * A mock of the GitLab endpoints for merge requests and commit statuses, served under `/gitlab`.
 * @see https://docs.gitlab.com/api/merge_requests/
 * @see https://docs.gitlab.com/api/commits/#set-commit-pipeline-status
 */
export const GITLAB: MockDialect = {
  base: "/gitlab/api/v4",
  isAuthorized: (headers, token) => headers.authorization === `Bearer ${token}`,
  unauthorizedBody: { message: "401 Unauthorized" },
  notFoundBody: { message: "404 Not found" },
  respond(request, repositories) {
    if (request.path === "/users") {
      const names = MOCK_USERS.filter((name) => name === request.query.get("username"));
      return { status: 200, json: names.map(toUserJson) };
    }
    const [, id = "", subpath = ""] = /^\/projects\/([^/]+)(\/.*)?$/.exec(request.path) ?? [];
    const repository = repositories.find((each) => each.path === decodeURIComponent(id));
    if (repository === undefined) {
      return { status: 404, json: { message: "404 Project Not Found" } };
    }
    return subpath === ""
      ? { status: 200, json: { web_url: `https://gitlab.example/${repository.path}` } }
      : respondForRepository({ ...request, path: subpath }, repository);
  },
};

function respondForRepository(
  request: MockRequest,
  repository: MockRepository,
): MockResponse | undefined {
  const { method, path, body } = request;
  if (path === "/merge_requests") {
    return method === "POST"
      ? openMergeRequest(body, repository)
      : listMergeRequests(request, repository);
  }
  const [, postedCommit] = /^\/statuses\/([0-9a-f]{40})$/.exec(path) ?? [];
  if (postedCommit !== undefined) return setStatus(postedCommit, body, repository);
  const [, listedCommit] = /^\/repository\/commits\/([0-9a-f]{40})\/statuses$/.exec(path) ?? [];
  if (listedCommit !== undefined) return listStatuses(listedCommit, request, repository);
  const [, number, mergeRequestSubpath = ""] = /^\/merge_requests\/(\d+)(\/\w+)?$/.exec(path) ?? [];
  const pull = repository.pulls.find((each) => String(each.number) === number);
  return (
    pull && respondForMergeRequest({ ...request, path: mergeRequestSubpath }, pull, repository)
  );
}

function respondForMergeRequest(
  { method, path, body }: MockRequest,
  pull: MockPull,
  repository: MockRepository,
): MockResponse {
  if (method === "POST" && path === "/notes") {
    pull.comments.push(textAt(body, "body") ?? "");
    return { status: 201, json: { id: pull.comments.length } };
  }
  if (path === "/notes") {
    return { status: 200, json: pull.comments.map((text) => ({ body: text })) };
  }
  if (path === "/commits") {
    return { status: 200, json: (pull.messages ?? []).map((message) => ({ message })) };
  }
  if (method === "PUT" && path === "/merge") return acceptMergeRequest(body, pull, repository);
  if (method === "PUT") updateMergeRequest(pull, body);
  return { status: 200, json: toMergeRequestJson(pull, repository) };
}

/**
 * A request cannot ask for a rebase: that is the project's merge method. A squash makes no merge commit,
 * as in a project that fast-forwards.
 * @see https://docs.gitlab.com/api/merge_requests/#merge-a-merge-request
 */
function acceptMergeRequest(
  body: JsonObject,
  pull: MockPull,
  repository: MockRepository,
): MockResponse {
  const { remote, path } = repository;
  const { number, head, base, title } = pull;
  const projectMethod = remote?.settings.fastForwards === true ? "rebase" : "merge";
  const method = body["squash"] === true ? "squash" : projectMethod;
  const message =
    method === "merge"
      ? `Merge branch '${head}' into '${base}'\n\n${title}\n\nSee merge request ${path}!${number}`
      : title;
  const deletesHead = body["should_remove_source_branch"] === true;
  const commit = remote?.merge(pull, { method, message, deletesHead });
  if (commit === undefined) return { status: 405, json: { message: "405 Method Not Allowed" } };
  const commits = {
    merge_commit_sha: method === "merge" ? commit : null,
    squash_commit_sha: method === "squash" ? commit : null,
  };
  return { status: 200, json: { ...toMergeRequestJson(pull, repository), ...commits } };
}

function updateMergeRequest(pull: MockPull, body: JsonObject): void {
  pull.title = textAt(body, "title") ?? pull.title;
  pull.body = textAt(body, "description") ?? pull.body;
  for (const name of textAt(body, "add_labels")?.split(",") ?? []) pull.labels.add(name);
  if ("reviewer_ids" in body) {
    pull.reviewers = listAt(body, "reviewer_ids").flatMap((id) => MOCK_USERS[Number(id) - 1] ?? []);
  }
  if (body["state_event"] === "close" && pull.state === "open") pull.state = "closed";
}

function openMergeRequest(body: JsonObject, repository: MockRepository): MockResponse {
  const head = textAt(body, "source_branch") ?? "";
  const base = textAt(body, "target_branch") ?? "";
  if (!repository.branches.has(head)) {
    const message = { source_branch: [`"${head}" does not exist`] };
    return { status: 400, json: { message } };
  }
  const duplicate = repository.pulls.find(
    (each) =>
      each.state === "open" &&
      each.head === head &&
      each.base === base &&
      each.headRepository === repository.id,
  );
  if (duplicate !== undefined) {
    const message = `Another open merge request already exists for this source branch: !${duplicate.number}`;
    return { status: 409, json: { message: [message] } };
  }
  const pull: MockPull = {
    number: repository.pulls.length + 1,
    head,
    base,
    headRepository: repository.id,
    title: textAt(body, "title") ?? "",
    body: textAt(body, "description") ?? "",
    state: "open",
    labels: new Set(),
    comments: [],
  };
  repository.pulls.push(pull);
  return { status: 201, json: toMergeRequestJson(pull, repository) };
}

function listMergeRequests(request: MockRequest, repository: MockRepository): MockResponse {
  const { query } = request;
  const found = repository.pulls
    .filter((each) => each.head === (query.get("source_branch") ?? each.head))
    .filter((each) => each.base === (query.get("target_branch") ?? each.base))
    .toReversed()
    .map((each) => toMergeRequestJson(each, repository));
  return { status: 200, ...pageOf(found, request) };
}

/**
 * Sets a commit status. As on GitLab, each name has at most one pending status, which cannot be set
 * to pending again.
 */
function setStatus(commit: string, body: JsonObject, repository: MockRepository): MockResponse {
  if (!hasCommit(repository, commit)) {
    return { status: 404, json: { message: "404 Commit Not Found" } };
  }
  const context = textAt(body, "name") ?? "default";
  const state = textAt(body, "state") ?? "";
  const description = textAt(body, "description") ?? "";
  const pendingStatus = repository.statuses.find(
    (each) => each.commit === commit && each.context === context && each.state === "pending",
  );
  if (pendingStatus !== undefined && state === "pending") {
    const message = `Cannot transition status via :enqueue from :pending (Reason(s): Status cannot transition via "enqueue")`;
    return { status: 400, json: { message } };
  }
  if (pendingStatus === undefined) {
    repository.statuses.unshift({ commit, context, state, description });
  } else Object.assign(pendingStatus, { state, description });
  return { status: 201, json: { id: repository.statuses.length } };
}

function listStatuses(
  commit: string,
  request: MockRequest,
  repository: MockRepository,
): MockResponse {
  const found = repository.statuses
    .filter((each) => each.commit === commit && each.context === request.query.get("name"))
    .map((each) => ({ name: each.context, status: each.state, description: each.description }));
  return { status: 200, ...pageOf(found, request) };
}

function toMergeRequestJson(pull: MockPull, repository: MockRepository): JsonObject {
  const { number, head, base, title, body, state } = pull;
  return {
    id: 1_000 + number,
    iid: number,
    web_url: `https://gitlab.example/${repository.path}/-/merge_requests/${number}`,
    state: state === "open" ? "opened" : state,
    title,
    description: body === "" ? null : body,
    source_branch: head,
    target_branch: base,
    source_project_id: pull.headRepository,
    target_project_id: repository.id,
    sha: pull.headCommit ?? repository.branches.get(head) ?? null,
    reviewers: (pull.reviewers ?? []).map(toUserJson),
  };
}

function toUserJson(username: string): JsonObject {
  return { id: MOCK_USERS.indexOf(username) + 1, username };
}
