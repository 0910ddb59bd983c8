import { expect, test } from "vitest";
import { nameFolder } from "../../../../../src/core/children/declarations/folders.ts";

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
