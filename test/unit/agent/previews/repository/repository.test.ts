import { expect, onTestFinished, test } from "vitest";
import { PreviewPublisher } from "../../../../../src/agent/previews/publisher.ts";
import { PreviewRepositories } from "../../../../../src/agent/previews/repository/repository.ts";
import { StackRegistry } from "../../../../../src/agent/stacks/registry.ts";
import { ForgeError } from "../../../../../src/core/model/base/errors.ts";
import { configMapText, openFakeStack } from "../../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../../support/agent/plain-renderers.ts";

const FILES = { "a.yaml": configMapText("a", "old") };
const CHANGE = { "a.yaml": configMapText("a", "new") };

/** One repository with a forge that records its requests. Each stack has a cluster of its own. */
function openRepository() {
  const sharedPorts = openFakeStack();
  const { source, clock } = sharedPorts;
  const mergeBase = source.commit(FILES);
  const repositories = new PreviewRepositories();
  const requests: string[] = [];
  const pulls = [];
  const comments = [];
  const stacks = new Set<Awaited<ReturnType<typeof addStack>>>();
  // `mayLoseStatus` makes the forge ask for a commit status to be posted again later, as GitLab
  // does.
  const state = { mayLoseStatus: false, isDown: false };
  function record<Result>(name: string, result: Result): Result {
    requests.push(name);
    return result;
  }
  const forge = {
    limits: { description: 140 },
    close: async () => record("close", undefined),
    comment: async (number, body) =>
      record("write", comments.push({ id: comments.length, number, body })),
    previews: {
      async listOpen() {
        requests.push("list");
        if (state.isDown) throw new ForgeError("unreachable", "down");
        return structuredClone(pulls);
      },
      compare: async ({ head }) => record("compare", { mergeBase, commits: [head] }),
      listComments: async (number) =>
        record("comments", structuredClone(comments.filter((each) => each.number === number))),
      editComment: async (_, { id, body }) =>
        record("write", Object.assign(comments[id], { body })),
      ensureStatus: async (_, __, status) =>
        record(`status ${status.state}: ${status.description}`, state.mayLoseStatus),
    },
  };
  async function addStack(name: string, { key = "shared", config = [] } = {}) {
    const fake = openFakeStack({ name, config, reuseFrom: { ...openFakeStack(), source, clock } });
    const publisher = new PreviewPublisher(fake.reconciler, {
      key,
      repositories,
      localStacks: new StackRegistry(),
      openForge: () => forge,
      openSource: () => source,
      openRenderers: () => PLAIN_RENDERERS,
    });
    const stop = publisher.start({ repeat: () => () => undefined });
    const stack = {
      publisher,
      fake,
      async sync() {
        await fake.reconciler.source.fetch();
        await fake.reconciler.pass();
        await fake.reconciler.pass();
        publisher.onPassEnded();
      },
      async remove() {
        stacks.delete(stack);
        await stop();
        await fake.reconciler.close();
      },
    };
    stacks.add(stack);
    await stack.sync();
    return stack;
  }
  onTestFinished(async () => {
    for (const stack of stacks) await stack.remove();
  });
  return {
    source,
    pulls,
    comments,
    state,
    addStack,
    openPullRequest: (files: Record<string, string>) => {
      const { tip } = source;
      pulls.push({ number: pulls.length + 1, headCommit: source.commit({ ...FILES, ...files }) });
      source.tip = tip;
    },
    commit: async (files: Record<string, string>) => {
      source.commit({ ...FILES, ...files });
      for (const stack of stacks) await stack.sync();
    },
    /** Triggers every stack as its schedule (`poll`) or a webhook (`refresh`) does. */
    send: (event: "poll" | "refresh") => {
      for (const { publisher } of stacks) publisher[event]();
    },
    /** Lets time pass, and returns the requests since the last call. */
    wait: async (ms = 30_000) => {
      await clock.advance(ms);
      return requests.splice(0);
    },
  };
}

async function openWithStacks(...names: string[]) {
  const repository = openRepository();
  const stacks = [];
  for (const name of names) stacks.push(await repository.addStack(name));
  await repository.wait();
  return { ...repository, stacks };
}

test("a pull request that touches no stack is read once for all stacks, and not again while it is unchanged", async () => {
  const { openPullRequest, commit, send, wait, pulls, source } = await openWithStacks(
    "a",
    "b",
    "c",
  );
  openPullRequest({ "one.md": "1" });
  openPullRequest({ "two.md": "2" });
  send("poll");
  expect(await wait()).toEqual(["list", "compare", "comments", "compare", "comments"]);
  send("poll");
  expect(await wait()).toEqual(["list"]);
  source.requests.length = 0;
  await commit({ "README.md": "new" });
  expect(await wait()).toEqual(["list", "compare"]);
  expect(source.requests).not.toContain(`tree ${pulls[0].headCommit.slice(0, 7)}`);
});

