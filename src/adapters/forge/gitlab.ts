import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import type {
  CommitStatus,
  ForgePort,
  NewPullRequest,
  PostedStatus,
  PullRequest,
  PullRequestQuery,
} from "../../ports/forge-port.ts";
import type { ForgeClient, ForgeRequest } from "./client.ts";
import { readCommitStatus } from "./commit-status.ts";
import { createFileUrlFinder, PULL_REQUESTS_PER_PAGE, readPages } from "./pagination.ts";
import {
  checkTextLimits,
  type PullRequestFields,
  readPullRequest,
  searchPullRequests,
} from "./pull-request.ts";

interface Project {
  readonly http: ForgeClient;
  readonly api: string;
  /** The project's path in the API: `/projects/group%2Fname`. */
  readonly root: string;
}

/** GitLab's text limits, in characters. `description` is the text of a commit status. */
const LIMITS = { title: 255, body: 1_048_576, description: 255 };

/** GitLab's HTTP status for a second open merge request between the same branches. */
const DUPLICATE_STATUS = 409;

/** Our state for each GitLab merge request state. `locked` means that a merge is in progress. */
const MERGE_REQUEST_STATES: ReadonlyMap<string, PullRequest["state"]> = new Map([
  ["opened", "open"],
  ["locked", "open"],
  ["merged", "merged"],
  ["closed", "closed"],
]);

/** GitLab's name for each of our commit status states. */
const COMMIT_STATUS_STATES = {
  pending: "pending",
  success: "success",
  failure: "failed",
  superseded: "canceled",
};

/** The authorization header for a personal, project, group or OAuth token. */
export function gitLabHeaders(token: string): Readonly<Record<string, string>> {
  return { authorization: `Bearer ${token}` };
}

/**
 * Merge requests and commit statuses of a project at GitLab.
 * @see https://docs.gitlab.com/api/merge_requests/
 */
export function createGitLabForge(
  http: ForgeClient,
  target: { readonly api: string; readonly repository: string },
): ForgePort {
  const root = `/projects/${encodeURIComponent(target.repository)}`;
  const project: Project = { http, api: target.api, root };
  return {
    limits: LIMITS,
    findPullRequest: async (criteria) => await findMergeRequest(project, criteria),
    createPullRequest: async (request) => await createMergeRequest(project, request),
    async updatePullRequest(number, { title, body }) {
      checkTextLimits({ title, body }, LIMITS, target.api);
      await http.requestJson({
        method: "PUT",
        path: `${root}/merge_requests/${number}`,
        body: { title, description: escapeQuickActions(body) },
        action: `update merge request ${number}`,
      });
    },
    async addLabels(number, labels) {
      await http.requestJson({
        method: "PUT",
        path: `${root}/merge_requests/${number}`,
        // GitLab creates missing labels.
        body: { add_labels: labels.join(",") },
        action: `label merge request ${number}`,
      });
    },
    async comment(number, body) {
      checkTextLimits({ body }, LIMITS, target.api);
      await http.requestJson({
        method: "POST",
        path: `${root}/merge_requests/${number}/notes`,
        body: { body: escapeQuickActions(body) },
        action: `comment on merge request ${number}`,
      });
    },
    closePullRequest: async (number) => await closePullRequest(project, number),
    findFileUrl: createFileUrlFinder({
      http,
      root,
      webUrlField: "web_url",
      filePathPrefix: "-/blob",
    }),
    setCommitStatus: async (commit, status) => await setCommitStatus(project, commit, status),
    findCommitStatus: async (commit, context, pipelineId) =>
      await findStatus(project, commit, context, pipelineId),
    close: async () => await http.close(),
  };
}

async function createMergeRequest(
  project: Project,
  { head, base, title, body }: NewPullRequest,
): Promise<PullRequest> {
  const { http, api, root } = project;
  checkTextLimits({ title, body }, LIMITS, api);
  const request = {
    method: "POST",
    path: `${root}/merge_requests`,
    body: {
      source_branch: head,
      target_branch: base,
      title,
      description: escapeQuickActions(body),
    },
    action: "open a merge request",
  } as const;
  const response = await http.send(request);
  const existing =
    response.status === DUPLICATE_STATUS
      ? await findMergeRequest(project, { head, base })
      : undefined;
  if (existing?.state === "open") return existing;
  return readPullRequest(http.jsonOrThrow(response, request), parseMergeRequest, api);
}

