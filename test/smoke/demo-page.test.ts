import { execFileSync } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startLockstep } from "../support/cli/run-lockstep.ts";
import { freePorts } from "../support/real/free-ports.ts";
import { eventually } from "../support/runner/eventually.ts";

const WEB = "id=Deployment.apps%2Fshop%2Fweb";

test("on the simulated cluster, the page shows a crashing pod's log and its manifest without a login", async () => {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-page-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const [page, probes] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const repository = join(folder, "repository");
  function git(...args: readonly string[]): void {
    execFileSync("git", ["-c", "user.name=Ada", "-c", "user.email=ada@example.com", ...args], {
      cwd: folder,
    });
  }
  const web = await readFile(join(import.meta.dirname, "../../manifests-example/shop/web.yaml"));
  git("init", "-qb", "main", repository);
  await writeFile(join(repository, "web.yaml"), String(web).replace("shop-web:", "$&crash-"));
  git("-C", repository, "add", ".");
  git("-C", repository, "commit", "-qm", "Break web");
  const stacks = [
    { name: "shop", source: { url: repository }, namespace: "shop", createNamespace: true },
  ];
  const config = {
    cluster: { name: "demo", connect: "embedded" },
    agent: { page, probes },
    stacks,
  };
  await writeFile(join(folder, "agent.config.yaml"), JSON.stringify(config));
  startLockstep(["run"], { folder });
  async function read(path: string): Promise<string> {
    const response = await fetch(`http://${page}/stacks/shop${path}`).catch(() => undefined);
    return (await response?.text()) ?? "";
  }

  await eventually("the link to the log", async () => (await read("")).includes(`/log?${WEB}`));
  expect(await read(`/log?${WEB}`)).toContain("FATAL exiting with code 1");
  expect(await read(`/object?${WEB}`)).toContain(">Manifest</a>");
  expect(await read(`/object?${WEB}&tab=manifest`)).toContain("kind:</span> Deployment");
});
