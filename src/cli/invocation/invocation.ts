import { ConfiguredStacks } from "../../agent/runtime/configured-stacks.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { Command, CommandOf, CommandOptions } from "../arguments/command.ts";
import { requireOwnCluster } from "../context/cluster-check.ts";
import type { CommandContext, OpenedStack } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { showDocument } from "../output/document.ts";
import { showApiError, showValidationErrors } from "../output/errors.ts";
import type { View } from "../terminal/palette.ts";

export type InvocationOf<Name extends Command["name"]> = Invocation<
  CommandOf<Name> & CommandOptions
>;

/** What a command needs to print its result, whether it has read the cluster or asked an agent. */
export interface CommandRun<Name extends Command["name"]> {
  readonly command: CommandOf<Name>;
  readonly context: CommandContext;
}

/** A command that runs on the stacks that it selects. */
export class Invocation<Options extends CommandOptions = CommandOptions> {
  readonly command: Options;
  readonly loaded: LoadedConfig;
  readonly context: CommandContext;

  constructor(command: Options, loaded: LoadedConfig, context: CommandContext) {
    this.command = command;
    this.loaded = loaded;
    this.context = context;
  }

  /** The same command on other stacks of the configuration. */
  select(stacks: readonly StackConfig[]): Invocation<Options> {
    return new Invocation(this.command, { ...this.loaded, stacks }, this.context);
  }

  /** The same command on the stacks that have no parent, or whose parent is not selected. */
  get topmost(): Invocation<Options> {
    const { stacks } = this.loaded;
    const names = new Set(stacks.map(({ name }) => name));
    return this.select(
      stacks.filter(({ parent }) => parent === undefined || !names.has(parent.name)),
    );
  }

  /** Opens the stacks concurrently, calls `use` for each, and always closes them. */
  async withEachStack<Result>(
    use: (opened: OpenedStack) => Promise<Result>,
  ): Promise<readonly Result[]> {
    return this.withAllStacks(async (opened) => Promise.all(opened.map(use)));
  }

  /** Like `withEachStack`, but calls `use` once with all of them. */
  async withAllStacks<Result>(
    use: (opened: readonly OpenedStack[]) => Promise<Result>,
  ): Promise<Result> {
    const { config, stacks, children, preview = {} } = this.loaded;
    const allStacks = new ConfiguredStacks(config.stacks);
    allStacks.pinnedChildren = children;
    const opened = await Promise.all(
      stacks.map(async (stack) =>
        this.context.openStack(config, stack, preview, { stacks: allStacks }),
      ),
    );
    try {
      return await use(opened);
    } finally {
      await Promise.all(opened.map(async ({ stack }) => stack.close()));
    }
  }

  /**
   * Omits children with nothing to report, because a parent may have thousands. A child that is
   * selected without its parent is kept.
   */
  withoutQuietChildren<Result extends { readonly name: string }>(
    results: readonly Result[],
    isQuiet: (result: Result) => boolean,
  ): readonly Result[] {
    const topmostNames = new Set(this.topmost.loaded.stacks.map(({ name }) => name));
    return results.filter((each) => topmostNames.has(each.name) || !isQuiet(each));
  }

  /**
   * Prints on stderr which cluster a command is about to write to.
   * @throws {ClusterError} if that is not the cluster of the configuration.
   */
  async checkCluster(): Promise<void> {
    const { config } = this.loaded;
    const { inspect, log } = this.context;
    const inspector = await inspect(config);
    const { server, context = "" } = await inspector.findServerAndContext();
    const cluster = {
      kubeconfig: `context ${context} (${server})`,
      "in-cluster": `the cluster of this pod (${server})`,
      embedded: "the embedded cluster",
    }[config.cluster.connect];
    const agent = config.installed === undefined ? "" : ` and the agent ${config.installed}`;
    log.info(`using ${cluster}${agent}`, NOTICE);
    await inspector.requireSupportedVersion();
    await requireOwnCluster(config, inspector.cluster);
  }

  show<Document extends object>(
    document: Document,
    render: (document: Document, view: View) => string,
  ): void {
    showDocument(this.command, document, this.context, render);
  }

  /** Prints the validation errors that stop the command. @returns the exit code. */
  reject(problems: readonly Problem[]): number {
    return showValidationErrors(this.command, problems, this.context);
  }

  /** Prints the API, Git or forge error that stops the command. @returns the exit code. */
  fail(error: ErrorStatus): number {
    return showApiError(this.command, error, this.context);
  }
}
