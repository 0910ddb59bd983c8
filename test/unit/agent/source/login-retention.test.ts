import { expect, test } from "vitest";
import { LoginLimit, UNLISTED_ADVICE } from "../../../../src/adapters/render/remote/login-limit.ts";
import { RenderError } from "../../../../src/core/manifests/render/error.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { start, stopEarlierVersion } from "../../../support/agent/upgrades.ts";

/** The files of a tenant whose kustomization has these repositories as bases. */
function tenant(name: string, bases: string, path = name) {
  const spec = { source: { path }, allow: { namespaces: ["shop"] } };
  return {
    [`clusters/prod/${name}.yaml`]: stackDocument(name, spec),
    [`${path}/kustomization.yaml`]: bases,
  };
}

/** Runs the tenant `cart` without a limit, and stops the agent for an upgrade. */
async function runEarlierVersion(bases: string, files = {}) {
  const server = { isLimited: false, isDown: false, publicNames: new Set<string>() };
  const manager = runFakeManager();
  manager.hooks.openRenderers = (stack, retained) => {
    const limit = new LoginLimit(stack, undefined, retained);
    const kustomize: Renderer = {
      markers: ["kustomization.yaml"],
      async prepare({ path, entry }, { source }) {
        const text = Buffer.from(await source.readBytes(entry.oid)).toString();
        for (const [name] of text.matchAll(/[a-z]+/g)) {
          const url = `https://git.example/team/${name}`;
          limit.recordUse(url);
          if (server.isDown) throw new SourceError("unreachable", "the server is down");
          if (server.isLimited && !limit.allowsRepository(url) && !server.publicNames.has(name)) {
            const problem = { where: path, what: name, expected: UNLISTED_ADVICE };
            throw new RenderError(problem, { isTransient: true });
          }
        }
        const output = { path, text: configMapText(stack.name, text), isBuilt: true };
        return { key: text, run: async () => [output] };
      },
    };
    return [kustomize, ...PLAIN_RENDERERS];
  };
  const agent = await runParent({ ...tenant("cart", bases), ...files }, {}, manager);
  await stopEarlierVersion(agent);
  server.isLimited = true;
  return {
    ...agent,
    server,
    /** `in sync`, or the repository that is refused. */
    resultOf(name: string): string | undefined {
      const status = agent.statusOf(name);
      return status?.inSync === true ? "in sync" : status?.problems[0]?.what;
    },
  };
}

test("a tenant keeps the login of a base across the upgrade, commits and restarts", async () => {
  const agent = await runEarlierVersion("base 1");
  expect(await start(agent)).toEqual([]);
  expect(agent.resultOf("cart")).toBe("in sync");
  await agent.push(tenant("cart", "base 2"));
  expect(agent.resultOf("cart")).toBe("in sync");
  await agent.restart(tenant("cart", "base 3"));
  expect(agent.resultOf("cart")).toBe("in sync");
});

test("a commit that waits at the upgrade adds no repository", async () => {
  const agent = await runEarlierVersion("base");
  agent.commit(tenant("cart", "base payroll"));
  await start(agent);
  expect(agent.resultOf("cart")).toBe("payroll");
  expect(agent.has("ConfigMap/shop/cart")).toBe(true);
});

test("another folder of the running commit adds no repository", async () => {
  const agent = await runEarlierVersion("base", { "next/kustomization.yaml": "payroll" });
  agent.commit(tenant("cart", "payroll", "next"));
  await start(agent);
  expect(agent.resultOf("cart")).toBe("payroll");
});

test("a repository that was first used while it was public gets no login", async () => {
  const agent = await runEarlierVersion("base");
  await start(agent);
  agent.server.publicNames.add("payroll");
  await agent.push(tenant("cart", "base payroll 1"));
  expect(agent.resultOf("cart")).toBe("in sync");
  agent.server.publicNames.clear();
  await agent.restart(tenant("cart", "base payroll 2"));
  expect(agent.resultOf("cart")).toBe("payroll");
});

test("a login ends with its use, and a return to the earlier commit does not restore it", async () => {
  const agent = await runEarlierVersion("base tools 1");
  await start(agent);
  await agent.push(tenant("cart", "base 2"));
  await agent.push(tenant("cart", "base tools 3"));
  expect(agent.resultOf("cart")).toBe("tools");
  await agent.editState("cart", { revision: agent.firstCommit });
  await agent.restart();
  expect(agent.resultOf("cart")).toBe("tools");
});

test("a new child gets no login that its sibling retains", async () => {
  const agent = await runEarlierVersion("base");
  await start(agent);
  await agent.push(tenant("search", "base"));
  expect(agent.resultOf("search")).toBe("base");
});

test("an outage during the upgrade loses no login", async () => {
  const agent = await runEarlierVersion("base tools 1");
  agent.server.isDown = true;
  await start(agent);
  agent.server.isDown = false;
  await agent.restart(tenant("cart", "base tools 2"));
  expect(agent.resultOf("cart")).toBe("in sync");
});
