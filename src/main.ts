import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { dirname, resolve } from "node:path";
import { EmbeddedError } from "../simulator/src/base/embedded-error.ts";
import type { EmbeddedClusterHandle } from "../simulator/src/open-embedded.ts";
import { cronSchedule } from "./adapters/clock/cron-schedule.ts";
import { createSystemClock } from "./adapters/clock/system-clock.ts";
import { createCryptography } from "./adapters/cryptography/cryptography.ts";
import { digests, sha256Base64Url } from "./adapters/digest/digests.ts";
import { createExternalClient } from "./adapters/external/client.ts";
import { CONFIG_FILES } from "./adapters/files/config-file.ts";
import { ConfiguredCredentials } from "./adapters/files/configured-credentials.ts";
import {
  openFolder,
  openFolderAsCommit,
  WorkingTreeCache,
  withoutLostCommitWarnings,
} from "./adapters/files/folder-source.ts";
import { displayPath, homeFolder } from "./adapters/files/paths.ts";
import { openWebhookSecret } from "./adapters/files/secrets.ts";
import { temporaryFolder } from "./adapters/files/temporary-folder.ts";
import { chooseWorkTree } from "./adapters/files/work-tree.ts";
import { openAppLogins } from "./adapters/forge/app-logins.ts";
import { openForge, openProposalPorts, previewSharingKey } from "./adapters/forge/connection.ts";
import { environmentForgesOf } from "./adapters/forge/environments.ts";
import { PullRequestPool } from "./adapters/forge/pull-request-pool.ts";
import { openPromotion } from "./adapters/git/branches/promotion-branch.ts";
import { openReportBranch } from "./adapters/git/branches/report-branch.ts";
import { openStackReaders, openStatusReader } from "./adapters/git/branches/status-reader.ts";
import { openDemoEnvironment } from "./adapters/git/example/demo-environment.ts";
import { checkPushAccess, locateSource } from "./adapters/git/locator.ts";
import { chooseAuthorship } from "./adapters/git/signing/commit-signer.ts";
import { createExample, resolveSourceOptions, type SourceOptions } from "./adapters/git/source.ts";
import { SourcePool } from "./adapters/git/source-pool.ts";
import type { Authorship } from "./adapters/git/store/commit-writer.ts";
import { connectKubernetes } from "./adapters/kubernetes/connection.ts";
import { ContextPins, chooseCredentials } from "./adapters/kubernetes/credentials/credentials.ts";
import { createLog } from "./adapters/log/log.ts";
import { createMetrics } from "./adapters/metrics/metrics.ts";
import { createReceivers } from "./adapters/notifications/receiver.ts";
import { openPageClient } from "./adapters/page/client.ts";
import { openArtifactOrRepository } from "./adapters/render/artifact/opener.ts";
import { previewRenderers } from "./adapters/render/previews.ts";
import { openCloneCache } from "./adapters/render/process/clone-cache.ts";
import { abortRenders } from "./adapters/render/process/exit-handlers.ts";
import { CredentialHelpers } from "./adapters/render/remote/credential-helpers.ts";
import { openCommandRenderers, openRenderers } from "./adapters/render/renderers.ts";
import { expectGarbage } from "./adapters/runtime/idle-collection.ts";
import { openPrompt } from "./adapters/runtime/prompt.ts";
import { Shutdown } from "./adapters/runtime/shutdown.ts";
import { tuneV8ForAgent } from "./adapters/runtime/v8-flags.ts";
import { ScriptPool } from "./adapters/scripts/script-pool.ts";
import { PreviewPublisher, type PublisherPorts } from "./agent/previews/publisher.ts";
import { PreviewRepositories } from "./agent/previews/repository/repository.ts";
import { OutputPool, type ReportOutputs } from "./agent/publish/children/outputs.ts";
import { Reconciler } from "./agent/reconcile/reconciler.ts";
import { createSetup, NO_REPORT_BRANCH } from "./agent/runtime/setup.ts";
import { openArgoCertificates } from "./agent/source/argo-certificates.ts";
import { NO_EXTERNAL, NO_SOURCE, noCredentialsError } from "./agent/source/no-source.ts";
import { limitToMergedUses, openSecretReader } from "./agent/source/secret-reader.ts";
import { StackRegistry } from "./agent/stacks/registry.ts";
import type { Command, PreviewSource } from "./cli/arguments/command.ts";
import type {
  CommandContext,
  OpenedStack,
  OpenStackOptions,
} from "./cli/context/command-context.ts";
import { readEnvironment } from "./cli/context/environment.ts";
import { watchForOverrun } from "./cli/context/overrun.ts";
import { openPinned, previewOfOtherStack, topLevelStackOf } from "./cli/context/stacks.ts";
import { runCommand } from "./cli/dispatch.ts";
import { renderValidationErrors, showApiError } from "./cli/output/errors.ts";
import { EXIT_CODES } from "./cli/output/exit-code.ts";
import { openStreams } from "./cli/output/streams.ts";
import { findActivity } from "./cli/progress/activity.ts";
import { choosePalette } from "./cli/terminal/palette.ts";
import {
  type AgentConfig,
  forgeOf,
  forgeSectionOf,
  type PullRequestConfig,
  type StackConfig,
} from "./core/config/agent-config.ts";
import { urlOfListener } from "./core/config/values/network.ts";
import { AgentError, stackTraceOf } from "./core/model/base/errors.ts";
import type { Problem } from "./core/model/base/problem.ts";
import { KnownCredentials } from "./core/model/masking/known-credentials.ts";
import { OutputMask } from "./core/model/masking/output-mask.ts";
import type { WriteGuard } from "./ports/cluster-port.ts";
import type { PullRequestPorts } from "./ports/pull-request-ports.ts";
import type { SourcePort } from "./ports/source-port.ts";
import { neverOffload } from "./workers/pool.ts";

