import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { runCommand } from "../../../../src/cli/dispatch.ts";
import { renderLogLinks } from "../../../../src/cli/remote/links.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { ServerError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { approveCommand } from "../../../../src/core/report/messages/incidents.ts";
import { describeAction, parseActions } from "../../../../src/core/state/status/actions.ts";
import { application, runArgoParent } from "../../../support/agent/argocd-parent.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { storeLease } from "../../../support/agent/stored-lease.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { openPageRoutes } from "../../../support/web/page-routes.ts";

const SERVER = "https://lockstep.example";

function configMap(name: string, after: string): string {
  const metadata = { name, annotations: { "lockstep.dev/after": after } };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
}

/** A terminal with only `LOCKSTEP_SERVER`, of a team that has the manual stack `web` and `db`, but not `payroll`. */
async function openTerminal(
  web: object = { apply: { manual: true }, dependsOn: ["db", "payroll"] },
) {
  const agent = await runParent({
    ...child("web", { ...web }),
    ...child("db"),
    ...child("payroll"),
    "web/b.yaml": configMap("b", "ConfigMap/db"),
    "web/c.yaml": configMap("c", "ConfigMap/payroll"),
  });
  return connect(agent);
}

async function connect(agent: Awaited<ReturnType<typeof runParent>>) {
  storeLease({ ...agent, reconciler: agent.stackOf("prod") });
  const send = await openPageRoutes(agent, ["web", "db", "mail"]);
  const interrupt = new AbortController();
  /** @param onReply Called after each reply. */
  async function run(commandLine: string, onReply = async (_path: string) => undefined) {
    const output = { stdout: "", stderr: "" };
    const client = {
      async send({ method, path, body }) {
        const reply = await send(`${method} ${path}`, JSON.stringify(body));
        await onReply(path);
        return { status: reply.status, body: JSON.parse(reply.body) };
      },
      clock: agent.clock,
      close: async () => undefined,
    };
    const code = await runCommand(parseArguments(commandLine.split(" "), "0", SERVER).value, {
      readConfig: async () => ({ ok: true, value: undefined }),
      openPage: async () => client,
      stdout: (text) => (output.stdout += text),
      stderr: { palette: PLAIN, write: (text) => (output.stderr += text) },
      log: { info: (text) => (output.stderr += text), warn: (text) => (output.stderr += text) },
      redirectLog: () => () => undefined,
      palette: PLAIN,
      now: () => agent.clock.now(),
      signal: interrupt.signal,
    });
    return { code, ...output };
  }
  return { agent, interrupt, run };
}

/** Moves the clock for a command that pauses between its requests, which move it themselves. */
async function tickUntil(agent, signal: AbortSignal): Promise<void> {
  for (let count = 0; count < 120 && !signal.aborted; count += 1) await agent.clock.advance(1_000);
}

test("plan shows what an approval would apply, and approves nothing", async () => {
  const { agent, run } = await openTerminal();
  const { code, stdout } = await run("plan web");
  expect(stdout).toContain("ConfigMap/shop/b");
  expect(stdout).not.toContain("ConfigMap/shop/payroll");
  expect(code).toBe(1);
  await agent.clock.advance(10_000);
  expect([agent.has("ConfigMap/shop/web"), stateText(agent.cluster, "web", "actions")]).toEqual([
    false,
    "",
  ]);
  expect((await run("plan payroll")).stderr).toContain("unknown stack payroll");
});

test("status --watch follows the team's stacks, and outlasts an agent that is away", async () => {
  const { agent, interrupt, run } = await openTerminal({});
  let replies = 0;
  const watching = run("status --watch", async () => {
    replies += 1;
    if (replies === 2) throw new ServerError("unreachable", "the agent is away");
    if (replies === 3) interrupt.abort();
  });
  await tickUntil(agent, interrupt.signal);
  const { code, stdout, stderr } = await watching;
  expect(stdout.match(/^\S+/gm)).toEqual(["STACK", "db", "web"]);
  expect(stderr).toContain("the agent is away");
  expect(code).toBe(0);
});