async function closePullRequest({ http, api, root }: Project, number: number): Promise<void> {
  const path = `${root}/merge_requests/${number}`;
  const action = `close merge request ${number}`;
  const current = await http.requestJson({ method: "GET", path, action });
  // Check the state first: GitLab versions respond differently to a close after a merge.
  if (readPullRequest(current, parseMergeRequest, api).state !== "open") return;
  await http.requestJson({ method: "PUT", path, body: { state_event: "close" }, action });
}

async function findMergeRequest(
  { http, api, root }: Project,
  criteria: PullRequestQuery,
): Promise<PullRequest | undefined> {
  const query = new URLSearchParams({
    source_branch: criteria.head,
    order_by: "created_at",
    sort: "desc",
    per_page: String(PULL_REQUESTS_PER_PAGE),
  });
  const path = `${root}/merge_requests?${query.toString()}`;
  return await searchPullRequests(http, { path, action: "list merge requests" }, criteria, (page) =>
    page
      .filter((each) => isFromBranch(each, criteria.head))
      .map((each) => readPullRequest(each, parseMergeRequest, api)),
  );
}

/**
 * Whether a merge request comes from this branch, and not from a fork's branch of the same name.
 */
function isFromBranch(json: Json, head: string): boolean {
  return (
    textAt(json, "source_branch") === head &&
    numberAt(json, "source_project_id") === numberAt(json, "target_project_id")
  );
}

async function setCommitStatus(
  { http, api, root }: Project,
  commit: string,
  status: CommitStatus,
): Promise<void> {
  const { context, state, description, url, branch, pipelineId } = status;
  checkTextLimits({ description }, LIMITS, api);
  const request: ForgeRequest = {
    method: "POST",
    path: `${root}/statuses/${encodeURIComponent(commit)}`,
    body: {
      name: context,
      state: COMMIT_STATUS_STATES[state],
      description,
      ...(url === undefined ? {} : { target_url: url }),
      ...(branch === undefined ? {} : { ref: branch }),
      ...(pipelineId === undefined ? {} : { pipeline_id: pipelineId }),
    },
    action: `set the status of commit ${commit}`,
  };
  const response = await http.send(request);
  if (response.status === 400 && state === "pending") {
    // GitLab rejects a transition from pending to pending, which is harmless.
    if ((await findStatus({ http, api, root }, commit, context))?.state === "pending") return;
  }
  http.jsonOrThrow(response, request);
}

async function findStatus(
  { http, root }: Project,
  commit: string,
  context: string,
  pipelineId?: number,
): Promise<PostedStatus | undefined> {
  const query = new URLSearchParams({ name: context, per_page: "100" });
  if (pipelineId !== undefined) query.set("pipeline_id", String(pipelineId));
  const path = `${root}/repository/commits/${encodeURIComponent(commit)}/statuses?${query.toString()}`;
  const pages: (readonly Json[])[] = [];
  const action = `read the status of commit ${commit}`;
  for await (const page of readPages(http, { path, action })) {
    pages.push(page.filter((each) => textAt(each, "name") === context));
  }
  // Each pipeline of the commit may have its own status, so take the newest.
  const [newest] = pages
    .flat()
    // Filter again, because GitLab before version 17.9 ignores `pipeline_id` in the query.
    .filter(
      (each) =>
        pipelineId === undefined || (numberAt(each, "pipeline_id") ?? pipelineId) === pipelineId,
    )
    .toSorted((a, b) => (numberAt(b, "id") ?? 0) - (numberAt(a, "id") ?? 0));
  return newest === undefined ? undefined : readCommitStatus(newest);
}

function parseMergeRequest(json: Json): PullRequestFields {
  return {
    number: numberAt(json, "iid"),
    url: textAt(json, "web_url"),
    state: MERGE_REQUEST_STATES.get(textAt(json, "state") ?? ""),
    headCommit: textAt(json, "sha"),
    base: textAt(json, "target_branch"),
    title: textAt(json, "title"),
    body: textAt(json, "description"),
  };
}

/**
 * Escapes lines such as `/merge`, which GitLab would run as quick actions with our token's
 * permissions. The backslash is not rendered.
 *
 * @see https://docs.gitlab.com/user/project/quick_actions/
 */
export function escapeQuickActions(text: string): string {
  return text.replaceAll(/^([^\S\r\n]*)(?=\/[a-z_]+(?:\s|$))/gim, "$1\\");
}
