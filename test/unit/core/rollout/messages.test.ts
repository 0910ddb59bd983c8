import { expect, test } from "vitest";
import { type Message, wordsOf } from "../../../../src/core/rollout/messages/message.ts";

// Tests of behaviour assert codes. These cover the words, above all where they are composed.

const stack = "db";
const object = "Job.batch/shop/a";

test.each<[Message, string]>([
  [
    { code: "DependentInStack", object, stack, name: "from lockstep.dev/after" },
    `waits for ${object} in stack db, which still depends on it (from lockstep.dev/after)`,
  ],
  [{ code: "UsedByPod", object: "Pod/shop/a" }, "waits for Pod/shop/a, which uses it"],
  [{ code: "UsedByPod", object }, `waits for ${object}, whose next pod uses it`],
  [
    {
      code: "Waits",
      parts: [
        { code: "PrunedFirst", object },
        { code: "MoreWaits", count: 2 },
      ],
    },
    `waits for ${object}, which must be pruned first; and for 2 more`,
  ],
  [
    { code: "MayBeMoving", stack, parts: [{ code: "NotLoaded" }] },
    "it may be moving to stack db, whose manifests are not loaded yet",
  ],
  [
    { code: "UnparsedFile", name: "a.yaml:1:4" },
    "a.yaml:1:4 was not read and may still define this object; fix it, or list it in .lockstepignore",
  ],
])("the words of a held prune: $code", (why, words) => {
  expect(wordsOf(why)).toBe(words);
});

const trailer = { code: "AddTrailer", name: "Lockstep-Confirm-Prune", stack } as const;
const command = { code: "RunConfirm", stack, commit: "c0" } as const;
const deletions = [
  { code: "Deletions", stack: "a", count: 8 },
  { code: "Deletions", stack: "b", count: 1 },
] as const;

test.each<[readonly Message[], string]>([
  [
    [{ code: "NoObjectsInGit" }, trailer, { code: "LapsesWithCommit" }, command],
    'Git contains no objects. To confirm pruning, add the commit trailer "Lockstep-Confirm-Prune: db" (it lapses with the next commit), or run: lockstep sync --stack db --confirm-prune c0',
  ],
  [
    [
      { code: "LimitExceeded" },
      { code: "LimitCounts", detail: "(11 objects of 12)" },
      { code: "ToConfirm" },
      command,
    ],
    "prune limit exceeded (11 objects of 12). To confirm, run: lockstep sync --stack db --confirm-prune c0",
  ],
  [
    [
      { code: "RemovedWithData", stack, object },
      { code: "Covers", stack: "prod", parts: deletions, count: 2 },
    ],
    `stack db was removed, and ${object} holds data. Confirming stack prod covers 8 objects in stack a, 1 object in stack b`,
  ],
])("the words of a request for a confirmation (%#)", (parts, words) => {
  expect(wordsOf({ code: "NeedsConfirmation", parts })).toBe(words);
});

test.each<[Message, string]>([
  [{ code: "StackIncomplete", stack }, "stack db is not rolled out and healthy"],
  [
    { code: "ClusterFailing", cluster: "west", stack, quote: "" },
    "in cluster west, stack db is failing",
  ],
  [
    { code: "ClusterFailing", cluster: "west", stack, quote: "no" },
    "in cluster west, stack db is failing: no",
  ],
  [
    { code: "ClusterSkipped", cluster: "west", parts: [{ code: "CommitReverted" }] },
    "cluster west reports that it was reverted by a later commit",
  ],
])("the words of a held promotion: $code", (why, words) => {
  expect(wordsOf(why)).toBe(words);
});
