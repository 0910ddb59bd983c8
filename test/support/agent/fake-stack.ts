import { createHash } from "node:crypto";
import { createCryptography } from "../../../src/adapters/cryptography/cryptography.ts";
import { contentKeys } from "../../../src/adapters/digest/digests.ts";
import { Reconciler } from "../../../src/agent/reconcile/reconciler.ts";
import type { ConfiguredStacks } from "../../../src/agent/runtime/configured-stacks.ts";
import { createSetup, type StackPorts, type StackSetup } from "../../../src/agent/runtime/setup.ts";
import type { Term } from "../../../src/agent/runtime/term.ts";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import type { StackConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { CredentialsPort } from "../../../src/ports/credentials-port.ts";
import type { LogPort } from "../../../src/ports/log-port.ts";
import type { PromotionPort } from "../../../src/ports/promotion-port.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";
import { digest } from "../plan/snapshot-builder.ts";
import { FakeClock } from "../time/fake-clock.ts";
import { FakeCluster } from "./fake-cluster.ts";
import { FakeExternal } from "./fake-external.ts";
import { FakeForge } from "./fake-forge.ts";
import { FakeReportBranch } from "./fake-report-branch.ts";
import { FakeSource } from "./fake-source.ts";
import { FakeTerm, fenceOutput } from "./leadership.ts";
import { PLAIN_RENDERERS } from "./plain-renderers.ts";
import { SCRIPTS } from "./scripts.ts";

/** The real reconciler for the stack `shop`, with in-memory ports. */
export interface FakeStack {
  readonly reconciler: Reconciler;
  readonly cluster: FakeCluster;
  readonly source: FakeSource;
  readonly reportBranch: FakeReportBranch;
  readonly external: FakeExternal;
  readonly forge: FakeForge;
  readonly clock: FakeClock;
  /** Messages of warnings and errors. */
  readonly warnings: readonly string[];
  /** Messages at the info level. */
  readonly infos: readonly string[];
}

/**
 * Opens the stack. The agent's namespace is `agents`, and manifests default to `shop`.
 * `config` adds lines to the stack's configuration. `reuseFrom` takes the ports of an earlier
 * stack, to model a restart or another stack of the same agent.
 */
export function openFakeStack(
  options: {
    readonly config?: readonly string[];
    readonly reuseFrom?: FakeStack;
    readonly name?: string;
    readonly promotion?: PromotionPort;
    /** Ports that replace the default ones. */
    readonly ports?: Partial<Pick<StackPorts, "reportBranch" | "proposals" | "receivers">>;
    readonly credentials?: CredentialsPort;
    readonly renderers?: readonly Renderer[];
    readonly openRenderers?: StackSetup["openRenderers"] | undefined;
    readonly pageUrl?: string | undefined;
    /** A second stack in the configuration, with its repository. */
    readonly sibling?: { readonly name: string; readonly source: FakeSource };
    /** The registry that the stacks of one agent share. */
    readonly registry?: StackRegistry;
    /** The default never ends. With `undefined`, the stack can only read. */
    readonly term?: Term | undefined;
    /**
     * For a stack that a stack manager runs: its configuration, which replaces `config`, and the
     * repository of each stack.
     */
    readonly managed?: {
      readonly config: StackConfig;
      readonly stacks: ConfiguredStacks;
      readonly sourceOf: (stack: StackConfig) => FakeSource;
    };
  } = {},
): FakeStack {
  const { cluster, source, reportBranch, clock, forge } = options.reuseFrom ?? openFakePorts();
  const external = new FakeExternal();
  const warnings: string[] = [];
  const infos: string[] = [];
  const { config, stackConfig } = configOf(options.name ?? "shop", {
    lines: options.config ?? [],
    sibling: options.sibling?.name,
  });
  const { managed } = options;
  const agent = { ...config.agent, pageUrl: options.pageUrl };
  const term = "term" in options ? options.term : new FakeTerm();
  const fencedForge = fenceOutput(forge, term);
  const setup = createSetup({ ...config, agent }, managed?.config ?? stackConfig, {
    stacks: managed?.stacks,
    term,
    ports: {
      cluster,
      source: managed?.sourceOf(managed.config) ?? source,
      reportBranch: fenceOutput(reportBranch, term),
      external,
      clock,
      log: recordingLog(warnings, infos),
      metrics: NO_METRICS,
      contentKeys,
      cryptography: createCryptography(),
      scripts: SCRIPTS,
      proposals: stackConfig.reports.pullRequest && { forge: fencedForge, branch: fencedForge },
      digest,
      promotion: options.promotion,
      ...options.ports,
    },
    version: "0.0.0-test",
    memos: new Memos(),
    credentials: options.credentials,
    sha256: (text) => createHash("sha256").update(text).digest("base64url"),
    clusterAs: () => cluster,
    openRenderers: options.openRenderers ?? (() => options.renderers ?? PLAIN_RENDERERS),
    openOtherSource: (other) => managed?.sourceOf(other) ?? options.sibling?.source ?? source,
  });
  const reconciler = new Reconciler(setup, options.registry ?? new StackRegistry());
  return { reconciler, cluster, source, reportBranch, external, forge, clock, warnings, infos };
}

function openFakePorts(): Pick<
  FakeStack,
  "cluster" | "source" | "reportBranch" | "clock" | "forge"
> {
  const cluster = new FakeCluster();
  cluster.namespaces.add("agents");
  const source = new FakeSource();
  const forge = new FakeForge(source);
  return { cluster, source, forge, reportBranch: new FakeReportBranch(), clock: new FakeClock() };
}

/** The manifest of a ConfigMap whose `data.x` has this value. */
export function configMapText(name: string, value: string, annotations = "{}"): string {
  return `apiVersion: v1
kind: ConfigMap
metadata: { name: ${name}, annotations: ${annotations} }
data: { x: "${value}" }
`;
}

const SIBLING_LINES = [
  "    source: { url: https://git.example/team/other }",
  "    namespace: shop",
];

function configOf(
  name: string,
  { lines, sibling }: { readonly lines: readonly string[]; readonly sibling: string | undefined },
): {
  readonly config: Parameters<typeof createSetup>[0];
  readonly stackConfig: Parameters<typeof createSetup>[1];
} {
  const text = [
    "cluster: { name: demo, connect: kubeconfig }",
    "agent: { namespace: agents }",
    "stacks:",
    `  - name: ${name}`,
    "    source: { url: https://git.example/team/stack }",
    "    namespace: shop",
    ...lines.map((line) => `    ${line}`),
    ...(sibling === undefined ? [] : [`  - name: ${sibling}`, ...SIBLING_LINES]),
    "",
  ].join("\n");
  const parsed = parseConfig(text, "agent.config.yaml");
  const stackConfig = parsed.ok ? parsed.value.config.stacks[0] : undefined;
  if (!parsed.ok || stackConfig === undefined) throw new Error(`no config: ${text}`);
  return { config: parsed.value.config, stackConfig };
}

const NO_METRICS = {
  passStarted: () => undefined,
  passEnded: () => undefined,
  written: () => undefined,
  driftFound: () => undefined,
  phases: () => undefined,
  contested: () => undefined,
};

function recordingLog(warnings: string[], infos: string[]): LogPort {
  function logWarning(message: string): void {
    warnings.push(message);
  }
  function logInfo(message: string): void {
    infos.push(message);
  }
  return { debug: () => undefined, info: logInfo, warn: logWarning, error: logWarning };
}
