import { expect, test } from "vitest";
import { readSidebar, resolveLink } from "../../../site/.vitepress/pages.ts";
import { SEARCH } from "../../../site/.vitepress/search.ts";
import { PAGES } from "./manual.ts";

const FILES = "https://git.example/team/lockstep/blob/main";

test("the sidebar has every page of the manual once, under at most twelve entries", () => {
  const sidebar = readSidebar();
  const links = sidebar.flatMap((entry) => ("items" in entry ? entry.items : [entry]));
  const pages = PAGES.filter((page) => page.startsWith("docs/") && page !== "docs/README.md");
  expect(links.map(({ link }) => link.slice(1)).toSorted()).toEqual(pages.toSorted());
  expect(sidebar.length).toBeLessThanOrEqual(12);
});

test.each([
  ["../install.md#uninstall", "../install.md#uninstall"],
  ["../../README.md#limits", "../../index.md#limits"],
  ["#values", "#values"],
  ["https://helm.example/README.md", "https://helm.example/README.md"],
  ["../../src/agent/README.md#children", `${FILES}/src/agent/README.md#children`],
  ["../reference/configuration.schema.json", `${FILES}/docs/reference/configuration.schema.json`],
])("on the site, a guide's link to %s leads to %s", (href, expected) => {
  expect(resolveLink(href, "docs/guides/helm.md", FILES)).toBe(expected);
});

test("a source file gets no link if the repository's address is unknown", () => {
  expect(resolveLink("../src/main.ts", "docs/install.md", undefined)).toBeUndefined();
});

function listTerms(text: string, field?: string): string[] {
  const { tokenize, processTerm } = SEARCH.miniSearch.options;
  return tokenize(text).flatMap((each) => processTerm(each, field));
}

test.each([
  ["how do I notify", "Notifications", true],
  ["how do we uninstall from our cluster", "Uninstall in a cluster", true],
  ["deletion", "deleted", true],
  ["retries", "retry", true],
  ["skipping", "skip", true],
  ["resources", "object", true],
  ["automatically", "automated", true],
  ["rollback", "Rolling back", true],
  ["backups", "Back up and restore", true],
  ["rollback", "roll the pods back", false],
  ["notifica", "Notifications", true],
  ["apply.for", "stacks[].apply.force", true],
  ["apply.force", "apply with force", false],
  ["--dry-run", "a dry run", false],
])("every term of the query %j matches the text %j: %s", (query, text, expected) => {
  const indexed = listTerms(text, "text");
  const matches = listTerms(query).map((term) => indexed.some((each) => each.startsWith(term)));
  expect(matches.length > 0 && matches.every(Boolean)).toBe(expected);
});

test.each(["/docs/#guides", "/docs/reference/configuration.html#stack", "/CHANGELOG.html#added"])(
  "a word in %s counts for less than in a guide",
  (address) => {
    const { boostDocument } = SEARCH.miniSearch.searchOptions;
    const inGuide = boostDocument("/docs/guides/helm.html#values", "helm");
    expect(boostDocument(address, "helm")).toBeLessThan(inGuide);
  },
);
