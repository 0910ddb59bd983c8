import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { PullRequest } from "../../../src/ports/forge-port.ts";
import {
  type ForgeFixture,
  makeGiteaFixture,
  makeGitHubFixture,
  makeGitLabFixture,
} from "../../support/forge/forge-fixture.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

const HEAD = "lockstep/demo/shop-adopt";

function newPullRequest(): {
  readonly head: string;
  readonly base: string;
  readonly title: string;
  readonly body: string;
} {
  return { head: HEAD, base: "main", title: "Adopt 2 changes", body: "as *found*\n" };
}

function summarize(found: PullRequest | undefined): string {
  if (found === undefined) return "none";
  const { number, state, title, body } = found;
  return `${number} ${state} ${title}: ${body.trim()}`;
}

describe.each([
  { name: "Gitea", createFixture: async () => await makeGiteaFixture() },
  { name: "GitHub", createFixture: makeGitHubFixture },
  { name: "GitLab", createFixture: makeGitLabFixture },
])("a pull request on $name", ({ name, createFixture }) => {
  let fixture: ForgeFixture | undefined;
  beforeAll(async () => {
    fixture = await createFixture();
  });
  afterAll(async () => {
    await fixture?.close();
  });

  async function setUp(): Promise<{
    readonly forgeFixture: ForgeFixture;
    readonly repository: string;
    readonly forge: ReturnType<ForgeFixture["open"]>;
    readonly commit: string;
  }> {
    if (fixture === undefined) throw new Error("the forge did not start");
    const repository = await fixture.makeRepository();
    const commit = await fixture.push(repository, HEAD);
    return { forgeFixture: fixture, repository, forge: fixture.open(repository), commit };
  }

  test("is found once it is opened, with its head commit and URL", async () => {
    const { forgeFixture, repository, forge, commit } = await setUp();
    expect(await forge.findPullRequest(newPullRequest())).toBeUndefined();
    const created = await forge.createPullRequest(newPullRequest());
    expect(summarize(created)).toBe("1 open Adopt 2 changes: as *found*");
    expect(created.headCommit).toBe(commit);
    expect(created.url).toMatch(new RegExp(`^https?://.*${repository}/.*/1$`));
    expect(await forge.findPullRequest(newPullRequest())).toEqual(created);
    const nextCommit = await forgeFixture.push(repository, HEAD);
    expect((await forge.findPullRequest(newPullRequest()))?.headCommit).toBe(nextCommit);
    // An open pull request is found by its head alone.
    expect(await forge.findPullRequest({ head: HEAD, base: "other" })).toMatchObject({
      number: 1,
      base: "main",
    });
    expect(await forge.findPullRequest({ head: `${HEAD}-2`, base: "main" })).toBeUndefined();
  });

  test("is still found after its base is changed, and by its number after it is closed", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    const { number } = await forge.createPullRequest(newPullRequest());
    await forgeFixture.push(repository, "release");
    await forgeFixture.retarget(repository, number, "release");
    const retargeted = { number, state: "open", base: "release" };
    expect(await forge.findPullRequest(newPullRequest())).toMatchObject(retargeted);
    const second = await forge.createPullRequest(newPullRequest());
    expect(await forge.findPullRequest(newPullRequest())).toMatchObject({
      base: "main",
      state: "open",
    });
    await forge.closePullRequest(number);
    await forge.closePullRequest(second.number);
    expect((await forge.findPullRequest(newPullRequest()))?.number).toBe(second.number);
    // With another base, a closed pull request is found only by its number and its own head.
    const base = "nothing";
    expect(await forge.findPullRequest({ head: HEAD, base })).toBeUndefined();
    expect(await forge.findPullRequest({ head: HEAD, base, knownNumber: number })).toMatchObject({
      ...retargeted,
      state: "closed",
    });
    expect(await forge.findPullRequest({ head: "x", base, knownNumber: number })).toBeUndefined();
  });

  test("is returned unchanged if another client opened it first", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    const first = await forgeFixture
      .open(repository)
      .createPullRequest({ ...newPullRequest(), title: "By hand" });
    const second = await forge.createPullRequest(newPullRequest());
    expect(second).toEqual(first);
  });

  test("gets existing and new labels, and keeps those it has", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    await forge.createPullRequest(newPullRequest());
    await forge.addLabels(1, ["drift", "kind: report"]);
    expect(await forgeFixture.labelsOf(repository, 1)).toEqual(["drift", "kind: report"]);
    await forge.addLabels(1, ["drift", "🚦"]);
    expect(await forgeFixture.labelsOf(repository, 1)).toEqual(["drift", "kind: report", "🚦"]);
  });

  test("can be updated and commented on", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    await forge.createPullRequest(newPullRequest());
    await forge.updatePullRequest(1, { title: "Adopt 3 changes", body: "ünï <!-- x -->" });
    expect(summarize(await forge.findPullRequest(newPullRequest()))).toBe(
      "1 open Adopt 3 changes: ünï <!-- x -->",
    );
    await forge.updatePullRequest(1, { title: "Adopt 3 changes", body: "" });
    expect(summarize(await forge.findPullRequest(newPullRequest()))).toBe(
      "1 open Adopt 3 changes: ",
    );
    await forge.comment(1, "one");
    await forge.comment(1, "two\n<!-- marker -->");
    expect(await forgeFixture.commentsOf(repository, 1)).toEqual(["one", "two\n<!-- marker -->"]);
  });

  test("stays closed, and the next pull request gets a new number", async () => {
    const { forge } = await setUp();
    await forge.createPullRequest(newPullRequest());
    await forge.closePullRequest(1);
    expect(summarize(await forge.findPullRequest(newPullRequest()))).toBe(
      "1 closed Adopt 2 changes: as *found*",
    );
    await forge.closePullRequest(1);
    expect((await forge.createPullRequest({ ...newPullRequest(), title: "Again" })).number).toBe(2);
    expect(summarize(await forge.findPullRequest(newPullRequest()))).toBe(
      "2 open Again: as *found*",
    );
    await forge.closePullRequest(2);
    expect(summarize(await forge.findPullRequest(newPullRequest()))).toBe(
      "2 closed Again: as *found*",
    );
  });

  test("is reported as merged after a merge, and closing it then changes nothing", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    await forge.createPullRequest(newPullRequest());
    await forgeFixture.merge(repository, 1);
    expect(summarize(await forge.findPullRequest(newPullRequest()))).toBe(
      "1 merged Adopt 2 changes: as *found*",
    );
    await forge.closePullRequest(1);
    expect((await forge.findPullRequest(newPullRequest()))?.state).toBe("merged");
  });

  test("from a fork is ignored, even if its branch has the same name", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    await forgeFixture.openFromFork(repository, HEAD);
    expect(await forge.findPullRequest(newPullRequest())).toBeUndefined();
    const created = await forge.createPullRequest(newPullRequest());
    expect(created.title).toBe("Adopt 2 changes");
    expect((await forge.findPullRequest(newPullRequest()))?.number).toBe(created.number);
  });

  test("a file's URL is below the repository's, with each path segment escaped", async () => {
    const { repository, forge } = await setUp();
    const fileRoute = { Gitea: "src/branch", GitHub: "blob", GitLab: "-/blob" }[name];
    const path = "drift reports/(x)/#1?.md";
    const fileUrl = await forge.findFileUrl({ branch: HEAD, path });
    const { origin, pathname, search, hash } = new URL(fileUrl ?? "");
    expect(origin).toMatch(/^https?:\/\/(?:git(?:hub|lab)\.example|127\.0\.0\.1:\d+)$/);
    expect(`${pathname}${search}${hash}`).toBe(
      `/${repository}/${fileRoute}/${HEAD}/drift%20reports/%28x%29/%231%3F.md`,
    );
    expect(await forge.findFileUrl({ branch: HEAD, path })).toBe(fileUrl);
  });

  test("the newest commit status of a context is read back in every state", async () => {
    const { forge, commit } = await setUp();
    expect(await forge.findCommitStatus(commit, "ours")).toBeUndefined();
    for (const state of ["pending", "superseded", "failure", "success"] as const) {
      const status = { state, description: `now ${state}` };
      await forge.setCommitStatus(commit, { ...status, context: "ours" });
      await forge.setCommitStatus(commit, { context: "ci", state: "success", description: "" });
      expect(await forge.findCommitStatus(commit, "ours")).toEqual(status);
    }
  });

  test("the newest commit status of a context wins, and repeating a status is not an error", async () => {
    const { forgeFixture, repository, forge, commit } = await setUp();
    const context = "lockstep/demo/shop";
    const pending = { context, state: "pending", description: "holds tier 2" } as const;
    await forge.setCommitStatus(commit, pending);
    await forge.setCommitStatus(commit, pending);
    await forge.setCommitStatus(commit, { context, state: "success", description: "in sync" });
    const url = "https://lockstep.example/";
    const failure = { context, state: "failure", description: "no such kind", url } as const;
    await forge.setCommitStatus(commit, failure);
    const statuses = await forgeFixture.statusesOf(repository, commit);
    expect(statuses[0]).toBe(`${context} ${name === "GitLab" ? "failed" : "failure"} no such kind`);
    expect(statuses.some((each) => each === `${context} success in sync`)).toBe(true);
  });

  test("texts up to the limits are accepted, and longer ones are not sent", async () => {
    const { forgeFixture, repository, forge, commit } = await setUp();
    const { title: titleMax, body: bodyMax, description: descriptionMax } = forge.limits;
    const longestTexts = {
      title: "t".repeat(titleMax),
      body: `${"ü".repeat(1_000)}${"b".repeat(bodyMax - 1_000)}`,
    };
    await forge.createPullRequest({ ...newPullRequest(), ...longestTexts });
    expect(await forge.findPullRequest(newPullRequest())).toMatchObject(longestTexts);
    await forge.setCommitStatus(commit, {
      context: "c",
      state: "success",
      description: "d".repeat(descriptionMax),
    });
    const oversizedCalls = [
      forge.createPullRequest({ ...newPullRequest(), title: `${longestTexts.title}t` }),
      forge.updatePullRequest(1, { title: "t", body: `${longestTexts.body}b` }),
      forge.comment(1, `${longestTexts.body}b`),
      forge.setCommitStatus(commit, {
        context: "c",
        state: "success",
        description: "d".repeat(descriptionMax + 1),
      }),
    ];
    const codes = await Promise.all(
      oversizedCalls.map(async (call) => (await errorOf(call)).split(":")[0]),
    );
    expect(codes).toEqual(["too-large", "too-large", "too-large", "too-large"]);
    expect(await forgeFixture.commentsOf(repository, 1)).toEqual([]);
  });

  test("API errors have codes", async () => {
    const { forgeFixture, repository, forge } = await setUp();
    const missingRepository = forgeFixture.open(`${repository}-lost`);
    const wrongTokenClient = forgeFixture.open(repository, {
      connection: { token: "0123456789abcdef" },
    });
    const codes = await Promise.all(
      [
        wrongTokenClient.findPullRequest(newPullRequest()),
        wrongTokenClient.comment(1, "x"),
        missingRepository.findPullRequest(newPullRequest()),
        missingRepository.createPullRequest(newPullRequest()),
        forge.updatePullRequest(77, { title: "t", body: "b" }),
        forge.closePullRequest(77),
      ].map(async (call) => (await errorOf(call)).split(":")[0]),
    );
    expect(codes).toEqual([
      "unauthorized",
      "unauthorized",
      "not-found",
      "not-found",
      "not-found",
      "not-found",
    ]);
    const missingBranchError = await errorOf(
      forge.createPullRequest({ ...newPullRequest(), head: "nothing" }),
    );
    // `refused` means that the forge rejected a valid request.
    expect(missingBranchError.split(":")[0]).toBe(name === "Gitea" ? "not-found" : "refused");
  });
});
