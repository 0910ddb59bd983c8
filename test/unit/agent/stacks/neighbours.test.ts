import { describe, expect, test } from "vitest";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

const GONE = "{ apiVersion: v1, kind: ConfigMap, metadata: { name: gone, namespace: one } }";
const SUBSTITUTED = GONE.replace("gone", '"${NAME}"').replace(": one", ': "${NS}"');
const VARIABLES = { substitute: { vars: { NS: "one", NAME: "gone" } } };
const REMOVAL = { "one/gone.yaml": null };
const TYPO = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: typo }\ndata: [";
/** Denies rollouts from 00:17 to 00:22. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "17 0 * * *", duration: "5m", allowOverride: true };

/** Runs the top-level stacks `prod`, `one` and `two` of one repository. `prod` has the children `mail` and `web`. */
async function runNeighbours(settings = {}) {
  const folders = ["one", "two", "apps/mail", "apps/web"];
  const files = Object.fromEntries(folders.map((it) => [`${it}/a.yaml`, configMapText("a", "1")]));
  for (const name of ["one", "two"]) {
    files[`${name}/namespace.yaml`] =
      `{ apiVersion: v1, kind: Namespace, metadata: { name: ${name} } }`;
  }
  const agent = await runParent({ ...files, "one/gone.yaml": GONE }, settings.prod);
  const neighbours = ["one", "two"].map((name) => [
    name,
    { source: { ...agent.prod.source, path: name }, namespace: name, ...settings[name] },
  ]);
  await agent.install({ prod: agent.prod, ...Object.fromEntries(neighbours) });
  await agent.clock.advance(15_000);
  expect(agent.has("ConfigMap/one/gone")).toBe(true);
  return agent;
}

describe("a top-level stack with an invalid commit", () => {
  test("does not hold the prune of an object that it does not mention", async () => {
    const agent = await runNeighbours();
    await agent.push({ ...REMOVAL, "two/typo.yaml": TYPO });
    expect(agent.deletes()).toEqual(["ConfigMap/one/gone"]);
  });

  test.each([
    ["its broken file", {}, { "two/typo.yaml": GONE.slice(0, -1) }],
    ["a sound file", {}, { "two/typo.yaml": TYPO, "two/gone.yaml": GONE }],
    [
      "a file that takes its names from the configuration",
      VARIABLES,
      { "two/typo.yaml": TYPO, "two/b.yaml": SUBSTITUTED },
    ],
    [
      "a stack whose variables are in the cluster",
      { substitute: { from: [{ kind: "ConfigMap", name: "variables", optional: true }] } },
      { "two/typo.yaml": TYPO },
    ],
  ])("holds an object that moves to %s", async (_, two, files) => {
    const agent = await runNeighbours({ two });
    await agent.push({ ...REMOVAL, ...files });
    await agent.clock.advance(60_000);
    expect(agent.deletes()).toEqual([]);
  });
});

describe.each([
  ["without an override", "Change"],
  ["after an override for one child", "Fix\n\nLockstep-Override-Window: web"],
])("%s, a parent that a window holds", (_, message) => {
  async function pushInFreeze(files, settings = {}) {
    const agent = await runNeighbours({ prod: { windows: [FREEZE], ...settings } });
    await agent.push({ ...REMOVAL, "apps/web/a.yaml": configMapText("a", "2"), ...files }, message);
    await agent.clock.advance(60_000);
    expect(agent.statusOf("prod")?.window).toBeDefined();
    return agent;
  }

  test("does not hold the prune of an object that no held stack mentions", async () => {
    expect((await pushInFreeze({})).deletes()).toEqual(["ConfigMap/one/gone"]);
  });

  test("holds an object that moves to a child which inherits its names", async () => {
    expect((await pushInFreeze({ "apps/mail/b.yaml": SUBSTITUTED }, VARIABLES)).deletes()).toEqual(
      [],
    );
  });

  test.each(["clusters/prod", "apps/mail", "apps/web", "apps/new"])(
    "holds an object that moves to %s",
    async (folder) => {
      expect((await pushInFreeze({ [`${folder}/gone.yaml`]: GONE })).deletes()).toEqual([]);
    },
  );
});
