import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runInProcess } from "../../support/cli/run-in-process.ts";
import { lockstep, startLockstep } from "../../support/cli/run-lockstep.ts";
import { commitFiles, makeRepository } from "../../support/git/git-repository.ts";
import { configMapManifest, manifestFiles } from "../../support/manifests/kube-manifests.ts";
import { freePorts } from "../../support/real/free-ports.ts";
import { eventually } from "../../support/runner/eventually.ts";

const TWO_STACKS = `cluster: { name: none, connect: embedded }
stacks:
  - { name: shop, source: { url: ./shop } }
  - { name: store, source: { url: ./store } }
`;

test("--confirm-prune needs a stack name when there are several stacks", async () => {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-confirm-"));
  onTestFinished(async () => rm(folder, { recursive: true }));
  await writeFile(join(folder, "agent.config.yaml"), TWO_STACKS);
  const { code, stderr } = await runInProcess(["sync", "--confirm-prune", "c0ffee12"], { folder });
  expect(code).toBe(2);
  expect(stderr).toContain("--confirm-prune");
  expect(stderr).toContain("applies to one stack, but 2 are configured");
  expect(stderr).toContain("--stack <name> to select the stack");
});

test("a confirmed sync does not ask for the confirmation again", async () => {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-confirm-"));
  onTestFinished(async () => rm(folder, { recursive: true }));
  const repository = await makeRepository(join(folder, "shop"));
  const [port, page, probes] = await freePorts(3);
  await writeFile(
    join(folder, "agent.config.yaml"),
    `cluster: { name: none, connect: embedded, embedded: { listen: "127.0.0.1:${port}" } }
agent: { page: "127.0.0.1:${page}", probes: "127.0.0.1:${probes}" }
stacks:
  - name: shop
    source: { url: ./shop }
    prune: { limit: { objects: 0, percent: 0 } }
`,
  );
  const files = manifestFiles(configMapManifest("a", {}), configMapManifest("b", {}));
  await commitFiles(repository, { files });
  const agent = startLockstep(["run"], { folder });
  await eventually("the stack is in sync", async () => agent.output().includes("in sync"));
  const tip = await commitFiles(repository, { files: { [Object.keys(files)[0]]: null } });
  await eventually("the limit is reported", async () =>
    (await lockstep(["status"], { folder })).stdout.includes("prune limit exceeded"),
  );
  const { code, stdout, stderr } = await lockstep(["sync", "--confirm-prune", tip], { folder });
  expect(stdout + stderr).not.toContain("prune limit exceeded");
  expect(code).toBe(0);
  agent.signal("SIGTERM");
  await agent.exited;
});
