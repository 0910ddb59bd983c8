import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { HistoryCheck } from "../../../src/agent/source/history-check.ts";
import { openFakeStack } from "../../support/agent/fake-stack.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";

let fixture: ServedFixture;
beforeAll(async () => {
  fixture = await makeServedFixture();
});
afterEach(() => {
  fixture.server.intercept = () => false;
});
afterAll(async () => fixture.close());

/** A new leader with an empty work directory. Its branch has three commits, which were made in the same second. */
async function openNewLeader(
  settings: { readonly mirror?: boolean; readonly semver?: string } = {},
) {
  const { folder, url } = await fixture.makeRepository();
  const first = await commitFiles(folder, { files: { "a.yaml": "1" } });
  await commitFiles(folder, { files: { "a.yaml": "2" } });
  await commitFiles(folder, { files: { "a.yaml": "3" } });
  const source = fixture.openSource(url);
  const tip = await source.findTip();
  const { reconciler, warnings } = openFakeStack();
  const { config, ports } = reconciler.setup;
  const history = new HistoryCheck(
    {
      config: { ...config, source: { ...config.source, ...settings } },
      ports: { ...ports, source },
    },
    { rollouts: [] },
  );
  return { folder, source, first, tip, history, warnings };
}

/** The server still sends a single commit. */
function failFetchesOfHistory(): void {
  fixture.server.intercept = (_request, response, _isFetch, body) => {
    const isForHistory = /deepen \d{2,}/.test(body);
    if (isForHistory) response.writeHead(503).end();
    return isForHistory;
  };
}

test("history that another reader fetches at the same time counts", async () => {
  const { source, first, tip, history, warnings } = await openNewLeader();
  await source.readCommit(first);
  const results = await Promise.all([
    source.relate(first, tip),
    source.relate(first, tip),
    history.check(first, tip, true),
  ]);
  expect([results, warnings]).toEqual([["ancestor", "ancestor", undefined], []]);
});

test("history that cannot be fetched causes no warning and no hold", async () => {
  const { first, tip, history, warnings } = await openNewLeader();
  failFetchesOfHistory();
  expect([await history.check(first, tip, true), warnings]).toEqual([undefined, []]);
});

test("a mirror is held only while its history cannot be fetched", async () => {
  const { first, tip, history } = await openNewLeader({ mirror: true });
  failFetchesOfHistory();
  expect(await history.check(first, tip, true)).toMatchObject({ code: "unreachable" });
  fixture.server.intercept = () => false;
  expect(await history.check(first, tip, true)).toBeUndefined();
});

test("a running agent does not follow a mirror back", async () => {
  const { first, tip, history } = await openNewLeader({ mirror: true });
  await history.check(tip, tip, true);
  expect(await history.check(tip, first, true)).toMatchObject({ code: "behind-cluster" });
});

test("a range goes back to an older commit only while the running one keeps a tag", async () => {
  const { folder, first, tip, history } = await openNewLeader({ semver: "1.x" });
  await history.check(tip, tip, true);
  expect(await history.check(tip, first, true)).toMatchObject({ code: "behind-cluster" });
  await git(folder, ["-c", "user.name=a", "-c", "user.email=a@b", "tag", "-m", "2", "v2.0.0", tip]);
  history.clearFailure();
  expect(await history.check(tip, first, true)).toBeUndefined();
});

test("a range follows a newer commit, even if the running tag is gone", async () => {
  const { first, tip, history } = await openNewLeader({ semver: "1.x" });
  expect(await history.check(first, tip, true)).toBeUndefined();
});

test("an earlier revision that stands in for the tip causes no warning", async () => {
  const { first, tip, history, warnings } = await openNewLeader();
  expect([await history.check(tip, first, false), warnings]).toEqual([undefined, []]);
});

test.each([
  { evidence: "the history", hasHistory: true, time: 1_700_000_000 },
  { evidence: "an earlier date", hasHistory: false, time: 1_699_999_999 },
])("a force-push causes a warning if $evidence shows it", async ({ hasHistory, time }) => {
  const { folder, source, first, tip, history, warnings } = await openNewLeader();
  if (hasHistory) await source.readHistory?.(tip);
  await commitFiles(folder, { files: { "a.yaml": "4" }, from: first, time });
  await history.check(tip, await source.findTip(), true);
  expect(warnings).toEqual([expect.stringContaining("its history was rewritten")]);
});
