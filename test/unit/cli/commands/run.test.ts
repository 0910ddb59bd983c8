import { expect, test } from "vitest";
import type { LiveView } from "../../../../src/agent/manager/live-view.ts";
import { StackRegistry } from "../../../../src/agent/stacks/registry.ts";
import { type ExamplePaths, exampleHintLines } from "../../../../src/cli/commands/run.ts";
import { parseConfigFile } from "../../../../src/cli/context/config.ts";
import { ConfigWatcher } from "../../../../src/cli/context/config-watcher.ts";
import { paintLine } from "../../../../src/cli/terminal/line.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { SourceError } from "../../../../src/core/model/base/errors.ts";
import { KnownCredentials } from "../../../../src/core/model/masking/known-credentials.ts";
import { OutputMask } from "../../../../src/core/model/masking/output-mask.ts";
import type { SchedulePort } from "../../../../src/ports/schedule-port.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import type { LockstepResult } from "../../../support/cli/run-lockstep.ts";
import { digest } from "../../../support/plan/snapshot-builder.ts";

const DEFAULT_PATHS: ExamplePaths = {
  kubeconfig: ".lockstep/kubeconfig",
  repository: ".lockstep/repository",
  pageUrl: "http://127.0.0.1:8080",
  branch: "lockstep/demo/example",
  report: "drift-reports/demo/example.md",
};

function hintLines(paths: ExamplePaths): readonly string[] {
  return exampleHintLines(paths).map((line) => paintLine(line, PLAIN));
}

test("the hint has three commands, each below its description", () => {
  expect(hintLines(DEFAULT_PATHS)).toEqual([
    "",
    "Everything is in sync; status page at http://127.0.0.1:8080. Try these in another terminal:",
    "",
    "  Edit the cluster directly. Lockstep reverts the change and reports it:",
    "    kubectl --kubeconfig .lockstep/kubeconfig -n shop set image deployment/web web=web:9.9.9",
    "  Read the report:",
    "    git -C .lockstep/repository show lockstep/demo/example:drift-reports/demo/example.md",
    "  Revert the last commit to downgrade, web first. Run it again to upgrade, db first:",
    "    git -C .lockstep/repository revert --no-edit HEAD",
    "",
  ]);
});

test("each line fits a terminal of 100 columns", () => {
  expect(hintLines(DEFAULT_PATHS).filter((line) => line.length > 100)).toEqual([]);
});

test("paths with special characters are quoted for the shell", () => {
  const specialPaths = {
    ...DEFAULT_PATHS,
    kubeconfig: "my work/kubeconfig",
    repository: "it's/$HOME",
  };
  const commands = hintLines(specialPaths).filter((line) => line.startsWith("    "));
  expect(commands.map((line) => line.trim().split(" -n ")[0])).toEqual([
    "kubectl --kubeconfig 'my work/kubeconfig'",
    String.raw`git -C 'it'\''s/$HOME' show lockstep/demo/example:drift-reports/demo/example.md`,
    String.raw`git -C 'it'\''s/$HOME' revert --no-edit HEAD`,
  ]);
});

/** Runs the stack `shop` and its child `web` for a minute. The named stack fails to open. */
async function runWithFailingStack(
  failingName: string,
  onServe?: (view: LiveView) => void,
): Promise<LockstepResult> {
  const fake = openFakeStack();
  const { clock, source, reconciler } = fake;
  source.commit({ "apps/web/sky.yaml": configMapText("sky", "blue") });
  const registry = new StackRegistry();
  const lease = new FakeLeases(clock).portOf("only");
  const schedule: SchedulePort = { repeat: () => () => undefined };
  const { log } = reconciler.setup.ports;
  const stop = new AbortController();
  const run = runFakeCommand(fake, "run", {
    config: ['children: { folders: ["/apps/*"] }'],
    overrides: {
      signal: stop.signal,
      watchConfig: () => () => undefined,
      async serve(_config, { view }) {
        onServe?.(view);
        return async () => undefined;
      },
      seedExample: async () => undefined,
      openManagerPorts: async () => ({
        clock,
        digest,
        lease,
        log,
        mask: new OutputMask(new KnownCredentials()),
        registry,
        schedule,
      }),
      async openStack(_config, config, _preview, { stacks, ...place }) {
        if (config.name === failingName) throw new SourceError("unsupported", "no such scheme");
        const managed = { config, stacks, sourceOf: () => source };
        return { stack: openFakeStack({ reuseFrom: fake, ...place, managed }).reconciler, lease };
      },
    },
  });
  async function stopAfterOneMinute(): Promise<void> {
    await clock.advance(60_000);
    stop.abort();
    await clock.advance(100);
  }
  const [result] = await Promise.all([run, stopAfterOneMinute()]);
  return result;
}

test("the agent exits if no configured stack can start", async () => {
  await expect(runWithFailingStack("shop")).rejects.toThrow("no such scheme");
});

test("a child that cannot start is tried again, and does not stop the agent", async () => {
  const { code, stderr } = await runWithFailingStack("web");
  expect(code).toBe(0);
  expect(stderr.match(/the stack cannot start: no such scheme/g)?.length).toBeGreaterThan(1);
});

test("from its first request on, the page lists the configured stacks as not in sync", async () => {
  let statuses: unknown;
  await runWithFailingStack("", (view) => {
    statuses = view.read().stacks.map(({ status }) => status);
  });
  expect(statuses).toMatchObject([{ name: "shop", inSync: false }]);
});

function configWith(agent: object): string {
  const stacks = [{ name: "shop", source: { url: "https://git.example/team/shop" } }];
  return JSON.stringify({ cluster: { name: "demo", connect: "kubeconfig" }, agent, stacks });
}

/** Runs an agent that is stopped already, so that it opens no port. */
async function startWith(agent: object): Promise<LockstepResult> {
  return runFakeCommand(openFakeStack(), "run", {
    files: { "agent.config.yaml": configWith(agent) },
    overrides: { signal: AbortSignal.abort(), watchConfig: () => () => undefined },
  });
}

test.each(["0.0.0.0:8080", "[::]:8080", "192.0.2.1:8080", "lockstep.example:8080"])(
  "the agent does not start with a page at %s that has no login",
  async (page) => {
    const { code, stderr } = await startWith({ page });
    expect(stderr).toContain("agent.publicPage: true");
    expect(code).toBe(2);
  },
);

test.each([
  {},
  { page: "[::1]:8080" },
  { page: "0.0.0.0:8080", auth: {} },
  { page: "0.0.0.0:8080", publicPage: true },
])("the agent starts with %j", async (agent) => {
  expect((await startWith(agent)).code).toBe(0);
});

test("a page cannot be public and have a login", async () => {
  const { stderr } = await startWith({ auth: {}, publicPage: true });
  expect(stderr).toContain("agent.publicPage cannot be combined with agent.auth");
});

test("a running agent keeps its login if an edit removes it from a page that others can reach", async () => {
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const [options, page] = [{ config: "agent.config.yaml" }, "0.0.0.0:8080"];
  const initial = parseConfigFile(
    { text: { ok: true, value: configWith({ page, auth: {} }) } },
    options,
    {
      log,
    },
  ).value;
  const watcher = new ConfigWatcher(options, initial, {
    log,
    readConfig: async () => ({ ok: true, value: configWith({ page }) }),
  });
  expect(await watcher.reload()).toBe(false);
  expect(watcher.current).toBe(initial);
});
