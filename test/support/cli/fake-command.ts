import { sha256Base64Url } from "../../../src/adapters/digest/digests.ts";
import { createLog } from "../../../src/adapters/log/log.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import type { CommandContext } from "../../../src/cli/context/command-context.ts";
import { runCommand } from "../../../src/cli/dispatch.ts";
import { openUserFormat } from "../../../src/cli/output/warnings.ts";
import { choosePalette } from "../../../src/cli/terminal/palette.ts";
import { clusterNamesOf } from "../../../src/core/config/agent-config.ts";
import { SourceError } from "../../../src/core/model/base/errors.ts";
import { FakeLeases } from "../agent/fake-leases.ts";
import { type FakeStack, openFakeStack } from "../agent/fake-stack.ts";
import { PLAIN_RENDERERS } from "../agent/plain-renderers.ts";
import { runFakeStack } from "../agent/run-fake-stack.ts";
import { SCRIPTS } from "../agent/scripts.ts";
import type { LockstepResult } from "./run-lockstep.ts";

const PLAIN_PALETTE = choosePalette({ isTerminal: false, noColor: "", term: "" });

/**
 * The configuration that `openFakeStack` uses. Its stack comes last, so appended lines extend the
 * stack.
 */
const CONFIG = `cluster: { name: demo, connect: kubeconfig }
agent: { namespace: agents }
stacks:
  - name: shop
    source: { url: https://git.example/team/stack }
    namespace: shop
`;

const RESOURCES = [
  { group: "", kind: "ConfigMap", plural: "configmaps", shortNames: ["cm"] },
  { group: "", kind: "Secret", plural: "secrets", shortNames: [] },
  { group: "apps", kind: "Deployment", plural: "deployments", shortNames: ["deploy"] },
].map((names) => ({ ...names, isNamespaced: true }));

/** A fake stack whose agent has applied the files and then stopped. Its request log is empty. */
export async function openSyncedStack(files: Readonly<Record<string, string>>): Promise<FakeStack> {
  const fake = openFakeStack();
  fake.source.commit(files);
  const agent = runFakeStack(fake);
  await fake.clock.advance(5_000);
  await agent.stop();
  fake.cluster.requests.length = 0;
  return fake;
}

/**
 * Runs a command in this process, on the cluster and the repository of a fake stack. The clock does
 * not move, so the command must not wait. Errors that `main.ts` would print are thrown.
 *
 * @param commandLine arguments, separated by spaces.
 * @param options `config` adds lines to the stack's configuration. `files` are local files, by path.
 * `overrides` replace or add parts of the command's context.
 */
export async function runFakeCommand(
  fake: FakeStack,
  commandLine: string,
  {
    config = [],
    files = {},
    overrides = {},
    resources = [],
    run = runCommand,
  }: {
    readonly config?: readonly string[];
    readonly files?: Record<string, string>;
    readonly overrides?: Partial<CommandContext>;
    /** What the cluster serves besides ConfigMaps, Secrets and Deployments. */
    readonly resources?: typeof RESOURCES;
    readonly run?: typeof runCommand;
  } = {},
): Promise<LockstepResult> {
  const parsed = parseArguments(commandLine.split(" "), "0.0.0-test");
  if (!parsed.ok || "text" in parsed.value) throw new Error(`not a command: ${commandLine}`);
  const { cluster, source, clock } = fake;
  const configText = CONFIG + config.map((line) => `    ${line}\n`).join("");
  const lease = new FakeLeases(clock).portOf("command");
  const output = { stdout: "", stderr: "" };
  const context: Partial<CommandContext> = {
    readConfig: async (path) => ({ ok: true, value: files[path] ?? configText }),
    hasFile: async (path) => path in files,
    openManagerPorts: async () => ({ registry: new StackRegistry(), clock }),
    async openStack(agentConfig, _stack, _preview, { term } = {}) {
      const stack = openFakeStack({ reuseFrom: fake, config, term }).reconciler;
      Object.assign(stack.setup, { clusterNames: clusterNamesOf(agentConfig) });
      return { stack, lease };
    },
    openSource(_config, _stack, preview) {
      const commit = preview?.tip ?? preview?.ref;
      if (commit === undefined) return source;
      async function findTip(): Promise<string | undefined> {
        if (commit instanceof SourceError) throw commit;
        return commit;
      }
      return new Proxy(source, {
        get: (target, key) => (key === "findTip" ? findTip : Reflect.get(target, key).bind(target)),
      });
    },
    // Any name made of letters, digits and underscores is a branch. The default is `main`.
    async locateSource({ location, path = ".", ref = "main" }) {
      if (!/^\w+$/.test(ref)) throw new SourceError("no-such-branch", `no branch ${ref}`);
      return { url: location, path, ref: { branch: ref } };
    },
    scripts: SCRIPTS,
    openRenderers: () => PLAIN_RENDERERS,
    inspect: async () => ({
      cluster,
      clusterAs: () => cluster,
      findServerAndContext: async () => ({ server: "https://cluster.example", context: "staging" }),
      requireSupportedVersion: async () => undefined,
      listResources: async () => [...RESOURCES, ...resources],
      findUser: async () => "alice",
      isAllowed: async (permission) => cluster.allows(permission),
    }),
    temporaryFolder: async () => "/unused",
    version: "0.0.0-test",
    sha256: sha256Base64Url,
    log: createLog({
      level: "info",
      format: openUserFormat(PLAIN_PALETTE),
      write(line) {
        output.stderr += line;
      },
    }),
    redirectLog: () => () => undefined,
    stdout(text) {
      output.stdout += text;
    },
    stderr: {
      isTerminal: false,
      palette: PLAIN_PALETTE,
      columns: () => Infinity,
      rows: () => Infinity,
      write(text) {
        output.stderr += text;
      },
    },
    palette: PLAIN_PALETTE,
    now: () => clock.now(),
    signal: new AbortController().signal,
    ...overrides,
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a command that needs more of the context throws
  const code = await run(parsed.value, context as CommandContext);
  return { code, ...output };
}
