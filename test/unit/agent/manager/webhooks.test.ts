import { describe, expect, test } from "vitest";
import { WebhookRouter } from "../../../../src/agent/manager/webhooks.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { settle } from "../../../support/time/fake-clock.ts";

const REPOSITORY_URL = "https://git.example/team/stack";

const PULL_REQUEST_CONFIG = [
  "reports:",
  "  pullRequest:",
  "    { forge: gitea, api: https://git.example/api/v1, repository: team/stack, tokenFile: /token }",
];

/** A settled stack that is registered with a webhook router. */
async function openRouted(
  config: readonly string[] = [],
): Promise<FakeStack & { readonly router: WebhookRouter }> {
  const fake = openFakeStack({ config });
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  const router = new WebhookRouter();
  router.add(fake.reconciler);
  runFakeStack(fake);
  await fake.clock.advance(10_000);
  fake.source.requests.length = 0;
  return { ...fake, router };
}

describe("a webhook", () => {
  test.each([
    ["the stack's repository", [REPOSITORY_URL], 1],
    ["its SSH URL among others", ["https://x.example/y", "git@git.example:team/stack.git"], 1],
    ["another repository", ["https://git.example/team/other"], 0],
    ["no repository", [], 1],
    ["something that is not a URL", ["team/stack"], 1],
  ])("that names %s (%j) triggers a fetch in %i stack(s)", async (_, urls, count) => {
    const { router, source } = await openRouted();
    expect(router.trigger(urls)).toBe(count);
    await settle();
    // "tip" is the request for the newest commit of the branch.
    expect(source.requests).toEqual(count === 0 ? [] : ["tip"]);
  });

  test.each([
    ["lockstep/west/apps", []],
    ["reports", []],
    ["lockstep/west/apps.promote", ["tip"]],
    ["main", ["tip"]],
  ])("for a push to %s causes the requests %j", async (branch, requests) => {
    const { router, source } = await openRouted(["reports: { branch: reports }"]);
    expect(router.trigger([REPOSITORY_URL], `refs/heads/${branch}`)).toBe(1);
    await settle();
    expect(source.requests).toEqual(requests);
  });

  test("does not trigger a stack that was removed", async () => {
    const { reconciler } = openFakeStack();
    const router = new WebhookRouter();
    const removeStack = router.add(reconciler);
    removeStack();
    expect(router.trigger([])).toBe(0);
  });

  test("that is repeated causes four fetches a second, and a final one", async () => {
    const { router, source, clock } = await openRouted();
    for (let count = 0; count < 200; count += 1) {
      router.trigger([REPOSITORY_URL]);
      await clock.advance(5);
    }
    await clock.advance(10_000);
    expect(source.requests).toEqual(["tip", "tip", "tip", "tip", "tip"]);
  });

  test("that arrives during a fetch causes one more fetch after it", async () => {
    const { router, source, clock } = await openRouted();
    const resolvers: (() => void)[] = [];
    source.onRequest = async () =>
      new Promise((resolve) => {
        resolvers.push(resolve);
      });
    router.trigger([REPOSITORY_URL]);
    await clock.advance(1_000);
    router.trigger([REPOSITORY_URL]);
    await clock.advance(1_000);
    expect(source.requests).toEqual(["tip"]);
    resolvers[0]?.();
    await settle();
    expect(source.requests).toEqual(["tip", "tip"]);
    resolvers[1]?.();
  });

  test("causes a read of the forge at once, and then at most every ten seconds", async () => {
    const { router, clock, forge } = await openRouted(PULL_REQUEST_CONFIG);
    const readTimesMs: number[] = [];
    const startMs = clock.now();
    forge.onRequest = (name) => {
      // "find" is the request for the drift pull request.
      if (name === "find") readTimesMs.push(clock.now() - startMs);
    };
    for (let count = 0; count < 50; count += 1) {
      router.trigger([REPOSITORY_URL]);
      await clock.advance(200);
    }
    await clock.advance(60_000);
    expect(readTimesMs.map((ms) => Math.floor(ms / 1000))).toEqual([0, 10]);
  });
});
