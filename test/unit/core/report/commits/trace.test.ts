import { expect, test } from "vitest";
import { SourceError } from "../../../../../src/core/model/base/errors.ts";
import { Memos } from "../../../../../src/core/model/base/memoize.ts";
import { findCommits } from "../../../../../src/core/report/commits/search.ts";
import { readHistories, traceCommit } from "../../../../../src/core/report/commits/trace.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../../support/agent/fake-manager.ts";
import { release, runSeconds, runWaveAgent } from "../../../../support/agent/wave.ts";
import { workload } from "../../../../support/agent/workload-parent.ts";

async function historiesOf({ manager }, only?: string) {
  const { stacks } = manager.view.read();
  const visible = stacks.filter(({ status }) => status.name === (only ?? status.name));
  return { stacks: await readHistories(visible, new Memos()), showsAllCommits: only === undefined };
}

async function traceOf(agent, commit: string, only?: string) {
  return traceCommit(await historiesOf(agent, only), commit);
}

async function statesOf(agent, commit: string) {
  const { kind, stacks } = await traceOf(agent, commit);
  return stacks?.map(({ name, state }) => `${name} ${state}`).join(", ") ?? kind;
}

async function start(settings = {}) {
  const agent = await runWaveAgent(settings);
  agent.source.hasParents = true;
  await runSeconds(3, agent);
  async function deploy(changes, seconds = 5): Promise<string> {
    const commit = agent.commit(changes);
    await runSeconds(seconds, agent);
    return commit;
  }
  return { ...agent, deploy };
}

async function startStandby({ prod, world }) {
  const standby = runFakeManager(world);
  await standby.install({ prod });
  // The page of a commit does this first.
  await Promise.all(standby.manager.view.read().stacks.map(async ({ load }) => load("commits")));
  return standby;
}

test("commits that arrive together each list their own stack, also after a restart and on a standby", async () => {
  const agent = await start();
  const overtaken = agent.commit(release("web", "1.1.0"), false);
  const web = agent.commit(release("web", "1.2.0"), false);
  const docs = agent.commit({ "docs/a.md": "" }, false);
  const mail = await agent.deploy(release("mail", "1.1.0"));
  async function readAll(each) {
    return Promise.all(
      [overtaken, web, docs, mail].map(async (id) => statesOf(each, id.slice(0, 7))),
    );
  }
  const expected = ["web replaced", "web live", "", "mail live"];
  expect(await readAll(agent)).toEqual(expected);
  await agent.bounce();
  await runSeconds(5, agent);
  expect(await readAll(agent)).toEqual(expected);
  expect(await readAll(await startStandby(agent))).toEqual(expected);
});

test("after a force-push, the new commit is live, and the dropped one is not", async () => {
  const agent = await start();
  const dropped = await agent.deploy(release("web", "1.1.0"));
  agent.source.loseCommit(dropped);
  const tip = await agent.deploy(release("web", "1.2.0"));
  expect(await statesOf(agent, tip)).toBe("web live");
  expect(await statesOf(agent, dropped)).toBe("web replaced");
});

test("a commit is unknown until it is fetched, then rolls out, is live, and is replaced", async () => {
  const agent = await start({ gates: { stableFor: "10s" } });
  await runSeconds(12, agent);
  const commit = agent.commit(release("web", "1.1.0"), false);
  expect(await statesOf(agent, commit)).toBe("unknown");
  agent.fetch();
  await runSeconds(4, agent);
  const [{ deadlines, state }] = (await traceOf(agent, commit)).stacks;
  expect([state, deadlines[0].kind]).toEqual(["rolling-out", "stable"]);
  expect(Date.parse(deadlines[0].at) - agent.clock.now()).toBeLessThan(10_000);
  await runSeconds(12, agent);
  expect(await statesOf(agent, commit)).toBe("web live");
  const later = await agent.deploy(release("web", "1.2.0"));
  expect((await traceOf(agent, commit)).stacks).toMatchObject([
    { state: "replaced", successor: { commit: later, kind: "commit" } },
  ]);
});

test("a failed commit stays failed after its rollback and its fix", async () => {
  const agent = await start({ onFailure: { rollback: true, after: "5s" } });
  const bad = await agent.deploy(release("web", "1.1.9"), 40);
  const rolledBack = { state: "failed", successor: { kind: "rollback" } };
  expect((await traceOf(agent, bad)).stacks).toMatchObject([rolledBack]);
  const fix = await agent.deploy(release("web", "1.2.0"), 10);
  expect([await statesOf(agent, bad), await statesOf(agent, fix)]).toEqual([
    "web failed",
    "web live",
  ]);
});

test("an invalid commit is rejected only in its stack, even if a later one arrives with it", async () => {
  const agent = await start();
  const bad = agent.commit({ "apps/web/app.yaml": "kind: [" }, false);
  const good = await agent.deploy(release("mail", "1.1.0"));
  expect([await statesOf(agent, bad), await statesOf(agent, good)]).toEqual([
    "web rejected",
    "mail live",
  ]);
});

