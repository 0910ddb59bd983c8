import { createHook } from "node:async_hooks";
import { appendFile, chmod, readdir, rm, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import {
  errorOf,
  randomText,
  readFileAt,
  summarizeTree,
} from "../../support/git/source-helpers.ts";

describe("a source over HTTPS", () => {
  let fixture: ServedFixture;
  beforeAll(async () => {
    fixture = await makeServedFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("an unchanged tip costs two small requests and no pack, even after a restart", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    const workDir = join(fixture.root, "restarted");
    const source = fixture.openSource(url, { workDir });
    await source.findTip();
    fixture.server.requests.splice(0);
    await source.findTip();
    await source.readTree(commit);
    expect(fixture.server.requests.splice(0)).toHaveLength(2);
    const restarted = fixture.openSource(url, { workDir });
    await restarted.findTip();
    await restarted.readTree(commit);
    expect(fixture.server.requests.splice(0)).toHaveLength(2);
  });

  test("a new commit fetches only the new objects", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { big: randomText(200_000, 0), "a.yaml": "1" } });
    const source = fixture.openSource(url, { limits: { fetchBytesMax: 2_000 } });
    await source.findTip();
    const secondCommit = await commitFiles(folder, { files: { "a.yaml": "2" } });
    fixture.server.requests.splice(0);
    expect(await source.findTip()).toBe(secondCommit);
    // A fetch above the limit would have caused a new clone, with two more requests.
    expect(fixture.server.requests).toHaveLength(4);
  });

  // Each request takes a turn of the event loop, and a turn is slow in a busy agent.
  test("fetching a new commit makes few asynchronous file system requests", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { "a.yaml": "1" } });
    const source = fixture.openSource(url);
    await source.findTip();
    const commit = await commitFiles(folder, { files: { "a.yaml": "2" } });
    let requestCount = 0;
    const hook = createHook({
      init(_, type) {
        if (/^(?:FSREQ|FILEHANDLECLOSEREQ)/.test(type)) requestCount += 1;
      },
    }).enable();
    const tip = await source.findTip().finally(() => hook.disable());
    expect(tip).toBe(commit);
    expect(requestCount).toBeLessThan(25);
  });

  test("merging a branch older than the clone does not download a large file that was deleted earlier", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { big: randomText(7_000_000, 0) } });
    const forkPoint = await commitFiles(folder, { files: { big: null, a: "1" } });
    const clonedCommit = await commitFiles(folder, { files: { a: "2" } });
    const workDir = join(fixture.root, "merged");
    const source = fixture.openSource(url, { workDir });
    await source.findTip();
    await commitFiles(folder, { branch: "topic", from: forkPoint, files: { a: "3" } });
    const merge = await git(folder, [
      "commit-tree",
      "-mMerge",
      "-pmain",
      "-ptopic",
      "topic^{tree}",
    ]);
    const tip = await commitFiles(folder, { from: merge.trim(), files: { b: "1" } });
    expect(await readFileAt(source, await source.findTip(), "a")).toBe("3");
    // The agent compares each new commit with the one before, which also fetches history.
    await source.relate(clonedCommit, tip);
    const files = await readdir(workDir, { recursive: true });
    const sizes = await Promise.all(
      files.map(async (file) => (await stat(join(workDir, file))).size),
    );
    expect(Math.max(...sizes)).toBeLessThan(100_000);
  });

  test("a rewritten branch is cloned again shallowly, instead of fetching all history", async () => {
    const { folder, url } = await fixture.makeRepository();
    const base = await commitFiles(folder, { files: { "a.yaml": "0" } });
    for (let index = 0; index < 3; index += 1) {
      await commitFiles(folder, { files: { "bulk.txt": randomText(20_000, index) } });
    }
    await git(folder, ["update-ref", "refs/heads/side", "refs/heads/main"]);
    await commitFiles(folder, { files: { "a.yaml": "old" }, from: base });
    const source = fixture.openSource(url, { limits: { fetchBytesMax: 20_000 } });
    await source.findTip();
    const sideCommit = await commitFiles(folder, {
      files: { "bulk.txt": "small" },
      from: "refs/heads/side^0",
    });
    expect(await source.findTip()).toBe(sideCommit);
    expect(summarizeTree(await source.readTree(sideCommit))).toEqual([
      "file a.yaml",
      "file bulk.txt",
    ]);
  });

  test.each([
    { server: "allows fetching by id", allowsIds: "true" },
    { server: "forbids fetching by id, so the clone is deepened", allowsIds: "false" },
  ])("a commit that the clone lacks is fetched when the server $server", async ({ allowsIds }) => {
    // Protocol version 2 always allows it.
    const oldServer = await makeServedFixture({ speaksVersion0: true });
    onTestFinished(async () => oldServer.close());
    const { folder, url } = await oldServer.makeRepository();
    await git(folder, ["config", "uploadpack.allowAnySHA1InWant", allowsIds]);
    const firstCommit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    await commitFiles(folder, { files: { "a.yaml": "2" } });
    const thirdCommit = await commitFiles(folder, { files: { "a.yaml": "3" } });
    const source = oldServer.openSource(url);
    await source.findTip();
    expect(await readFileAt(source, firstCommit, "a.yaml")).toBe("1");
    expect(await source.relate(firstCommit, thirdCommit)).toBe("ancestor");
    expect(await source.relate(thirdCommit, firstCommit)).toBe("descendant");
  });

  // After a restart without files, every child may need its own earlier commit.
  test("a poll for the tip does not wait for all queued fetches of earlier commits", async () => {
    const { folder, url } = await fixture.makeRepository();
    await git(folder, ["config", "uploadpack.allowAnySHA1InWant", "true"]);
    const commits: string[] = [];
    for (const text of "123456") commits.push(await commitFiles(folder, { files: { a: text } }));
    const source = fixture.openSource(url);
    await source.findTip();
    let readCount = 0;
    const reads = commits.slice(0, -1).map(async (commit) => {
      await source.readCommit(commit);
      readCount += 1;
    });
    await Promise.race(reads);
    await source.findTip();
    expect(readCount).toBeLessThan(4);
    await Promise.all(reads);
  });

  test("an unreferenced commit is fetched if the server allows fetching by id", async () => {
    const { folder, url } = await fixture.makeRepository();
    await git(folder, ["config", "uploadpack.allowAnySHA1InWant", "true"]);
    const base = await commitFiles(folder, { files: { "a.yaml": "0" } });
    const unreferencedCommit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    await commitFiles(folder, { files: { "a.yaml": "2" }, from: base });
    const source = fixture.openSource(url);
    await source.findTip();
    expect(await readFileAt(source, unreferencedCommit, "a.yaml")).toBe("1");
  });

  test.each([
    ["a connection reset", (response) => response.destroy()],
    ["HTTP 503", (response) => response.writeHead(503).end()],
  ])("a commit outside the branch is not lost after %s for its first fetch", async (_, fail) => {
    const { folder, url } = await fixture.makeRepository();
    const base = await commitFiles(folder, { files: { a: "0" } });
    const sideCommit = await commitFiles(folder, { branch: "side", from: base, files: { a: "1" } });
    const source = fixture.openSource(url);
    await source.findTip();
    fixture.server.intercept = (request, response) => {
      if (request.method !== "POST") return false;
      fixture.server.intercept = () => false;
      fail(response);
      return true;
    };
    expect(await readFileAt(source, sideCommit, "a")).toBe("1");
  });

  test.each([
    {
      damage: "a truncated index",
      extension: ".idx",
      corrupt: async (path: string) => await truncate(path, 600),
    },
    {
      damage: "a truncated pack",
      extension: ".pack",
      corrupt: async (path: string) => await truncate(path, 100),
    },
    {
      damage: "an empty pack",
      extension: ".pack",
      corrupt: async (path: string) => await truncate(path, 0),
    },
    {
      damage: "a pack with trailing garbage",
      extension: ".pack",
      corrupt: async (path: string) => await appendFile(path, "xx"),
    },
  ])("repairs a clone with $damage", async ({ extension, corrupt }) => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    const workDir = join(fixture.root, `damaged-${commit.slice(0, 8)}-${Math.random()}`);
    const first = fixture.openSource(url, { workDir });
    await first.findTip();
    const clone = join(workDir, "git", (await readdir(join(workDir, "git")))[0] ?? "");
    for (const name of await readdir(join(clone, "objects/pack"))) {
      const path = join(clone, "objects/pack", name);
      if (name.endsWith(extension)) await damageFile(path, corrupt);
    }
    const source = fixture.openSource(url, { workDir });
    // Reads without fetching the tip first, as after a kill -9 between the two.
    expect(await readFileAt(source, commit, "a.yaml")).toBe("1");
    expect(await source.findTip()).toBe(commit);
    const next = await commitFiles(folder, { files: { "a.yaml": "2" } });
    expect(await source.findTip()).toBe(next);
  });

  test("a fetch succeeds although another process removes the clone meanwhile", async () => {
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { "a.yaml": "1", "old/b.yaml": "b" } });
    const workDir = join(fixture.root, "replaced");
    const source = fixture.openSource(url, { workDir });
    await source.findTip();
    const next = await commitFiles(folder, { files: { "a.yaml": "2" } });
    fixture.server.intercept = async (_request, _response, isFetch) => {
      if (!isFetch) return false;
      fixture.server.intercept = () => false;
      await rm(workDir, { recursive: true });
      return false;
    };
    expect(await source.findTip()).toBe(next);
    expect(await readFileAt(source, next, "old/b.yaml")).toBe("b");
  });

  test("an interrupted transfer fails with unreachable, and the next one succeeds", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { "a.yaml": "1" } });
    const source = fixture.openSource(url);
    let packCount = 0;
    fixture.server.intercept = (_, response, isFetch) => {
      if (!isFetch || packCount > 0) return false;
      packCount += 1;
      response.writeHead(200, {
        "content-type": "application/x-git-upload-pack-result",
        "content-length": "5000",
      });
      response.write("0008NAK\n00");
      setTimeout(() => response.destroy(), 10);
      return true;
    };
    await expect(source.findTip()).rejects.toMatchObject({ code: "unreachable" });
    expect(await source.findTip()).toBe(commit);
  });

  test.each([
    { responseName: "401", status: 401, code: "unauthorized" },
    { responseName: "403", status: 403, code: "forbidden" },
    { responseName: "404", status: 404, code: "not-found" },
    { responseName: "413", status: 413, code: "too-large" },
    { responseName: "503", status: 503, code: "unreachable" },
    { responseName: "a web page", status: 200, code: "not-found" },
  ])(
    "a server that responds with $responseName causes the error $code",
    async ({ status, code }) => {
      const { url } = await fixture.makeRepository();
      fixture.server.intercept = (_, response) => {
        response.writeHead(status, { "content-type": "text/html" }).end("<html>Sign in</html>");
        return true;
      };
      const source = fixture.openSource(url);
      await expect(source.findTip()).rejects.toMatchObject({ code });
      fixture.server.intercept = () => false;
    },
  );

  test.each([
    { when: "before the response", limits: { idleTimeoutMs: 100 } },
    {
      when: "during the response",
      limits: { idleTimeoutMs: 100 },
      partialBody: "001e# service=git-upload-pack\n",
    },
    { when: "beyond the overall timeout", limits: { shortTimeoutMs: 100 } },
  ])("a server that hangs $when causes the error timed-out", async ({ limits, partialBody }) => {
    const { url } = await fixture.makeRepository();
    fixture.server.intercept = (_, response) => {
      if (partialBody !== undefined) response.writeHead(200).write(partialBody);
      return true;
    };
    const source = fixture.openSource(url, { limits });
    await expect(source.findTip()).rejects.toMatchObject({ code: "timed-out" });
    fixture.server.intercept = () => false;
  });

  test("an untrusted certificate or a server that is down fails with unreachable, and a missing caFile with not-found", async () => {
    const { url } = await fixture.makeRepository();
    const withoutCa = fixture.openSource(url, { config: { caFile: undefined } });
    expect(await errorOf(withoutCa.findTip())).toMatch(
      /^unreachable: .*certificate is not trusted.*caFile/,
    );
    const unreachableSource = fixture.openSource("https://localhost:1/shop.git");
    await expect(unreachableSource.findTip()).rejects.toMatchObject({ code: "unreachable" });
    const withMissingCa = fixture.openSource(url, { config: { caFile: "missing.pem" } });
    await expect(withMissingCa.findTip()).rejects.toMatchObject({ code: "not-found" });
  });

  test.each([
    { url: "ssh://localhost", message: /invalid SSH URL/ },
    { url: "git://example.com/shop.git", message: /git:\/\/ is not supported/ },
    { url: "file:///srv/shop.git", message: /file:\/\/ is not supported/ },
    { url: "http://example.com/shop.git", message: /plain HTTP is only allowed on loopback/ },
    {
      url: "https://bot:hunter2@example.com/shop.git",
      message: /^https:\/\/\*\*\*@example.com\/shop.git: credentials/,
    },
    { url: "https://", message: /invalid URL/ },
  ])("$url is unsupported, and the error suggests an alternative", ({ url, message }) => {
    expect(() => fixture.openSource(url)).toThrow(message);
    expect(() => fixture.openSource(url)).toThrow(expect.objectContaining({ code: "unsupported" }));
  });
});

/** Makes a read-only pack file writable, and damages it. */
async function damageFile(path: string, corrupt: (path: string) => Promise<void>): Promise<void> {
  await chmod(path, 0o644);
  await corrupt(path);
}
