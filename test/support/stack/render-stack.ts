import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";
import { parseAllDocuments, stringify } from "yaml";
import type { HostResolver } from "../../../src/adapters/render/remote/access.ts";
import type { IndexCache } from "../../../src/adapters/render/remote/index-cache.ts";
import type { PreviewedRepositories } from "../../../src/adapters/render/remote/login-limit.ts";
import { openRenderers } from "../../../src/adapters/render/renderers.ts";
import { selectSource } from "../../../src/agent/source/render/files.ts";
import { renderFiles } from "../../../src/agent/source/render/outputs.ts";
import { openSourceCache } from "../../../src/agent/source/render/source-cache.ts";
import type { StackConfig } from "../../../src/core/config/agent-config.ts";
import { parseConfig } from "../../../src/core/config/parsing/parser.ts";
import type { Warning } from "../../../src/core/manifests/manifest.ts";
import type { Capabilities } from "../../../src/core/manifests/render/api-use.ts";
import type { RenderedFile } from "../../../src/core/manifests/render/rendered-file.ts";
import type { Problem } from "../../../src/core/model/base/problem.ts";
import {
  canonicalText,
  isJsonObject,
  type JsonObject,
} from "../../../src/core/model/object/json.ts";
import type { Release, Renderer } from "../../../src/ports/renderer.ts";
import type { SecretReader } from "../../../src/ports/secret-reader.ts";
import { type FakeEntry, FakeSource } from "../agent/fake-source.ts";
import { pathWith, programPath } from "../real/programs.ts";
import { SYSTEM_CLOCK } from "../time/system-ports.ts";

export type Files = Readonly<Record<string, FakeEntry>>;

interface Options {
  /** The settings to render with, in place of those that the other options describe. */
  readonly stack?: StackConfig;
  /** Further keys of `parent.tool`. */
  readonly tool?: object;
  /**
   * Overrides for the stack's configuration. By default the stack is `shop`, in namespace `store`,
   * at path `app`.
   */
  readonly config?: object;
  readonly source?: object;
  /** Renders as a child stack. */
  readonly isChild?: boolean;
  /** With `isChild`: the kind of the Flux or Argo CD object that declares it. */
  readonly declaredBy?: string;
  readonly variables?: Readonly<Record<string, string>>;
  /** The secret values in the settings. */
  readonly secrets?: readonly string[];
  readonly workDir?: string;
  readonly timeoutMs?: number;
  readonly release?: (chartsKey: string) => Promise<Release>;
  readonly network?: {
    readonly httpsProxy?: string;
    readonly noProxy?: string;
    readonly findCa?: ((url: URL) => Promise<string | undefined>) | undefined;
    readonly resolveHost?: HostResolver;
    readonly readSecret?: SecretReader;
    readonly indexCache?: IndexCache;
    readonly previews?: PreviewedRepositories;
  };
}

interface RenderResult {
  readonly files: readonly RenderedFile[];
  readonly objects: readonly JsonObject[];
  /** Each error as `location: message`. */
  readonly errors: readonly string[];
  readonly problems: readonly Problem[];
  readonly accessedPaths: readonly string[];
  /** The inputs that hold pruning, as `location: reason`. */
  readonly unread: readonly string[];
  readonly warnings: readonly Warning[];
  readonly retryAtMs: number | undefined;
}

export interface RenderStack {
  readonly renderers: readonly Renderer[];
  readonly workDir: string;
  /**
   * Commits the files as the whole tree and renders them. The clock first moves past any backoff.
   */
  readonly render: (files: Files, capabilities?: Capabilities) => Promise<RenderResult>;
}

