import { expect, test } from "vitest";
import { SLOW_REASON } from "../../../../../src/agent/runtime/slow-requests.ts";
import { warnOfUnwatchedSources } from "../../../../../src/core/rollout/restart/warnings.ts";

test("the warning for a slow read or an unfinished list does not advise granting access", () => {
  const observation = { kind: "unreadable", reason: SLOW_REASON } as const;
  const warnings = warnOfUnwatchedSources({
    keys: undefined,
    reason: "the digest keys have not been read yet",
    watched: new Map(),
    lists: new Map([["Secret/shop", "they have not been listed yet"]]),
    read: new Map([["Secret/shop/db", { isFresh: true, observation }]]),
    unwatchedCount: 0,
  });
  expect(warnings.map(({ what }) => what)).toEqual([
    "changes to Secrets and ConfigMaps do not restart pods: the digest keys have not been read yet",
    "changes to Secrets in namespace shop do not restart pods: they have not been listed yet",
    `changes to Secret/shop/db do not restart pods: ${SLOW_REASON}`,
  ]);
});
