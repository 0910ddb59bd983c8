import { expect, test } from "vitest";
import {
  declareFolder,
  nameFolder,
  withFolderDefaults,
  withFolderName,
} from "../../../../../src/core/children/declarations/folders.ts";

test.for([
  [["/overlays/*/staging"], undefined, "overlays/web/staging", "staging"],
  [["/overlays/*/staging"], "wildcard", "overlays/web/staging", "web"],
  [["*/staging"], "wildcard", "base/web/staging", "web"],
  [["/teams/*/apps/*"], "wildcard", "teams/blue/apps/web", "blue-web"],
  [["/apps/team-*", "/overlays/*/staging"], "wildcard", "apps/team-a", "team-a"],
  [["/apps/*", "/apps/*/staging", "!/apps/x*"], "wildcard", "apps/web/staging", "web"],
  [["/infra/db"], "wildcard", "infra/db", "db"],
] as const)("%j with nameFrom %s names %s %s", ([folders, nameFrom, folder, name]) => {
  expect(nameFolder(folder, { folders, nameFrom }, "base")).toBe(name);
});

const DOCUMENT = { name: "own", spec: {}, file: "a.yaml", where: "a.yaml:1:1", problems: [] };

test.for([
  [declareFolder("base/web/staging", "web", "{name}-staging", true), "web"],
  [{ ...DOCUMENT, spec: { source: { path: "./base/web/staging/" }, namespace: "x" } }, "web"],
  [{ ...DOCUMENT, spec: { source: { path: "base/web/staging/db" } } }, undefined],
  [{ ...DOCUMENT, spec: { source: { path: "base/draft/staging" } } }, undefined],
  [{ ...DOCUMENT, spec: { source: { path: "base/web/staging", url: "/other" } } }, undefined],
  [{ ...DOCUMENT, spec: { source: { path: "base/web/staging" } }, tool: {} }, undefined],
  [DOCUMENT, undefined],
] as const)("the folder name of %j is %s", ([declaration, folderName]) => {
  const folders = ["*/staging", "!draft/staging"];
  const children = { folders, nameFrom: "wildcard", name: "{name}-staging" };
  const parent = { children, source: { path: "base" } };
  expect(withFolderName(declaration, parent).folderName).toBe(folderName);
});

test.for([
  ["web", undefined, "own", "web", 0],
  ["web", "{name}-prod", "web-prod", "web-prod", 0],
  ["web", "{name}-prod", "web", undefined, 1],
  ["My_App", "{name}-prod", "own", undefined, 0],
] as const)(
  "folder %s, pattern %s: the document %s gets the namespace %s, and %i errors",
  ([folderName, pattern, name, namespace, errors]) => {
    const folder = declareFolder(`apps/${folderName}`, folderName, pattern, true);
    const { problems, spec } = withFolderDefaults({ ...DOCUMENT, name }, folder, folderName);
    expect(spec["namespace"]).toBe(namespace);
    expect(problems).toHaveLength(errors);
  },
);
