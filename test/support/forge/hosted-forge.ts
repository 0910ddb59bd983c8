import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { gitHubHeaders } from "../../../src/adapters/forge/github.ts";
import { gitLabHeaders } from "../../../src/adapters/forge/gitlab.ts";
import { commitFiles, makeRepository } from "../git/git-repository.ts";
import { startGitServer } from "../git/git-server.ts";
import { makeGitHubFixture, makeGitLabFixture } from "./forge-fixture.ts";
import { type MergeMethod, MockRemote } from "./mock-remote.ts";

/**
 * Hosts a Git repository and the mock of a forge's API on one server, until the test ends. The branch
 * `main` has one commit, with a README.md.
 */
export async function hostOnMockForge(name: "github" | "gitlab") {
  const fixture = await (name === "github" ? makeGitHubFixture() : makeGitLabFixture());
  const { forge: mock, token } = fixture;
  const root = await mkdtemp(join(tmpdir(), "hosted-forge-"));
  const server = await startGitServer({ root, user: "bot", token });
  onTestFinished(async () => {
    await server.close();
    await rm(root, { recursive: true, force: true });
    await fixture.close();
  });
  const apiPath = new URL(mock.api).pathname;
  server.intercept = (incoming, response) => {
    const isForApi = incoming.url?.startsWith(apiPath) === true;
    if (isForApi) mock.handle(incoming, response);
    return isForApi;
  };
  const path = await fixture.makeRepository();
  const folder = await makeRepository(join(root, `${path}.git`));
  await commitFiles(folder, { files: { "README.md": "" } });
  const repository = fixture.find(path);
  const remote = new MockRemote(folder);
  repository.remote = remote;
  const access = { caFile: server.caFile, tokenFile: join(root, "token") };
  await writeFile(access.tokenFile, token);
  const api = server.url + apiPath;

  async function put(apiRoute: string, body: object) {
    const authorization = name === "github" ? gitHubHeaders(token) : gitLabHeaders(token);
    const headers = { ...authorization, "user-agent": "test", "content-type": "application/json" };
    const options = { method: "PUT", headers, ca: await readFile(server.caFile) };
    const sent = request(api + apiRoute, options).end(JSON.stringify(body));
    const [response] = await once(sent, "response");
    return { status: response.statusCode, json: await json(response) };
  }

  /** Merges through the API, as a person would. The status is 200, or 405 for a refusal. */
  async function merge(number: number, method: MergeMethod, { deletesHead = false } = {}) {
    if (name === "github") {
      remote.settings.deletesMergedBranches = deletesHead;
      return put(`/repos/${path}/pulls/${number}/merge`, { merge_method: method });
    }
    remote.settings.fastForwards = method !== "merge";
    const body = { squash: method === "squash", should_remove_source_branch: deletesHead };
    return put(`/projects/${encodeURIComponent(path)}/merge_requests/${number}/merge`, body);
  }

  return {
    /** The bare repository, for `commitFiles` and `git`. */
    folder,
    /** A stack's `source`. */
    source: { url: `${server.url}/${path}.git`, username: "bot", ...access },
    /** A stack's `reports.pullRequest`. */
    pullRequest: { forge: name, api, repository: path, ...access },
    /** The real adapter, with which a test opens or finds pull requests. */
    forge: fixture.open(path),
    mock,
    /** The mock's pull requests and commit statuses. */
    repository,
    merge,
  };
}
