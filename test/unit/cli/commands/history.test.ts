import { expect, test } from "vitest";
import { openHistoryBranch } from "../../../../src/agent/publish/history.ts";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { historyDocumentSchema } from "../../../../src/core/report/documents/history-document.ts";
import { serializeRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { rolloutRecords } from "../../../support/rollout/records.ts";

const WITH_HISTORY = { config: ["reports: { history: true }"] };
const WITH_FORGE = {
  config: [
    "reports: { pullRequest: { forge: gitea, api: https://git.example/api/v1, tokenFile: /t } }",
  ],
};

async function openStackWithRecords(records: readonly RolloutRecord[]): Promise<FakeStack> {
  const fake = openFakeStack();
  await fake.reconciler.state.write(() => ({ rollouts: serializeRollouts(records) }));
  await openHistoryBranch(fake.reconciler.setup).append(records, fake.reconciler.setup.config);
  fake.reportBranch.requests.length = 0;
  return fake;
}

async function readJson(fake: FakeStack, limit: number, options = WITH_HISTORY) {
  const { code, stdout } = await runFakeCommand(fake, `history -o json --limit ${limit}`, options);
  expect(code).toBe(0);
  return historyDocumentSchema.parse(JSON.parse(stdout)).stacks[0];
}

test("the text names the newest and the last good commit, and why a rollout failed", async () => {
  const [fourth, third, second, first] = rolloutRecords(4);
  const failure = {
    outcome: "failed",
    cause: "Deployment.apps/shop/api: pod api-1 cannot pull image (ImagePullBackOff)",
    held: ["Deployment.apps/shop/web"],
  } as const;
  const fake = await openStackWithRecords([
    { ...fourth, ...failure, subject: "Release \u001B[2J" },
    {
      ...first,
      number: 3,
      start: third.start,
      end: third.end,
      trigger: "rollback",
      requestedBy: "alice",
      versions: [],
    },
    { ...second, startedHooks: true },
    { ...first, trigger: "found", versions: [] },
  ]);
  const { stdout } = await runFakeCommand(fake, "history shop", WITH_FORGE);
  expect(stdout).toMatchInlineSnapshot(`
    "shop
      newest:    4b22777 failed 0s ago: Release \\u001b[2J
                 https://git.example/team/stack/commit/4b227777d4dd1fc61c6f884f48641d02b4d121d3
      last good: 6b86b27 rollback succeeded 0s ago: Release 1.1.0
                 https://git.example/team/stack/commit/6b86b273ff34fce19d6b804eff5a3f5747ada4ea

      NO.  STARTED (UTC)     OUTCOME             TOOK  COMMIT   AUTHOR       SUBJECT
      4    2020-01-01 04:00  failed              42s   4b22777  release-bot  Release \\u001b[2J
           Deployment.apps/shop/api 1.3.0 → 1.4.0
           Deployment.apps/shop/web 1.3.0 → 1.4.0
           cause: Deployment.apps/shop/api: pod api-1 cannot pull image (ImagePullBackOff)
           held: Deployment.apps/shop/web
           changes: https://git.example/team/stack/compare/6b86b273ff34fce19d6b804eff5a3f5747ada4ea...4b227777d4dd1fc61c6f884f48641d02b4d121d3
      3    2020-01-01 03:00  rollback succeeded  42s   6b86b27  alice        Release 1.1.0  (last good)
      2    2020-01-01 02:00  succeeded           42s   d4735e3  release-bot  Release 1.2.0  (rolled back, ran hooks)
           Deployment.apps/shop/api 1.1.0 → 1.2.0
           Deployment.apps/shop/web 1.1.0 → 1.2.0
      1    2020-01-01 01:00  found in sync             6b86b27  release-bot  Release 1.1.0
    "
  `);
});

test("`history` reads the report branch only if more rollouts are requested than the state ConfigMap holds", async () => {
  const fake = await openStackWithRecords(rolloutRecords(130));
  expect((await readJson(fake, 20))?.rollouts).toHaveLength(20);
  expect(fake.reportBranch.requests).toEqual([]);
  expect(await readJson(fake, 125)).toMatchObject({ rollouts: rolloutRecords(130).slice(0, 125) });
  await fake.reconciler.state.write(() => ({ rollouts: "" }));
  expect((await readJson(fake, 20))?.lastGood?.number).toBe(130);
});

test("`history` says why older rollouts are missing", async () => {
  const fake = await openStackWithRecords(rolloutRecords(30));
  expect((await readJson(fake, 21, { config: [] }))?.incomplete?.code).toBe("not-recorded");
  fake.reportBranch.error = new SourceError("unreachable", "connection refused");
  expect((await readJson(fake, 21))?.rollouts).toHaveLength(20);
  expect((await runFakeCommand(fake, "history --limit 21", WITH_HISTORY)).stdout).toContain(
    "warning: only the cluster's records are shown; cannot read the report branch: connection refused",
  );
});

test("a stack without rollouts says so", async () => {
  const { stdout } = await runFakeCommand(openFakeStack(), "history");
  expect(stdout).toBe("shop: no rollout is recorded yet\n");
});

test.each(["0", "-1", "1.5", "all", "", "100001"])(
  "--limit %j is rejected with one error",
  (limit) => {
    expect(parseArguments(["history", "--limit", limit], "")).toMatchObject({
      problems: [{ where: "--limit" }],
    });
  },
);
