import type { LiveView } from "../../agent/manager/live-view.ts";
import type { RunnableStack } from "../../agent/manager/managed-stack.ts";
import type { ManagerPorts } from "../../agent/manager/manager.ts";
import type { StackPlace } from "../../agent/reconcile/reconciler.ts";
import type { RenderCache } from "../../agent/source/render/source-cache.ts";
import type {
  AgentConfig,
  PullRequestConfig,
  StackConfig,
} from "../../core/config/agent-config.ts";
import type { Parsed, Problem } from "../../core/model/base/problem.ts";
import type { FleetDocument } from "../../core/report/fleet/fleet.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { ForgePort } from "../../ports/forge-port.ts";
import type { ClusterInspector } from "../../ports/inspector.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { StackHealth } from "../../ports/metrics-port.ts";
import type { PageAddress, PageClient } from "../../ports/page-client.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import type { Renderer } from "../../ports/renderer.ts";
import type { SchedulePort } from "../../ports/schedule-port.ts";
import type { ScriptPort } from "../../ports/script-port.ts";
import type { SourceLocator } from "../../ports/source-locator.ts";
import type { LocalPath, SourcePort } from "../../ports/source-port.ts";
import type { StackActions } from "../../ports/stack-actions.ts";
import type { StackQueries } from "../../ports/stack-queries.ts";
import type { StatusReaderPort } from "../../ports/status-reader-port.ts";
import type { WorkTreePort } from "../../ports/work-tree-port.ts";
import type { PreviewSource } from "../arguments/command.ts";
import type { Palette } from "../terminal/palette.ts";

/** A stack with its connections open. */
export interface OpenedStack extends RunnableStack {
  readonly lease: LeasePort;
}

export interface OpenStackOptions extends StackPlace {
  readonly config: AgentConfig;
  readonly stack: StackConfig;
  readonly preview: PreviewSource;
}

/**
 * All I/O that a command can use. `main.ts` creates it, and nothing in `cli` imports an adapter.
 */
