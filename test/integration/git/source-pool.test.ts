import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { SourcePool } from "../../../src/adapters/git/source-pool.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { eventually } from "../../support/runner/eventually.ts";

const token = "s3cret";
let fixture: ServedFixture;
beforeAll(async () => {
  fixture = await makeServedFixture({ token });
});
afterAll(async () => fixture.close());

/** Opens the pooled sources of two stacks in one repository, over HTTPS or as a local folder. */
async function openStacks(isLocal = false) {
  const { folder, url } = await fixture.makeRepository();
  const commit = await commitFiles(folder, { files: { "a/x": "1", "b/y": "2" } });
  const pool = new SourcePool();
  const [a, b] = ["a", "b"].map((path) =>
    fixture.openSource(isLocal ? folder : url, { pool, token, config: { path } }),
  );
  return { folder, url, commit, pool, a, b };
}

test("two stacks send no more requests than one, and each reads its own path", async () => {
  const { url, commit, a, b } = await openStacks();
  const { requests } = fixture.server;
  requests.length = 0;
  await fixture.openSource(url, { token }).findTip();
  const singleStackRequests = requests.splice(0);
  expect(await Promise.all([a.findTip(), b.findTip()])).toEqual([commit, commit]);
  expect(await a.readTree(commit)).toMatchObject([{ path: "a/x" }]);
  expect(await b.readTree(commit)).toMatchObject([{ path: "b/y" }]);
  expect(requests).toEqual(singleStackRequests);
});

test("a working tree is listed like its commit, so a plan finds an unchanged chart unchanged", async () => {
  const { folder: bare, url, pool } = await openStacks();
  const files = { "a/b/c": "3", "a/b-c/d": "4", "a/b.yaml": "5", "a/z": "6", Z: "7" };
  const commit = await commitFiles(bare, { files });
  const folder = `${bare}-checkout`;
  await git(fixture.root, ["clone", "--branch", "main", bare, folder]);
  await writeFile(join(folder, "b/y"), "edited");
  const source = fixture.openSource(url, { pool, token, folder, config: { path: "a" } });
  const tip = await source.findTip();
  expect(await source.readTree(tip)).toEqual(await source.readTree(commit));
  const contents = [commit, tip].map(async (each) => {
    const { oid } = await source.findFile(each, "b/y");
    return Buffer.from(await source.readBytes(oid)).toString();
  });
  expect(await Promise.all(contents)).toEqual(["2", "edited"]);
});

test.each([{}, { token: "wrong" }, { token, config: { username: "other" } }])(
  "a stack with the credentials %j cannot read what another one fetched",
  async (credentials) => {
    const { url, commit, pool, a } = await openStacks();
    await a.findTip();
    const otherSource = fixture.openSource(url, { pool, ...credentials });
    await expect(otherSource.readTree(commit)).rejects.toMatchObject({ code: "unauthorized" });
  },
);

test("a stack that requests the tip during a fetch sees a push made in the meantime", async () => {
  const { folder, a, b } = await openStacks();
  let pushedCommit: string | undefined;
  let secondTip: Promise<string> | undefined;
  fixture.server.intercept = async (_request, _response, isFetch) => {
    if (isFetch && secondTip === undefined) {
      pushedCommit = await commitFiles(folder, { files: { "b/y": "3" } });
      secondTip = b.findTip();
    }
    return false;
  };
  await a.findTip();
  await expect(secondTip).resolves.toBe(pushedCommit);
});

test("the clone stays open until its last stack closes, and can be opened again", async () => {
  const { url, commit, pool, a, b } = await openStacks();
  await a.findTip();
  await a.close();
  await a.close();
  expect(await b.findTip()).toBe(commit);
  await b.close();
  expect(await fixture.openSource(url, { pool, token }).findTip()).toBe(commit);
});

test("a stack whose credentials change cannot read the old clone, which the other stacks keep using", async () => {
  const { folder, url } = await fixture.makeRepository();
  const commit = await commitFiles(folder, { files: { "a/x": "1" } });
  const shared = { pool: new SourcePool(), workDir: `${folder}-work` };
  const [first, second] = [1, 2].map(() => fixture.openSource(url, { ...shared, token }));
  await second.findTip();
  await first.close();
  const changed = fixture.openSource(url, { ...shared, token: "wrong" });
  await expect(changed.readTree(commit)).rejects.toMatchObject({ code: "unauthorized" });
  expect(await second.readTree(commit)).toMatchObject([{ path: "a/x" }]);
});

test.each([
  ["deletes its work folder", false],
  ["leaves a clone that another stack uses", true],
])("closing the source of a removed child %s", async (_, isShared) => {
  const { folder, url } = await fixture.makeRepository();
  const commit = await commitFiles(folder, { files: { "a/x": "1" } });
  const [pool, workDir] = [new SourcePool(), `${folder}-work`];
  const removed = fixture.openSource(url, { pool, token, workDir, isRemoved: true });
  const other = fixture.openSource(url, {
    token,
    workDir: `${workDir}-2`,
    ...(isShared && { pool }),
  });
  await Promise.all([removed.findTip(), other.findTip()]);
  expect(existsSync(workDir)).toBe(true);
  await removed.close();
  expect(existsSync(workDir)).toBe(isShared);
  expect(await other.readTree(commit)).toMatchObject([{ path: "a/x" }]);
});

test("a local commit notifies the stacks that still watch, but not a closed one", async () => {
  const { folder, a, b } = await openStacks(true);
  const notifiedStacks = new Set<string>();
  a.watch(() => notifiedStacks.add("a"));
  b.watch(() => notifiedStacks.add("b"));
  await eventually("the first read is reported", () => notifiedStacks.size === 2);
  notifiedStacks.clear();
  await a.close();
  await commitFiles(folder, { files: { "b/y": "3" } });
  await eventually("a stack is notified", () => notifiedStacks.size > 0);
  expect([...notifiedStacks]).toEqual(["b"]);
});
