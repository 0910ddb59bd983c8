import { expect, onTestFinished, test } from "vitest";
import { openForge } from "../../../src/adapters/forge/connection.ts";
import { startMockForge } from "../../support/forge/mock-forge.ts";
import { GITHUB } from "../../support/forge/mock-github.ts";
import { GITLAB } from "../../support/forge/mock-gitlab.ts";
import { openScriptedForge } from "../../support/forge/scripted-forge.ts";

const [HEAD, TIP, BASE] = ["a", "b", "c"].map((digit) => digit.repeat(40));
const PULL_URL = "https://forge.example/a/b/pull/1";

/** A GitHub pull request into repository 1. With another `repo` as its head, it is from a fork. */
function pull(number: number, repo: object | null, base = "main") {
  return {
    number,
    html_url: PULL_URL,
    head: { ref: "bump", sha: HEAD, repo },
    base: { ref: base, repo: { id: 1 } },
  };
}

/** A GitLab merge request into project 1. With another source `project`, it is from a fork. */
function mergeRequest(iid: number, project: number) {
  return {
    iid,
    web_url: PULL_URL,
    sha: HEAD,
    source_branch: "bump",
    target_branch: "main",
    source_project_id: project,
    target_project_id: 1,
  };
}

/** Comments that contain the marker. Lockstep's token belongs to user 5. */
function comments(authorField: string) {
  return [
    { id: 11, body: "marker ours", [authorField]: { id: 5, type: "Bot" } },
    { id: 12, body: "marker copied", [authorField]: { id: 6, type: "User" } },
    { id: 13, body: "> marker quoted", [authorField]: { id: 5, type: "Bot" } },
  ];
}

const GITHUB_ROUTES = {
  "GET /repos/a/b/pulls": [pull(1, { id: 1 }), pull(2, { id: 2 }), pull(4, { id: 1 }, "other")],
  [`GET /repos/a/b/compare/${TIP}...${HEAD}`]: {
    merge_base_commit: { sha: BASE },
    total_commits: 1,
    commits: [{ sha: HEAD }],
  },
  "GET /repos/a/b/issues/1/comments": comments("user"),
  "PATCH /repos/a/b/issues/comments/11": {},
};
const GITLAB_ROUTES = {
  "GET /projects/a%2Fb/merge_requests": [mergeRequest(1, 1), mergeRequest(2, 2)],
  "GET /projects/a%2Fb/repository/merge_base": { id: BASE },
  "GET /projects/a%2Fb/repository/commits": [{ id: HEAD }],
  "GET /projects/a%2Fb/merge_requests/1/notes": comments("author"),
  "PUT /projects/a%2Fb/merge_requests/1/notes/11": {},
};
const USER_ROUTE = { "GET /user": { id: 5 } };

test.each([
  {
    name: "GitHub",
    forge: "github",
    dialect: GITHUB,
    routes: { ...GITHUB_ROUTES, ...USER_ROUTE },
    expectedBody: "/merge",
  },
  {
    name: "GitHub with a token that cannot read its user",
    forge: "github",
    dialect: GITHUB,
    routes: GITHUB_ROUTES,
    expectedBody: "/merge",
  },
  {
    name: "GitLab",
    forge: "gitlab",
    dialect: GITLAB,
    routes: { ...GITLAB_ROUTES, ...USER_ROUTE },
    // Escaped, because GitLab would run it as a quick action.
    expectedBody: "\\/merge",
  },
])(
  "$name: pull requests from forks are skipped, and only Lockstep's own comment is edited",
  async ({ forge, dialect, routes, expectedBody }) => {
    const bodies: unknown[] = [];
    function respond({ method, path, body }) {
      if (method !== "GET") bodies.push(body);
      const json = routes[`${method} ${path}`];
      return json === undefined
        ? { status: 403, json: { message: "Forbidden" } }
        : { status: 200, json };
    }
    const server = await startMockForge({ ...dialect, respond }, "token");
    const client = openForge(
      { forge, api: server.api, caFile: server.caFile, repository: "a/b" },
      { configFolder: "/", token: "token" },
    );
    onTestFinished(async () => {
      await client.close();
      await server.close();
    });
    const openPulls = await client.previews.listOpen("main");
    expect(openPulls).toEqual([{ number: 1, url: PULL_URL, branch: "bump", headCommit: HEAD }]);
    expect(await client.previews.compare({ base: TIP, head: HEAD })).toEqual({
      mergeBase: BASE,
      commits: [HEAD],
    });
    expect(await client.previews.listComments(1, "marker")).toEqual([
      { id: 11, body: "marker ours" },
    ]);
    await client.previews.editComment(1, { id: 11, body: "/merge" });
    expect(bodies).toEqual([{ body: expectedBody }]);
  },
);

test("GitHub: a pull request from a deleted fork is skipped", async () => {
  // GitHub's OpenAPI description does not allow `head.repo` to be null.
  const response = { json: [pull(1, null)], isUndocumented: true } as const;
  const { previews } = await openScriptedForge("github", () => response);
  expect(await previews.listOpen("main")).toEqual([]);
});
