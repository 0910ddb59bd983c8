import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { createCryptography } from "../../../src/adapters/cryptography/cryptography.ts";
import { contentKeys } from "../../../src/adapters/digest/digests.ts";
import { createExternalClient } from "../../../src/adapters/external/client.ts";
import { openProposalPorts } from "../../../src/adapters/forge/connection.ts";
import { PullRequestPool } from "../../../src/adapters/forge/pull-request-pool.ts";
import { openReportBranch } from "../../../src/adapters/git/branches/report-branch.ts";
import { chooseAuthorship } from "../../../src/adapters/git/signing/commit-signer.ts";
import { openSource } from "../../../src/adapters/git/source.ts";
import { connectKubernetes } from "../../../src/adapters/kubernetes/connection.ts";
import { openRenderers } from "../../../src/adapters/render/renderers.ts";
import { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import { createSetup } from "../../../src/agent/runtime/setup.ts";
import { checkOut } from "../../../src/agent/source/checkout.ts";
import type { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import type { AgentConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { ClusterPort } from "../../../src/ports/cluster-port.ts";
import type { LeasePort } from "../../../src/ports/lease-port.ts";
import type { LogPort } from "../../../src/ports/log-port.ts";
import { FakeTerm } from "../agent/leadership.ts";
import { SCRIPT_POOL } from "../agent/scripts.ts";
import { pathWith } from "../real/programs.ts";
import type { Installation } from "./installation.ts";

/** How the stack reaches the repository that the test commits to. */
export interface SourceSettings {
  readonly url: string;
  readonly allowHosts?: readonly string[];
  readonly caFile?: string;
  readonly tokenFile?: string;
  readonly username?: string;
}

/** The settings of a test stack. The caller creates and closes the resources in it. */
export interface ConnectStackOptions {
  readonly name: string;
  /** The cluster's name in reports. Defaults to `test`. */
  readonly clusterName?: string | undefined;
  readonly namespace: string;
  readonly agentNamespace: string;
  readonly source: SourceSettings;
  readonly clock: ClockPort;
  readonly kubeconfig: string;
  /** The agent's working folder. */
  readonly folder: string;
  /** Unindented lines of the stack's configuration, such as `mode: observe`. */
  readonly config: readonly string[];
  /** The Helm that renders charts. Defaults to Helm 4. */
  readonly helm?: "helm" | "helm3" | undefined;
  /** Earlier names of the field manager. */
  readonly renamedFrom?: readonly string[];
  /** Other stacks of the same config, by name, each with its repository. */
  readonly siblings: ReadonlyMap<string, SourceSettings>;
  /** The agent's open stacks. */
  readonly registry: StackRegistry;
  readonly wrapCluster: (cluster: ClusterPort) => ClusterPort;
  readonly log: LogPort;
  readonly receivers?: Reconciler["setup"]["ports"]["receivers"];
  /** Updates the RBAC roles for each commit that renders, before the agent acts on it. */
  readonly installation?: Installation | undefined;
}

/**
 * Connects the real agent code to a real server and repository, as `main.ts` does. It does not
 * depend on Vitest.
 */
export function connectStack(settings: ConnectStackOptions): {
  readonly stack: Reconciler;
  readonly lease: LeasePort;
  readonly config: AgentConfig;
} {
  const configText = [
    `cluster: { name: ${settings.clusterName ?? "test"}, connect: kubeconfig }`,
    `agent: { namespace: ${settings.agentNamespace}, renamedFrom: ${JSON.stringify(settings.renamedFrom ?? [])} }`,
    "stacks:",
    `  - name: ${settings.name}`,
    `    source: ${JSON.stringify(settings.source)}`,
    `    namespace: ${settings.namespace}`,
    ...settings.config.map((line) => `    ${line}`),
    ...[...settings.siblings].map(
      ([name, source]) =>
        `  - { name: ${name}, namespace: ${settings.namespace}, source: ${JSON.stringify(source)} }`,
    ),
    "",
  ].join("\n");
  const parsed = parseConfig(configText, "test.config.yaml");
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const { config } = parsed.value;
  const [stackConfig] = config.stacks;
  if (stackConfig === undefined) throw new Error("a config without a stack");
  const { name: manager, concurrency, namespace } = config.agent;
  const { cluster, lease, findServer } = connectKubernetes({
    credentials: { kind: "kubeconfig", files: [settings.kubeconfig], context: undefined },
    manager,
    namespace,
    holder: `test-${randomBytes(4).toString("hex")}`,
    userAgent: "lockstep/test",
    concurrency,
    log: settings.log,
    clock: settings.clock,
  });
  const environment = {
    workDir: settings.folder,
    configFolder: settings.folder,
    token: undefined,
    httpsProxy: undefined,
    noProxy: undefined,
    searchPath: pathWith("kubectl"),
    clock: settings.clock,
  };
  const committer = chooseAuthorship(config, stackConfig, settings.folder);
  const { branch } = stackConfig.reports;
  const stack = new Reconciler(
    createSetup(config, stackConfig, {
      term: new FakeTerm(),
      ports: {
        cluster: settings.wrapCluster(cluster),
        source: openSource(stackConfig.source, environment),
        reportBranch: openReportBranch(stackConfig.source, { branch, ...committer }, environment),
        external: createExternalClient({ findServer }),
        proposals: openProposalPorts(stackConfig, committer, {
          ...environment,
          forgeToken: undefined,
        }),
        pullRequests: new PullRequestPool().openSharedPorts(stackConfig, () => ({
          authorship: committer,
          options: { ...environment, forgeToken: undefined },
        })),
        clock: settings.clock,
        log: settings.log,
        receivers: settings.receivers ?? [],
        metrics: {
          passStarted: () => undefined,
          passEnded: () => undefined,
          written: () => undefined,
          driftFound: () => undefined,
          phases: () => undefined,
          contested: () => undefined,
        },
        contentKeys,
        cryptography: createCryptography(),
        scripts: SCRIPT_POOL,
        digest: (value) => createHash("sha256").update(value).digest("hex"),
      },
      version: "0.0.0-test",
      memos: new Memos(),
      sha256: (value) => createHash("sha256").update(value).digest("base64url"),
      openRenderers: (renderedStack) =>
        openRenderers(renderedStack, environment, {
          // A getter, so that only tests that render need the programs.
          get PATH() {
            return pathWith(settings.helm ?? "helm", "kustomize", "sops");
          },
        }),
      openOtherSource: ({ name, source }) =>
        openSource(source, { ...environment, workDir: join(settings.folder, "siblings", name) }),
    }),
    settings.registry,
    {
      async checkOut(commit, options) {
        const release =
          options.release &&
          settings.installation?.grantReads(config, stackConfig, options.release);
        const result = await checkOut(commit, { ...options, release: release ?? options.release });
        if (result.ok) {
          await settings.installation?.install(config.agent, stackConfig, result.value.desired);
        }
        return result;
      },
    },
  );
  return { stack, lease, config };
}
