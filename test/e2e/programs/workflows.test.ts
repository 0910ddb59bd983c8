import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { readLockstepVersion } from "../../../src/adapters/files/version.ts";
import { programPath } from "../../support/real/programs.ts";

const ROOT = join(import.meta.dirname, "../../..");
const WORKFLOWS = readdirSync(join(ROOT, ".github/workflows")).map(
  (name) => `.github/workflows/${name}`,
);
const version = await readLockstepVersion();

function run(program: string, ...args: string[]) {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: ROOT, encoding: "utf8" });
  return { status, output: `${stdout}${stderr}` };
}

test("actionlint accepts the workflows, and ShellCheck the scripts that they run", () => {
  const shellcheck = programPath("shellcheck");
  const clean = { status: 0, output: "" };
  expect(run(programPath("actionlint"), "-shellcheck", shellcheck, ...WORKFLOWS)).toEqual(clean);
  expect(run(shellcheck, ".ci/run", ".ci/release")).toEqual(clean);
});

test("ShellCheck accepts the scripts of the cluster tests", () => {
  const scripts = run("git", "ls-files", "test/cluster/*.sh").output.trim().split("\n");
  expect(run(programPath("shellcheck"), ...scripts)).toEqual({ status: 0, output: "" });
});

test("the workflows pin each action to a commit", () => {
  const text = WORKFLOWS.map((path) => readFileSync(join(ROOT, path), "utf8")).join("");
  const actions = text.match(/(?<=uses: )[^.]\S+/g) ?? [];
  expect(actions).not.toEqual([]);
  expect(actions.filter((action) => !/@[0-9a-f]{40}$/.test(action))).toEqual([]);
});

test("the full tests run with the Debian packages of .ci/run", () => {
  const script = readFileSync(join(ROOT, ".ci/run"), "utf8");
  const packages = /for package in (.+); do/.exec(script)?.[1];
  expect(readFileSync(join(ROOT, ".github/workflows/full.yml"), "utf8")).toContain(
    `--no-install-recommends ${packages}\n`,
  );
});

test("an image is tagged and released only for a pushed tag, after the full tests", () => {
  const { jobs } = parse(readFileSync(join(ROOT, ".github/workflows/release.yml"), "utf8"));
  expect(jobs).toMatchObject({
    full: { uses: "./.github/workflows/full.yml" },
    "image-tag": { if: "github.event_name == 'push'", needs: expect.arrayContaining(["full"]) },
    publish: { needs: expect.arrayContaining(["image-tag"]) },
  });
});

test("only the tag of the package's version is released", () => {
  expect(run(".ci/release", "check-tag", `v${version}`)).toEqual({ status: 0, output: "" });
  for (const tag of ["v0.1.0", version, `v${version}-rc.1`]) {
    expect(run(".ci/release", "check-tag", tag)).toEqual({
      status: 2,
      output: expect.stringContaining(`expected v${version}`),
    });
  }
});

test("the release notes are one changelog section, with links to the tag", () => {
  const repository = "https://git.example/team/lockstep";
  const { status, output } = run(".ci/release", "notes", repository, "registry.example/lockstep");
  expect(status).toBe(0);
  expect(output).toMatch(/^Image: `registry.example\/lockstep`\n\n\S/);
  // No version heading, and no wrapped line, because a release page would keep the line break.
  expect(output).not.toMatch(/^## |^ +[a-z]/m);
  const links = output.match(/(?<=\]\()[^)]+/g) ?? [];
  expect(links.filter((link) => !link.startsWith("https://"))).toEqual([]);
  expect(output).not.toContain(`${repository}/blob/v${version}/#`);
});
