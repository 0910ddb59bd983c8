import { expect, test } from "vitest";
import { BranchPullRequest } from "../../../../src/agent/publish/branch-pull-request.ts";
import { ForgeError } from "../../../../src/core/model/base/errors.ts";
import { FakePullRequests } from "../../../support/agent/fake-pull-requests.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

function openFixture() {
  const forge = new FakePullRequests({ url: "https://git.example/team/stack", branch: "main" });
  const { reconciler, clock } = openFakeStack({ ports: { pullRequests: forge } });
  const elector = { isLeader: true };
  const { setup, errors, queue } = reconciler;
  return {
    forge,
    clock,
    elector,
    errors,
    branch: forge.branchOf("fix"),
    /** A publisher with nothing in memory, as after a restart. */
    start: () => new BranchPullRequest({ setup, errors, queue, elector }, "fix"),
  };
}

async function propose(request: BranchPullRequest, text: string): Promise<void> {
  const files = new Map([["a.yaml", text]]);
  request.propose(text, async () => ({ base: "1", files, message: "m", title: text, body: "b" }));
  await request.settle();
}

async function close(request: BranchPullRequest): Promise<void> {
  request.close("Recovered.");
  await request.settle();
}

test("opens one pull request, sends nothing while the proposal's key is unchanged, and updates it for a new key", async () => {
  const { branch, start } = openFixture();
  const request = start();
  await propose(request, "one");
  const { requestCount } = branch;
  await propose(request, "one");
  expect(branch.requestCount).toBe(requestCount);
  await propose(request, "two");
  expect(branch.writes).toEqual(["push a.yaml", "create 1: one", "push a.yaml", "update 1: two"]);
});

test.each(Array.from({ length: 8 }, (_, index) => index + 1))(
  "a restart before request %i repeats no write",
  async (stopAt) => {
    const { branch, forge, start } = openFixture();
    let count = 0;
    forge.onRequest = () => {
      count += 1;
      if (count === stopAt) throw new ForgeError("unreachable", "killed");
    };
    for (const step of [async (each) => propose(each, "one"), close]) {
      for (const request of [start(), start()]) {
        await step(request);
        request.stop();
      }
    }
    expect(new Set(branch.writes).size).toBe(branch.writes.length);
    expect(branch.pulls).toMatchObject([{ state: "closed", body: "> Recovered.\n\nb" }]);
  },
);

test.each(["merged", "closed"] as const)(
  "notices that the pull request was %s, and opens no other",
  async (state) => {
    const { branch, clock, start } = openFixture();
    const request = start();
    await propose(request, "one");
    branch.editPullRequest(1, { state });
    await clock.advance(30_000);
    expect(request.current?.state).toBe(state);
    await propose(request, "two");
    await close(request);
    expect(branch.writes).toEqual(["push a.yaml", "create 1: one"]);
  },
);

test("leaves a branch alone that a user has pushed to", async () => {
  const { branch, errors, start } = openFixture();
  const request = start();
  await propose(request, "one");
  branch.branchTip = branch.branchTip && { ...branch.branchTip, commit: "theirs", isOurs: false };
  await propose(request, "two");
  expect([branch.writes, errors.list()]).toEqual([["push a.yaml", "create 1: one"], []]);
});

test("backs off while the forge is down, also if the proposal changes", async () => {
  const { branch, clock, errors, forge, start } = openFixture();
  const request = start();
  forge.error = new ForgeError("unreachable", "down");
  for (let second = 0; second < 60; second += 1) {
    await propose(request, `${second}`);
    await clock.advance(1_000);
  }
  expect([branch.requestCount, errors.list().length]).toEqual([4, 1]);
  forge.error = undefined;
  await clock.advance(20_000);
  expect([branch.pulls[0]?.title, errors.list()]).toEqual(["59", []]);
});

test("writes nothing after the Lease is lost", async () => {
  const { branch, elector, forge, start } = openFixture();
  forge.onRequest = () => {
    elector.isLeader = false;
  };
  await propose(start(), "one");
  expect(branch.writes).toEqual([]);
});