test("a commit to a child is live although the parent rejects an earlier one", async () => {
  const agent = await start();
  const bad = await agent.deploy({ "clusters/prod/a.yaml": "kind: [" });
  const held = await agent.deploy(release("web", "1.1.0"));
  expect([await statesOf(agent, bad), await statesOf(agent, held)]).toEqual([
    "prod rejected",
    "web live",
  ]);
});

test("a commit in a closed window waits until it opens", async () => {
  // The fake clock starts at 00:16:40.
  const agent = await start({
    windows: [{ kind: "deny", schedule: "17 0 * * *", duration: "10m" }],
  });
  await runSeconds(10, agent);
  const held = await agent.deploy(release("web", "1.1.0"));
  expect(await statesOf(agent, await agent.deploy({ "docs/a.md": "" }))).toBe("");
  const deadlines = [{ kind: "window", at: expect.stringContaining("T00:27:00") }];
  expect((await traceOf(agent, held)).stacks).toMatchObject([
    { name: "web", state: "waiting", deadlines },
  ]);
});

function declare(name: string, spec = {}) {
  const document = stackDocument(name, {
    namespace: name,
    source: { path: `teams/${name}` },
    ...spec,
  });
  return { [`clusters/prod/${name}.yaml`]: document };
}

test("a commit waits in a manual stack, and a changed declaration counts for its stack only", async () => {
  const agent = await start();
  const files = {
    "teams/a/x.yaml": workload("a", "1.0.0"),
    "teams/b/x.yaml": workload("b", "1.0.0"),
  };
  await agent.deploy({ ...declare("a"), ...declare("b"), ...files });
  const moved = agent.commit(declare("a", { namespace: "other" }), false);
  await agent.deploy(declare("b", { apply: { manual: true } }), 10);
  expect(await statesOf(agent, moved)).toMatch(/^a [\w-]+, prod [\w-]+$/);
  const held = await agent.deploy({ "teams/b/x.yaml": workload("b", "1.1.0") });
  expect(await statesOf(agent, held)).toBe("b waiting");
  const invalid = await agent.deploy(declare("c", { noSuchKey: true }));
  const later = await agent.deploy(release("web", "1.1.0"));
  expect(await statesOf(agent, invalid)).toMatch(
    /^c rejected, prod [\w-]+$|^prod failed, c rejected$/,
  );
  expect(await statesOf(agent, later)).toBe("web live");
});

test("a commit that leaves nothing to roll out does not wait", async () => {
  const agent = await start();
  const comment = await agent.deploy({ "apps/web/README.md": "" });
  const undone = agent.commit(release("mail", "1.1.0"), false);
  await agent.deploy(release("mail", "1.0.0"));
  expect([await statesOf(agent, comment), await statesOf(agent, undone)]).toEqual([
    "",
    "mail reverted",
  ]);
});

test("a child follows the promotion of its parent", async () => {
  const agent = await start({ promote: { branch: "production", after: "20s" } });
  await runSeconds(25, agent);
  const commit = agent.commit(release("web", "1.1.0"), false);
  await agent.deploy(release("mail", "1.1.0"));
  async function promotionOf() {
    return (await traceOf(agent, commit, "web")).stacks[0].promotion;
  }
  expect(await promotionOf()).toMatchObject({
    kind: "current",
    status: { dueAt: expect.any(String) },
  });
  await runSeconds(25, agent);
  expect(await promotionOf()).toMatchObject({ kind: "promoted", branch: "production" });
  const { stacks } = await traceOf(await startStandby(agent), commit, "web");
  expect(stacks[0].promotion).toMatchObject({ kind: "promoted" });
});

test("without Git, the log still tells where a commit is", async () => {
  const agent = await start();
  const commits = [
    await agent.deploy(release("web", "1.1.0")),
    await agent.deploy(release("web", "1.2.0")),
  ];
  agent.source.error = new SourceError("unreachable", "Git is down");
  expect(await traceOf(agent, commits[0])).toMatchObject({
    stacks: [{ name: "web", state: "replaced" }],
  });
  expect(await statesOf(agent, commits[1])).toBe("web live");
});

test("a team finds its commit by id, subject and image, and not the subject of another team's", async () => {
  const agent = await start();
  const web = agent.commit(release("web", "1.1.0"), false);
  const mail = await agent.deploy(release("mail", "1.1.0"));
  await agent.deploy(release("web", "1.2.0"));
  const histories = await historiesOf(agent, "web");
  function search(query: string) {
    return findCommits(histories, query.split(" ")).map(({ commit }) => commit);
  }
  for (const query of [web.slice(0, 7), "change 1", "example/web:1.1.0"]) {
    expect(search(query)).toEqual([web]);
  }
  expect(search("change 2")).toEqual([]);
  expect(await traceOf(agent, mail, "web")).toMatchObject({ details: undefined, stacks: [] });
});

function notes(text: string) {
  const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "notes" }, data: { text } };
  return { "apps/web/notes.yaml": JSON.stringify(body) };
}

/** A workload of the stack `web`. */
function inWeb(name: string, tag: string, annotations = {}) {
  return { [`apps/web/${name}.yaml`]: workload(name, tag, annotations) };
}

