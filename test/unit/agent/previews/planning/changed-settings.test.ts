import { expect, test } from "vitest";
import { CHART } from "../../../../support/agent/chart-renderer.ts";
import { stackDocument } from "../../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../../support/agent/fake-stack.ts";
import { FILES, runPreviewedParent } from "../../../../support/agent/previewed-parent.ts";

/** Redeclares `deep`, a grandchild of `prod` in the shared fixture. */
function declareDeepWith(settings: object): Record<string, string> {
  return { "team/deep.yaml": stackDocument("deep", { source: { path: "deep" }, ...settings }) };
}

function childDependingOn(name: string, dependsOn: string[]): Record<string, string> {
  return {
    [`clusters/prod/${name}.yaml`]: stackDocument(name, { source: { path: name }, dependsOn }),
    [`${name}/a.yaml`]: configMapText(name, "1"),
  };
}

test.each([
  [
    "an unknown name",
    declareDeepWith({ dependsOn: ["typo"] }),
    "names typo, but no stack has this name",
  ],
  ["an unknown name in a new child", childDependingOn("new", ["typo"]), "names typo"],
  ["a cycle", declareDeepWith({ dependsOn: ["last"] }), "of stack deep forms a cycle"],
])("%s in dependsOn fails the preview", async (_, changes, message) => {
  const agent = await runPreviewedParent({ ...FILES, ...childDependingOn("last", ["deep"]) });
  expect(await agent.preview(changes)).toContain(message);
  expect(agent.statuses).toEqual([expect.stringMatching(/^failure .*1 error/)]);
});

test("dependsOn may name a child that the pull request adds", async () => {
  const agent = await runPreviewedParent();
  const comment = await agent.preview({
    ...declareDeepWith({ dependsOn: ["a", "new"] }),
    ...childDependingOn("new", []),
  });
  expect(comment).toContain("`dependsOn` from none to `a, new`");
  expect(agent.statuses).toEqual([expect.stringMatching(/^success/)]);
});

test("an error in a child's dependsOn on the base branch is shown in a pull request that changes the child", async () => {
  const agent = await runPreviewedParent();
  await agent.advanceBase(declareDeepWith({ dependsOn: ["typo"] }));
  expect(await agent.preview({ "deep/deep.yaml": configMapText("deep", "new") })).toContain(
    "names typo",
  );
});

test("a new namespace gets a warning", async () => {
  const agent = await runPreviewedParent();
  expect(await agent.preview(declareDeepWith({ namespace: "a" }))).toContain(
    "**Its namespace changes** from `shop` to `a`.",
  );
});

test("the preview shows a chart's new version, and says that helm.values changed without showing them", async () => {
  const file = "clusters/prod/db.yaml";
  const agent = await runPreviewedParent({
    [file]: stackDocument("db", { helm: { chart: CHART } }),
  });
  const helm = { chart: { ...CHART, version: "2.0.0" }, values: { unused: "private" } };
  const comment = await agent.preview({ [file]: stackDocument("db", { helm }) });
  expect(comment).toContain(
    "Its settings change: `helm.chart.version` from `1.0.0` to `2.0.0`; `helm.values`.",
  );
  expect(comment).not.toContain("private");
});

test("a cycle that the base branch completes fails an open pull request", async () => {
  const agent = await runPreviewedParent({ ...FILES, ...childDependingOn("last", ["a"]) });
  await agent.preview(declareDeepWith({ dependsOn: ["last"] }));
  await agent.push(childDependingOn("last", ["deep"]));
  await agent.publish();
  expect(agent.statuses.map((each) => each.split(" ")[0])).toEqual(["success", "failure"]);
});
