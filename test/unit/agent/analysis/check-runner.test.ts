import { expect, test } from "vitest";
import { CheckLimiter } from "../../../../src/agent/analysis/check-limiter.ts";
import { CheckRunner } from "../../../../src/agent/analysis/check-runner.ts";
import type { AnalysisCheck } from "../../../../src/core/config/agent-config.ts";
import type { CheckResponse } from "../../../../src/core/release/checks/response.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { settle } from "../../../support/time/fake-clock.ts";

function checkOf(name: string, http: Partial<AnalysisCheck["http"]> = {}): AnalysisCheck {
  return { name, every: 30_000, failures: 3, http: { url: "https://shop.example/", ...http } };
}

function openRunner(
  options: Parameters<typeof openFakeStack>[0] = {},
  limiter = new CheckLimiter(),
) {
  const stack = openFakeStack(options);
  const results: string[] = [];
  const runner = new CheckRunner({
    setup: stack.reconciler.setup,
    registry: { checkLimiter: limiter },
    onResult: (name, { outcome, message }) => results.push(`${name} ${outcome}: ${message}`),
  });
  return { ...stack, runner, results };
}

async function hang(): Promise<never> {
  return new Promise<never>(() => undefined);
}

/** A response that arrives when the test says so. */
function lateResponse() {
  const resolvers: ((response: CheckResponse) => void)[] = [];
  return {
    promise: new Promise<CheckResponse>((resolve) => {
      resolvers.push(resolve);
    }),
    resolve: (response: CheckResponse) => resolvers[0]?.(response),
  };
}

test("a new check runs at once and then at its interval, however often it is declared", async () => {
  const { runner, external, clock, results } = openRunner();
  external.answer("https://shop.example/", { status: 200 });
  runner.run([checkOf("a")]);
  await clock.advance(29_999);
  runner.run([checkOf("a"), checkOf("b")]);
  await settle();
  expect(results).toEqual(["a passed: HTTP 200", "b passed: HTTP 200"]);
  await clock.advance(1);
  expect(results.slice(2)).toEqual(["a passed: HTTP 200"]);
});

test("an empty list drops late results and leaves no timer", async () => {
  const { runner, external, clock, results } = openRunner();
  const late = lateResponse();
  external.answer("a", async () => late.promise);
  const timers = clock.delays();
  runner.run([checkOf("a")]);
  await settle();
  runner.run([]);
  late.resolve({ status: 500 });
  await settle();
  expect([results, clock.delays()]).toEqual([[], timers]);
  expect(external.checkRequests.map(({ signal }) => signal?.aborted)).toEqual([true]);
});

test("a restart drops the run in flight, and leaves other checks alone", async () => {
  const { runner, external, results } = openRunner();
  const late = lateResponse();
  external.answer("https://shop.example/", async () => late.promise);
  runner.run([checkOf("a"), checkOf("b")]);
  await settle();
  external.answer("a", { status: 200 });
  runner.restart([checkOf("a")]);
  await settle();
  late.resolve({ status: 500 });
  await settle();
  expect(results).toEqual(["a passed: HTTP 200", "b failed: HTTP 500, expected 2xx"]);
});

test("a check that hangs or throws is unknown, and runs again", async () => {
  const { runner, external, clock, results } = openRunner();
  external.answer("a", hang);
  runner.run([checkOf("a")]);
  await clock.advance(20_000);
  external.answer("a", async () => Promise.reject(new Error("bug")));
  await clock.advance(10_000);
  expect(results).toEqual([
    "a unknown: it did not end within 20s",
    "a unknown: it ended with an internal error",
  ]);
});

test("a check's Secret is read at each run, and only within the stack's allow", async () => {
  const { runner, external, cluster, clock, results } = openRunner({
    config: ["allow: { namespaces: [shop] }"],
  });
  external.answer("https://shop.example/", { status: 200 });
  const namespaces = ["shop", "other"];
  runner.run(
    namespaces.map((each) => checkOf(each, { secretRef: { name: "t", namespace: each } })),
  );
  await settle();
  expect(results.splice(0)).toContain("shop unknown: the Secret shop/t does not exist");
  for (const namespace of namespaces) {
    cluster.put({ apiVersion: "v1", kind: "Secret", metadata: { name: "t", namespace } });
  }
  await clock.advance(30_000);
  expect(results.toSorted()).toEqual([
    expect.stringContaining("other unknown: the Secret other/t cannot be read"),
    "shop passed: HTTP 200",
  ]);
});

test.each([
  ["one stack", 1, "https://shop.example/", 4],
  ["one server", 5, "https://slow.example/", 16],
])("hanging checks of %s delay no other stack", async (_, stackCount, url, runningCount) => {
  const limiter = new CheckLimiter();
  const slowStacks = Array.from({ length: stackCount }, (__, index) =>
    openRunner({ name: `slow-${index}` }, limiter),
  );
  for (const { external, runner } of slowStacks) {
    external.answer(url, hang);
    runner.run(Array.from({ length: 20 }, (__, index) => checkOf(`c${index}`, { url })));
  }
  const { runner, external, results } = openRunner({}, limiter);
  external.answer("a", { status: 200 });
  runner.run([checkOf("a")]);
  await settle();
  expect(results).toEqual(["a passed: HTTP 200"]);
  expect(slowStacks.flatMap((each) => each.external.checkRequests)).toHaveLength(runningCount);
});

test("the agent starts at most 50 checks in a second", async () => {
  const { runner, external, clock } = openRunner();
  runner.run(Array.from({ length: 60 }, (_, index) => checkOf(`c${index}`)));
  await clock.advance(999);
  expect(external.checkRequests).toHaveLength(50);
  await clock.advance(1);
  expect(external.checkRequests).toHaveLength(60);
});
