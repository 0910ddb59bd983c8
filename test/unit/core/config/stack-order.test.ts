import { expect, test } from "vitest";
import { StackSet } from "../../../../src/core/config/stack-set.ts";
import { readConfig, summarizeConfig } from "../../../support/cli/config-text.ts";

/** A configuration whose stacks are named a, b and c, and share one repository. */
function configOf(stacks: readonly object[]): string {
  return JSON.stringify({
    cluster: { name: "demo", connect: "kubeconfig" },
    stacks: stacks.map((each, index) => ({
      name: "abc"[index],
      source: { url: "https://git.example/team/shop", path: `p${index}` },
      ...each,
    })),
  });
}

const promote = { branch: "production" };

test.each([
  ["names an unknown stack", [{ dependsOn: ["x"] }]],
  ["names the stack itself", [{ dependsOn: ["a"] }]],
  [
    "cycle between the stacks a, b, c",
    [{ dependsOn: ["b"] }, { dependsOn: ["c"] }, { dependsOn: ["a"] }],
  ],
  ["source branch", [{ promote: { branch: "main" } }]],
  ["branch for reports", [{ promote: { branch: "lockstep/demo/b" } }, {}]],
  ["remote repository", [{ promote, source: { url: "folder" } }]],
  ["has no forge", [{ promote: { ...promote, pullRequest: true } }]],
  ["other settings", [{ promote }, { promote: { ...promote, after: "1h" } }]],
])("the configuration is rejected with an error containing %j", (message, stacks) => {
  expect(summarizeConfig(configOf(stacks))).toEqual([expect.stringContaining(message)]);
});

test("indirect dependencies are included, and stacks with the same target branch are promoted together", () => {
  const parsed = readConfig(
    configOf([{ dependsOn: ["b"], promote }, { dependsOn: ["c"] }, { promote }]),
  );
  const allStacks = parsed.ok ? parsed.value.config.stacks : [];
  const stackSet = new StackSet(allStacks);
  expect(stackSet.withDependencies(allStacks.slice(0, 1)).map(({ name }) => name)).toEqual([
    "a",
    "b",
    "c",
  ]);
  expect(
    allStacks.map((each) =>
      stackSet
        .findPromotedTogether(each)
        .map(({ name }) => name)
        .join(),
    ),
  ).toEqual(["a,c", "", "a,c"]);
});
