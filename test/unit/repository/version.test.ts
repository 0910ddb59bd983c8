import { expect, test } from "vitest";
import { parse } from "yaml";
import { readLockstepVersion } from "../../../src/adapters/files/version.ts";
import { captures, PAGES, read } from "./manual.ts";

const version = await readLockstepVersion();

test("package-lock.json and charts/lockstep/Chart.yaml have the package's version", () => {
  expect(JSON.parse(read("package-lock.json"))).toMatchObject({
    version,
    packages: { "": { version } },
  });
  expect(parse(read("charts/lockstep/Chart.yaml"))).toMatchObject({ version, appVersion: version });
});

test("the example and the manual use the image of the package's version", () => {
  const files = ["manifests-example/agent/install.yaml", ...PAGES];
  const outdated = files
    .filter((path) => path !== "CHANGELOG.md")
    .filter((path) =>
      captures(read(path), /\blockstep:(\d+\.\d+\.\d+(?:-[\w.]*\w)?)/g).some(
        (tag) => tag !== version,
      ),
    );
  expect(outdated).toEqual([]);
});

test("CHANGELOG.md and SECURITY.md name the package's version", () => {
  expect(captures(read("CHANGELOG.md"), /^## (\d.*)$/gm)[0]).toBe(version);
  expect(read("SECURITY.md")).toContain(`which is ${version.split(".", 2).join(".")}.`);
});
