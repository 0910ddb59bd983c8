import { expect, test } from "vitest";
import { checkRedirectsOf } from "../../../../src/adapters/render/remote/git-redirects.ts";

test.each([
  ["https://git.example/team/web", "https://git.example/Team/web.git", true],
  ["http://git.example/team/web", "https://git.example/team/web", true],
  ["http://git.example/team/web", "https://git.example/team/other", false],
  ["http://git.example/team/web", "https://git.example:8443/team/web", false],
  ["https://git.example/team/web", "https://other.example/team/web", false],
])("a redirect from %s to %s leads to the same repository: %s", (url, target, isSame) => {
  const childLimits = { allowHosts: [], repositories: [] };
  const { checkRedirect } = checkRedirectsOf(url, { childLimits, configFolder: "." });
  function isFollowed(): boolean {
    try {
      checkRedirect?.(new URL(`${target}/info/refs?service=git-upload-pack`));
      return true;
    } catch {
      return false;
    }
  }
  expect(isFollowed()).toBe(isSame);
});