const credentials = new ConfiguredCredentials(new KnownCredentials(), process.env);
const { record: recordCredentials, readToken: tokenOf } = credentials;
const mask = new OutputMask(credentials.known);

const environment = { ...readEnvironment(process.env), recordCredentials };

const clock = createSystemClock();
const credentialHelpers = new CredentialHelpers(process.env, { clock, recordCredentials });
const clones = openCloneCache(process.env);
const metrics = createMetrics();
const sharedPorts = { clock, metrics, ...digests, scripts: new ScriptPool() };
const streamOptions = { host: process, environment, clock, known: credentials.known, createLog };
/** `main` opens them again for its command. */
let { log, spinner, ...streams } = openStreams({ name: "" }, streamOptions);
const shutdown = new Shutdown(process, { warn: (message) => log.warn(message) });
/** The stacks that a command has begun to render, for its spinner. */
const foundStacks = new Set<string>();

/** Commands that do not connect to the cluster to read the stacks' Secrets. */
const OFFLINE_COMMANDS: ReadonlySet<string> = new Set(["fleet", "graph", "init", "validate"]);

/** The stacks of a command. An agent has a registry for each term. */
const registry = new StackRegistry();
/** Weak, because nothing here may keep the stacks of a term that has ended. */
let runningStacks = new WeakRef(registry);

/** The cluster connection that all stacks share. It is opened on first use. */
let connection: ReturnType<typeof connectKubernetes> | undefined;
/** Remembers the cluster's address, so that a changed kubeconfig cannot switch to another cluster. */
const pinnedContexts = new ContextPins();
const sources = openSourcePool();
/** Stacks without a term only read, and share nothing with those that write. */
const outputPools = { writing: new OutputPool(clock, mask), reading: new OutputPool(clock, mask) };
const pullRequestPool = new PullRequestPool();
const previewSourcePool = openSourcePool();
const previewRepositories = new PreviewRepositories();
/** The embedded cluster, which is started on first use. */
let embeddedClusterPromise: Promise<EmbeddedClusterHandle> | undefined;

/** The command that this process runs. `configFolder` is the folder of its configuration file. */
let invocation = { name: "", configFolder: "", version: "" };

function openSourcePool(): SourcePool {
  return new SourcePool((config, options) =>
    openArtifactOrRepository(config, options, process.env),
  );
}

export function rejectArguments(problems: readonly Problem[]): number {
  streams.stderr.write(renderValidationErrors(problems, streams.stderr.palette));
  return EXIT_CODES.invalidInput;
}

