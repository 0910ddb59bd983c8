import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { makeFolderFixture, makeServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { errorOf, readFileAt } from "../../support/git/source-helpers.ts";
import { SECRET_REF, type Secrets, secretReaderOf } from "../../support/network/secrets.ts";

test.each([
  ["a folder", makeFolderFixture],
  ["a server", makeServedFixture],
])("resolves a revision in %s as Argo CD does", async (_, makeFixture) => {
  const fixture = await makeFixture();
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  const commits = new Map<string, string>();
  for (const branch of ["main", "trunk", "1.2", "1.x"]) {
    commits.set(branch, await commitFiles(folder, { branch, files: { a: branch } }));
  }
  await git(folder, ["symbolic-ref", "HEAD", "refs/heads/trunk"]);
  await git(folder, ["tag", "v1.2.5", "main"]);
  await git(folder, ["tag", "v1.10.0", "trunk"]);
  // Maps each revision to the branch whose commit it resolves to. The file `a` names that branch.
  const expected = {
    HEAD: "trunk",
    main: "main",
    "refs/heads/1.x": "1.x",
    "v1.2.5": "main",
    "1.2": "1.2",
    "1.x": "trunk",
    ">=1.0.0, <1.3": "main",
    [commits.get("1.2") ?? ""]: "1.2",
  };
  const found: Record<string, string> = {};
  for (const revision of Object.keys(expected)) {
    const source = fixture.openSource(url, { config: { revision } });
    found[revision] = await readFileAt(source, await source.findTip(), "a");
  }
  expect(found).toEqual(expected);
  const head = fixture.openSource(url, { config: { revision: "HEAD" } });
  await head.findTip();
  await commitFiles(folder, { branch: "trunk", files: { a: "moved" } });
  expect(await readFileAt(head, await head.findTip(), "a")).toBe("moved");
  const missing = fixture.openSource(url, { config: { revision: "abc1234" } });
  expect(await errorOf(missing.findTip())).toContain("abc1234 matches no branch, tag or commit");
});

test("reads a repository with the credentials and CA that are currently in its Secret", async () => {
  const fixture = await makeServedFixture({ token: "open-sesame" });
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  const commit = await commitFiles(folder, { files: { a: "private" } });
  const secrets: Secrets = {};
  const workDir = join(fixture.root, "shared");
  const source = fixture.openSource(url, {
    config: { caFile: undefined, commit, secretRef: SECRET_REF },
    readSecret: secretReaderOf(secrets),
    workDir,
  });
  expect(await errorOf(source.findTip())).toContain(
    "store/login (source.secretRef) does not exist",
  );
  secrets["login"] = { "ca.crt": "not PEM" };
  expect(await errorOf(source.findTip())).toContain("needs PEM text in ca.crt");
  const login = {
    username: "x-access-token",
    "ca.crt": await readFile(fixture.server.caFile, "utf8"),
  };
  secrets["login"] = { ...login, password: "an-old-password" };
  expect(await errorOf(source.findTip())).toMatch(/authentication failed.*check the Secret store/);
  secrets["login"] = { ...login, password: "open-sesame" };
  expect(await source.findTip()).toBe(commit);
  const withoutSecret = fixture.openSource(url, { config: { commit }, workDir });
  expect(await errorOf(withoutSecret.findTip())).toContain("authentication required");
});

test("sends a bearer token to the repository, but not across a redirect", async () => {
  const [first, second] = [await makeServedFixture(), await makeServedFixture()];
  onTestFinished(async () => void (await Promise.all([first.close(), second.close()])));
  const { folder } = await second.makeRepository();
  const tip = await commitFiles(folder, { files: { a: "moved" } });
  const authorizationsByServer = new Set<string>();
  first.server.intercept = ({ url, headers }, response) => {
    authorizationsByServer.add(`first ${headers.authorization}`);
    response.writeHead(302, { location: `${second.server.url}${url}` }).end();
    return true;
  };
  second.server.intercept = ({ headers }) => {
    authorizationsByServer.add(`second ${headers.authorization}`);
    return false;
  };
  const login = { bearerToken: "a-token\n", "ca.crt": await readFile(first.server.caFile, "utf8") };
  const source = second.openSource(`${first.server.url}/shop-1.git`, {
    config: { secretRef: SECRET_REF },
    readSecret: secretReaderOf({ login }),
  });
  expect(await source.findTip()).toBe(tip);
  expect([...authorizationsByServer]).toEqual(["first Bearer a-token", "second undefined"]);
});
