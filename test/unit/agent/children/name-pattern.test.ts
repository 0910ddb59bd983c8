import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

const DATABASE = "{ apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: { name: db } }";
const OLD_DATABASE = "Cluster.postgresql.cnpg.io/db/db";
const NEW_DATABASE = "Cluster.postgresql.cnpg.io/db-prod/db";

async function setPattern(agent: Agent, name: string): Promise<void> {
  await agent.uninstall();
  await agent.install({ prod: { ...agent.prod, children: { ...agent.prod.children, name } } });
  await agent.clock.advance(130_000);
}

async function confirm(agent: Agent, stack: string): Promise<void> {
  const confirmedAt = new Date(agent.clock.now()).toISOString();
  await agent.editState(stack, { confirmedPrune: agent.statusOf("prod").tip, confirmedAt });
}

function holdOf(agent: Agent, stack: string): string {
  const blockers = agent.statusOf(stack).objects.flatMap((each) => each.blockers);
  return blockers.find(({ reason }) => reason === "ProbableMove")?.have ?? "";
}

function team(children: JsonObject) {
  const spec = { source: { path: "team" }, children: { folders: ["*"], ...children } };
  return { "clusters/prod/team.yaml": stackDocument("team", spec) };
}

async function renameAfterTrailer(stack: string, hasLaterCommit = false) {
  const agent = await runParent({
    "apps/db/a.yaml": DATABASE,
    "apps/db/b.yaml": configMapText("b", "1"),
  });
  await agent.push({ "apps/db/b.yaml": null }, `Remove b\n\nLockstep-Confirm-Prune: ${stack}`);
  if (hasLaterCommit) await agent.push({ "README.md": "1" });
  await setPattern(agent, "{name}-prod");
  return agent;
}

test("two parents run the same applications, each in its own namespaces", async () => {
  const agent = await runParent(
    {
      "apps/billing/staging/a.yaml": configMapText("a", "1"),
      "apps/billing/production/a.yaml": configMapText("a", "2"),
      ...Object.fromEntries(
        ["staging", "production"].map((name) => [
          `clusters/prod/${name}.yaml`,
          stackDocument(name, {
            source: { path: `infra/${name}` },
            children: {
              folders: [`/apps/*/${name}`],
              nameFrom: "wildcard",
              name: `{name}-${name}`,
            },
          }),
        ]),
      ),
      "infra/staging/a.yaml": configMapText("staging", "1"),
      "infra/production/a.yaml": configMapText("production", "1"),
    },
    { children: { from: ["lockstep"] } },
  );
  await agent.clock.advance(10_000);
  expect(live(agent, "ConfigMap/billing-staging/a")).toMatchObject({ data: { x: "1" } });
  expect(live(agent, "ConfigMap/billing-production/a")).toMatchObject({ data: { x: "2" } });
  expect(agent.statusOf("prod").inSync).toBe(true);
});

test("a Stack document keeps its folder's namespace, and does not inherit the pattern", async () => {
  const spec = { source: { path: "apps/team" }, children: { folders: ["/team/*"] } };
  const agent = await runParent(
    {
      "clusters/prod/team.yaml": stackDocument("team-prod", spec),
      "apps/team/a.yaml": configMapText("a", "1"),
      "team/web/a.yaml": configMapText("a", "1"),
    },
    { children: { folders: ["/apps/*"], from: ["lockstep"], name: "{name}-prod" } },
  );
  await agent.clock.advance(10_000);
  expect(agent.configOf("team-prod")?.namespace).toBe("team-prod");
  expect(agent.configOf("web")?.namespace).toBe("web");
});

describe("adding a pattern", () => {
  test("replaces a child without data", async () => {
    const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
    await setPattern(agent, "{name}-prod");
    expect(agent.has("ConfigMap/web-prod/a")).toBe(true);
    expect(agent.has("ConfigMap/web/a")).toBe(false);
  });

  test("holds a child with data, until the advised document keeps it", async () => {
    const agent = await runParent({ "apps/db/a.yaml": DATABASE });
    const uid = uidOf(live(agent, OLD_DATABASE));
    await setPattern(agent, "{name}-prod");
    expect(agent.has(NEW_DATABASE)).toBe(false);
    expect(agent.deletes()).toEqual([]);
    await agent.push({
      "clusters/prod/db.yaml": /\{.*\}/.exec(holdOf(agent, "db-prod"))?.[0] ?? "",
    });
    expect(uidOf(live(agent, OLD_DATABASE))).toBe(uid);
    expect(labelOf(live(agent, OLD_DATABASE), "lockstep.dev/stack")).toBe("db-prod");
  });

  test("does not move a child with a Stack document, which must name its namespace", async () => {
    const source = { path: "apps/db" };
    const agent = await runParent({
      "apps/db/a.yaml": DATABASE,
      "clusters/prod/db.yaml": stackDocument("db", { source }),
    });
    await setPattern(agent, "{name}-prod");
    expect(JSON.stringify(agent.statusOf("db").problems)).toContain("spec.namespace is missing");
    await agent.push({ "clusters/prod/db.yaml": stackDocument("db", { source, namespace: "db" }) });
    expect(agent.statusOf("db").problems).toEqual([]);
    expect(agent.has(NEW_DATABASE)).toBe(false);
    expect(agent.deletes()).toEqual([]);
  });

  describe("after a confirmation of something else", () => {
    test.for([
      ["prod", false],
      ["db", false],
      ["prod", true],
    ] as const)(
      "still holds the data (trailer for %s, later commit: %s)",
      async ([stack, hasLaterCommit]) => {
        const agent = await renameAfterTrailer(stack, hasLaterCommit);
        await agent.push({ "README.md": "2" });
        await setPattern(agent, "{name}-prod");
        expect(agent.has(OLD_DATABASE)).toBe(true);
        expect(agent.has(NEW_DATABASE)).toBe(false);
      },
    );

    test.for(["prod", "db"])("still holds the data (command for %s)", async (stack) => {
      const agent = await runParent({ "apps/db/a.yaml": DATABASE });
      await confirm(agent, stack);
      await setPattern(agent, "{name}-prod");
      expect(agent.has(NEW_DATABASE)).toBe(false);
      await confirm(agent, stack);
      expect(agent.has(NEW_DATABASE)).toBe(true);
    });

    test("starts empty with a new trailer", async () => {
      const agent = await renameAfterTrailer("prod");
      await agent.push({}, "Start again\n\nLockstep-Confirm-Prune: db");
      expect(agent.has(NEW_DATABASE)).toBe(true);
    });
  });

  test("in a Stack document holds a child with data", async () => {
    const agent = await runParent({ ...team({}), "team/db/a.yaml": DATABASE });
    await agent.clock.advance(10_000);
    await agent.push(team({ name: "{name}-prod" }));
    await agent.clock.advance(130_000);
    expect(holdOf(agent, "db-prod")).toContain(`without the data of ${OLD_DATABASE}`);
    expect(agent.deletes()).toEqual([]);
  });

  test("removes no child whose name becomes too long", async () => {
    const agent = await runParent({ [`apps/${"a".repeat(36)}/a.yaml`]: configMapText("a", "1") });
    await setPattern(agent, "{name}-prod");
    expect(JSON.stringify(agent.statusOf("prod"))).toContain(
      "at most 40 characters with children.name",
    );
    expect(agent.deletes()).toEqual([]);
  });
});