export interface CommandContext {
  /** Reads a file. The value is `undefined` if the file does not exist. */
  readonly readConfig: (path: string) => Promise<Parsed<string | undefined>>;
  /**
   * Calls `reload` immediately and whenever the file may have changed, one call at a time. If
   * `reload` returns false, it is called again after a delay. `reload` must not throw.
   * @returns a function that stops watching.
   */
  readonly watchConfig: (path: string, reload: () => Promise<boolean>) => () => void;
  /** Closes the cluster connection. The next use reconnects. */
  readonly disconnect: () => Promise<void>;
  /**
   * Creates the example repository if the configuration names it and it does not exist yet.
   *
   * @returns its path relative to the working directory, or `undefined` for any other source.
   */
  readonly seedExample: (config: AgentConfig, stack: StackConfig) => Promise<string | undefined>;
  /** Starts the embedded cluster of the work folder, or joins the one that another process runs. @throws {EmbeddedError} */
  readonly openEmbedded: (config: AgentConfig) => Promise<RunningEmbedded>;
  /**
   * Runs the demo's acts (scenes) in a temporary folder.
   * @returns a message if an act fails or the demo is stopped.
   */
  readonly runDemoActs: (options: { readonly isFast: boolean }) => Promise<string | undefined>;
  /**
   * Opens the ports that the `StackManager` needs. It sets up the cluster connection, but sends no
   * request.
   */
  readonly openManagerPorts: (config: AgentConfig) => Promise<ManagerPorts>;
  /**
   * Connects to the cluster and the repository. If given, `place.stacks` is used instead of `config.stacks`.
   * @throws {ClusterError} @throws {SourceError}
   */
  readonly openStack: (
    config: AgentConfig,
    stack: StackConfig,
    preview: PreviewSource,
    place?: StackPlace,
  ) => Promise<OpenedStack>;
  /** Opens only the repository. @throws {SourceError} */
  readonly openSource: (
    config: AgentConfig,
    stack: StackConfig,
    preview?: PreviewSource,
  ) => SourcePort;
  /** Opens a connection to the cluster only, without a repository. */
  readonly inspect: (config: AgentConfig) => Promise<ClusterInspector>;
  /** Opens a second connection, to another cluster. The caller closes it. */
  readonly connectTo: (config: AgentConfig) => ClusterPort;
  /** `section` is where the configuration has the forge's keys, for messages. */
  readonly openForge: (config: PullRequestConfig, section: string) => ForgePort;
  /** Opens the forge and the branches of a stack's top-level stack, if it has a forge. */
  readonly openPullRequests: (
    config: AgentConfig,
    stack: StackConfig,
  ) => PullRequestPorts | undefined;
  /** Opens the status files that the agents write to a stack's repository. */
  readonly openStatusReader: (config: AgentConfig, stack: StackConfig) => StatusReaderPort;
  /** Serves the page of the fleet on loopback. @throws {ListenError} */
  readonly serveFleet: (
    port: number,
    read: () => Promise<FleetDocument>,
  ) => Promise<{ readonly port: number; close(): Promise<void> }>;
  /** Opens the page of a running agent. @throws {ServerError} */
  readonly openPage: (address: PageAddress) => Promise<PageClient>;
  readonly locateSource: SourceLocator;
  /** @throws {SourceError} when the stack's credentials may not push. */
  readonly checkPush: (config: AgentConfig, stack: StackConfig) => Promise<void>;
  readonly hasFile: (path: string) => Promise<boolean>;
  /** Creates a file. An existing file is reported, unless it may be replaced. */
  readonly createFile: (
    path: string,
    text: string,
    mayReplace: boolean,
  ) => Promise<readonly Problem[]>;
  /** Like `createFile`, but only the user may read the file, and Git ignores its whole folder. */
  readonly createPrivateFile: CommandContext["createFile"];
  /** Reads the answer to a prompt; `undefined` if none comes. Set only in a terminal. */
  readonly ask?: ((prompt: string) => Promise<string | undefined>) | undefined;
  /** Creates a folder that is removed when the process exits. */
  readonly temporaryFolder: () => Promise<string>;
  readonly isInPod: boolean;
  readonly scripts: ScriptPort;
  /** SHA-256 of a text in base64url without padding. */
  readonly sha256: (text: string) => string;
  readonly version: string;
  readonly openRenderers: (
    config: AgentConfig,
    stack: StackConfig,
    listeners?: {
      readonly onDeniedHost?: (host: string) => void;
      readonly onUnpinned?: () => void;
      /** If set, no submodule is fetched. */
      readonly isOffline?: boolean;
      /** If set, a missing decryption key is not an error, and placeholders are rendered. */
      readonly onMissingKey?: (path: string) => void;
      /** Likewise for a key that sops has tried to get. */
      readonly onUnavailableKey?: (path: string) => void;
    },
  ) => readonly Renderer[];
  /** Render caches by stack name, for commands that check out the same stack several times. */
  readonly renders?: Map<string, RenderCache>;
  /** Resolves a local path to use instead of a repository, or returns why it is invalid. */
  readonly openFolder: (folder: string) => Promise<Parsed<LocalPath>>;
  /**
   * Opens the working tree in the given folder. The default is the first stack source that is a
   * local checkout, or else the working directory.
   */
  readonly openWorkTree: (
    stacks: readonly StackConfig[],
    folder: string | undefined,
  ) => Promise<Parsed<WorkTreePort>>;
  /**
   * Starts the servers for probes, the status page and, if configured, webhooks.
   * @returns a function that stops them.
   * @throws {ListenError}
   */
  readonly serve: (config: AgentConfig, callbacks: ServerCallbacks) => Promise<() => Promise<void>>;
  readonly schedule: SchedulePort;
  readonly log: LogPort;
  /**
   * Sends log lines through `print` until the returned function is called, so that they do not
   * break the progress display.
   */
  readonly redirectLog: (print: (line: string) => void) => () => void;
  readonly stdout: (text: string) => void;
  readonly stderr: Screen;
  /** The size of the window, if stdout is a terminal that can redraw lines. */
  readonly window?: Pick<Screen, "columns" | "rows"> | undefined;
  /** The palette for stdout. */
  readonly palette: Palette;
  readonly now: () => number;
  /** Aborted on SIGINT or SIGTERM. */
  readonly signal: AbortSignal;
}

/** How to connect to the embedded cluster. */
export interface RunningEmbedded {
  /** The path of its kubeconfig, relative to the working directory. */
  readonly kubeconfig: string;
  /** Whether this process runs it. */
  readonly isStartedHere: boolean;
}

/** What the HTTP servers read from the running agent. */
interface ServerCallbacks {
  readonly view: LiveView;
  /** Set with `agent.auth`. */
  readonly actions: StackActions | undefined;
  readonly queries: StackQueries;
  /** Whether logs and manifests need no login. */
  readonly isDemo: boolean;
  readonly readHealth: () => readonly StackHealth[];
  readonly isReady: () => boolean;
  /** Names the loops that have stopped making progress, for the liveness probe. */
  readonly findStuck: () => readonly string[];
  /**
   * Makes the stacks of these repositories fetch, or all stacks if none of the names is a URL.
   * @returns the number of stacks.
   */
  readonly triggerFetch: (repositories: readonly string[], ref?: string) => number;
}

/** The terminal or pipe that progress goes to. */
export interface Screen {
  /** The log that replaces the screen's output under `--log-format json`. */
  readonly log?: LogPort;
  /** The log in text format, if the command has one. In a pipe, progress becomes part of it. */
  readonly textLog?: LogPort;
  readonly isTerminal: boolean;
  readonly palette: Palette;
  columns(): number;
  rows(): number;
  write(text: string): void;
}
