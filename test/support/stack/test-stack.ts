import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { cronSchedule } from "../../../src/adapters/clock/cron-schedule.ts";
import { runStack } from "../../../src/agent/manager/loop.ts";
import { previewStack } from "../../../src/agent/operations/preview.ts";
import { syncStack } from "../../../src/agent/operations/sync.ts";
import type { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import type { ObjectStatus, StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { ClusterPort } from "../../../src/ports/cluster-port.ts";
import type { LeasePort } from "../../../src/ports/lease-port.ts";
import type { LogPort } from "../../../src/ports/log-port.ts";
import { freshNamespace, reserveUser, type TestUser } from "../cluster/real-cluster.ts";
import { commitFiles, type Files, makeRepository } from "../git/git-repository.ts";
import { eventually } from "../runner/eventually.ts";
import { SYSTEM_CLOCK } from "../time/system-ports.ts";
import { connectStack, type SourceSettings } from "./connect-stack.ts";
import { createAgentAccount, installationOf } from "./installation.ts";

/**
 * Registers a cleanup for the end of the test. A concurrent test must pass its own context's
 * `onTestFinished`.
 */
export type RegisterCleanup = (cleanup: () => Promise<void>) => void;

export interface TestStackOptions {
  readonly registerCleanup?: RegisterCleanup;
  /** Reuses the objects and repository of an earlier stack, as after a restart of the agent. */
  readonly reuseFrom?: TestStack;
  /** A user with roles that the test wrote, in place of the generated ServiceAccount. */
  readonly user?: TestUser;
  /**
   * Why the stack must run as a cluster administrator, in place of the generated ServiceAccount.
   */
  readonly asAdminBecause?: string;
  readonly namespace?: string;
  /** The folder of the bare repository that `commit` writes to. It is also the default source. */
  readonly repository?: string;
  /** The stack's `source` settings, if it does not read directly from the repository's folder. */
  readonly source?: SourceSettings;
  readonly clock?: ClockPort;
  /** They get the notifications. */
  readonly receivers?: Reconciler["setup"]["ports"]["receivers"];
  /** Unindented lines of the stack's configuration, such as `mode: observe`. */
  readonly config?: readonly string[];
  /** The Helm that renders charts. Defaults to Helm 4. */
  readonly helm?: "helm" | "helm3";
  /** Earlier names of the agent's field manager. */
  readonly renamedFrom?: readonly string[];
  readonly name?: string;
  /** The cluster's name in reports. Defaults to `test`. */
  readonly clusterName?: string;
  /** The agent's namespace. Pass the same value for two stacks of one agent. */
  readonly agentNamespace?: string;
  /**
   * The names of the agent's stacks, and their repositories, which default to this stack's. Each
   * opened stack adds itself to `registry`.
   */
  readonly agentStacks?: {
    readonly names: readonly string[];
    readonly repositories?: ReadonlyMap<string, string>;
    readonly registry: StackRegistry;
  };
  /** Wraps the cluster port, so that a test can act at an exact moment. */
  readonly wrapCluster?: (cluster: ClusterPort) => ClusterPort;
}

/**
 * One stack of the real agent code on the real server, with its own repository, namespace and
 * ServiceAccount. The account has the roles that `lockstep install` generates for the newest commit
 * that the stack has rendered.
 */
export interface TestStack {
  readonly name: string;
  readonly namespace: string;
  readonly agentNamespace: string;
  readonly repository: string;
  readonly source: SourceSettings;
  readonly user: TestUser;
  readonly reconciler: Reconciler;
  readonly lease: LeasePort;
  /** Every line that was logged, as JSON. */
  readonly logLines: readonly string[];
  commit(files: Files, message?: string): Promise<string>;
  /** Fetches the repository, then runs exactly one pass. */
  pass(): Promise<StackStatus>;
  preview(): Promise<StackStatus>;
  /** Does what `lockstep sync` does, and returns the final status. */
  sync(timeoutMs?: number): Promise<StackStatus>;
  /** Runs the agent's loop in the background, until `stop`. */
  start(): void;
  stop(): Promise<void>;
  /** The current status of one object. */
  object(id: string): ObjectStatus | undefined;
  /** Waits until the status satisfies the check. */
  until(what: string, check: (status: StackStatus) => boolean | undefined): Promise<StackStatus>;
}

export async function openTestStack(options: TestStackOptions = {}): Promise<TestStack> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-stack-"));
  const identity = await chooseIdentity(options, folder);
  const { repository, user } = identity;
  const logLines: string[] = [];
  const installation = installationOf(user);
  const {
    stack: reconciler,
    lease,
    config,
  } = connectStack({
    ...identity,
    installation,
    clusterName: options.clusterName,
    clock: options.clock ?? SYSTEM_CLOCK,
    kubeconfig: user.kubeconfig,
    folder,
    config: options.config ?? [],
    helm: options.helm,
    receivers: options.receivers,
    renamedFrom: options.renamedFrom ?? [],
    siblings: siblingsOf(options.agentStacks, identity),
    registry: options.agentStacks?.registry ?? new StackRegistry(),
    wrapCluster(cluster) {
      if (options.name === undefined && options.reuseFrom === undefined) {
        skipFirstMemberSearch(cluster);
      }
      return options.wrapCluster?.(cluster) ?? cluster;
    },
    log: recordingLog(logLines),
  });
  let runningLoop:
    | { readonly abortController: AbortController; readonly loop: Promise<void> }
    | undefined;
  async function stop(): Promise<void> {
    runningLoop?.abortController.abort();
    await runningLoop?.loop;
    runningLoop = undefined;
  }
  const { registerCleanup = onTestFinished } = options;
  registerCleanup(async () => {
    await stop();
    await reconciler.close();
    await reconciler.setup.ports.cluster.close();
    await rm(folder, { recursive: true, force: true });
  });
  if (installation !== undefined) {
    await installation.install(config.agent, reconciler.setup.config);
  }
  return {
    ...identity,
    reconciler,
    lease,
    logLines,
    commit: async (files, message = "change") => commitFiles(repository, { files, message }),
    async pass() {
      await reconciler.source.fetch();
      return (await reconciler.pass()).status;
    },
    preview: async () => previewStack(reconciler),
    async sync(timeoutMs = 30_000) {
      // Fetches first, as a new process would, so that no pass uses an earlier tip.
      await reconciler.source.fetch();
      return syncStack(reconciler, {
        signal: new AbortController().signal,
        schedule: cronSchedule,
        lease,
        lead: async () => reconciler,
        isOnePass: false,
        hasConfirmedPrune: false,
        timeoutMs,
        onStatus: () => undefined,
      });
    },
    start() {
      const abortController = new AbortController();
      const loop = runStack(reconciler, {
        signal: abortController.signal,
        schedule: cronSchedule,
        onStatus: () => undefined,
      });
      runningLoop = { abortController, loop };
    },
    stop,
    object: (id) => reconciler.status.objects.find((each) => each.id === id),
    until: async (what, check) =>
      eventually(what, () => (check(reconciler.status) === true ? reconciler.status : undefined)),
  };
}

/**
 * A new stack lists every kind to find the objects that it already manages. This skips that search,
 * which would be most of a test's requests. A stack with a random name has no such objects, unless
 * it was renamed. Restarted stacks and the CLI still search.
 */
function skipFirstMemberSearch(cluster: ClusterPort): void {
  const search = cluster.findKindsOf.bind(cluster);
  cluster.findKindsOf = async (labelSelector, ...scope) => {
    cluster.findKindsOf = search;
    // A renamed stack selects its old and new labels with the `in` operator.
    const hasEarlierNames = labelSelector.includes(" in ");
    if (hasEarlierNames) return search(labelSelector, ...scope);
    return { kinds: [], forbiddenKinds: [], unavailableKinds: [] };
  };
}

type StackIdentity = Pick<
  TestStack,
  "name" | "namespace" | "agentNamespace" | "repository" | "source" | "user"
>;

/**
 * Takes each value from `reuseFrom` or the options, and creates the missing ones. An explicit user
 * overrides that of `reuseFrom`.
 */
async function chooseIdentity(options: TestStackOptions, folder: string): Promise<StackIdentity> {
  const { reuseFrom, asAdminBecause } = options;
  const user = asAdminBecause === undefined ? options.user : await reserveUser();
  const provided: Partial<StackIdentity> = {
    ...options,
    ...reuseFrom,
    ...(user === undefined ? {} : { user }),
  };
  const suffix = randomBytes(4).toString("hex");
  const repository = provided.repository ?? (await makeRepository(join(folder, "repository.git")));
  const agentNamespace = provided.agentNamespace ?? `agent-${suffix}`;
  return {
    name: provided.name ?? `s-${suffix}`,
    namespace: provided.namespace ?? (await freshNamespace()),
    agentNamespace,
    repository,
    source: provided.source ?? { url: repository },
    user: provided.user ?? (await createAgentAccount(agentNamespace)),
  };
}

function siblingsOf(
  agentStacks: TestStackOptions["agentStacks"],
  { name: stackName, source }: StackIdentity,
): ReadonlyMap<string, SourceSettings> {
  const names = (agentStacks?.names ?? []).filter((name) => name !== stackName);
  return new Map(
    names.map((name) => {
      const url = agentStacks?.repositories?.get(name);
      return [name, url === undefined ? source : { url }];
    }),
  );
}

function recordingLog(lines: string[]): LogPort {
  function record(message: string, fields?: object): void {
    lines.push(JSON.stringify({ message, ...fields }));
  }
  return { debug: record, info: record, warn: record, error: record };
}