/** Connects the adapters to a command, runs it, and returns the exit code. */
export async function main(
  command: Exclude<Command, { readonly text: string }>,
  version: string,
): Promise<number> {
  if (command.name === "run") tuneV8ForAgent(process.versions.node);
  if (OFFLINE_COMMANDS.has(command.name)) neverOffload();
  startOutput(command);
  invocation = { name: command.name, configFolder: dirname(resolve(command.config)), version };
  // An uncaught error, such as one from a timer, is an internal error.
  process.on("uncaughtException", (error) => process.exit(handleError(error, { output: "text" })));
  process.once("exit", abortRenders);
  // A signal is the normal way to stop `run` or a watch. Any other command's work is incomplete.
  const isEndless = command.name === "run" || command.isWatching === true;
  const exitCodeOnSignal = isEndless ? EXIT_CODES.success : EXIT_CODES.notInSync;
  shutdown.listenForSignals(exitCodeOnSignal, EXIT_CODES.requestFailed);
  if (command.isWatching === true) shutdown.listenForClosedPipe(process.stdout, exitCodeOnSignal);
  // The clock's timers do not keep the process alive, so this one does while a command runs.
  using _ = setInterval(() => undefined, 60_000);
  const stopOverrunTimer = watchForOverrun(command, {
    clock,
    countRequests: () => connection?.cluster.requestCounts(),
    log,
    onOverrun: () => shutdown.start(EXIT_CODES.requestFailed),
  });
  try {
    return await runCommand(command, createCommandContext());
  } catch (error) {
    return handleError(error, command);
  } finally {
    spinner.stop();
    await connection?.cluster.close();
    await embeddedClusterPromise?.then(
      async (cluster) => cluster.close(),
      // A failure to start has already been reported.
      () => undefined,
    );
    stopOverrunTimer();
  }
}

function startOutput(command: Parameters<typeof main>[0]): void {
  ({ log, spinner, ...streams } = openStreams(command, streamOptions));
  const activity = findActivity(command, foundStacks);
  if (activity !== undefined) spinner.start(activity, performance.timeOrigin);
  process.once("exit", () => spinner.stop());
  // Node's own listener would write in another format, and into the progress.
  process.removeAllListeners("warning").on("warning", ({ message }) => log.warn(message));
}

/**
 * Prints an `AgentError` or `EmbeddedError` as one sentence. Logs anything else as an internal
 * error.
 * @returns the exit code.
 */
function handleError(error: unknown, command: Parameters<typeof showApiError>[0]): number {
  if (error instanceof AgentError || error instanceof EmbeddedError) {
    const apiError = { id: "", code: error.code, message: error.message };
    return showApiError(command, apiError, {
      ...streams,
      stdout: (text) => streams.stdout(mask.apply(text)),
    });
  }
  log.error(`internal error; please report it: ${stackTraceOf(error)}`);
  return EXIT_CODES.internalError;
}

function createCommandContext(): CommandContext {
  const { configFolder, version } = invocation;
  const ask = streams.stderr.isTerminal ? openPrompt(process, shutdown.signal) : undefined;
  const context: CommandContext = {
    ...CONFIG_FILES,
    async disconnect() {
      await connection?.cluster.close();
      connection = undefined;
    },
    async openManagerPorts(config) {
      const { lease } = await connectOnce(config);
      return { ...sharedPorts, expectGarbage, lease, log, mask, registry, schedule: cronSchedule };
    },
    async openStack(config, stack, preview, place) {
      const request = { config, stack, preview, ...place };
      return config.installed === undefined ? openStack(request) : openInstalledStack(request);
    },
    openSource: (config, stack, preview = {}) =>
      sourceOf(stack, sourceOptionsOf(config, stack), preview),
    inspect: async (config) => (await connectOnce(config)).inspector,
    connectTo: (config) => connect(config, undefined).cluster,
    openForge: openForgeOf,
    openPullRequests: (config, stack) => openPullRequests({ config, stack, preview: {} }, {}),
    locateSource: async (argument, folders) =>
      locateSource(argument, folders, {
        ...environment,
        workDir: await temporaryFolder(process),
        configFolder: process.cwd(),
        token: tokenOf(argument),
      }),
    checkPush: async (config, stack) =>
      checkPushAccess(stack.source, sourceOptionsOf(config, stack)),
    openStatusReader: (config, stack) =>
      openStatusReader(stack.source, sourceOptionsOf(config, stack)),
    serveFleet: async (port, read) =>
      (await import("./web/fleet-server.ts")).startFleetServer(port, { read, mask, clock }),
    openPage: async (address) => openPageClient(address, { ...environment, clock }, process.env),
    ask: ask && (async (prompt) => spinner.pauseDuring(async () => ask(prompt))),
    temporaryFolder: async () => temporaryFolder(process),
    scripts: sharedPorts.scripts,
    sha256: sha256Base64Url,
    isInPod: process.env["KUBERNETES_SERVICE_HOST"] !== undefined,
    version,
    openRenderers(config, stack, listeners) {
      foundStacks.add(stack.name);
      const options = { ...sourceOptionsOf(config, stack), ...listeners };
      return openCommandRenderers(stack, options, process.env);
    },
    renders: new Map(),
    openFolder,
    openWorkTree: async (stacks, argument) =>
      chooseWorkTree(stacks, argument, configFolder, process.cwd()),
    seedExample: async (config, stack) =>
      createExample(config, stack, { configFolder, log, workingFolder: process.cwd() }),
    openEmbedded: async (config) => {
      const { kubeconfig, isStartedHere } = await startEmbedded(config);
      return { kubeconfig: displayPath(kubeconfig, process.cwd()), isStartedHere };
    },
    runDemoActs: async (options) => {
      const { runDemoActs } = await import("../simulator/src/demo/runner.ts");
      // The folder is removed only when the process exits, even by force. The embedded cluster
      // in it has stopped by then.
      const folder = await temporaryFolder(process, "lockstep-demo-");
      return runDemoActs(options, openDemoEnvironment(folder), context);
    },
    serve,
    schedule: cronSchedule,
    log,
    ...streams,
    palette: choosePalette({ isTerminal: process.stdout.isTTY, ...environment }),
    now: () => clock.now(),
    signal: shutdown.signal,
  };
  return context;
}

