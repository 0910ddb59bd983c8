import { expect, test } from "vitest";
import { warnOfUnlisted } from "../../../../src/agent/reconcile/unlisted-members.ts";

const scope = { kinds: ["Secret"], namespaces: ["cart", "shop"] };

test("a namespace that may hide an orphan gets a warning", () => {
  expect(warnOfUnlisted({ scope, unlisted: ["Secret/cart"] }, [])).toMatchObject([
    { what: expect.stringMatching(/^Secret in namespace cart cannot be listed/) },
  ]);
});

test.each([
  ["nothing is unlisted", undefined, []],
  ["the inventory no longer has the namespace", ["Secret/old"], []],
  ["the kind has its own warning", ["Secret/cart"], [new Map([["Secret", "forbidden"]])]],
])("there is no warning if %s", (_, unlisted, failedKinds) => {
  expect(warnOfUnlisted({ scope, unlisted }, failedKinds)).toEqual([]);
});