test("webhooks cause one listing of the pull requests at once, and then one every ten seconds", async () => {
  const { send, wait } = await openWithStacks("a", "b", "c");
  const listedAtMs: number[] = [];
  for (let nowMs = 0; nowMs < 40_000; nowMs += 500) {
    if (nowMs < 15_000 && nowMs % 1_500 === 0) send("refresh");
    listedAtMs.push(...(await wait(500)).map(() => nowMs));
  }
  // The 500 ms allow for a listing that comes just before the end of a ten-second interval.
  expect(listedAtMs.map((ms) => Math.floor((ms + 500) / 10_000))).toEqual([0, 1, 2]);
});

test("a merged pull request keeps its preview, although the last listing still has it", async () => {
  const { openPullRequest, commit, send, wait, pulls, comments } = await openWithStacks("a");
  openPullRequest(CHANGE);
  send("refresh");
  await wait(2_000);
  pulls.length = 0;
  await commit(CHANGE);
  expect(await wait(2_000)).toEqual([]);
  expect(await wait()).toEqual(["list"]);
  expect(comments[0].body).toContain("-   old\n+   new");
});

test("a stack with other credentials shares nothing", async () => {
  const { addStack, openPullRequest, send, wait } = await openWithStacks("a");
  openPullRequest({ "one.md": "1" });
  send("poll");
  await wait();
  // A different `key` stands for different credentials.
  await addStack("tenant", { key: "other" });
  expect(await wait()).toEqual(["list", "compare", "comments"]);
});

test("the connection to the forge is closed when the last stack is removed, and reopened for a new stack", async () => {
  const { stacks, addStack, openPullRequest, send, wait, comments } = await openWithStacks("a");
  const b = await addStack("b");
  await stacks[0].remove();
  openPullRequest(CHANGE);
  send("poll");
  expect(await wait()).not.toContain("close");
  expect(comments).toMatchObject([{ body: expect.stringContaining("/b/preview ") }]);
  await b.remove();
  expect(await wait()).toEqual(["close"]);
  await addStack("b");
  expect(await wait()).toEqual(["list", "compare", "comments"]);
});

test("a new term rereads the comments, which another leader may have written", async () => {
  const { stacks, addStack, openPullRequest, send, wait, comments } = await openWithStacks(
    "a",
    "b",
  );
  openPullRequest({ "one.md": "1" });
  send("poll");
  await wait();
  for (const stack of stacks) await stack.remove();
  const context = `lockstep/${stacks[1].fake.reconciler.setup.clusterName}/b/preview`;
  comments.push({ id: 0, number: 1, body: `<!-- ${context} retry -->\noutdated` });
  for (const name of ["a", "b"]) await addStack(name);
  await wait();
  expect(comments[0].body).not.toContain("outdated");
});

test("a failed listing is repeated after a minute, once for all stacks", async () => {
  const { state, send, wait } = await openWithStacks("a", "b");
  state.isDown = true;
  send("poll");
  expect(await wait(59_000)).toEqual(["list"]);
  state.isDown = false;
  expect(await wait()).toEqual(["list"]);
});

test("a commit status that a new CI pipeline may lack is posted again on the schedule, even after a restart", async () => {
  const { stacks, addStack, state, openPullRequest, send, wait } = await openWithStacks("a");
  const status = "status failure: 1 error";
  state.mayLoseStatus = true;
  openPullRequest({ "a.yaml": "apiVersion: v1\nkind: ConfigMap\n" });
  send("poll");
  expect(await wait()).toContain(status);
  send("refresh");
  expect(await wait()).toEqual(["list"]);
  await stacks[0].remove();
  await addStack("a");
  expect(await wait()).not.toContain("write");
  state.mayLoseStatus = false;
  send("poll");
  expect(await wait()).toEqual(["list", status]);
  send("poll");
  expect(await wait()).toEqual(["list"]);
});

test("commitStatus: false posts only the comment", async () => {
  const { addStack, openPullRequest, wait } = openRepository();
  openPullRequest(CHANGE);
  await addStack("a", {
    config: ["previews: { enabled: true, commitStatus: false, forge: gitea, tokenFile: /token }"],
  });
  expect(await wait()).toEqual(["list", "compare", "comments", "write"]);
});