/** Starts the HTTP servers for probes, the status page and webhooks. */
async function serve(...[config, liveState]: Parameters<CommandContext["serve"]>) {
  const { agent } = config;
  const { configFolder } = invocation;
  const secretOptions = {
    configFolder,
    read: (name: string) => process.env[name],
    recordCredentials,
  };
  const readSecret = openWebhookSecret(agent.hooks, secretOptions);
  const provider =
    agent.auth?.oidc &&
    (await import("./adapters/oidc/provider.ts")).openIdentityProvider(agent.auth.oidc, {
      ...environment,
      ...secretOptions,
      pageUrl: agent.pageUrl ?? urlOfListener(agent.page),
    });
  const login = agent.auth && {
    ...(await connectOnce(config)),
    config: agent.auth,
    agent,
    provider,
    log,
  };
  metrics.observeProcess();
  metrics.observeStacks(liveState.readHealth);
  const now = clock.now.bind(clock);
  const { serveAgent } = await import("./web/servers.ts");
  return serveAgent(agent, { ...liveState, metrics, log, now, readSecret, login });
}

const workingTreeCache = new WorkingTreeCache();

/** Opens a stack's source. `preview` holds command-line overrides, such as a folder or commit. */
function sourceOf(stack: StackConfig, options: SourceOptions, preview: PreviewSource): SourcePort {
  const { source } = stack;
  if (stack.parent?.isRemoved === true) return sources.openForRemoval(source, options);
  const { adHoc } = preview.byStack?.get(stack.name) ?? preview;
  return adHoc === "working-tree" && source.artifact === undefined
    ? openFolderAsCommit(source.url, source.path, workingTreeCache)
    : openPinned(stack, preview, (overrides) => sources.openForPreview(source, options, overrides));
}

/**
 * Opens a stack whose configuration was read from an agent installed in the cluster. The stack has
 * no access to Git or the agent's credentials, and uses the cluster without impersonation.
 */
async function openInstalledStack(request: OpenStackOptions): Promise<OpenedStack> {
  const { cluster, lease } = await connectOnce(request.config);
  const ports = { ...sharedPorts, cluster, log, cryptography: createCryptography() };
  const setup = createSetup(request.config, request.stack, {
    ports: { ...ports, source: NO_SOURCE, reportBranch: NO_REPORT_BRANCH, external: NO_EXTERNAL },
    version: invocation.version,
    sha256: sha256Base64Url,
    memos: registry.memos,
    credentials,
    clusterAs: () => cluster,
    openRenderers: () => [],
    openOtherSource: () => NO_SOURCE,
  });
  return { stack: new Reconciler(setup, registry), lease };
}

