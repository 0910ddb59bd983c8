import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import {
  BRANCH,
  filesOnBranch,
  REPORT_PATH,
  reportChange,
} from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

let fixture: ServedFixture;
beforeAll(async () => {
  fixture = await makeServedFixture();
});
afterAll(async () => {
  await fixture.close();
});

const WORKFLOWS_ADVICE =
  "grant write access to Workflows (the workflow scope of a classic token), which GitHub may require after a workflow has changed on the source branch";

/** Columns: the rule that rejects a push, the forge's message, and the advice that Lockstep adds. */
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
    "GitLab's rule for branch names",
    "GitLab: Branch name 'lockstep/demo/shop' does not follow the pattern '^(feature|unsigned)/'",
    "allow Lockstep's branches, by default lockstep/…, in the server's pattern for branch names",
  ],
  [
    "GitLab's rule for messages",
    "GitLab: Commit message does not follow the pattern 'SHOP-[0-9]+'",
    "add a line that matches the pattern with reports.trailers",
  ],
  [
    "GitLab's rule against words in messages",
    "GitLab: Commit message contains the forbidden pattern 'drift'",
    "change the server's pattern so that it allows Lockstep's commit messages",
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
  [
    "GitHub's rule for an app and workflows",
    "refusing to allow a GitHub App to create or update workflow `.github/workflows/ci.yml` without `workflows` permission",
    WORKFLOWS_ADVICE,
  ],
  [
    "GitHub's rule for a token and workflows",
    "refusing to allow a Personal Access Token to create or update workflow `.github/workflows/unsigned.yml` without `workflow` scope",
    WORKFLOWS_ADVICE,
  ],
  [
    "GitHub's time-out in its check for workflows",
    "Unable to determine if workflow can be created or updated due to timeout; `workflows` scope may be required.",
    WORKFLOWS_ADVICE,
  ],
] as const;

test.each(RULES)(
  "%s: the error has the branch, the server's message and advice",
  async (...row) => {
    const [, hookOutput, advice] = row;
    const { folder, url } = await fixture.makeRepository();
    await commitFiles(folder, { files: { "a.yaml": "a: 1\n" } });
    const hook = join(folder, "hooks", "pre-receive");
    await writeFile(
      hook,
      `#!/bin/sh\nwhile IFS= read -r line; do echo "$line"; done >&2 <<'END'\n${hookOutput}\nEND\nexit 1\n`,
    );
    await chmod(hook, 0o755);
    const error = await errorOf(fixture.openReportBranch(url).commit(reportChange("1")));
    const quotedOutput = hookOutput.replaceAll("\n", " ").replace(/\.$/, "");
    expect(error).toBe(
      // `ng` marks a rejected ref in the Git protocol.
      `push-refused: ${url}: the server rejected the push to ${BRANCH}: ng refs/heads/${BRANCH} pre-receive hook declined ${quotedOutput}; ${advice}`,
    );
    expect((await git(folder, ["for-each-ref", "--format=%(refname)"])).trim()).toBe(
      "refs/heads/main",
    );
  },
);

test("a hook's output is reassembled from its chunks", async () => {
  const { folder, url } = await fixture.makeRepository();
  const hook = join(folder, "hooks", "pre-receive");
  const chunks = ["not on Fri", "days, Zo\\303", "\\253 says"];
  const lines = chunks.map((piece) => `printf '${piece}' >&2\nsleep 0.1`);
  await writeFile(hook, ["#!/bin/sh", ...lines, "exit 1", ""].join("\n"));
  await chmod(hook, 0o755);
  expect(await errorOf(fixture.openReportBranch(url).commit(reportChange("1")))).toContain(
    "not on Fridays, Zoë says; allow",
  );
});

test("a server that denies force pushes accepts reports, but rejects a rebuilt pull request branch", async () => {
  const { folder, url } = await fixture.makeRepository();
  await git(folder, ["config", "receive.denyNonFastForwards", "true"]);
  const base = await commitFiles(folder, { files: { "a.yaml": "a: 1\n" } });
  const reportBranch = fixture.openReportBranch(url);
  await reportBranch.commit(reportChange("1"));
  await reportBranch.commit(reportChange("2"));
  expect(await filesOnBranch(folder)).toEqual([`${REPORT_PATH}: 2`]);

  const proposalBranch = fixture.openProposalBranch(url);
  const first = { base, files: new Map([["a.yaml", "a: 2\n"]]), message: "A", expected: undefined };
  const rebuilt = await proposalBranch.rebuild(first);
  const expected = "commit" in rebuilt ? rebuilt.commit : "";
  const next = { ...first, files: new Map([["a.yaml", "a: 3\n"]]), expected };
  expect(await errorOf(proposalBranch.rebuild(next))).toMatch(
    /^push-refused: .* rejected the push to lockstep\/demo\/shop-adopt: ng .*non-fast-forward.*; allow the account to force-push to that branch, because the pull request branch is rewritten$/,
  );
});
