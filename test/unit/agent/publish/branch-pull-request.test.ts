import { expect, test } from "vitest";
import { IncidentPullRequest } from "../../../../src/agent/publish/incident-pull-request.ts";
import { ForgeError } from "../../../../src/core/model/base/errors.ts";
import { FakePullRequests } from "../../../support/agent/fake-pull-requests.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

function openFixture() {
  const forge = new FakePullRequests({ url: "https://git.example/team/stack", branch: "main" });
  const { reconciler, clock } = openFakeStack({ ports: { pullRequests: forge } });
  const { setup, errors, queue } = reconciler;
  return {
    forge,
    clock,
    errors,
    branch: forge.branchOf("fix"),
    /** A publisher with nothing in memory, as after a restart. */
    startPublisher: () => new IncidentPullRequest({ setup, errors, queue }, "fix"),
  };
}

/** Proposes `text` as the content of `a.yaml`. It is also the proposal's key and title. */
async function propose(publisher: IncidentPullRequest, text: string): Promise<void> {
  const files = new Map([["a.yaml", text]]);
  publisher.propose(text, async () => ({ base: "1", files, message: "m", title: text, body: "b" }));
  await publisher.settle();
}

async function close(publisher: IncidentPullRequest): Promise<void> {
  publisher.close("Recovered.");
  await publisher.settle();
}

test("opens one pull request, sends nothing while the proposal's key is unchanged, and updates it for a new key", async () => {
  const { branch, startPublisher } = openFixture();
  const publisher = startPublisher();
  await propose(publisher, "one");
  const { requestCount } = branch;
  await propose(publisher, "one");
  expect(branch.requestCount).toBe(requestCount);
  await propose(publisher, "two");
  expect(branch.writes).toEqual(["push a.yaml", "create 1: one", "push a.yaml", "update 1: two"]);
});

// A run without a crash sends 12 requests.
test.each(Array.from({ length: 12 }, (_, index) => index + 1))(
  "after a crash at forge request %i, a restarted publisher repeats no write",
  async (failingRequest) => {
    const { branch, forge, startPublisher } = openFixture();
    let sentRequests = 0;
    forge.onRequest = () => {
      sentRequests += 1;
      if (sentRequests === failingRequest) throw new ForgeError("unreachable", "killed");
    };
    for (const step of [async (publisher) => propose(publisher, "one"), close]) {
      for (const publisher of [startPublisher(), startPublisher()]) {
        await step(publisher);
        publisher.stop();
      }
    }
    expect(sentRequests).toBeGreaterThanOrEqual(failingRequest);
    expect(new Set(branch.writes).size).toBe(branch.writes.length);
    expect(branch.pulls).toMatchObject([{ state: "closed", body: "> Recovered.\n\nb" }]);
  },
);

test.each(["merged", "closed"] as const)(
  "notices that the pull request was %s, and opens no other",
  async (state) => {
    const { branch, clock, startPublisher } = openFixture();
    const publisher = startPublisher();
    await propose(publisher, "one");
    branch.editPullRequest(1, { state });
    await clock.advance(30_000);
    expect(publisher.current?.state).toBe(state);
    await propose(publisher, "two");
    await close(publisher);
    expect(branch.writes).toEqual(["push a.yaml", "create 1: one"]);
  },
);

test("leaves a branch alone that a user has pushed to", async () => {
  const { branch, errors, startPublisher } = openFixture();
  const publisher = startPublisher();
  await propose(publisher, "one");
  branch.branchTip = branch.branchTip && { ...branch.branchTip, commit: "theirs", isOurs: false };
  await propose(publisher, "two");
  expect([branch.writes, errors.list()]).toEqual([["push a.yaml", "create 1: one"], []]);
});

test("backs off while the forge is down, also if the proposal changes", async () => {
  const { branch, clock, errors, forge, startPublisher } = openFixture();
  const publisher = startPublisher();
  forge.error = new ForgeError("unreachable", "down");
  for (let second = 0; second < 60; second += 1) {
    await propose(publisher, `${second}`);
    await clock.advance(1_000);
  }
  // The delay starts at 5 seconds and doubles, so the attempts are at 0, 5, 15 and 35 seconds.
  expect([branch.requestCount, errors.list().length]).toEqual([4, 1]);
  forge.error = undefined;
  await clock.advance(20_000);
  expect([branch.pulls[0]?.title, errors.list()]).toEqual(["59", []]);
});

test("writes nothing once it is stopped, even in the middle of an attempt", async () => {
  const { branch, forge, startPublisher } = openFixture();
  const publisher = startPublisher();
  forge.onRequest = () => publisher.stop();
  await propose(publisher, "one");
  expect(branch.writes).toEqual([]);
});
