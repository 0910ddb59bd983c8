import { expect, test } from "vitest";
import { runFakeManager } from "../../support/agent/fake-manager.ts";
import { configMapText, openFakeStack } from "../../support/agent/fake-stack.ts";
import { openSyncedStack, runFakeCommand } from "../../support/cli/fake-command.ts";
import { runInProcess } from "../../support/cli/run-in-process.ts";

const FILES = { "sky.yaml": configMapText("sky", "blue") };
const COMMIT = "1".repeat(40);

test.each([
  "suspend shop",
  "resume shop",
  "release shop",
  "release ConfigMap/shop/sky",
  "disown Secret/db",
  `sync --confirm-prune ${COMMIT}`,
  `sync --confirm-reset ${COMMIT}`,
])("`%s` is refused on a cluster that never had the stack", async (commandLine) => {
  const fake = openFakeStack();
  fake.source.commit(FILES);
  await expect(runFakeCommand(fake, commandLine, { config: ["mode: off"] })).rejects.toMatchObject({
    code: "no-such-stack",
  });
  expect(fake.cluster.writes()).toEqual([]);
});

test.each(["suspend", "resume", "rollback"])(
  "`%s` of a parent is refused if -n selects only its children",
  async (command) => {
    const agent = runFakeManager();
    agent.repository("stack").commit({ "apps/web/sky.yaml": FILES["sky.yaml"] });
    await agent.install({ shop: { repository: "stack", children: { folders: ["/apps/*"] } } });
    await agent.stop();
    agent.cluster.requests.length = 0;
    const config = ['children: { folders: ["/apps/*"] }'];
    expect(await runFakeCommand(agent.world.ports, `${command} shop -n web`, { config })).toEqual({
      code: 2,
      stdout: "",
      stderr: expect.stringContaining("the stack shop does not have the namespace web"),
    });
    expect(agent.cluster.writes()).toEqual([]);
  },
);

const NOT_SECRET_OR_CONFIG_MAP =
  "is not a Secret or ConfigMap ID; expected Secret/[namespace/]name or ConfigMap/[namespace/]name";

test.each([
  ["adopt Sky", "adopt Sky: invalid object ID"],
  ["adopt sky", "unknown stack sky"],
  ["blame nonsense", "invalid object ID; expected Kind[.group]/"],
  ["blame Deployment.apps/shop/nope", "not found in the cluster or in Git"],
  ["blame Gadget.example.org/shop/nope", "not found in the cluster or in Git"],
  ["blame deplo/shop/web", "has no such kind"],
  ["blame deploy/shop/web -n other", "is not in the namespace other"],
  ["consumers nonsense", NOT_SECRET_OR_CONFIG_MAP],
  ["consumers Deployment.apps/shop/web", NOT_SECRET_OR_CONFIG_MAP],
  ["consumers Secret.apps/shop/login", NOT_SECRET_OR_CONFIG_MAP],
  ["consumers Secret/a/b/c", NOT_SECRET_OR_CONFIG_MAP],
  ["consumers Secret/a --stack nope", "unknown stack nope"],
  ["disown Deployment.apps/shop/web", NOT_SECRET_OR_CONFIG_MAP],
  ["drift --stack nope", "unknown stack nope"],
])("`%s` exits with 2: %s", async (commandLine, message) => {
  expect(await runFakeCommand(await openSyncedStack(FILES), commandLine)).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining(message),
  });
});

test.each(["release", "consumers"])("`%s` without an argument exits with 2", async (command) => {
  expect(await runInProcess([command], { folder: "." })).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining(`${command} is missing the argument`),
  });
});

test.each(["validate", "plan"])(
  "in a pipe, `%s` prints a warning about a manifest only with its result",
  async (command) => {
    const fake = openFakeStack();
    fake.source.commit({ "sky.yaml": `${FILES["sky.yaml"]}status: { replicas: 1 }\n` });
    const { stdout, stderr } = await runFakeCommand(fake, command);
    expect(stdout).toMatch(/warning: .*status/);
    expect(stderr).not.toContain("warning");
  },
);

test.each([
  ["status payroll", /^unknown stack payroll/],
  ["plan payroll", /^unknown stack payroll/],
  ["status --stack payroll", /^--stack: unknown stack payroll/],
  ["status -n payroll", /^-n: no stack/],
  ["status --namespace payroll", /^--namespace: no stack/],
  ["status payroll -o json", /"where": "--stack"/],
])("the error of `%s` matches %s", async (commandLine, error) => {
  const { stdout, stderr } = await runFakeCommand(openFakeStack(), commandLine);
  expect(stdout + stderr).toMatch(error);
});
