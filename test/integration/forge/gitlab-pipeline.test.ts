import { expect, test } from "vitest";
import { openScriptedForge } from "../../support/forge/scripted-forge.ts";

const PULL = { number: 1, url: "url", branch: "bump", headCommit: "head" };
// GitLab's pipelines. `DETACHED` is a merge request pipeline, and `MERGED` is a merged results
// pipeline. The `OLD` ones ran for an earlier commit.
const BRANCH = { id: 1, sha: "head", ref: "bump" };
const DETACHED = { id: 2, project_id: 7, sha: "head", ref: "refs/merge-requests/1/head" };
const MERGED = { id: 3, sha: "merge-of-head", ref: "refs/merge-requests/1/merge" };
const OLD = { id: 4, sha: "old", ref: "refs/merge-requests/1/head" };
const OLD_MERGED = { id: 5, sha: "merge-of-old", ref: "refs/merge-requests/1/merge" };
/** The pipeline that GitLab creates for a status that matches no existing pipeline. */
const CREATED_ID = 99;

/**
 * A mock GitLab that selects pipelines as its `Ci::CreateCommitStatusService` does. The last of `pipelines`
 * is the merge request's head pipeline.
 * @param options.job The status of CI's job in each pipeline.
 */
async function openGitLab(
  pipelines: (typeof BRANCH)[],
  { job = "success", knowsSkipped = true } = {},
) {
  const statuses = [];
  const { previews } = await openScriptedForge("gitlab", ({ method, path, body }) => {
    const commit = /(?:commits|statuses)\/([^/]+)/.exec(path)?.[1];
    if (commit === undefined) {
      return { json: { project_id: 7, head_pipeline: pipelines.at(-1) ?? null } };
    }
    if (method === "POST") {
      if (body.state === "skipped" && !knowsSkipped) return { status: 400, json: {} };
      const pipeline = pipelines.findLast(
        ({ id, sha, ref }) => sha === commit && ref === body.ref && id === (body.pipeline_id ?? id),
      );
      const pipelineId = pipeline?.id ?? CREATED_ID;
      statuses.push({
        ...body,
        id: statuses.length,
        commit,
        status: body.state,
        pipeline_id: pipelineId,
      });
      return { status: 201 };
    }
    const jobs = pipelines.map(({ id }) => ({
      id: -id,
      name: "test",
      status: job,
      pipeline_id: id,
    }));
    const others = job === "none" ? [] : jobs;
    return path.endsWith("/statuses")
      ? { json: [...others, ...statuses.filter((each) => each.commit === commit)] }
      : { json: { parent_ids: ["tip", commit.replace("merge-of-", "")] } };
  });
  return {
    /** Sets the status if needed, and returns whether the call must be repeated later. */
    ensure: async (state, fields = {}) =>
      previews.ensureStatus(PULL, "lockstep/a", { state, description: state, ...fields }),
    states: () => statuses.map((each) => each.status),
    pipelineIds: () => statuses.map((each) => each.pipeline_id),
  };
}

test.each([
  ["a branch pipeline", [BRANCH], BRANCH.id],
  ["a merge request pipeline", [BRANCH, DETACHED], DETACHED.id],
  ["a merged results pipeline", [BRANCH, MERGED], MERGED.id],
])("a status is added to %s, and is not posted twice", async (_, pipelines, id) => {
  const gitLab = await openGitLab(pipelines);
  expect([await gitLab.ensure("success"), await gitLab.ensure("success")]).toEqual([false, false]);
  expect(gitLab.pipelineIds()).toEqual([id]);
});

test.each([
  ["no pipeline", []],
  ["the pipeline of an earlier commit", [OLD]],
  ["the merged results pipeline of an earlier commit", [OLD_MERGED]],
])("with %s, only a failure creates a pipeline", async (_, pipelines) => {
  const gitLab = await openGitLab(pipelines);
  expect(await gitLab.ensure("success")).toBe(true);
  expect(await gitLab.ensure("pending")).toBe(true);
  expect(await gitLab.ensure("failure", { isNeutral: true })).toBe(true);
  expect(gitLab.pipelineIds()).toEqual([]);
  await gitLab.ensure("failure");
  expect(gitLab.pipelineIds()).toEqual([CREATED_ID]);
});

test.each(["none", "skipped", "manual"])(
  "a pipeline whose other jobs are %s never passes through ours",
  async (job) => {
    const gitLab = await openGitLab([BRANCH], { job });
    for (const state of ["pending", "success", "failure", "success", "success"]) {
      expect(await gitLab.ensure(state)).toBe(true);
    }
    expect(gitLab.states()).toEqual(["failed", "canceled"]);
  },
);

test.each([
  [true, "skipped"],
  [false, "success"],
])(
  "a neutral status ends a pending job (GitLab knows skipped: %s)",
  async (knowsSkipped, state) => {
    const gitLab = await openGitLab([BRANCH], { knowsSkipped });
    await gitLab.ensure("pending");
    expect(await gitLab.ensure("pending", { isNeutral: true })).toBe(false);
    await gitLab.ensure("pending", { isNeutral: true });
    expect(gitLab.states()).toEqual(["pending", state]);
  },
);

test("a failure status is posted again when the merge request gets a new head pipeline", async () => {
  const pipelines = [BRANCH];
  const gitLab = await openGitLab(pipelines);
  expect(await gitLab.ensure("failure")).toBe(true);
  pipelines.push(DETACHED);
  await gitLab.ensure("failure");
  await gitLab.ensure("failure");
  expect(gitLab.pipelineIds()).toEqual([BRANCH.id, DETACHED.id]);
});

test("a pipeline that runs in a fork gets no status, and is not asked for again", async () => {
  const gitLab = await openGitLab([{ ...DETACHED, project_id: 8 }], { job: "none" });
  expect(await gitLab.ensure("failure")).toBe(false);
  expect(gitLab.states()).toEqual([]);
});