async function openStack(request: OpenStackOptions): Promise<OpenedStack> {
  const { config, stack, preview, term, registry: others = registry } = request;
  const { cluster, clusterAs, lease, findServer } = await connectOnce(config);
  const options = { ...sourceOptionsOf(config, stack), ...guardOf(request) };
  if (term !== undefined) runningStacks = new WeakRef(others);
  if (options.readSecret !== undefined) credentials.addSecrets(stack, options.readSecret);
  const setup = createSetup(config, stack, {
    ports: {
      cluster,
      ...(term && openPublishers(request, options)),
      openForge: environmentForgesOf(stack, options, tokenOf),
      ...openStackReaders(stack, options),
      external: createExternalClient({ findServer, recordCredentials }),
      log: preview.adHoc === "working-tree" ? withoutLostCommitWarnings(log) : log,
      ...openOutputs(request),
      ...sharedPorts,
      cryptography: createCryptography(),
      // Opened last, so that an error in opening another port cannot leak the shared clone.
      source: sourceOf(stack, options, preview),
    },
    stacks: request.stacks,
    term,
    version: invocation.version,
    sha256: sha256Base64Url,
    memos: others.memos,
    credentials,
    clusterAs,
    // An idle child opens its renderers again, and must not register its credentials each time.
    openRenderers(each, retained) {
      const own = each === stack ? options : sourceOptionsOf(config, each);
      return openRenderers(each, { ...own, retained }, process.env);
    },
    openKeylessRenderers: (each) =>
      openRenderers(each, { ...sourceOptionsOf(config, each), isKeyless: true }, process.env),
    openOtherSource: (other) =>
      sourceOf(other, sourceOptionsOf(config, other), previewOfOtherStack(other, request)),
  });
  const reconciler = new Reconciler(setup, others);
  const { previews } = stack;
  const openPreviews =
    previews && (() => new PreviewPublisher(reconciler, openPreviewPorts(request, previews)));
  return { stack: reconciler, lease, openPreviews };
}

/**
 * Opens the ports for pull request previews. Previews have their own clones and downloads, so that
 * passes neither wait for a preview nor read what it fetched.
 */
function openPreviewPorts(request: OpenStackOptions, forge: PullRequestConfig): PublisherPorts {
  const { config, stack, stacks } = request;
  const { workDir } = sourceOptionsOf(config, stack);
  function isolatedOptions(each: StackConfig): SourceOptions {
    const { readSecret, ...options } = sourceOptionsOf(config, each);
    return {
      ...options,
      readSecret:
        readSecret && limitToMergedUses(readSecret, () => stacks?.current.all ?? config.stacks),
      workDir: resolve(workDir, "previews", each.parent?.lineage[0] ?? each.name),
      cloneFolder: `${options.cloneFolder}-previews`,
    };
  }
  return {
    repositories: previewRepositories,
    localStacks: request.registry ?? registry,
    key: previewSharingKey(stack.source, forge),
    openForge: () => openForgeOf(forge, forgeSectionOf(stack), guardOf(request)),
    // Signatures are not verified: often only the merge commit is signed, and a pull request is
    // untrusted even if it is signed.
    openSource: (each) =>
      previewSourcePool.open({ ...each.source, verify: undefined }, isolatedOptions(each)),
    openRenderers: previewRenderers(isolatedOptions, () => stacks?.current.all ?? [], process.env),
  };
}

function openForgeOf(forge: PullRequestConfig, section: string, guard?: WriteGuard) {
  const [{ configFolder }, token] = [invocation, tokenOf(forge)];
  return openForge(forge, { ...environment, ...guard, configFolder, section, token });
}

function authorshipOf(config: AgentConfig, stack: StackConfig): Authorship {
  return chooseAuthorship(config, stack, invocation.configFolder, recordCredentials);
}

/** With this, a push or a write to a forge is sent only while the request's term is valid. */
function guardOf({ term }: OpenStackOptions): WriteGuard {
  return { mayWrite: () => term?.isValid === true };
}

function openPublishers(request: OpenStackOptions, options: SourceOptions) {
  const { config, stack } = request;
  const open = { ...options, forgeToken: tokenOf(stack.reports.pullRequest) };
  return {
    // A child has no drift pull request of its own, and reaches the forge through its top-level stack.
    proposals: stack.parent
      ? undefined
      : openProposalPorts(stack, authorshipOf(config, stack), open),
    pullRequests: openPullRequests(request, guardOf(request)),
    promotion: stack.promote && openPromotion(stack.source, options),
  };
}

function openPullRequests(
  request: OpenStackOptions,
  guard: WriteGuard,
): PullRequestPorts | undefined {
  const { config, preview } = request;
  const root = topLevelStackOf(request);
  if (preview.adHoc !== undefined || root.parent !== undefined) return undefined;
  return pullRequestPool.openSharedPorts(root, () => ({
    authorship: authorshipOf(config, root),
    options: {
      ...sourceOptionsOf(config, root),
      ...guard,
      forgeToken: tokenOf(forgeOf(root)),
    },
  }));
}