/** The real renderers on a repository in memory. */
export async function openRenderStack(options: Options = {}): Promise<RenderStack> {
  const stackConfig = {
    name: "shop",
    namespace: "store",
    source: { url: "repository", path: "app", ...options.source },
    ...options.config,
  };
  const parsed = parseConfig(
    JSON.stringify({ cluster: { name: "test", connect: "kubeconfig" }, stacks: [stackConfig] }),
    "test.yaml",
  );
  const stack = options.stack ?? (parsed.ok ? parsed.value.config.stacks[0] : undefined);
  if (stack === undefined) throw new Error(JSON.stringify(parsed));
  const workDir = options.workDir ?? (await folderWith({}));
  const searchPath = options.variables?.["PATH"] ?? pathWith("helm", "kustomize", "sops");
  const defaultNetwork = { token: undefined, httpsProxy: undefined, noProxy: undefined };
  const environment = {
    ...defaultNetwork,
    ...options.network,
    workDir,
    configFolder: workDir,
    searchPath,
    clock: SYSTEM_CLOCK,
  };
  const variables = { PATH: searchPath, HOME: workDir, ...options.variables };
  const tool = options.declaredBy && { id: { kind: options.declaredBy }, ...options.tool };
  const parent = { name: "prod", lineage: ["prod"], file: "shop.yaml", sharesCommit: true, tool };
  const settings = options.isChild === true ? { ...stack, parent } : stack;
  const renderers = openRenderers(settings, environment, variables, options.timeoutMs);
  let nowMs = 0;
  const renderOptions = {
    source: new FakeSource(),
    cache: openSourceCache(),
    renderers,
    path: stack.source.path,
    reportsPath: stack.reports.path,
    helm: stack.helm,
    kustomize: stack.kustomize,
    conventions: stack.source.conventions,
    defaultNamespace: stack.namespace,
    now: () => nowMs,
    release: options.release,
    secrets: options.secrets,
  };
  async function render(tree: Files, capabilities?: Capabilities): Promise<RenderResult> {
    nowMs += 3_600_000;
    const commit = renderOptions.source.commit(tree);
    const { plain, builds, unread, warnings } = await selectSource(commit, renderOptions);
    const { files, problems, accessedPaths, retryAtMs } = await renderFiles(
      commit,
      [...plain, ...builds],
      {
        ...renderOptions,
        capabilities: async () => capabilities,
      },
    );
    const errors = problems.map(({ where, what }) => `${where}: ${what}`);
    return {
      files,
      errors,
      unread: unread.map(({ where, fault }) => `${where}: ${fault}`),
      warnings,
      problems,
      accessedPaths,
      retryAtMs,
      objects: objectsOf(...files.map(({ text }) => text)),
    };
  }
  return { renderers, workDir, render };
}

export async function renderOnce(files: Files, options?: Options): Promise<RenderResult> {
  return (await openRenderStack(options)).render(files);
}

/** Parses YAML documents, and sorts the objects by content. */
export function objectsOf(...texts: readonly string[]): readonly JsonObject[] {
  return texts
    .flatMap((text) => parseAllDocuments(text).map((document): unknown => document.toJS()))
    .filter(isJsonObject)
    .toSorted((a, b) => canonicalText(a).localeCompare(canonicalText(b)));
}

/** A folder that is removed after the test. Its files are executable, so they can be scripts. */
export async function folderWith(files: Files): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "render-test-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    await mkdir(dirname(path), { recursive: true });
    if (typeof content === "string" || Buffer.isBuffer(content)) {
      await writeFile(path, content, { mode: 0o700 });
    } else if ("symlink" in content) await symlink(content.symlink, path);
  }
  return folder;
}

/** Runs a real program. Arguments are separated by spaces. */
export async function runTool(
  name: Parameters<typeof programPath>[0],
  args: string,
  cwd: string,
): Promise<string> {
  const env = { HOME: cwd, PATH: pathWith("helm") };
  return (await promisify(execFile)(programPath(name), args.split(" "), { cwd, env })).stdout;
}

export function configMap(name: string, value = "x"): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n  value: ${value}\n`;
}

/** A chart with one ConfigMap, `<release>-<name>`, that holds the value `greeting`. */
export function chart(folder: string, name: string, fields: object = {}): Files {
  return {
    [`${folder}/Chart.yaml`]: stringify({ apiVersion: "v2", name, version: "1.0.0", ...fields }),
    [`${folder}/values.yaml`]: "greeting: hello\n",
    [`${folder}/templates/map.yaml`]: configMap(
      "{{ .Release.Name }}-{{ .Chart.Name }}",
      "{{ .Values.greeting | quote }}",
    ),
  };
}

export async function packageChart(name: string): Promise<Buffer> {
  const folder = await folderWith(chart(name, name));
  await runTool("helm", `package ${name}`, folder);
  return readFile(join(folder, `${name}-1.0.0.tgz`));
}