async function readStates(agent, ...commits: readonly string[]) {
  return Promise.all(commits.map(async (each) => statesOf(agent, each)));
}

test("a README's commit changes nothing, even if a crashing image follows it", async () => {
  const agent = await start();
  const readme = await agent.deploy({ "apps/web/README.md": "a" });
  const pushedWith = agent.commit({ "apps/web/README.md": "b" }, false);
  const bad = await agent.deploy(release("web", "1.1.9"), 30);
  expect(await readStates(agent, readme, pushedWith, bad)).toEqual(["", "", "web failed"]);
  const found = findCommits(await historiesOf(agent), ["example/web:1.1.9"]);
  expect(found.map(({ commit }) => commit)).toEqual([bad]);
});

test("a ConfigMap's commit is live, although a workload already crashes", async () => {
  const agent = await start();
  const bad = await agent.deploy(release("web", "1.1.9"), 30);
  const config = await agent.deploy(notes("a"), 30);
  expect(await readStates(agent, bad, config)).toEqual(["web failed", "web live"]);
  await agent.deploy(release("web", "1.2.0"));
  expect(await readStates(agent, bad, config)).toEqual(["web failed", "web live"]);
});

test("a revert takes back one commit, and an invalid one stays rejected, also on a standby", async () => {
  const agent = await start();
  const x = await agent.deploy({ ...inWeb("db", "1.0.0"), ...inWeb("api", "1.0.0") });
  const y = await agent.deploy(release("web", "1.1.0"));
  const revert = await agent.deploy(release("web", "1.0.0"));
  const invalid = await agent.deploy({ "apps/web/typo.yaml": "kind: [" });
  const repair = await agent.deploy({ "apps/web/typo.yaml": null });
  const readme = await agent.deploy({ "docs/a.md": "" });
  const commits = [x, y, revert, invalid, repair, readme];
  const expected = ["web live", "web reverted", "web live", "web rejected", "web unchanged", ""];
  expect(await readStates(agent, ...commits)).toEqual(expected);
  expect(await readStates(await startStandby(agent), ...commits)).toEqual(expected);
});

test("a commit is partly replaced while one of its objects or images still runs", async () => {
  const agent = await start();
  const commit = await agent.deploy({ ...inWeb("db", "1.0.0"), ...inWeb("api", "1.0.0") });
  await agent.deploy(inWeb("db", "1.1.0"));
  expect(await statesOf(agent, commit)).toBe("web partly-replaced");
  await agent.deploy(inWeb("api", "1.0.0", { owner: "ada" }));
  expect(await statesOf(agent, commit)).toBe("web partly-replaced");
  await agent.deploy(inWeb("api", "1.1.0"));
  expect(await statesOf(agent, commit)).toBe("web replaced");
});

test("a commit that waits replaces nothing, and a rollback brings back an earlier one", async () => {
  const agent = await start({ onFailure: { rollback: true, after: "5s" } });
  const good = await agent.deploy(release("web", "1.1.0"));
  const config = agent.commit(notes("a"), false);
  const bad = await agent.deploy(release("web", "1.1.9"), 40);
  const states = await readStates(agent, good, config, bad);
  expect(states).toEqual(["web live", "web rolled-back", "web failed"]);
  const mail = await agent.deploy(release("mail", "1.1.0"));
  await agent.editState("mail", { suspendedSince: "1970-01-01T00:00:00Z" });
  const held = await agent.deploy(release("mail", "1.2.0"));
  expect(await readStates(agent, mail, held)).toEqual(["mail live", "mail waiting"]);
});

test("a fix rolls out together only with commits that changed its own stack", async () => {
  const agent = await start();
  await agent.deploy(release("web", "1.1.9"), 30);
  const config = agent.commit(notes("a"), false);
  const fix = agent.commit(release("web", "1.2.0"), false);
  await agent.deploy(release("mail", "1.1.9"), 30);
  expect((await traceOf(agent, fix)).stacks).toMatchObject([
    { name: "web", state: "live", companions: [config] },
  ]);
});

test("the commit of a merged branch has the state of its merge, and hides its subject from a team", async () => {
  const agent = await start();
  const merge = await agent.deploy(release("web", "1.1.0"));
  const [web] = (await historiesOf(agent, "web")).stacks;
  const side = {
    commit: "5de",
    subject: "Raise",
    author: "",
    at: "",
    parents: [agent.firstCommit],
  };
  const recent = new Map(web.recent).set("5de", side);
  recent.set(merge, { ...recent.get(merge), parents: [agent.firstCommit, "5de"] });
  expect(
    traceCommit({ stacks: [{ ...web, recent }], showsAllCommits: false }, "5de"),
  ).toMatchObject({ details: undefined, stacks: [{ state: "live", partOf: merge }] });
});

test("a search by author finds only the commits of the visitor's stacks", async () => {
  const agent = await start();
  const web = await agent.deploy(release("web", "1.1.0"));
  const mail = await agent.deploy(release("mail", "1.1.0"));
  const found = findCommits(await historiesOf(agent, "web"), ["someone"]).map((it) => it.commit);
  expect(found).toContain(web);
  expect(found).not.toContain(mail);
});
