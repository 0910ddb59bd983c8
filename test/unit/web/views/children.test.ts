import { expect, test } from "vitest";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { linkTargets, pageLines, renderPage, withClass } from "../../../support/web/page-text.ts";

/**
 * The repository of the parent stack `prod`, with three children. `a` is valid, `b` has a broken
 * manifest, and `c` has an invalid declaration.
 */
const FILES = {
  "apps/a/a.yaml": configMapText("a", "1"),
  "apps/b/b.yaml": "kind: [",
  "clusters/prod/c.yaml": stackDocument("c", { noSuchKey: true }),
};

test("a parent's page lists its children, the failing ones with their cause", async () => {
  const { manager } = await runParent(FILES);
  const page = renderPage(manager.view.read(), { kind: "stack", name: "prod" });
  expect(withClass(page, "sentence").flatMap(pageLines)).toEqual([
    expect.stringMatching(/^Out of sync at \w+, 1 of 3 children in sync\.$/),
  ]);
  expect(withClass(page, "listing").flatMap(linkTargets)).toEqual([
    "/stacks/b",
    "/stacks/c",
    "/stacks/a",
    expect.stringMatching(/^\/commits\//),
  ]);
  expect(withClass(page, "row-text").map((each) => pageLines(each)[0])).toEqual([
    expect.stringContaining("apps/b/b.yaml"),
    expect.stringContaining("noSuchKey"),
  ]);
  expect(withClass(page, "empty")).toEqual([]);
});

test("a rejected declaration is an error of the parent", async () => {
  const { manager } = await runParent({ "apps/prod/a.yaml": configMapText("a", "1") });
  const page = renderPage(manager.view.read(), { kind: "stack", name: "prod" });
  expect(withClass(page, "faults").flatMap(pageLines)).toEqual([
    "1 error to fix",
    expect.stringMatching(/^Rejected apps\/prod: the name prod is used by another stack/),
  ]);
});

test("a child's page links to its parent, and to the configured forge", async () => {
  const pullRequest = { forge: "gitea", tokenEnv: "TOKEN" };
  const { manager } = await runParent(FILES, { reports: { pullRequest } });
  const document = manager.view.read();
  const api = "https://git.example/api/v1";
  expect(document.stacks.map(({ forge }) => forge)).toEqual(
    Array.from({ length: 4 }, () => ({ forge: "gitea", api, repository: "team/prod" })),
  );
  const page = renderPage(document, { kind: "stack", name: "a" });
  expect(withClass(page, "trail").flatMap(linkTargets)).toContain("/stacks/prod");
});

test("a child's page has no warning about the namespace that was created for it", async () => {
  const { manager } = await runParent(FILES);
  const page = renderPage(manager.view.read(), { kind: "stack", name: "a" });
  expect(withClass(page, "card")).toHaveLength(2);
  expect(pageLines(page).join("\n")).not.toContain("Unmarked");
});

test("while Git is unreachable, a child and a grandchild are not in sync, and their pages say why", async () => {
  const { clock, manager, repository, schedules } = await runParent({
    "team/one/a.yaml": configMapText("one", "1"),
    "clusters/prod/team.yaml": stackDocument("team", {
      source: { path: "team" },
      children: { folders: ["/team/*"] },
    }),
  });
  async function findWarned(error: SourceError | undefined): Promise<readonly string[]> {
    repository("prod").error = error;
    for (const poll of schedules) poll();
    await clock.advance(120_000);
    const page = manager.view.read();
    expect(page.stacks.filter(({ status }) => status.inSync)).toHaveLength(error ? 0 : 3);
    return ["team", "one"].filter((name) =>
      pageLines(renderPage(page, { kind: "stack", name })).some((line) =>
        /Its parent, stack \w+, (?:cannot read its repository|waits for its own)/.test(line),
      ),
    );
  }
  expect(await findWarned(new SourceError("unreachable", "down"))).toEqual(["team", "one"]);
  expect(await findWarned(undefined)).toEqual([]);
});
