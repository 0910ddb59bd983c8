import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openCommitSigner } from "../../../src/adapters/git/signing/commit-signer.ts";
import {
  renderStatusFile,
  selectReportBranches,
  statusFilePath,
} from "../../../src/core/report/fleet/status-file.ts";
import { makeFolderFixture, makeServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { makeSshKey } from "../../support/git/ssh-key.ts";

const ALL = { prefix: "lockstep/", select: selectReportBranches };

function statusText(cluster: string): string {
  return renderStatusFile({
    version: 1,
    cluster,
    labels: {},
    stack: "apps",
    writtenAt: "2026-01-01T00:00:00Z",
    nextWriteSeconds: 60,
    stacks: [{ name: "apps", commit: "", verdict: "in-sync", versions: [], drifted: 0 }],
    commits: [],
  });
}

async function writeReport(folder: string, cluster: string, text: string, signature?: string) {
  const path = statusFilePath({ cluster, stack: "apps" });
  const files = { [path]: text, [`${path}.sig`]: signature ?? null };
  await commitFiles(folder, { branch: `lockstep/${cluster}/apps`, files });
}

describe.each([
  { location: "a folder", createFixture: makeFolderFixture, hasFilters: false },
  { location: "https", createFixture: makeServedFixture, hasFilters: false },
  { location: "https with filters", createFixture: makeServedFixture, hasFilters: true },
])("status files in $location", ({ createFixture, hasFilters }) => {
  test("a bad file affects only its cluster, and a repaired one is read again", async () => {
    const fixture = await createFixture();
    onTestFinished(async () => fixture.close());
    const { folder, url } = await fixture.makeRepository();
    await git(folder, ["config", "uploadpack.allowFilter", String(hasFilters)]);
    const texts = {
      a: statusText("a"),
      b: "{",
      c: " ".repeat(5_000_000),
      d: '{"version":2}',
      e: statusText("a"),
      f: statusText("f").replace("in-sync", "fine"),
      g: statusText("g").replace("apps", "infra"),
    };
    for (const [cluster, text] of Object.entries(texts)) await writeReport(folder, cluster, text);
    const reader = fixture.openStatusReader(url);
    async function readKinds(): Promise<readonly string[]> {
      return (await reader.read(ALL)).map(({ cluster, kind }) => `${cluster} ${kind}`).toSorted();
    }
    expect((await readKinds()).join(", ")).toBe(
      "a valid, b malformed, c oversized, d newer, e malformed, f malformed, g malformed",
    );
    await writeReport(folder, "b", statusText("b"));
    expect(await readKinds()).toContain("b valid");
  });
});

test("with keys, a report counts only if its cluster's key has signed that text, and may not sign commits", async () => {
  const fixture = await makeFolderFixture();
  onTestFinished(async () => fixture.close());
  const { folder, url } = await fixture.makeRepository();
  async function makeKey(name: string) {
    await mkdir(join(fixture.root, name));
    const { path } = await makeSshKey(join(fixture.root, name), ["-t", "ed25519"]);
    return { file: `${path}.pub`, sign: openCommitSigner(path) };
  }
  const [own, other] = [await makeKey("own"), await makeKey("other")];
  const reader = fixture.openStatusReader(url, { config: { verify: { keysFile: other.file } } });
  const text = statusText("west");
  async function check(content: string, signature?: string, keysFile = own.file) {
    await writeReport(folder, "west", content, signature);
    const [report] = await reader.read({ ...ALL, keysFiles: new Map([["west", keysFile]]) });
    return report?.kind === "valid" ? "valid" : report?.message;
  }
  const files = new Map([[statusFilePath({ cluster: "west", stack: "apps" }), text]]);
  const writer = fixture.openReportBranch(url, {
    reportBranch: "lockstep/west/apps",
    sign: own.sign,
  });
  await writer.commit({ files, message: "Report" });
  const keysFiles = new Map([["west", own.file]]);
  expect(await reader.read({ ...ALL, keysFiles })).toMatchObject([{ kind: "valid" }]);
  expect(await check(text)).toBe("is not signed");
  expect(await check(`${text} `, await own.sign(text))).toContain("does not match");
  expect(await check(text, await other.sign(text))).toContain("not signed by a valid key");
  expect(await check(text, await other.sign(text), other.file)).toContain("a key of source.verify");
});

test.each(["ed25519", "ecdsa"])(
  "a writer with an %s key reads back only its own report",
  async (type) => {
    const fixture = await makeFolderFixture();
    onTestFinished(async () => fixture.close());
    const { folder, url } = await fixture.makeRepository();
    const sign = openCommitSigner((await makeSshKey(fixture.root, ["-t", type])).path);
    await mkdir(join(fixture.root, "other"));
    const other = openCommitSigner(
      (await makeSshKey(join(fixture.root, "other"), ["-t", type])).path,
    );
    const writer = fixture.openReportBranch(url, { reportBranch: "lockstep/west/apps", sign });
    const [path, text] = [statusFilePath({ cluster: "west", stack: "apps" }), statusText("west")];
    const counts = [];
    for (const signature of [await sign(text), await sign("{}"), await other(text), undefined]) {
      await writeReport(folder, "west", text, signature);
      counts.push((await writer.readFiles([path])).size);
    }
    expect(counts).toEqual([1, 0, 0, 0]);
  },
);
