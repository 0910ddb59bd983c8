import { describe, expect, onTestFinished, test } from "vitest";
import { makeGitHubFixture, makeGitLabFixture } from "../../support/forge/forge-fixture.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

const HEAD = "lockstep/demo/shop-adopt";
const REQUEST = { head: HEAD, base: "main", title: "Adopt", body: "b" };

describe("GitLab", () => {
  test("a commit status names its branch", async () => {
    const fixture = await makeGitLabFixture();
    const repository = await fixture.makeRepository();
    let sent: unknown;
    fixture.forge.override = ({ body }) => {
      sent = body;
      return { status: 201, json: {} };
    };
    const status = { context: "c", state: "success", description: "d", branch: "staging" } as const;
    await fixture.open(repository).setCommitStatus("c0ffee", status);
    expect(sent).toMatchObject({ ref: "staging" });
    await fixture.close();
  });

  test("the error for a write to a renamed project names the setting to change", async () => {
    const fixture = await makeGitLabFixture();
    const repository = await fixture.makeRepository();
    fixture.forge.override = () => ({ status: 405, json: {} });
    expect(await errorOf(fixture.open(repository).comment(1, "b"))).toContain(
      "renamed or moved, update reports.pullRequest.repository",
    );
    await fixture.close();
  });

  test("lines that start with a slash are not run as quick actions", async () => {
    const fixture = await makeGitLabFixture();
    const repository = await fixture.makeRepository();
    await fixture.push(repository, HEAD);
    const forge = fixture.open(repository);
    const body = "/merge\nsee /close\n  /approve now\r\n/spec/replicas\n/label ~x\n/";
    await forge.createPullRequest({ ...REQUEST, body });
    await forge.comment(1, body);
    const escaped = "\\/merge\nsee /close\n  \\/approve now\r\n/spec/replicas\n\\/label ~x\n/";
    expect(fixture.find(repository).pulls[0]).toMatchObject({ body: escaped, comments: [escaped] });
    await fixture.close();
  });

  test("a rejected pending status is an error unless the commit is already pending", async () => {
    const fixture = await makeGitLabFixture();
    const repository = await fixture.makeRepository();
    const commit = await fixture.push(repository, "main");
    fixture.forge.override = ({ method }) =>
      method === "POST" ? { status: 400, json: { message: "name is too long" } } : undefined;
    const status = { context: "c", state: "pending", description: "d" } as const;
    expect(await errorOf(fixture.open(repository).setCommitStatus(commit, status))).toMatch(
      // `refused` is the code for a valid request that the forge rejected.
      /^refused: .*400: name is too long/,
    );
    await fixture.close();
  });
});

describe("GitHub", () => {
  test("rejected labels are reported", async () => {
    const fixture = await makeGitHubFixture();
    const repository = await fixture.makeRepository();
    await fixture.push(repository, HEAD);
    const forge = fixture.open(repository);
    fixture.forge.override = ({ path }) =>
      path.endsWith("/labels")
        ? { status: 403, json: { message: "Resource not accessible" } }
        : undefined;
    await forge.createPullRequest(REQUEST);
    expect(await errorOf(forge.addLabels(1, ["drift"]))).toMatch(
      /^forbidden: .*the token lacks permission to label pull request 1 \(403/,
    );
    await fixture.close();
  });

  test("another branch's pull request is not returned when the server ignores the filter", async () => {
    const fixture = await makeGitHubFixture();
    const repository = await fixture.makeRepository();
    const forge = fixture.open(repository);
    await fixture.push(repository, "b0");
    await forge.createPullRequest({ ...REQUEST, head: "b0" });
    // More than one page of pull requests.
    const { pulls } = fixture.find(repository);
    for (let index = 1; index < 120; index += 1) {
      pulls.push({ ...pulls[0], number: index + 1, head: `b${index}` });
    }
    fixture.forge.override = ({ query }) => {
      query.delete("head");
      return undefined;
    };
    expect(await forge.findPullRequest(REQUEST)).toBeUndefined();
    expect((await forge.findPullRequest({ head: "b3", base: "main" }))?.number).toBe(4);
    await fixture.close();
  });
});

async function openGitHub() {
  const fixture = await makeGitHubFixture();
  onTestFinished(async () => fixture.close());
  const repository = await fixture.makeRepository();
  const commit = await fixture.push(repository, HEAD);
  return {
    forge: fixture.open(repository),
    commit,
    statuses: async () => fixture.statusesOf(repository, commit),
  };
}

describe("a description with characters above U+FFFF", () => {
  const STATUS = { state: "failure", description: "bad é🚀 \uD83D" } as const;

  test("is cleaned, so that GitHub accepts it", async () => {
    const { forge, commit, statuses } = await openGitHub();
    await forge.setCommitStatus(commit, { ...STATUS, context: "c" });
    expect(await statuses()).toEqual(["c failure bad é\uFFFD \uFFFD"]);
  });

  test("is posted to a pull request only once", async () => {
    const { forge, commit, statuses } = await openGitHub();
    const pull = { number: 1, url: "https://github.example/", branch: HEAD, headCommit: commit };
    await forge.previews.ensureStatus(pull, "c", STATUS);
    await forge.previews.ensureStatus(pull, "c", STATUS);
    expect(await statuses()).toHaveLength(1);
  });
});
