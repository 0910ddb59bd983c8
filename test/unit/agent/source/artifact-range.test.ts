import { expect, test } from "vitest";
import { child, PARENT } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue } from "../../../support/agent/pins.ts";

const ARTIFACT = { url: "oci://registry.example/team/prod", semver: "1.x" };

/** Runs a parent and its child `db` from an artifact whose highest tag is 1.2.0. */
async function runFromArtifact() {
  const manager = runFakeManager();
  let highestTag = "1.2.0";
  const tags = new Map<string, string>();
  const repository = manager.repository("prod");
  Object.assign(repository, {
    relation: "unknown",
    findTag: (commit: string) => tags.get(commit) ?? highestTag,
  });
  const source = {
    url: "https://git.example/team/prod",
    path: "clusters/prod",
    artifact: ARTIFACT,
  };
  const files = { ...child("db"), "db/a.yaml": configMapText("db", highestTag) };
  const agent = await runParent(files, { ...PARENT, source }, manager);
  return {
    ...agent,
    value: () => liveValue(agent.cluster, "shop/db"),
    /** Makes this tag the range's highest. With `artifact`, the agent restarts with those settings. */
    async offer(tag: string, artifact?: object): Promise<string> {
      if (artifact) await agent.uninstall();
      tags.set(repository.tip, highestTag);
      highestTag = tag;
      const commit = agent.commit({ "db/a.yaml": configMapText("db", tag) });
      const settings = { ...PARENT, source: { ...source, artifact: { ...ARTIFACT, ...artifact } } };
      if (artifact) await agent.install({ prod: settings });
      await agent.clock.advance(10_000);
      return commit;
    },
  };
}

test.each([
  ["runs", undefined],
  ["is stopped", {}],
])(
  "a tag that is deleted while the agent %s holds the family until a higher one",
  async (_, restart) => {
    const agent = await runFromArtifact();
    await agent.offer("1.1.0", restart);
    expect(agent.value()).toBe("1.2.0");
    expect(agent.statusOf("prod")?.refusals).toMatchObject([
      { code: "behind-cluster", message: expect.stringMatching(/1\.2\.0.*--confirm-reset/) },
    ]);
    await agent.offer("1.3.0");
    expect(agent.value()).toBe("1.3.0");
  },
);

test("one confirmation lets the family go back", async () => {
  const agent = await runFromArtifact();
  await agent.editState("prod", { revision: await agent.offer("1.1.0") });
  await agent.clock.advance(60_000);
  expect(agent.value()).toBe("1.1.0");
  await agent.offer("1.1.1");
  expect(agent.value()).toBe("1.1.1");
});

test.each([
  ["a narrower range", "1.1.0", { semver: "1.1.x" }],
  ["another repository", "1.1.0", { url: "oci://registry.example/team/other" }],
  ["the same version with other build metadata", "1.2.0+2", undefined],
])("the stack follows %s", async (_, tag, artifact) => {
  const agent = await runFromArtifact();
  await agent.offer(tag, artifact);
  expect(agent.value()).toBe(tag);
});
