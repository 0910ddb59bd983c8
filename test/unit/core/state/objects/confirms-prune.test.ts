import { expect, test } from "vitest";
import { confirmsPrune } from "../../../../../src/core/state/objects/state-config-map.ts";

// The trailer must be in the last paragraph that the author wrote, so footers that a forge appends
// are skipped. In a squash, each joined message starts with `* ` and has its own last paragraph.
test.each([
  ["Drop all\n\nLockstep-Confirm-Prune: shop\n", true],
  ["Drop all\n\nWhy.\n\nSigned-off-by: A <a@b>\nlockstep-confirm-prune:shop", true],
  ["Drop all\r\n\r\nLockstep-Confirm-Prune: shop\r\n", true],
  ["Drop all\n\nLockstep-Confirm-Prune: other", false],
  ["Drop all\n\nLockstep-Confirm-Prune: shop and more", false],
  ["Drop all\n\nLockstep-Confirm-Prune: shop\n\nNot the last paragraph.", false],
  ["Lockstep-Confirm-Prune: shop", false],
  ["Drop all\n\nUse Lockstep-Confirm-Prune: shop", false],
  ["", false],
  ["Merge branch 'a'\n\nDrop\n\nLockstep-Confirm-Prune: shop\n\nSee merge request a/b!7", true],
  ["Merge\n\nLockstep-Confirm-Prune: shop\n\nCloses #1 and #2\n\nSee merge request a/b!7", true],
  ["Merge\n\nLockstep-Confirm-Prune: shop\n\nSee merge request a/b!7\n\nApproved-by: A", true],
  ["Merge\n\nLockstep-Confirm-Prune: other\n\nSee merge request a/b!7", false],
  ["Merge\n\nLockstep-Confirm-Prune: shop\n\nwould confirm it.\n\nSee merge request a/b!7", false],
  ["Drop (#7)\n\nLockstep-Confirm-Prune: shop\n\nReviewed-on: https://git.example/pulls/7", true],
  ["Drop (#7)\n\nLockstep-Confirm-Prune: shop\n\n---------\n\nCo-authored-by: A <a@b>", true],
  ["Drop (#7)\n\n* Drop\n\nLockstep-Confirm-Prune: shop\n\n* Fix a typo\n\nWhy.", true],
  ["Drop (#7)\n\n* Drop\n\nLockstep-Confirm-Prune: shop\n\nis missing.\n\n* Fix a typo", false],
  ["Drop\n\nLockstep-Confirm-Prune: shop\n\n(cherry picked from commit 1a2b3c4)", false],
])("the commit message %j confirms a prune of the stack shop: %s", (message, confirms) => {
  expect(confirmsPrune(message, "shop")).toBe(confirms);
});
