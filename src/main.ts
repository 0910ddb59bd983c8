import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { homedir, hostname } from "node:os";
import { dirname, resolve } from "node:path";
import { EmbeddedError } from "../simulator/src/base/embedded-error.ts";
import type { OpenEmbedded } from "../simulator/src/open-embedded.ts";
import { cronSchedule } from "./adapters/clock/cron-schedule.ts";
import { createSystemClock } from "./adapters/clock/system-clock.ts";
import { digests, sha256 } from "./adapters/digest/digests.ts";
import { createExternal } from "./adapters/external/client.ts";
import { createConfigFile, readConfigFile, watchText } from "./adapters/files/config-file.ts";
import { openFolder, openSnapshot, withoutLostCommits } from "./adapters/files/folder-source.ts";
import { typedPath } from "./adapters/files/paths.ts";
import { openHookSecret } from "./adapters/files/secrets.ts";
import { makeTemporaryFolder } from "./adapters/files/temporary-folder.ts";
import { chooseWorkTree } from "./adapters/files/work-tree.ts";
import { openForge, openGitHubApp, openOffers } from "./adapters/forge/connection.ts";
import { openPromotion } from "./adapters/git/branches/promotion-branch.ts";
import { NO_REPORT_BRANCH, openLedger } from "./adapters/git/branches/report-branch.ts";
import { openDemoStage } from "./adapters/git/example/demo-stage.ts";
import { checkPushAccess, locateSource } from "./adapters/git/locator.ts";
import { chooseCommitter } from "./adapters/git/signing/commit-signer.ts";
import {
  chooseSurroundings,
  openSource,
  type SourceSurroundings,
  seedExample,
} from "./adapters/git/source.ts";
import { SourcePool } from "./adapters/git/source-pool.ts";
import { connectKubernetes } from "./adapters/kubernetes/connection.ts";
import { ClusterPins, chooseCredentials } from "./adapters/kubernetes/credentials/credentials.ts";
import { createLog, openLogOutlet } from "./adapters/log/log.ts";
import { createMetrics } from "./adapters/metrics/metrics.ts";
import { Receiver } from "./adapters/notifications/receiver.ts";
import { abandonRenders } from "./adapters/render/process/exit.ts";
import { openRenderers } from "./adapters/render/renderers.ts";
import { reduceMemoryUse } from "./adapters/runtime/v8-flags.ts";
import type { PreviewPorts } from "./agent/previews/planner.ts";
import { PreviewPublisher } from "./agent/previews/publisher.ts";
import { Reconciler } from "./agent/reconcile/reconciler.ts";
import { makeSetup } from "./agent/runtime/setup.ts";
import { StackRegistry } from "./agent/siblings/registry.ts";
import type { Command, PreviewOf } from "./cli/arguments/command.ts";
import { readEnvironment } from "./cli/context/environment.ts";
import type { OpenedStack, Outside, StackToOpen } from "./cli/context/outside.ts";
import { openLogScreen, openScreen } from "./cli/context/screen.ts";
import { siblingPreview } from "./cli/context/stacks.ts";
import { runCommand } from "./cli/dispatch.ts";
import { detailOf, renderProblems, showRefusal } from "./cli/output/errors.ts";
import { EXIT_CODES } from "./cli/output/exit-code.ts";
import { choosePalette } from "./cli/terminal/palette.ts";
import { AgentError } from "./core/base/errors.ts";
import type { Problem } from "./core/base/problem.ts";
import type { AgentConfig, PullRequestConfig, StackConfig } from "./core/config/agent-config.ts";
import type { SourcePort } from "./ports/source-port.ts";
import { serveAgent } from "./web/servers.ts";

const environment = readEnvironment(process.env);

const clock = createSystemClock();
const metrics = createMetrics();
const ending = new AbortController();
/** Log lines go above the frame while one is drawn. */
let screen = openScreen(process.stderr, environment);
const outlet = openLogOutlet((text) => {
  process.stderr.write(text);
});
const log = createLog({
  level: (environment.debug ?? "") === "" ? "info" : "debug",
  format: process.stderr.isTTY ? "text" : "json",
  write: outlet.write,
});

