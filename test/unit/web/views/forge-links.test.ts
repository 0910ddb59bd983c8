import { expect, test } from "vitest";
import type { ForgeAddress } from "../../../../src/core/config/values/forge-address.ts";
import { maskCredentials } from "../../../../src/core/model/base/masking.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { stackStatus } from "../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import {
  linkTargets,
  renderPage,
  renderStackPage,
  withClass,
} from "../../../support/web/page-text.ts";

const COMMIT = stackStatus().revision;

function linksOf(
  url: string,
  status: Partial<StackStatus>,
  forge?: ForgeAddress,
): readonly string[] {
  const source = { url, branch: "main", path: "." };
  const document = pageOf(pageStack(stackStatus(status), { source, forge }));
  const overview = renderStackPage(document);
  const panels = [overview, renderStackPage(document, "drift")].map((each) =>
    withClass(each, "panel"),
  );
  return [...withClass(overview, "facts"), ...panels.flat()]
    .flatMap(linkTargets)
    .filter((each) => !each.startsWith("/"));
}

/** The links to the forge on the page of a commit. */
function commitLinksOf(url: string, commit: string, forge?: ForgeAddress): readonly string[] {
  const stack = pageStack(stackStatus(), { source: { url, branch: "main", path: "." }, forge });
  const trace = { kind: "found", commit, seenBy: stack.status.name, stacks: [], unrecorded: [] };
  const page = renderPage({ ...pageOf(stack), lookup: { trace } }, { kind: "commit", commit });
  return withClass(page, "facts").flatMap(linkTargets);
}

test.each<readonly [string, string, ForgeAddress?]>([
  ["https://github.com/team/stack.git", "https://github.com/team/stack/commit"],
  ["git@github.com:team/stack.git", "https://github.com/team/stack/commit"],
  ["ssh://git@ssh.github.com:443/team/stack", "https://github.com/team/stack/commit"],
  ["https://user:hunter2@github.com/team/stack?token=x#y", "https://github.com/team/stack/commit"],
  ["https://acme.ghe.com/team/stack", "https://acme.ghe.com/team/stack/commit"],
  ["git@gitlab.com:a/b/stack.git", "https://gitlab.com/a/b/stack/-/commit"],
  ["https://gitea.example:3000/git/team/stack", "https://gitea.example:3000/git/team/stack/commit"],
  ["https://git.example/team/stack", "https://git.example/team/stack/commit", { forge: "github" }],
  [
    "git@alias:team/stack.git",
    "https://code.example/team/stack/-/commit",
    { forge: "gitlab", api: "https://code.example/api/v4", repository: "team/stack" },
  ],
])("a commit of %s links to %s", (url: string, prefix: string, forge?: ForgeAddress) => {
  expect(commitLinksOf(url, COMMIT, forge)).toEqual([`${prefix}/${COMMIT}`]);
  expect(commitLinksOf(maskCredentials(url), COMMIT, forge)).toEqual([`${prefix}/${COMMIT}`]);
});

test.each([
  ["https://git.example/team/stack", COMMIT],
  ["git@gitlab.example:team/stack.git", COMMIT],
  ["../repository", COMMIT],
  ["https://github.com/team/stack", "working-tree"],
])("%s at %s has no link", (url, revision) => {
  expect(commitLinksOf(url, revision)).toEqual([]);
});

test.each([
  ["https://git.example/team/stack/pulls/7", ["https://git.example/team/stack/pulls/7"]],
  ["https://user:hunter2@git.example/pulls/7?token=x", ["https://git.example/pulls/7"]],
  ["data:text/html,hello", []],
  ["", []],
])("a pull request at %j links to %j", (url, links) => {
  const promotion = { branch: "prod", commit: COMMIT, state: "proposed", url } as const;
  expect(linksOf(".", { pullRequest: { number: 7, url, offered: 1 } })).toEqual(links);
  expect(linksOf(".", { promotion })).toEqual(links);
});

test.each([
  ["github.com", "pull/7"],
  ["gitlab.com", "-/merge_requests/7"],
  ["codeberg.org", "pulls/7"],
])("drift whose pull request was declined on %s links to %s", (host, path) => {
  const declined = [
    { id: "ConfigMap/shop/a", path: "/data/a", live: null, manager: "", pullRequest: 7 },
  ];
  const url = `https://${host}/team/stack`;
  expect(linksOf(url, { declined }).at(-1)).toBe(`${url}/${path}`);
});
