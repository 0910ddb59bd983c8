import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openRemoteClone } from "../../../src/adapters/git/remote/clone-settings.ts";
import { makeServedWorld, type ServedWorld } from "../../support/git/git-world.ts";
import { BRANCH } from "../../support/git/ledger-branch.ts";
import { refusalOf } from "../../support/git/source-texts.ts";

/** More than the number of pushes after which the clone is recreated. */
const PUSHES = 501;

let world: ServedWorld;
beforeAll(async () => {
  world = await makeServedWorld();
});
afterAll(async () => {
  await world.close();
});

test("after many pushes, a missing branch is reported as missing, not as an incomplete pack", async () => {
  const { url } = await world.makeRepository();
  const { caFile } = world.server;
  const clone = openRemoteClone(
    { url, branch: "main", path: ".", username: undefined, ...NO_TOKEN, caFile },
    { url, ref: { branch: BRANCH } },
    {
      workDir: join(world.root, "pushes"),
      configFolder: world.root,
      searchPath: "",
      token: undefined,
      httpsProxy: undefined,
      noProxy: undefined,
    },
  );
  await clone.prepare();
  world.server.intercept = (_request, response) => {
    response.writeHead(403);
    response.end();
    return true;
  };
  const commit = { commit: "0".repeat(40), made: new Set<string>() };
  for (let count = 0; count < PUSHES; count += 1) {
    expect(await refusalOf(clone.push({ commit, expected: undefined }))).toMatch(/^forbidden/);
  }
  world.server.intercept = () => false;
  expect(await clone.findTip()).toBeUndefined();
  await clone.close();
});

const NO_TOKEN = { tokenFile: undefined, tokenEnv: undefined } as const;
