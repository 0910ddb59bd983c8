import { execFile } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openProposalBranch } from "../../../src/adapters/git/branches/proposal-branch.ts";
import { openReportBranch } from "../../../src/adapters/git/branches/report-branch.ts";
import { openCommitSigner } from "../../../src/adapters/git/signing/commit-signer.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { BRANCH, instantClock, reportChange } from "../../support/git/report-branch.ts";
import { makeSshKey, verifyCommit } from "../../support/git/ssh-key.ts";
import { ENVIRONMENT } from "../../support/real/environment.ts";

const run = promisify(execFile);
const COMMITTER = { name: "Bot of Zoë", email: "lockstep@demo" };

let fixture: ServedFixture;
let folder: string;
beforeAll(async () => {
  fixture = await makeServedFixture();
  folder = await mkdtemp(join(tmpdir(), "lockstep-keys-"));
});
afterAll(async () => {
  await fixture.close();
  await rm(folder, { recursive: true });
});

function sourceOf(url: string): Parameters<typeof openReportBranch>[0] {
  const caFile = fixture.server.caFile;
  const unsetOptions = { username: undefined, tokenFile: undefined, tokenEnv: undefined };
  return { url, branch: "main", path: ".", caFile, ...unsetOptions };
}

function connectionOptions(): Parameters<typeof openReportBranch>[2] {
  const unsetOptions = {
    token: undefined,
    httpsProxy: undefined,
    noProxy: undefined,
    searchPath: ENVIRONMENT.path,
  };
  return {
    workDir: join(folder, "work"),
    configFolder: folder,
    clock: instantClock,
    ...unsetOptions,
  };
}

