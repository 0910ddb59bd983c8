import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openRemoteClone } from "../../../src/adapters/git/remote/clone-settings.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { BRANCH } from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

/** More than the number of pushes after which the clone is recreated. */
const PUSHES = 501;

let fixture: ServedFixture;
beforeAll(async () => {
  fixture = await makeServedFixture();
});
afterAll(async () => {
  await fixture.close();
});

test("after many pushes, a missing branch is reported as missing, not as an incomplete pack", async () => {
  const { url } = await fixture.makeRepository();
  const { caFile } = fixture.server;
  const clone = openRemoteClone(
    { url, branch: "main", path: ".", username: undefined, ...NO_TOKEN, caFile },
    { url, ref: { branch: BRANCH } },
    {
      workDir: join(fixture.root, "pushes"),
      configFolder: fixture.root,
      searchPath: "",
      token: undefined,
      httpsProxy: undefined,
      noProxy: undefined,
    },
  );
  await clone.ensureInitialized();
  fixture.server.intercept = (_request, response) => {
    response.writeHead(403);
    response.end();
    return true;
  };
  const commit = { commit: "0".repeat(40), newObjectIds: new Set<string>() };
  for (let count = 0; count < PUSHES; count += 1) {
    // `expected: undefined` means that the branch must not exist yet.
    expect(await errorOf(clone.push({ commit, expected: undefined }))).toMatch(/^forbidden/);
  }
  fixture.server.intercept = () => false;
  expect(await clone.findTip()).toBeUndefined();
  await clone.close();
});

const NO_TOKEN = { tokenFile: undefined, tokenEnv: undefined } as const;