/**
 * The time from the first signal to a forced exit. Supervisors usually kill after ten seconds or
 * more.
 */
const END_MS = 4_000;

const registry = new StackRegistry();

/** The cluster connection that all stacks share. It is opened on first use. */
let connection: ReturnType<typeof connectKubernetes> | undefined;
const clusterPins = new ClusterPins();
const sources = new SourcePool();
/** The embedded cluster, which is started on first use. */
let embedded: Promise<OpenEmbedded> | undefined;

export function rejectArguments(problems: readonly Problem[]): number {
  screen.write(renderProblems(problems, screen.palette));
  return EXIT_CODES.problem;
}

/** Connects the adapters to a command, runs it, and returns the exit code. */
export async function main(
  command: Exclude<Command, { readonly text: string }>,
  version: string,
): Promise<number> {
  reduceMemoryUse(process.versions.node);
  if (command.logFormat !== undefined) useLogFormat(command.logFormat);
  // An uncaught error, such as one from a timer, is an internal error.
  process.on("uncaughtException", (error) => process.exit(endWith(error, "text")));
  process.once("exit", abandonRenders);
  // A signal is the normal way to stop `run`. For any other command it means that the work is
  // incomplete.
  listenForSignals(command.name === "run" ? EXIT_CODES.inSync : EXIT_CODES.open);
  // The clock's timers do not keep the process alive, so this one does while a command runs.
  const heart = setInterval(() => undefined, 60_000);
  try {
    return await runCommand(command, makeOutside(command, version));
  } catch (error) {
    return endWith(error, command.output);
  } finally {
    await connection?.cluster.close();
    await embedded?.then(
      async (cluster) => cluster.close(),
      // A failure to start has already been reported.
      () => undefined,
    );
    clearInterval(heart);
  }
}

function stdout(text: string): void {
  process.stdout.write(text);
}

function useLogFormat(format: "text" | "json"): void {
  log.setFormat(format);
  if (format === "text") return;
  screen = openLogScreen(log);
  // Node's own listener prints plain text.
  process.removeAllListeners("warning").on("warning", ({ message }) => log.warn(message));
}

/**
 * Prints an API, Git or forge error as one sentence, and anything else as an internal error.
 * @returns the exit code.
 */
function endWith(error: unknown, output: "text" | "json"): number {
  if (error instanceof AgentError || error instanceof EmbeddedError) {
    const refusal = { id: "", code: error.code, message: error.message };
    return showRefusal({ output }, refusal, { stdout, stderr: screen });
  }
  log.error(`internal error; please report it: ${detailOf(error)}`);
  return EXIT_CODES.defect;
}

/** The first signal starts a graceful shutdown. A second signal, or the time-out, exits at once. */
function listenForSignals(endCode: number): void {
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      if (ending.signal.aborted) process.exit(EXIT_CODES.refused);
      ending.abort();
      setTimeout(endInTime, END_MS, endCode).unref();
    });
  }
}

/**
 * Abandoning requests is safe, because all state is in the cluster and the repository, and the
 * Lease expires.
 */
function endInTime(endCode: number): void {
  log.warn("shutdown timed out; abandoning pending requests");
  process.exit(endCode);
}

