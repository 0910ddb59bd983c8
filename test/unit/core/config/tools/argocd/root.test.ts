import { expect, test } from "vitest";
import { findNeeds, withNeeds } from "../../../../../../src/core/config/init/needs.ts";
import {
  application,
  REPOSITORY,
  runArgoParent,
} from "../../../../../support/agent/argocd-parent.ts";
import { SOURCE_WITH_CHARTS } from "../../../../../support/agent/chart-renderer.ts";
import { configMapText } from "../../../../../support/agent/fake-stack.ts";

const directory = { exclude: "draft.yaml" };
const FILES = {
  "clusters/prod/root.yaml": application("root", {
    source: { ...REPOSITORY, path: "clusters/prod", directory },
  }),
  "clusters/prod/draft.yaml": application("draft"),
  "clusters/prod/web.yaml": application("web"),
  "draft/a.yaml": configMapText("draft", "1"),
  "web/a.yaml": configMapText("web", "1"),
};

test("a configured stack runs no child until it selects the files that its own Application selects", async () => {
  const agent = await runArgoParent(FILES);
  expect(agent.values()).toEqual({});
  expect(agent.problemsOf("draft")).toEqual([expect.stringContaining("source.directory")]);

  const needs = findNeeds(agent.registry.children.tree, [], undefined);
  const { source } = withNeeds({ source: SOURCE_WITH_CHARTS }, { ...needs, aliases: [] });
  expect((await runArgoParent(FILES, { source })).values()).toEqual({ web: "1" });
});
