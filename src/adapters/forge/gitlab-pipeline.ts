import { type Json, numberAt, objectAt, textAt, textsAt } from "../../core/model/object/json.ts";
import type { OpenPullRequest } from "../../ports/preview-forge.ts";
import type { ForgeClient } from "./client.ts";

interface Pipeline {
  readonly id: number;
  readonly commit: string;
  readonly ref: string;
}

/**
 * The pipeline that decides whether GitLab allows the merge, or `undefined` if the head commit has
 * none yet. Like GitLab's `MergeRequest#diff_head_pipeline`, it ignores the pipeline of an earlier
 * commit. A "merged results pipeline" runs on a temporary merge commit, and counts if the head
 * commit is one of the merge's parents.
 *
 * @see https://gitlab.com/gitlab-org/gitlab/-/blob/master/app/models/merge_request.rb
 */
export async function findHeadPipeline(
  http: ForgeClient,
  projectPath: string,
  { number, headCommit }: Pick<OpenPullRequest, "number" | "headCommit">,
): Promise<Pipeline | undefined> {
  const action = `find the pipeline of merge request ${number}`;
  async function read(path: string): Promise<Json> {
    return http.get(`${projectPath}/${path}`, action, { isConditional: true });
  }
  const json = objectAt(await read(`merge_requests/${number}`), "head_pipeline");
  const [id, commit, ref] = [numberAt(json, "id"), textAt(json, "sha"), textAt(json, "ref")];
  if (id === undefined || commit === undefined || ref === undefined) return undefined;
  if (commit === headCommit) return { id, commit, ref };
  // Only a merged results pipeline can still count. Its commit id is validated, because it goes
  // into the path of the next request.
  if (ref !== `refs/merge-requests/${number}/merge` || !/^[\w-]+$/.test(commit)) return undefined;
  const parents = textsAt(await read(`repository/commits/${commit}`), "parent_ids");
  return parents.includes(headCommit) ? { id, commit, ref } : undefined;
}