function makeOutside(command: { readonly config: string }, version: string): Outside {
  const configFolder = dirname(resolve(command.config));
  return {
    readConfig: readConfigFile,
    watchConfig: watchText,
    async disconnect() {
      await connection?.cluster.close();
      connection = undefined;
    },
    openStack: async (config, stack, preview) =>
      openWholeStack({ config, stack, configFolder, version, preview }),
    openSource: (config, stack, preview = {}) =>
      sourceOf(stack, surroundingsOf(config, stack, configFolder), preview),
    inspect: async (config) => (await connectOnce({ config, configFolder, version })).inspector,
    openForge: (forge) => openForge(forge, { ...environment, configFolder, token: tokenOf(forge) }),
    locateSource: async (typed, folders) =>
      locateSource(typed, folders, {
        ...environment,
        workDir: await temporaryFolder(),
        configFolder: process.cwd(),
        token: tokenOf(typed),
      }),
    checkPush: async (config, stack) =>
      checkPushAccess(stack.source, surroundingsOf(config, stack, configFolder)),
    createFile: createConfigFile,
    temporaryFolder,
    sha256,
    isInPod: process.env["KUBERNETES_SERVICE_HOST"] !== undefined,
    version,
    openRenderers: (config, stack) =>
      openRenderers(stack, surroundingsOf(config, stack, configFolder), process.env),
    findFolder: openFolder,
    openWorkTree: async (stacks, typed) =>
      chooseWorkTree(stacks, typed, configFolder, process.cwd()),
    seedExample: async (config, stack) => {
      const example = await seedExample(config, stack, configFolder);
      const { url } = stack.source;
      if (example === "made") {
        log.info(`created the example repository ${url} from manifests-example`);
      }
      return example === "other" ? undefined : typedPath(resolve(configFolder, url), process.cwd());
    },
    openEmbedded: async (config) => {
      const { kubeconfig, isOwn } = await startEmbedded(config, configFolder);
      return { kubeconfig: typedPath(kubeconfig, process.cwd()), isOwn };
    },
    // The folder is removed on exit: after the embedded cluster in it has stopped, and also after a
    // forced exit.
    openDemo: async () => openDemoStage(await temporaryFolder("lockstep-demo-")),
    serve: async ({ agent }, live) => {
      const readSecret = openHookSecret(agent.hooks, {
        configFolder,
        read: (variable) => process.env[variable],
        mask: (secret) => log.maskSecrets([secret]),
      });
      metrics.observeStacks(live.readHealth);
      return serveAgent(agent, { ...live, metrics, log, now: () => clock.now(), readSecret });
    },
    schedule: cronSchedule,
    log,
    redirectLog: screen.log === undefined ? outlet.redirect : () => () => undefined,
    stdout,
    stderr: screen,
    palette: choosePalette({ isTerminal: process.stdout.isTTY, ...environment }),
    now: () => clock.now(),
    signal: ending.signal,
  };
}

async function temporaryFolder(prefix = "lockstep-"): Promise<string> {
  const folder = await makeTemporaryFolder(prefix);
  // An exit handler must be synchronous.
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A container's user may have neither HOME nor a passwd entry. */
function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return "/nonexistent";
  }
}

function sourceOf(
  { source }: StackConfig,
  surroundings: SourceSurroundings,
  preview: PreviewOf,
): SourcePort {
  return preview.adHoc === "working-tree"
    ? openSnapshot(source.url, source.path)
    : sources.openPreviewed(source, surroundings, preview);
}

async function openWholeStack(to: StackToOpen): Promise<OpenedStack> {
  const { config, stack, configFolder, version, preview } = to;
  const { cluster, clusterAs, lease, findServer } = await connectOnce(to);
  const surroundings = surroundingsOf(config, stack, configFolder);
  const commits = chooseCommitter(config, stack, configFolder);
  const setup = makeSetup(config, stack, {
    ports: {
      cluster,
      source: sourceOf(stack, surroundings, preview),
      ledger:
        preview.adHoc === undefined
          ? openLedger(stack.source, { branch: stack.reports.branch, ...commits }, surroundings)
          : NO_REPORT_BRANCH,
      proposals: openOffers(stack, commits, {
        ...surroundings,
        forgeToken: tokenOf(stack.reports.pullRequest),
      }),
      promotion: stack.promote && openPromotion(stack.source, surroundings),
      external: createExternal({ findServer }),
      clock,
      log: preview.adHoc === "working-tree" ? withoutLostCommits(log) : log,
      metrics,
      receivers: openReceivers(to),
      ...digests,
    },
    version,
    sha256,
    memos: registry.memos,
    clusterAs,
    openRenderers: (each) =>
      openRenderers(each, surroundingsOf(config, each, configFolder), process.env),
    openSibling: (sibling) =>
      sources.openPreviewed(
        sibling.source,
        surroundingsOf(config, sibling, configFolder),
        siblingPreview(sibling, to),
      ),
  });
  const reconciler = new Reconciler(setup, registry);
  const { previews } = stack;
  return {
    stack: reconciler,
    lease,
    openPreviews:
      previews && (() => new PreviewPublisher(reconciler, openPreviewPorts(to, previews))),
  };
}

