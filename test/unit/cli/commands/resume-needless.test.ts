import { expect, test } from "vitest";
import { COMMAND_PROTOCOL } from "../../../../src/ports/stack-queries.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { release, runReleasingParent } from "../../../support/agent/releasing-parent.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { runOnFamily } from "../../../support/cli/family-command.ts";

test("`resume --needless` ends a rollback that did not help, and keeps that of a bad release", async () => {
  const agent = await runReleasingParent();
  await agent.wait(20);
  await agent.deploy({ "front/a.yaml": configMapText("a", "bad") }, 60);
  agent.node.runsMs.set("db:2.0.0", 0);
  await agent.deploy(release({ db: "2.0.0" }), 10);
  agent.node.runsMs.set("db:1.0.0", 20_000);
  await agent.wait(240);
  agent.node.runsMs.clear();
  await agent.wait(30);

  const { code, stdout } = await runOnFamily(agent, "resume --all --needless");
  await agent.wait(20);
  expect(code).toBe(0);
  expect(stdout).toContain("front: stays rolled back");
  expect(stdout).toMatch(/shop: resumed; the rollback from \w+ to \w+ has ended/);
  expect(agent.tags()).toBe("2.0.0 1.0.0 1.0.0");
  expect(agent.statusOf("front")?.rollback).toBeDefined();
});

test("with --server, it resumes each such stack by name, unless that would end a suspension", async () => {
  const needless = { rollback: { to: "a", from: "b" }, needlessRollback: true };
  const stacks = [
    { name: "cart", ...needless },
    { name: "mail", ...needless, suspended: { reason: "" } },
  ];
  const posts: string[] = [];
  async function send({ method, path }: { method: string; path: string }) {
    const document = { protocol: COMMAND_PROTOCOL, ok: true };
    if (method === "GET") return { status: 200, body: { ...document, value: { stacks } } };
    posts.push(path);
    const value = { stack: "cart", rollback: { ...needless.rollback, isEnded: true } };
    return { status: 200, body: { message: "", document: { ...document, value } } };
  }
  const { stdout } = await runFakeCommand(
    openFakeStack(),
    "resume --all --needless -o json --server http://127.0.0.1:1",
    { overrides: { openPage: async () => ({ send, close: async () => undefined }) } },
  );
  expect(posts).toEqual(["/api/stacks/cart/resume"]);
  expect(JSON.parse(stdout).stacks).toEqual([
    { name: "cart", endedRollbackTo: "a" },
    { name: "mail", rolledBackTo: "a" },
  ]);
});

test("with --server, `resume` of a parent asks before it ends its children's rollbacks", async () => {
  const stacks = [{ name: "prod", children: { onHold: { rollback: 2 } } }];
  const methods: string[] = [];
  async function send({ method }: { method: string }) {
    methods.push(method);
    return { status: 200, body: { protocol: COMMAND_PROTOCOL, ok: true, value: { stacks } } };
  }
  const { stdout } = await runFakeCommand(
    openFakeStack(),
    "resume prod --server http://127.0.0.1:1",
    {
      overrides: {
        ask: async () => "",
        openPage: async () => ({ send, close: async () => undefined }),
      },
    },
  );
  expect(stdout).toContain("the rollback of 2 child stacks");
  expect(methods).toEqual(["GET"]);
});
