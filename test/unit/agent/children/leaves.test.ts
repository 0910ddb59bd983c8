import { expect, test } from "vitest";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { yamlOf } from "../../../support/agent/tool-repository.ts";
import { fluxObject, kustomization } from "../../../support/stack/flux-objects.ts";

const SETTINGS = { children: { from: ["flux"] } };
const FILES = {
  "clusters/prod/web.yaml": yamlOf(kustomization("web")),
  "clusters/prod/db.yaml": yamlOf(kustomization("db")),
  "web/a.yaml": configMapText("web", "1"),
  "db/a.yaml": configMapText("db", "1"),
  "mail/a.yaml": configMapText("mail", "1"),
};

test("a changed declaration gives no pass to a sibling without children", async () => {
  const agent = await runParent(FILES, SETTINGS);
  agent.commit({ "clusters/prod/web.yaml": yamlOf(kustomization("web", { prune: false })) });
  await agent.clock.advance(120_000);
  expect(new Set(agent.passes)).toEqual(new Set(["prod", "web"]));
});

test("a child that had no children gains one, and loses it again", async () => {
  const agent = await runParent(FILES, SETTINGS);
  agent.commit({ "web/mail.yaml": yamlOf(kustomization("mail")) });
  await agent.clock.advance(120_000);
  expect(agent.statusOf("web").children).toMatchObject({ total: 1, inSync: 1 });
  agent.commit({ "web/mail.yaml": null });
  await agent.clock.advance(120_000);
  expect(agent.statusOf("web").children).toMatchObject({ total: 0 });
  expect(agent.deletes()).toContainEqual(expect.stringMatching(/^ConfigMap\/.*\/mail$/));
});

test("an unchanged Kustomization is converted again when another stack drops its source", async () => {
  const origin = { url: "https://git.example/team/prod", ref: { branch: "main" } };
  const sourceRef = { kind: "GitRepository", name: "origin" };
  const files = {
    ...FILES,
    "clusters/prod/web.yaml": yamlOf(kustomization("web", { sourceRef })),
    "db/origin.yaml": yamlOf(fluxObject("GitRepository", "origin", origin)),
  };
  const agent = await runParent(files, SETTINGS);
  expect(agent.statusOf("web").problems).toEqual([]);
  agent.commit({ "db/origin.yaml": null });
  await agent.clock.advance(120_000);
  expect(agent.statusOf("web").problems).toMatchObject([
    { what: expect.stringContaining("GitRepository") },
  ]);
});

test("children that wait seconds for each pass stop rewriting their status", async () => {
  const agent = await runParent(FILES, SETTINGS);
  agent.clock.takeTurn = async () => new Promise((resolve) => agent.clock.after(2_000, resolve));
  agent.commit({ "web/a.yaml": configMapText("web", "2") });
  await agent.clock.advance(120_000);
  agent.cluster.requests.length = 0;
  await agent.clock.advance(20_000);
  expect([agent.cluster.writes(), agent.statusOf("prod").inSync]).toEqual([[], true]);
});
