import { type Json, numberAt, objectAt, textAt, textsAt } from "../../core/model/object/json.ts";
import type { CommitStatus } from "../../ports/forge-port.ts";
import type { OpenPullRequest } from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";
import type { Dialect } from "./forge.ts";
import { COMMIT_STATUS_STATES, listJobs } from "./gitlab.ts";

interface Pipeline {
  readonly id: number;
  readonly commit: string;
  readonly ref: string;
}

/**
 * Makes a status a job of the merge request's pipeline, unless it is one already.
 *
 * GitLab creates a pipeline for a status that matches none, and a pipeline passes if its jobs have passed or
 * were skipped. So until CI has a job there, only a failure is posted: anything else could allow the merge.
 *
 * @returns whether to repeat the call later, because GitLab may start a pipeline that lacks the status.
 * @see https://gitlab.com/gitlab-org/gitlab/-/blob/master/app/services/ci/create_commit_status_service.rb
 * @see https://gitlab.com/gitlab-org/gitlab/-/blob/master/lib/gitlab/ci/status/composite.rb
 */
export async function ensureJob(
  http: ForgeClient,
  { repositoryPath: root, setCommitStatus }: Dialect,
  pull: Pick<OpenPullRequest, "number" | "headCommit" | "branch">,
  status: CommitStatus,
): Promise<boolean> {
  const pipeline = await findHeadPipeline(http, root, pull);
  // A fork's pipeline runs in the fork, and no job of this project can be part of it.
  if (pipeline === "foreign") return false;
  const isFailure = status.state === "failure" && status.isNeutral !== true;
  if (pipeline === undefined && !isFailure) return true;
  const { id: pipelineId, commit = pull.headCommit, ref: branch = pull.branch } = pipeline ?? {};
  const jobs = await listPipelineJobs({ http, root }, commit, pipelineId);
  const own = jobs.find((each) => textAt(each, "name") === status.context);
  const mayPost = isFailure || jobs.some(isJobOfCi);
  // An outdated job of ours is canceled, which lets no pipeline pass.
  const wanted: CommitStatus = mayPost
    ? status
    : { ...status, state: "superseded", isNeutral: undefined };
  if ((mayPost || own !== undefined) && !shows(own, wanted)) {
    await setCommitStatus(commit, { ...wanted, branch, pipelineId });
  }
  return !mayPost || (status.state !== "success" && status.isNeutral !== true);
}

async function listPipelineJobs(
  project: Parameters<typeof listJobs>[0],
  commit: string,
  id: number | undefined,
): Promise<readonly Json[]> {
  if (id === undefined) return listJobs(project, commit, {});
  const jobs = await listJobs(project, commit, { pipeline_id: String(id) });
  // Filter again, because GitLab before version 17.9 ignores `pipeline_id` in the query.
  return jobs.filter((each) => (numberAt(each, "pipeline_id") ?? id) === id);
}

/** A pipeline of skipped and manual jobs has not passed, but would with a success of ours. */
function isJobOfCi(job: Json): boolean {
  return (
    textAt(job, "name")?.startsWith("lockstep/") === false &&
    !["skipped", "manual"].includes(textAt(job, "status") ?? "")
  );
}

function shows(job: Json | undefined, { description, isNeutral, state }: CommitStatus): boolean {
  const states = isNeutral ? ["skipped", "success"] : [COMMIT_STATUS_STATES[state]];
  return states.includes(textAt(job, "status") ?? "") && textAt(job, "description") === description;
}

/**
 * The pipeline that decides whether GitLab allows the merge, or `undefined` if the head commit has
 * none yet. Like GitLab's `MergeRequest#diff_head_pipeline`, it ignores the pipeline of an earlier
 * commit. A "merged results pipeline" runs on a temporary merge commit, and counts if the head
 * commit is one of the merge's parents. `foreign` means that it runs in another project.
 *
 * @see https://gitlab.com/gitlab-org/gitlab/-/blob/master/app/models/merge_request.rb
 */
async function findHeadPipeline(
  http: ForgeClient,
  projectPath: string,
  { number, headCommit }: Pick<OpenPullRequest, "number" | "headCommit">,
): Promise<Pipeline | "foreign" | undefined> {
  const action = `find the pipeline of merge request ${number}`;
  async function read(path: string): Promise<Json> {
    return http.get(`${projectPath}/${path}`, action, { isConditional: true });
  }
  const request = await read(`merge_requests/${number}`);
  const json = objectAt(request, "head_pipeline");
  const [id, commit, ref] = [numberAt(json, "id"), textAt(json, "sha"), textAt(json, "ref")];
  if (id === undefined || commit === undefined || ref === undefined) return undefined;
  const projects = new Set([json, request].flatMap((each) => numberAt(each, "project_id") ?? []));
  if (commit === headCommit) return projects.size > 1 ? "foreign" : { id, commit, ref };
  // Only a merged results pipeline can still count. Its commit id is validated, because it goes
  // into the path of the next request.
  if (ref !== `refs/merge-requests/${number}/merge` || !/^[\w-]+$/.test(commit)) return undefined;
  const parents = textsAt(await read(`repository/commits/${commit}`), "parent_ids");
  return parents.includes(headCommit) ? { id, commit, ref } : undefined;
}
