import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { commitFiles, makeRepository } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { statusCommit, statusFile } from "../../support/git/status-branches.ts";

const HOSTILE = "<script>alert(1)</script>\u001B[31m";

/** A read-only server with three commits. The cluster `east` runs the last, and `west` fails on the first. */
async function openFleet() {
  const folder = await mkdtemp(join(tmpdir(), "fleet-"));
  const repository = await makeRepository(join(folder, "fleet.git"));
  const server = await startGitServer({ root: folder, token: "read-token-1234", isReadOnly: true });
  onTestFinished(async () => {
    await server.close();
    await rm(folder, { recursive: true });
  });
  const commits = [];
  for (const text of ["1", "2", "3"]) {
    commits.push(await commitFiles(repository, { files: { a: text } }));
  }
  async function push(...file) {
    await commitFiles(repository, statusCommit(statusFile(...file)));
  }
  await push("east", commits[2], {}, [{ commitUrl: "https://forge.example/commit/1" }]);
  await push("west", commits[0], {}, [{ verdict: "failing", unhealthy: true, cause: HOSTILE }]);
  const options = { folder, env: { NODE_EXTRA_CA_CERTS: server.caFile, TOKEN: "read-token-1234" } };
  const command = ["fleet", `${server.url}/fleet.git`, "--token-env", "TOKEN"];
  return { command, commits, options, push, repository };
}

test("fleet needs only read access to Git, and its exit code says whether all is in sync", async () => {
  const { command, options } = await openFleet();
  const all = await lockstep(command, options);
  expect(all).toMatchObject({ code: 1, stderr: "" });
  expect(all.stdout).toMatch(/^web +1\.4\.0 \(failing\) +1\.4\.0$/m);
  expect(all.stdout).toMatch(/^reported: \w+ \w+ ago, /m);
  expect(all.stdout).not.toContain("\u001B");
  const east = await lockstep([...command, "--cluster", "east", "-o", "json"], options);
  expect(east.code).toBe(0);
  expect(JSON.parse(east.stdout).clusters).toMatchObject([{ name: "east", state: "in-sync" }]);
  const denied = await lockstep(command.slice(0, 2), options);
  expect(denied).toMatchObject({ code: 3, stderr: expect.stringContaining("--token-env") });
});

test("--wait counts a descendant unless it reverts the commit, and ends once the last cluster runs the commit", async () => {
  const { command, commits, options, push } = await openFleet();
  const wait = [...command, "--wait", commits[1]];
  await push("west", commits[0]);
  const early = await lockstep([...wait, "--timeout", "1ms"], options);
  expect(early).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("does not run on west after"),
  });
  await push("west", commits[1]);
  expect((await lockstep(wait, options)).code).toBe(0);

  // Only another cluster has seen that the descendant, which east runs, reverts the commit.
  const reverted = { commit: commits[1], fetchedAt: "2026-01-01T00:00:00Z", undone: true };
  await push("canary", commits[2], { commits: [reverted] });
  const east = await lockstep([...wait, "--cluster", "east", "--timeout", "1ms"], options);
  expect(east).toMatchObject({ code: 1, stdout: expect.stringContaining("does not run on east") });
});

test("--wait finds a revert in Git that no cluster has reported", async () => {
  const { command, commits, options, push, repository } = await openFleet();
  const later = await commitFiles(repository, { files: { b: "1" } });
  await push("east", await commitFiles(repository, { files: { a: "2" } }));
  const wait = [...command, "--cluster", "east", "--timeout", "1ms", "--wait"];
  expect((await lockstep([...wait, commits[2]], options)).code).toBe(1);
  expect((await lockstep([...wait, later], options)).code).toBe(0);
});

test("--serve shows a report's text as text, with links to the forge", async () => {
  const { command, options } = await openFleet();
  const running = startLockstep([...command, "--serve", "--port", "0"], options);
  await expect.poll(() => running.output(), { timeout: 60_000 }).toContain("http://127.0.0.1:");
  const response = await fetch(/http:\S+/.exec(running.output())[0]);
  const page = await response.text();
  expect(response.headers.get("content-security-policy")).toContain("default-src 'none'");
  expect(page).toContain("&lt;script&gt;alert(1)");
  expect(page).toContain('<a href="https://forge.example/commit/1"');
  running.signal("SIGINT");
  expect((await running.exited).code).toBe(0);
});
