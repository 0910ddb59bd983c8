import { expect, test } from "vitest";
import { pageOf } from "../../support/forge/mock-forge.ts";
import { openScriptedForge, RESPONSE_BYTES_MAX } from "../../support/forge/scripted-forge.ts";

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index + 1);
}

/** The head or base of a pull request. */
const SIDE = { ref: "main", sha: "a".repeat(40), repo: { id: 1 } };

function gitHubPull(number: number) {
  return { number, head: SIDE, base: SIDE };
}

/**
 * Opens a GitHub mock with a higher response limit. The mock fills in the fields that GitHub's API
 * description requires, which include two whole repositories per pull request.
 */
async function openGitHub(pulls: readonly ReturnType<typeof gitHubPull>[]) {
  return openScriptedForge("github", (request) => pageOf(pulls, request), 8_000_000);
}

/** A pull request with the fields of both Gitea and GitLab. */
function pull(number: number, descriptionLength = 0) {
  return {
    ...gitHubPull(number),
    iid: number,
    sha: SIDE.sha,
    source_branch: "bump",
    target_branch: "main",
    source_project_id: 1,
    target_project_id: 1,
    description: "x".repeat(descriptionLength),
  };
}

async function listNumbers({ previews }): Promise<number[]> {
  return (await previews.listOpen("main")).map(({ number }) => number);
}

test("an unchanged list is answered with 304 Not Modified, and a changed page is read again", async () => {
  const pulls = range(120).map(gitHubPull);
  const forge = await openGitHub(pulls);
  await listNumbers(forge);
  expect(await listNumbers(forge)).toEqual(range(120));
  pulls.pop();
  expect(await listNumbers(forge)).toEqual(range(119));
  expect(forge.server.statuses).toEqual([200, 200, 304, 304, 304, 200]);
});

test("a list that grows beyond an unchanged full page is read to its end", async () => {
  const pulls = range(100).map(gitHubPull);
  const forge = await openGitHub(pulls);
  await listNumbers(forge);
  pulls.push(gitHubPull(101));
  expect(await listNumbers(forge)).toEqual(range(101));
});

test.each([
  ["at the start", [1, 2, 3, 4, 5]],
  ["across two pages", [99, 100, 101, 102]],
  ["far apart", [7, 60, 130, 230]],
])(
  "long descriptions %s are read in smaller pages, and the next listing reuses those page sizes",
  async (_, longPullNumbers) => {
    const pulls = range(230).map((number) =>
      pull(number, longPullNumbers.includes(number) ? RESPONSE_BYTES_MAX * 0.6 : 0),
    );
    const forge = await openScriptedForge("gitlab", (request) => pageOf(pulls, request));
    expect(await listNumbers(forge)).toEqual(range(230));
    const firstCount = forge.server.requests.splice(0).length;
    expect(await listNumbers(forge)).toEqual(range(230));
    expect(forge.server.requests.length).toBeLessThan(Math.min(firstCount, 40));
  },
);

test("no pull request is skipped when Gitea returns smaller pages than requested", async () => {
  const pulls = range(50).map((number) =>
    pull(number, [23, 24].includes(number) ? RESPONSE_BYTES_MAX * 0.6 : 0),
  );
  const forge = await openScriptedForge("gitea", (request) => {
    request.query.set("per_page", String(Math.min(7, Number(request.query.get("limit")))));
    return { json: pageOf(pulls, request).json, headers: { "x-total-count": "50" } };
  });
  expect(await listNumbers(forge)).toEqual(range(50));
});

test("a single pull request over the response limit is an error that does not suggest a wrong API address", async () => {
  const forge = await openScriptedForge("gitlab", (request) =>
    pageOf([pull(1, RESPONSE_BYTES_MAX)], request),
  );
  await expect(listNumbers(forge)).rejects.toThrow(/the response exceeds 100000 bytes$/);
});