/** Previews have clones and downloads of their own, so that the sync neither waits for them nor reads what they fetched. */
function openPreviewPorts(
  { config, stack, configFolder }: StackToOpen,
  forge: PullRequestConfig,
): PreviewPorts {
  const { workDir } = surroundingsOf(config, stack, configFolder);
  function apart(each: StackConfig): SourceSurroundings {
    return {
      ...surroundingsOf(config, each, configFolder),
      workDir: resolve(workDir, "previews", each.name),
    };
  }
  return {
    forge: openForge(forge, { ...environment, configFolder, token: tokenOf(forge) }),
    ledger: NO_REPORT_BRANCH,
    // Often only the merge is signed, and a pull request is untrusted either way.
    openSource: (each) => openSource({ ...each.source, verify: undefined }, apart(each)),
    openRenderers: (each) => openRenderers(each, { ...apart(each), isUnmerged: true }, process.env),
  };
}

function openReceivers({ config, stack, configFolder }: StackToOpen): readonly Receiver[] {
  const options = {
    ...environment,
    cluster: config.cluster.name,
    configFolder,
    variables: process.env,
    clock,
    log,
    metrics,
  };
  return (stack.notifications ?? []).map(
    (each, index) => new Receiver(each, { ...options, name: `notifications[${index}]` }),
  );
}

type ClusterToOpen = Pick<StackToOpen, "config" | "configFolder" | "version">;

async function connectOnce(to: ClusterToOpen): Promise<NonNullable<typeof connection>> {
  const isEmbedded = to.config.cluster.connect === "embedded";
  const running = isEmbedded ? await startEmbedded(to.config, to.configFolder) : undefined;
  connection ??= connect(to, running?.kubeconfig);
  return connection;
}

function connect(
  { config, configFolder, version }: ClusterToOpen,
  kubeconfig: string | undefined,
): NonNullable<typeof connection> {
  const { concurrency, name: manager, namespace } = config.agent;
  return connectKubernetes({
    host: process,
    credentials: chooseCredentials(config.cluster, {
      configFolder,
      environment: environment.kubeconfig,
      home: homeFolder(),
      embedded: kubeconfig,
    }),
    // An embedded cluster in another process may come back on another port.
    pins: kubeconfig === undefined ? clusterPins : undefined,
    manager,
    namespace,
    holder: `${hostname()}_${process.pid}_${randomBytes(4).toString("hex")}`,
    userAgent: `lockstep/${version}`,
    concurrency,
    log,
    clock,
  });
}

/** Starts or joins the embedded cluster, at most once per process. */
async function startEmbedded(config: AgentConfig, configFolder: string): Promise<OpenEmbedded> {
  const { listen, podStartMs } = config.cluster.embedded;
  // Loaded lazily, because it is large and commands on a real cluster never need it.
  const { openEmbedded } = await import("../simulator/src/open-embedded.ts");
  embedded ??= openEmbedded({
    workDir: resolve(configFolder, config.agent.workDir),
    listen,
    podStartMs,
    onDefect: (error) => {
      log.error(`internal error in the embedded cluster; please report it: ${detailOf(error)}`);
    },
    report: log.warn.bind(log),
  });
  return embedded;
}

/** Reads a token from its environment variable, and masks it in the log from then on. */
function tokenOf(from: { readonly tokenEnv?: string | undefined } | undefined): string | undefined {
  const token = from?.tokenEnv === undefined ? undefined : process.env[from.tokenEnv];
  if (token !== undefined) log.maskSecrets([token]);
  return token;
}

function surroundingsOf(
  config: AgentConfig,
  stack: StackConfig,
  configFolder: string,
): SourceSurroundings {
  const token = tokenOf(stack.source);
  const { githubApp } = stack.source;
  const surroundings = chooseSurroundings(
    { config, stack, configFolder },
    { ...environment, token, clock },
  );
  return { ...surroundings, githubApp: githubApp && openGitHubApp(githubApp, surroundings) };
}