test("graph shows what depends on what, among the team's stacks", async () => {
  const { run } = await openTerminal();
  const { stdout } = await run("graph");
  expect(stdout).toContain("web after db (dependsOn)");
  expect(stdout).toMatch(/after ConfigMap\/shop\/db \(.*in stack db/);
  expect(stdout + (await run("graph web -o json")).stdout).not.toMatch(/payroll|prod/);
});

test.each([
  ["mail", "mail"],
  ["payroll", "db"],
])("status of the third stack in a chain from %s points to %s", async (first, cause) => {
  const agent = await runParent({
    ...child(first),
    ...child("db", { dependsOn: [first] }),
    ...child("web", { dependsOn: ["db"] }),
    [`${first}/invalid.yaml`]: "kind: [",
  });
  const { stdout } = await (await connect(agent)).run("status web");
  expect(stdout).toContain(`next: See stack ${cause}, which is the cause.`);
  expect(stdout).not.toContain("payroll");
});

test("the advised sync --prune deletes the orphan of a manual Application", async () => {
  const agent = await runArgoParent({
    "clusters/prod/web.yaml": application("web", { syncPolicy: {} }),
    "web/a.yaml": configMapText("web", "1"),
    "web/b.yaml": configMapText("old", "1"),
  });
  const { run } = await connect(agent);
  async function sync(commandLine: string): Promise<number> {
    const done = new AbortController();
    const ticks = tickUntil(agent, done.signal);
    // The command waits for a renewal of the Lease.
    const { code } = await run(`${commandLine} --timeout 30s`, async () => {
      storeLease({ ...agent, reconciler: agent.stackOf("prod") });
    });
    done.abort();
    await ticks;
    return code;
  }
  expect(await sync("sync --stack web")).toBe(0);
  await agent.push({ "web/b.yaml": null });
  expect(await sync("sync --stack web")).toBe(1);
  expect(agent.values()).toEqual({ web: "1", old: "1" });
  const advice = approveCommand(agent.stackOf("web").status).replace("lockstep ", "");
  expect(await sync(advice)).toBe(0);
  expect(agent.values()).toEqual({ web: "1" });
});

test("an approval is of the reviewed content, and is recorded as one", async () => {
  const { agent, run } = await openTerminal();
  const advice = approveCommand(agent.stackOf("web").status).replace("lockstep ", "");
  await agent.push({ "web/a.yaml": configMapText("web", "2") });
  expect(await run(advice)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("nothing was approved"),
  });
  expect(stateText(agent.cluster, "web", "requestedSync")).toBe("");
  const { revision } = agent.stackOf("web").status;
  agent.commit({ "db/a.yaml": configMapText("db", "2") });
  await agent.clock.advance(5_000);
  const command = { reviewed: revision.slice(0, 7) };
  expect((await actOnPage(agent, { stack: "web", verb: "sync", command })).outcome).toBe("done");
  await agent.clock.advance(5_000);
  expect(agent.has("ConfigMap/shop/web")).toBe(true);
  const [action] = parseActions(stateText(agent.cluster, "web", "actions"));
  expect(describeAction(action)).toMatch(/^approval of \w{7} at .* by alice/);
});

test.each(["wait", "wait mail"])("`%s` waits for a stack that the commit adds", async (line) => {
  const { agent, run } = await openTerminal({});
  const repository = agent.repository("prod");
  repository.error = new SourceError("unreachable", "not fetched yet");
  const commit = agent.commit(child("mail"));
  const ended = new AbortController();
  const result = run(`${line} --commit ${commit}`, async () => {
    if (repository.error === undefined) return;
    repository.error = undefined;
    agent.commit({});
  }).finally(() => ended.abort());
  await tickUntil(agent, ended.signal);
  expect(await result).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^mail: \w+ is rolled out/m),
  });
});

test("`wait --fail-fast` ends at an invalid commit, and does not call that a timeout", async () => {
  const { agent, run } = await openTerminal({});
  const commit = agent.commit({ "web/a.yaml": "kind: [" });
  await agent.clock.advance(5_000);
  const line = `wait web --commit ${commit} --fail-fast --timeout 5s -o json`;
  const { code, stdout, stderr } = await run(line);
  expect(stderr).toMatch(/^web: .*a\.yaml/);
  expect([code, JSON.parse(stdout).stacks[0].timedOut]).toEqual([1, undefined]);
});

test("a command names the agent only if it writes", async () => {
  const { run } = await openTerminal({});
  expect((await run("suspend web")).stderr).toContain(SERVER);
  expect((await run("history web")).stderr).toBe("");
});

test("wait says that a commit was rejected", async () => {
  const { agent, interrupt, run } = await openTerminal({});
  const commit = agent.commit({ "web/a.yaml": "kind: [" });
  await agent.clock.advance(5_000);
  const { stdout } = await run(`wait web --commit ${commit}`, async (path) => {
    if (path.includes("commit-progress")) setImmediate(() => interrupt.abort());
  });
  expect(stdout).toContain("is not rolled out: the newest commit is invalid");
});

test("a command that needs a configuration names the page", async () => {
  const { run } = await openTerminal();
  expect(await run("drift --stack web")).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/drift does not work with a server.*\/stacks\/web\?tab=drift/),
  });
});

test.each(["plan ./deploy", "plan web --ref fix", "drift --context prod", "validate"])(
  "`%s` ignores the variable",
  (commandLine) => {
    const { value } = parseArguments(commandLine.split(" "), "0", SERVER);
    expect(value.server ?? value.fallbackServer).toBeUndefined();
  },
);

test("status links to the log of a failing pod", () => {
  const cause = { pod: "web-1", reason: "CrashLoopBackOff", message: "" };
  const objects = [objectStatus("Deployment.apps/shop/web", { cause }), objectStatus("Pod/shop/a")];
  expect(renderLogLinks([stackStatus({ name: "shop", objects })], SERVER)).toBe(
    `log of Deployment/shop/web: ${SERVER}/stacks/shop/log?id=Deployment.apps%2Fshop%2Fweb\n`,
  );
});

test("fetch finds the new commit of a manual stack, and approves nothing", async () => {
  const { agent, run } = await openTerminal();
  const commit = agent.commit({ "web/d.yaml": configMapText("d", "1") });
  const { code, stdout } = await run("fetch web -o json");
  expect(code).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ name: "web", commit });
  await agent.clock.advance(10_000);
  expect(agent.stackOf("web").status.approval).toBeDefined();
  expect(agent.cluster.writes()).not.toContain("apply ConfigMap/shop/d");
});

test("fetch fails while Git is down", async () => {
  const { agent, run } = await openTerminal();
  agent.repository("prod").error = new SourceError("unreachable", "Git is down");
  await expect(run("fetch web")).rejects.toThrow(/cannot fetch: .*Git is down/);
});
