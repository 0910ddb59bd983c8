import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles } from "../../support/git/git-repository.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

describe("a source over HTTPS that requires credentials", () => {
  const TOKEN = "s3cret-token/+=";
  let fixture: ServedFixture;
  beforeAll(async () => {
    fixture = await makeServedFixture({ token: TOKEN });
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("accepts a token directly, or from a file that is rotated", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { a: "1" } });
    expect(await fixture.openSource(url, { token: `${TOKEN}\n` }).findTip()).toBe(commit);
    const tokenFile = join(fixture.root, "token");
    await writeFile(tokenFile, "old-token\n");
    const source = fixture.openSource(url, { config: { tokenFile: "token" } });
    await expect(source.findTip()).rejects.toMatchObject({ code: "unauthorized" });
    await writeFile(tokenFile, `${TOKEN}\n`);
    expect(await source.findTip()).toBe(commit);
    await writeFile(tokenFile, `\uFEFF${TOKEN}\r\n`, "utf16le");
    expect(await source.findTip()).toBe(commit);
    await writeFile(tokenFile, " \n");
    await expect(source.findTip()).rejects.toMatchObject({ code: "unauthorized" });
  });

  test.each([
    { what: "no token", options: {} },
    { what: "a wrong token", options: { token: "wrong-token" } },
    { what: "a wrong user", options: { token: TOKEN, config: { username: "eve" } } },
    { what: "a missing token file", options: { config: { tokenFile: "no-such-file" } } },
  ])(
    "with $what, fails with unauthorized and shows no credential in the message",
    async ({ options }) => {
      const { url } = await fixture.makeRepository();
      const failure = await errorOf(fixture.openSource(url, options).findTip());
      expect(failure).toMatch(/^unauthorized: /);
      expect(failure).not.toMatch(/wrong-token|s3cret/);
    },
  );

  test("follows a redirect on the same server, and sends no credentials to another server", async () => {
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { a: "1" } });
    const otherFixture = await makeServedFixture();
    const combinedCaFile = join(fixture.root, "both.pem");
    const pems = [fixture.server.caFile, otherFixture.server.caFile].map(
      async (file) => await readFile(file, "utf8"),
    );
    await writeFile(combinedCaFile, (await Promise.all(pems)).join(""));
    const authorizationHeaders: (string | undefined)[] = [];
    otherFixture.server.intercept = (request, response) => {
      authorizationHeaders.push(request.headers.authorization);
      response.writeHead(404).end();
      return true;
    };
    fixture.server.intercept = (request, response) => {
      const path = request.url ?? "";
      if (path.startsWith("/old/")) {
        response.writeHead(301, { location: path.replace("/old/", "/") }).end();
        return true;
      }
      if (!path.startsWith("/away/")) return false;
      response
        .writeHead(302, {
          location: `${otherFixture.server.url.replace("localhost", "127.0.0.1")}${path}`,
        })
        .end();
      return true;
    };
    const movedSource = fixture.openSource(url.replace(/([^/]+)$/, "old/$1"), { token: TOKEN });
    expect(await movedSource.findTip()).toBe(commit);
    const otherServerSource = fixture.openSource(url.replace(/([^/]+)$/, "away/$1"), {
      token: TOKEN,
      config: { caFile: combinedCaFile },
    });
    expect(await errorOf(otherServerSource.findTip())).toMatch(/^not-found: /);
    expect(authorizationHeaders).toEqual([undefined]);
    await otherFixture.close();
  });

  test("returns to the configured URL once that no longer redirects", async () => {
    const [renamed, created] = [await fixture.makeRepository(), await fixture.makeRepository()];
    const oldCommit = await commitFiles(renamed.folder, { files: { a: "old" } });
    const newCommit = await commitFiles(created.folder, { files: { a: "new" } });
    const prefix = new URL(created.url).pathname;
    // Only GET is redirected, so the fetch succeeds only if its POST goes straight to the new URL.
    fixture.server.intercept = ({ method, url = "" }, response) => {
      if (method !== "GET" || !url.startsWith(prefix)) return false;
      response.writeHead(301, { location: url.replace(prefix, renamed.url) }).end();
      return true;
    };
    const source = fixture.openSource(created.url, { token: TOKEN });
    expect(await source.findTip()).toBe(oldCommit);
    fixture.server.intercept = () => false;
    expect(await source.findTip()).toBe(newCommit);
  });
});
