import { describe, expect, test } from "vitest";
import { requestHotfix, waitForHotfix } from "../../../../src/agent/operations/hotfix.ts";
import { ClusterError, ForgeError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../../src/core/model/object/live-object.ts";
import { FakePullRequests } from "../../../support/agent/fake-pull-requests.ts";
import { type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeStack } from "../../../support/agent/run-fake-stack.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { secret } from "../../../support/plan/restart-fixture.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { consumer } from "../../../support/restarts/fake-restart-stack.ts";

const ID = "ConfigMap/shop/a";
const HOTFIX_ANNOTATION = "lockstep.dev/hotfix";
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const PULL_REQUEST_CONFIG =
  "reports: { safeNames: [x, w], pullRequest: { forge: gitea, tokenFile: token } }";

function manifest(name: string, data: JsonObject): string {
  const lines = Object.entries(data).map(([key, value]) => `  ${key}: ${JSON.stringify(value)}\n`);
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n${lines.join("")}`;
}

function filesWith(a: JsonObject, b: JsonObject = { x: "git" }): Record<string, string> {
  return { "a.yaml": manifest("a", a), "b.yaml": manifest("b", b) };
}

function withHotfixAnnotation(text: string, data: JsonObject = {}): JsonObject {
  return { metadata: { annotations: { [HOTFIX_ANNOTATION]: text } }, data };
}

/** A running stack with the ConfigMaps `a` and `b`. */
async function openShop(config: readonly string[] = []) {
  const pulls = new FakePullRequests({ url: "https://git.example/team/stack", branch: "main" });
  const options = {
    config,
    ports: config.includes(PULL_REQUEST_CONFIG) ? { pullRequests: pulls } : {},
  };
  let fake: FakeStack = openFakeStack(options);
  const { clock, cluster, source } = fake;
  source.commit(filesWith({ x: "git", w: "git" }));
  let running = runFakeStack(fake);
  async function wait(forMs = 5_000): Promise<void> {
    await clock.advance(forMs);
  }
  function live(id = ID): JsonObject {
    return cluster.objects.get(keyFrom(id)) ?? {};
  }
  await wait();
  return {
    fake: () => fake,
    status: () => fake.reconciler.status,
    pulls,
    live,
    wait,
    data: (id = ID) => live(id)["data"],
    edit: (manager: string, patch: JsonObject, id = ID) =>
      cluster.put(editObject(live(id), manager, patch)),
    async commit(files: Record<string, string>) {
      source.commit(files);
      running.fireSchedule();
      await wait();
    },
    async restart(whileDown: () => Promise<void> | void = () => undefined, nextConfig = config) {
      await running.stop();
      await fake.reconciler.close();
      await whileDown();
      fake = openFakeStack({ ...options, config: nextConfig, reuseFrom: fake });
      running = runFakeStack(fake);
      await wait();
    },
    setPullRequestState: (state: "merged" | "closed") =>
      [...pulls.branches.values()].at(-1)?.editPullRequest(1, { state }),
  };
}

/** Like `openShop`, with a one-hour hot-fix that has set `x` of the ConfigMap `a` to `fix`. */
async function openShopWithHotfix(config: readonly string[] = []) {
  const shop = await openShop(config);
  shop.edit("kubectl-edit", withHotfixAnnotation("1h INC-43", { x: "fix" }));
  await shop.wait();
  return shop;
}

describe("a hot-fix", () => {
  test("keeps a person's edits live and the stack out of sync until it expires, also across an agent restart", async () => {
    const shop = await openShopWithHotfix();
    shop.edit("kubectl-patch", { data: { w: null, z: "added" } });
    await shop.restart();
    await shop.wait(HOUR_MS - MINUTE_MS);
    expect(shop.data()).toEqual({ x: "fix", z: "added" });
    expect(annotationOf(shop.live(), HOTFIX_ANNOTATION)).toBeUndefined();
    expect(shop.status()).toMatchObject({
      inSync: false,
      rollout: "complete",
      hotfixes: [
        {
          id: ID,
          reason: "INC-43",
          edits: 3,
          note: expect.stringContaining("reports.pullRequest"),
        },
      ],
    });

    await shop.wait(MINUTE_MS);
    expect(shop.data()).toEqual({ x: "git", w: "git" });
    expect(shop.status()).toMatchObject({ inSync: true, endedHotfixes: [{ why: "expired" }] });
    expect(shop.status().hotfixes).toBeUndefined();
    await shop.wait(HOUR_MS);
    expect(shop.status().endedHotfixes).toBeUndefined();
  });

  test("sends no requests while nothing changes", async () => {
    const shop = await openShopWithHotfix();
    const { requests } = shop.fake().cluster;
    requests.length = 0;
    shop.fake().reconciler.queue.requestPass();
    await shop.wait(10 * MINUTE_MS);
    expect(requests).toEqual([]);
  });

  test("still reverts a controller's edit of the object, and any edit of another object", async () => {
    const shop = await openShopWithHotfix();
    shop.edit("tuner", { data: { w: "tuned", z: "tuned" } });
    shop.edit("kubectl-edit", { data: { x: "edited" } }, "ConfigMap/shop/b");
    await shop.wait();
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
    expect(shop.data("ConfigMap/shop/b")).toEqual({ x: "git" });
  });

  test("keeps the edits of the field managers that reports.people lists", async () => {
    const shop = await openShopWithHotfix(["reports: { people: [tuner] }"]);
    shop.edit("tuner", { data: { w: "tuned" } });
    await shop.wait();
    expect(shop.data()).toEqual({ x: "fix", w: "tuned" });
  });

  test("keeps an edit through later commits, until one changes the edited field", async () => {
    const shop = await openShopWithHotfix();
    await shop.commit(filesWith({ x: "git", w: "git" }, { x: "new" }));
    await shop.commit(filesWith({ x: "git", w: "new" }));
    expect(shop.data()).toEqual({ x: "fix", w: "new" });
    expect(shop.status().inSync).toBe(false);
    await shop.commit(filesWith({ x: "new", w: "new" }));
    expect(shop.data()).toEqual({ x: "new", w: "new" });
    expect(shop.status()).toMatchObject({ inSync: true, hotfixes: [{ edits: 0 }] });
  });

  test("delays the prune of its object", async () => {
    const shop = await openShopWithHotfix();
    await shop.commit({ "b.yaml": manifest("b", { x: "git" }) });
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
    expect(shop.status().inSync).toBe(false);
    await shop.wait(HOUR_MS);
    expect(shop.data()).toBeUndefined();
  });

  test("delays the prune of an object that was annotated and removed from Git while the agent was down", async () => {
    const shop = await openShop();
    const { source } = shop.fake();
    await shop.restart(() => {
      shop.edit("kubectl-edit", withHotfixAnnotation("1h INC-43", { x: "fix" }));
      source.commit({ "b.yaml": manifest("b", { x: "git" }) });
    });
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
    await shop.wait(HOUR_MS);
    expect(shop.data()).toBeUndefined();
  });

  test("keeps its edit if the last applied commit no longer exists", async () => {
    const shop = await openShopWithHotfix();
    const { source } = shop.fake();
    await shop.restart(() => {
      const { tip } = source;
      source.commit(filesWith({ x: "git", w: "new" }));
      source.removeCommit(tip);
    });
    expect(shop.data()).toMatchObject({ x: "fix" });
  });

  test("ends when allowSkip is turned off", async () => {
    const shop = await openShopWithHotfix();
    await shop.restart(undefined, ["allowSkip: false"]);
    expect(shop.data()).toEqual({ x: "git", w: "git" });
  });
});

describe("the hot-fix annotation", () => {
  test("starts a hot-fix even if the next write removes it before any pass", async () => {
    const shop = await openShop();
    shop.edit("kubectl-annotate", withHotfixAnnotation("1h"));
    shop.edit("kubectl", {
      metadata: { annotations: { [HOTFIX_ANNOTATION]: null } },
      data: { x: "fix" },
    });
    await shop.wait();
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
  });

  test("starts a hot-fix even if it was set while the agent was down", async () => {
    const shop = await openShop();
    await shop.restart(() => shop.edit("kubectl-edit", withHotfixAnnotation("1h", { x: "fix" })));
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
    expect(shop.status().hotfixes).toHaveLength(1);
  });

  test("with the value `end` ends a hot-fix, and reapplying the original annotation starts no new one", async () => {
    const shop = await openShopWithHotfix();
    shop.edit("kubectl-annotate", withHotfixAnnotation("end"));
    await shop.wait();
    expect(shop.status().endedHotfixes).toMatchObject([{ why: "ended" }]);
    await shop.restart();
    shop.edit("kubectl-replace", withHotfixAnnotation("1h INC-43", { x: "again" }));
    await shop.wait();
    expect(shop.data()).toEqual({ x: "git", w: "git" });
    expect(annotationOf(shop.live(), HOTFIX_ANNOTATION)).toBeUndefined();
    expect(shop.fake().warnings).toContainEqual(expect.stringContaining("starts no hot-fix"));
  });

  // `type` is the type of the expected condition, or `undefined` if the hot-fix starts. The fake
  // clock starts at 1970-01-01T00:16:40Z.
  test.each([
    { text: "7d", config: [], type: undefined },
    { text: "1970-01-02T00:00:00Z INC-43", config: [], type: undefined },
    { text: "7d1s", config: [], type: "NotUnderstood" },
    { text: "1970-01-01T00:00:01Z", config: [], type: "NotUnderstood" },
    { text: "true", config: [], type: "NotUnderstood" },
    { text: "1h", config: ["allowSkip: false"], type: "SkipIgnored" },
  ])(
    "with the value $text and the config $config gives the condition $type",
    async ({ text, config, type }) => {
      const shop = await openShop(config);
      shop.edit("kubectl-edit", withHotfixAnnotation(text, { x: "fix" }));
      await shop.wait();
      expect(shop.data()).toMatchObject({ x: type === undefined ? "fix" : "git" });
      expect(shop.status().objects[0]?.conditions.map((each) => each.type)).toEqual(
        type === undefined ? [] : [type],
      );
    },
  );

  test("is dropped from a manifest, with a warning", async () => {
    const shop = await openShop();
    const text = manifest("a", { x: "git" }).replace(
      "data:\n  x",
      `  annotations: { ${HOTFIX_ANNOTATION}: 1h }\n$&`,
    );
    await shop.commit({ ...filesWith({}), "a.yaml": text });
    expect(shop.status().hotfixes).toBeUndefined();
    expect(shop.status().lints).toMatchObject([
      { what: expect.stringContaining(HOTFIX_ANNOTATION) },
    ]);
  });
});

describe("a hot-fix request in the state ConfigMap", () => {
  test("is extended up to 7 days from its start", async () => {
    const shop = await openShop();
    const { reconciler } = openFakeStack({ reuseFrom: shop.fake() });
    async function request(afterMs: number): Promise<string> {
      return (await requestHotfix(reconciler, { id: ID, end: { afterMs }, reason: "" })).kind;
    }
    expect(await request(2 * DAY_MS)).toBe("started");
    await shop.wait(DAY_MS);
    expect(await request(6 * DAY_MS + 1)).toBe("refused");
    expect(await request(6 * DAY_MS)).toBe("extended");
  });

  test("is not confirmed until a running leader has seen it", async () => {
    const shop = await openShop();
    const { clock, cluster } = shop.fake();
    const spec = { holderIdentity: "a", renewTime: new Date(clock.now() + DAY_MS).toISOString() };
    const metadata = { name: "lockstep-shop", namespace: "agents" };
    cluster.put({ apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec });
    const { reconciler } = openFakeStack({ reuseFrom: shop.fake() });
    cluster.isWatchBehind = true;
    const change = await requestHotfix(reconciler, {
      id: ID,
      end: { afterMs: HOUR_MS },
      reason: "",
    });
    if (change.kind !== "started") throw new Error(change.kind);
    const options = { signal: new AbortController().signal, timeoutMs: 4_000 };
    const timedOutWait = waitForHotfix(reconciler, change.record, options);
    await shop.wait();
    expect(await timedOutWait).toBeUndefined();
    const confirmedWait = waitForHotfix(reconciler, change.record, options);
    cluster.catchUp();
    await shop.wait();
    expect(await confirmedWait).toMatchObject({ id: ID });
  });
});

describe("the pull request of a hot-fix", () => {
  test("opens at once, is updated after further edits, and replaces an earlier proposal in the drift pull request", async () => {
    const shop = await openShop([PULL_REQUEST_CONFIG]);
    shop.edit("kubectl-edit", { data: { x: "fix" } });
    await shop.wait();
    const { pullRequestState } = shop.fake().reconciler.readers.pullRequests;
    expect(pullRequestState.proposals).toHaveLength(1);
    shop.edit("kubectl-edit", withHotfixAnnotation("1h INC-43", { x: "fix" }));
    await shop.wait(1_000);
    shop.edit("kubectl-edit", { data: { w: "fix" } });
    await shop.wait(1_000);
    const [branch] = shop.pulls.branches.values();
    expect(branch?.pulls).toMatchObject([{ title: `Hot-fix of ${ID} in demo: INC-43` }]);
    expect(branch?.branchTip?.files.get("a.yaml")).toBe(manifest("a", { x: "fix", w: "fix" }));
    expect(pullRequestState.proposals).toEqual([]);
  });

  test("ends the hot-fix when a user closes it, and the reverted edits are not proposed again", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG]);
    await shop.restart(() => shop.setPullRequestState("closed"));
    expect(shop.data()).toEqual({ x: "git", w: "git" });
    expect(shop.status().endedHotfixes).toMatchObject([
      { why: "closed", pullRequest: { number: 1 } },
    ]);
    expect(shop.fake().reconciler.readers.pullRequests.pullRequestState.proposals).toEqual([]);
  });

  test("is closed once the forge recovers, if the hot-fix expired during an outage", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG]);
    await shop.wait(HOUR_MS - MINUTE_MS);
    shop.pulls.error = new ForgeError("unreachable", "the forge is down");
    await shop.wait(MINUTE_MS);
    expect(shop.data()).toMatchObject({ x: "fix" });
    await shop.wait(MINUTE_MS);
    expect(shop.data()).toEqual({ x: "git", w: "git" });
    await shop.restart(() => {
      shop.pulls.error = undefined;
    });
    expect(shop.pulls.writes.slice(-2)).toEqual(["close 1", "comment 1"]);
    expect(shop.status().endedHotfixes).toMatchObject([{ why: "expired" }]);
  });

  test("keeps the fix live past the expiry until its commit is applied, if it is merged while the agent is down", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG]);
    await shop.restart(async () => {
      shop.setPullRequestState("merged");
      await shop.wait(2 * HOUR_MS);
    });
    await shop.wait(DAY_MS);
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
    expect(shop.status()).toMatchObject({ inSync: false, hotfixes: [{ state: "merged" }] });
    await shop.commit(filesWith({ x: "fix", w: "git" }));
    expect(shop.status()).toMatchObject({ inSync: true, endedHotfixes: [{ why: "merged" }] });
  });

  test("keeps the fix live for 7 days if it is merged but its commit is never applied", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG]);
    shop.setPullRequestState("merged");
    await shop.wait(7 * DAY_MS - MINUTE_MS);
    expect(shop.data()).toMatchObject({ x: "fix" });
    await shop.wait(2 * MINUTE_MS);
    expect(shop.data()).toMatchObject({ x: "git" });
  });

  test("is closed when the edit is undone, and a later edit opens another", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG]);
    shop.edit("kubectl-edit", { data: { x: "git" } });
    await shop.wait();
    shop.edit("kubectl-edit", { data: { x: "second" } });
    await shop.wait();
    const states = [...shop.pulls.branches.values()].map(({ pulls }) => pulls[0]?.state);
    expect(states).toEqual(["closed", "open"]);
    expect(shop.data()).toMatchObject({ x: "second" });
  });

  test("is not updated while new edits may contain a value from an unwatched Secret that cannot be read", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG, "secrets: { watch: labelled }"]);
    const { cluster } = shop.fake();
    const value = "from-an-operator";
    const metadata = { name: "cache", namespace: "shop" };
    const unwatched = { ...secret("cache", { content: "initial" }, {}), metadata };
    cluster.put(applyObject(undefined, unwatched, "person"));
    const web = JSON.stringify(consumer("web", "cache"));
    await shop.commit({ ...filesWith({ x: "git", w: "git" }), "web.yaml": web });
    shop.edit("operator", { data: { content: btoa(value) } }, "Secret/shop/cache");
    cluster.onRequest = (line) => {
      if (line === "read Secret/shop/cache") throw new ClusterError("throttled", "busy");
    };
    shop.edit("kubectl-edit", { data: { x: "second", w: value } });
    await shop.wait(MINUTE_MS);
    const [branch] = shop.pulls.branches.values();
    expect(branch?.branchTip?.files.get("a.yaml")).toBe(manifest("a", { x: "fix", w: "git" }));
    expect(branch?.pulls).toMatchObject([{ state: "open" }]);
    expect(shop.status().hotfixes).toMatchObject([{ edits: 2 }]);

    cluster.onRequest = () => undefined;
    await shop.wait(10_000);
    expect(shop.status().hotfixes?.[0]?.note).toMatch(/^no pull request: .*credential/);
    expect(branch?.branchTip?.files.get("a.yaml")).not.toContain("second");
    expect(JSON.stringify(branch?.pulls)).not.toContain(value);
  });

  test("leaves out a credential, which stays live after the merge until the expiry", async () => {
    const shop = await openShopWithHotfix([PULL_REQUEST_CONFIG]);
    shop.edit("kubectl-edit", { data: { password: "hunter2-hunter2" } });
    await shop.wait();
    const [branch] = shop.pulls.branches.values();
    expect(branch?.pulls[0]?.body).toContain("Not included");
    expect(shop.status().hotfixes?.[0]?.note).toMatch(/^the pull request leaves out 1 edit/);
    const { content } = await shop.fake().reconciler.state.read();
    const outputs = [branch?.pulls, [...(branch?.branchTip?.files ?? [])], content];
    expect(JSON.stringify(outputs)).not.toContain("hunter2");

    shop.setPullRequestState("merged");
    await shop.commit(filesWith({ x: "fix", w: "git" }));
    await shop.wait(MINUTE_MS);
    expect(shop.data()).toHaveProperty("password");
    expect(shop.status().hotfixes?.[0]?.note).toMatch(/^no pull request: .*credential/);
    await shop.wait(HOUR_MS);
    expect(shop.data()).toEqual({ x: "fix", w: "git" });
  });
});

test("a hot-fix opens no pull request until a running pre-hook has completed", async () => {
  const shop = await openShop([PULL_REQUEST_CONFIG]);
  const hook = JSON.stringify(hookJob("stop", helmHook("pre-upgrade")));
  await shop.commit({ ...filesWith({ x: "git", w: "git" }, { x: "new" }), "stop.yaml": hook });
  shop.edit("kubectl-edit", withHotfixAnnotation("1h INC-43", { x: "fix" }));
  await shop.wait(MINUTE_MS);
  expect(shop.pulls.branches.size).toBe(0);
  const status = { conditions: [{ type: "Complete", status: "True" }] };
  shop.fake().cluster.put({ ...shop.live("Job.batch/shop/stop"), status });
  await shop.wait(MINUTE_MS);
  expect(shop.data()).toEqual({ x: "fix", w: "git" });
  expect(shop.status().hotfixes).toMatchObject([{ pullRequest: { number: 1 } }]);
});
