import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { BRANCH, change, contents, PATH } from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-texts.ts";

let fixture: ServedFixture;
beforeAll(async () => {
  fixture = await makeServedFixture();
});
afterAll(async () => {
  await fixture.close();
});

/** What forges print when a rule rejects a push, and the advice that Lockstep adds. */
const RULES = [
  [
    "GitHub's protected branch",
    "error: GH006: Protected branch update failed for refs/heads/lockstep/demo/shop.\nerror: Changes must be made through a pull request.",
    "allow the account to push to that branch",
  ],
  [
    "GitHub's rule for signatures",
    "error: GH013: Repository rule violations found for refs/heads/lockstep/demo/shop.\n- Commits must have verified signatures.",
    "sign the commits with reports.signingKeyFile",
  ],
  [
    "GitLab's protected branch",
    "GitLab: You are not allowed to push code to protected branches on this project.",
    "allow the account to push to that branch",
  ],
  [
    "GitLab's rule for unsigned commits",
    "GitLab: Commit must be signed with a GPG key",
    "sign the commits with reports.signingKeyFile",
  ],
  [
    "GitLab's rule for committers",
    'GitLab: Committer email lockstep@demo is not verified. Use "git config" to change it.',
    "set reports.author to a committer that the server accepts",
  ],
  [
    "Gitea's protected branch",
    "Gitea: Not allowed to push to protected branch lockstep/demo/shop",
    "allow the account to push to that branch",
  ],
  [
    "Gitea's rule for signatures",
    "Gitea: Branch lockstep/demo/shop is protected from unsigned commits",
    "sign the commits with reports.signingKeyFile",
  ],
] as const;

test.each(RULES)(
  "%s: the error has the branch, the server's message and advice",
  async (...row) => {
    const [, words, advice] = row;
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { "a.yaml": "a: 1\n" } });
    const hook = join(folder, "hooks", "pre-receive");
    await writeFile(
      hook,
      `#!/bin/sh\nwhile IFS= read -r line; do echo "$line"; done >&2 <<'END'\n${words}\nEND\nexit 1\n`,
    );
    await chmod(hook, 0o755);
    const said = await errorOf(fixture.openLedger(url).commit(change("1")));
    const spoken = words.replaceAll("\n", " ").replace(/\.$/, "");
    expect(said).toBe(
      `push-refused: ${url}: the server rejected the push to ${BRANCH}: ng refs/heads/${BRANCH} pre-receive hook declined ${spoken}; ${advice}`,
    );
    expect((await git(folder, ["for-each-ref", "--format=%(refname)"])).trim()).toBe(
      "refs/heads/main",
    );
  },
);

test("a hook's output is reassembled from its chunks", async () => {
  const { folder, url } = await fixture.makeRepository();
  const hook = join(folder, "hooks", "pre-receive");
  const pieces = ["not on Fri", "days, Zo\\303", "\\253 says"];
  const lines = pieces.map((piece) => `printf '${piece}' >&2\nsleep 0.1`);
  await writeFile(hook, ["#!/bin/sh", ...lines, "exit 1", ""].join("\n"));
  await chmod(hook, 0o755);
  expect(await errorOf(fixture.openLedger(url).commit(change("1")))).toContain(
    "not on Fridays, Zoë says; allow",
  );
});

test("a server that denies force pushes accepts reports, but rejects a rebuilt pull request branch", async () => {
  const { folder, url } = await fixture.makeRepository();
  await git(folder, ["config", "receive.denyNonFastForwards", "true"]);
  const base = await commitFiles(folder, { files: { "a.yaml": "a: 1\n" } });
  const reportBranch = fixture.openLedger(url);
  await reportBranch.commit(change("1"));
  await reportBranch.commit(change("2"));
  expect(await contents(folder)).toEqual([`${PATH}: 2`]);

  const offer = fixture.openOfferBranch(url);
  const first = { base, files: new Map([["a.yaml", "a: 2\n"]]), message: "A", expected: undefined };
  const rebuilt = await offer.rebuild(first);
  const expected = "commit" in rebuilt ? rebuilt.commit : "";
  const next = { ...first, files: new Map([["a.yaml", "a: 3\n"]]), expected };
  expect(await errorOf(offer.rebuild(next))).toMatch(
    /^push-refused: .* rejected the push to lockstep\/demo\/shop-adopt: ng .*non-fast-forward.*; allow the account to force-push to that branch, because the pull request branch is rewritten$/,
  );
});