describe("a signed commit", () => {
  test.each([
    [["-t", "ed25519"]],
    [["-t", "ecdsa", "-b", "256"]],
    [["-t", "ecdsa", "-b", "384"]],
    [["-t", "ecdsa", "-b", "521"]],
    [["-t", "rsa", "-b", "2048"]],
    [["-t", "rsa", "-b", "2048", "-m", "PKCS8"]],
    [["-t", "rsa", "-b", "2048", "-m", "PEM"]],
    [["-t", "ecdsa", "-b", "256", "-m", "PKCS8"]],
  ])("is verified by Git, with a key from ssh-keygen %s", async (options) => {
    const key = await makeSshKey(folder, options);
    const { folder: repository } = await fixture.makeRepository();
    const reportBranch = openReportBranch(
      sourceOf(repository),
      { branch: BRANCH, committer: COMMITTER, sign: openCommitSigner(key.path) },
      connectionOptions(),
    );
    await reportBranch.commit(reportChange("1"));
    await reportBranch.close();
    // Git's signature status (`G` good, `B` bad), then the signer.
    expect(await verifyCommit(repository, BRANCH, key)).toBe("G lockstep@demo");
  });

  test.each(["folder", "url"] as const)(
    "is verified by Git with and without a parent, when pushed to a %s",
    async (addressKind) => {
      const key = await makeSshKey(await mkdtemp(join(folder, "key-")), ["-t", "ed25519"]);
      const repository = await fixture.makeRepository();
      const reportBranch = openReportBranch(
        sourceOf(repository[addressKind]),
        { branch: BRANCH, committer: COMMITTER, sign: openCommitSigner(key.path) },
        connectionOptions(),
      );
      for (const text of ["1", "2"]) {
        const commit = (await reportBranch.commit(reportChange(text))) ?? "";
        expect(await verifyCommit(repository.folder, commit, key)).toBe("G lockstep@demo");
        expect((await git(repository.folder, ["rev-parse", BRANCH])).trim()).toBe(commit);
      }
      await reportBranch.close();
      await git(repository.folder, ["fsck", "--strict"]);
    },
  );

  test("is valid on the pull request's branch, and becomes invalid when its text changes", async () => {
    // The key file is named after the options, so `-a` only makes the name unique.
    const key = await makeSshKey(folder, ["-t", "ed25519", "-a", "1"]);
    const sign = openCommitSigner(key.path);
    const { folder: repository, url } = await fixture.makeRepository();
    const base = await commitFiles(repository, { files: { "a.yaml": "a: 1\n" } });
    const proposalBranch = openProposalBranch(
      sourceOf(url),
      { branch: "adopt", committer: COMMITTER, sign },
      connectionOptions(),
    );
    const edit = {
      base,
      files: new Map([["a.yaml", "a: 2\n"]]),
      message: "Adopt",
      expected: undefined,
    };
    const rebuilt = await proposalBranch.rebuild(edit);
    const commit = "commit" in rebuilt ? rebuilt.commit : "";
    expect(await verifyCommit(repository, commit, key)).toBe("G lockstep@demo");
    expect(await proposalBranch.findTip()).toEqual({ commit, isOurs: true, base });
    expect(await proposalBranch.rebuild({ ...edit, expected: commit })).toEqual({
      kind: "same",
      commit,
    });
    await proposalBranch.close();

    const raw = await git(repository, ["cat-file", "commit", commit]);
    await writeFile(join(folder, "forged"), raw.replace("Adopt", "Adept"));
    const forged = await git(repository, [
      "hash-object",
      "-w",
      "-t",
      "commit",
      join(folder, "forged"),
    ]);
    expect(await verifyCommit(repository, forged.trim(), key)).toMatch(/^B/);
  });

  test("is verified by ssh-keygen, but only in the git namespace", async () => {
    // `-Z` only makes the key file's name unique.
    const { path, allowedSigners } = await makeSshKey(folder, [
      "-t",
      "ed25519",
      "-Z",
      "aes256-ctr",
    ]);
    const text = "tree 1\n\nIt is so: Zoë\n";
    await writeFile(join(folder, "signature"), await openCommitSigner(path)(text));
    async function verify(namespace: string, content: string): Promise<string> {
      const signature = join(folder, "signature");
      const options = [
        "-f",
        allowedSigners,
        "-I",
        "lockstep@demo",
        "-n",
        namespace,
        "-s",
        signature,
      ];
      const verification = run("ssh-keygen", ["-Y", "verify", ...options]);
      verification.child.stdin?.end(content);
      const { stdout } = await verification.catch(() => ({ stdout: "invalid" }));
      return stdout.split(" ")[0] ?? "";
    }
    expect([
      await verify("git", text),
      await verify("file", text),
      await verify("git", `${text} `),
    ]).toEqual(["Good", "invalid", "invalid"]);
  });

  test("is verified by ssh-keygen when the key is PKCS#8 generated by Node", async () => {
    const path = join(folder, "pkcs8");
    const { privateKey } = generateKeyPairSync("ed25519");
    await writeFile(path, privateKey.export({ type: "pkcs8", format: "pem" }));
    await writeFile(join(folder, "signature8"), await openCommitSigner(path)("x"));
    const check = run("ssh-keygen", [
      "-Y",
      "check-novalidate",
      "-n",
      "git",
      "-s",
      join(folder, "signature8"),
    ]);
    check.child.stdin?.end("x");
    expect((await check).stdout).toMatch(/^Good "git" signature with ED25519 key/);
  });

  test("has the configured trailers after Lockstep's trailer", async () => {
    const { folder: repository } = await fixture.makeRepository();
    const committer = { ...COMMITTER, trailers: ["Skip-CI: true", "Team: shop"] };
    const reportBranch = openReportBranch(
      sourceOf(repository),
      { branch: BRANCH, committer },
      connectionOptions(),
    );
    await reportBranch.commit({
      ...reportChange("1"),
      message: "Drift: 1 change\n\nLockstep-Report: demo/shop\n",
    });
    await reportBranch.commit({ ...reportChange("2"), message: "Skip: nothing\n" });
    const log = await git(repository, [
      "log",
      "--format=%an <%ae> %cn <%ce>%n%B%(trailers:unfold,separator=%x7C)%n--",
      BRANCH,
    ]);
    const authorAndCommitter = "Bot of Zoë <lockstep@demo> Bot of Zoë <lockstep@demo>";
    expect(log.split("--\n").map((each) => each.trim())).toEqual([
      `${authorAndCommitter}\nSkip: nothing\n\nSkip-CI: true\nTeam: shop\nSkip-CI: true|Team: shop`,
      `${authorAndCommitter}\nDrift: 1 change\n\nLockstep-Report: demo/shop\nSkip-CI: true\nTeam: shop\nLockstep-Report: demo/shop|Skip-CI: true|Team: shop`,
      "",
    ]);
  });
});