/**
 * Opens the report branch and the notification receivers, which a top-level stack shares with its
 * descendants. A source from the command line (`adHoc`) gets no report branch.
 */
function openOutputs(request: OpenStackOptions): ReportOutputs {
  const { config, stack, preview } = request;
  if (preview.adHoc !== undefined) {
    return { reportBranch: NO_REPORT_BRANCH, receivers: openReceivers(request) };
  }
  const root = topLevelStackOf(request);
  return outputPools[request.term ? "writing" : "reading"].join(stack, root, () => ({
    reportBranch: openReportBranch(
      root.source,
      { branch: root.reports.branch, ...authorshipOf(config, root) },
      { ...sourceOptionsOf(config, root), ...guardOf(request) },
    ),
    receivers: openReceivers({ ...request, stack: root }),
  }));
}

function openReceivers({ config, stack }: OpenStackOptions): ReportOutputs["receivers"] {
  return createReceivers(stack.notifications ?? [], {
    ...environment,
    cluster: config.cluster.name,
    configFolder: invocation.configFolder,
    variables: process.env,
    clock,
    log,
    metrics,
  });
}

async function connectOnce(config: AgentConfig): Promise<NonNullable<typeof connection>> {
  const isEmbedded = config.cluster.connect === "embedded";
  const kubeconfig = isEmbedded ? (await startEmbedded(config)).kubeconfig : undefined;
  return (connection ??= connect(config, kubeconfig));
}

/** @param kubeconfig That of the embedded cluster. */
function connect(config: AgentConfig, kubeconfig: string | undefined) {
  const { configFolder, version } = invocation;
  const { concurrency, name: manager, namespace } = config.agent;
  return connectKubernetes({
    host: {
      env: process.env,
      stderr: process.stderr,
      lendTerminal: async (work) => spinner.pauseDuring(work),
    },
    recordCredentials,
    credentials: chooseCredentials(config.cluster, {
      configFolder,
      environment: environment.kubeconfig,
      home: homeFolder(),
      embedded: kubeconfig,
    }),
    // A real cluster must keep the server address that it started with. An embedded cluster need
    // not, because another process may restart it on another port.
    pinnedContexts: kubeconfig === undefined ? pinnedContexts : undefined,
    manager,
    namespace,
    holder: `${hostname()}_${process.pid}_${randomBytes(4).toString("hex")}`,
    userAgent: `lockstep/${version}`,
    concurrency,
    countNamespaces: () =>
      new Set(runningStacks.deref()?.children.tree.stacks.map((each) => each.namespace)).size,
    log,
    clock,
  });
}

/** Starts or joins the embedded cluster, at most once per process. */
async function startEmbedded(config: AgentConfig): Promise<EmbeddedClusterHandle> {
  const { listen, podStartMs } = config.cluster.embedded;
  // Loaded lazily, because it is large and commands on a real cluster never need it.
  const { startOrJoinCluster } = await import("../simulator/src/open-embedded.ts");
  embeddedClusterPromise ??= startOrJoinCluster({
    workDir: resolve(invocation.configFolder, config.agent.workDir),
    listen,
    podStartMs,
    onInternalError: (error) => {
      log.error(`internal error in the embedded cluster; please report it: ${stackTraceOf(error)}`);
    },
    report: log.warn.bind(log),
  });
  return embeddedClusterPromise;
}

function sourceOptionsOf(config: AgentConfig, stack: StackConfig): SourceOptions {
  const { name, configFolder } = invocation;
  // An `installed` configuration was read from the cluster, so the files, variables and hosts that
  // it names must not be used here. Every such use goes through this function.
  if (config.installed !== undefined) throw noCredentialsError();
  credentials.addConfig(config, configFolder);
  const token = tokenOf(stack.source);
  const options = resolveSourceOptions(
    { config, stack, configFolder },
    { ...environment, token, clock, credentialHelpers, clones },
  );
  const readSecret = openSecretReader(async (account) => {
    const { cluster, clusterAs } = await connectOnce(config);
    return account === undefined ? cluster : clusterAs(account);
  }, recordCredentials);
  const findCa = openArgoCertificates(stack, async () => (await connectOnce(config)).cluster);
  return {
    ...options,
    ...openAppLogins(stack.source, options),
    ...(!OFFLINE_COMMANDS.has(name) && { readSecret, findCa }),
  };
}
