import { expect, test } from "vitest";
import { LoginLimit } from "../../../../../src/adapters/render/remote/login-limit.ts";
import { childOf } from "../../../../support/stack/stack-tree.ts";

test.each([
  ["raw.githubusercontent.com/team/base/v1.0/raw/a.yaml", "github.com/team/base"],
  ["git.example/team/base/raw/tag/v1.0/a.yaml", "git.example/team/base"],
  ["git.example/team/raw/raw/tag/v1.0/a.yaml", "git.example/team/raw"],
  ["git.example/team/releases/base/-/raw/v1.0/a.yaml", "git.example/team/releases/base"],
  ["git.example/team/base/v1.0/a.yaml", "git.example/team/base/v1.0/a.yaml"],
])("the file %s retains only %s", (file, repository) => {
  const source = { url: "https://git.example/team/prod" };
  const children = { allow: { repositories: ["https://github.com/team/cart"] } };
  const spec = { source: { path: "app" }, allow: { namespaces: ["default"] } };
  const { child } = childOf({ source, children }, spec);
  const [used, url] = [new Set<string>(), new URL(`https://${file}`)];
  new LoginLimit(child, undefined, { repositories: "all", used }).recordDownload(url);
  expect([...used]).toEqual([`https://${repository}`]);
  const limit = new LoginLimit(child, undefined, { repositories: [...used] });
  expect(limit.allowsDownload(url)).toBe(true);
});
