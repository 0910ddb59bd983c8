import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { PROFILES, profileOf } from "../../core/catalogue/profiles/profiles.ts";
import { isOwnSecret, keyLimitOf } from "../../core/children/settings/tenants.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { findDependencySecret } from "../../core/config/secret-refs.ts";
import type {
  PublishedChart,
  RemoteSettings,
  SecretRefs,
} from "../../core/manifests/render/settings.ts";
import type { Renderer, RetainedLogins } from "../../ports/renderer.ts";
import { sha256Hex } from "../digest/digests.ts";
import type { SourceOptions } from "../git/source.ts";
import { Builder } from "./build/builder.ts";
import { HELM } from "./helm/program.ts";
import { verifyChart, withRepositoryHost } from "./helm/published.ts";
import { resolveRange } from "./helm/ranges.ts";
import { helmRenderer } from "./helm/renderer.ts";
import { postRender } from "./kustomize/post-render.ts";
import { KUSTOMIZE } from "./kustomize/program.ts";
import { kustomizeRenderer } from "./kustomize/renderer.ts";
import { plainRenderer } from "./plain/renderer.ts";
import { identifyPrograms } from "./process/identity.ts";
import type { EnvironmentVariables, Host } from "./process/program.ts";
import { type HostResolver, RemoteAccess, serverSettingsOf } from "./remote/access.ts";
import { DownloadCache } from "./remote/cache.ts";
import { ChartPuller } from "./remote/chart-puller.ts";
import { Downloader } from "./remote/downloader.ts";
import { Downloads } from "./remote/downloads.ts";
import { IndexCache } from "./remote/index-cache.ts";
import { LoginLimit, type PreviewedRepositories } from "./remote/login-limit.ts";
import { resolveUnpinned } from "./remote/remote-inputs.ts";
import { Repositories } from "./remote/repositories.ts";
import { readsSubmodules, Submodules } from "./remote/submodules.ts";
import { openVerifier } from "./signatures/verifier.ts";
import { SOPS_PLACEHOLDERS } from "./sops/placeholders.ts";
import { Sops } from "./sops/sops.ts";

/** To add a renderer, give it a folder and list it here. */
const RENDERERS = [kustomizeRenderer, helmRenderer, plainRenderer];

/** The time limit for one run of a program, or one download. */
const TIMEOUT_MS = 60_000;
const SHARED_MEMORY = "/dev/shm";
const COMMAND_INDEXES = new IndexCache();

interface RendererOptions extends SourceOptions {
  /** Set for the previews of pull requests. */
  readonly previews?: PreviewedRepositories;
  /** Placeholders stand for all encrypted values. */
  readonly isKeyless?: boolean;
  readonly retained?: RetainedLogins | undefined;
  readonly isOffline?: boolean | undefined;
  readonly resolveHost?: HostResolver;
  readonly indexCache?: IndexCache;
  readonly onDeniedHost?: RemoteAccess["onDenied"];
  readonly onMissingKey?: ((path: string) => void) | undefined;
  readonly onUnavailableKey?: ((path: string) => void) | undefined;
  readonly onUnpinned?: (() => void) | undefined;
}

/** The renderers of one stack. Nothing is started or read yet. */
export function openRenderers(
  stack: StackConfig,
  options: RendererOptions,
  variables: EnvironmentVariables,
  timeoutMs = TIMEOUT_MS,
): readonly Renderer[] {
  const { workDir, configFolder, httpsProxy, noProxy, findCa } = options;
  const network = { httpsProxy, noProxy, findCa, timeoutMs };
  const { recordCredentials, credentialHelpers } = options;
  const host = hostOf(workDir, variables, timeoutMs);
  const sops = openSops(stack, host, options);
  const loginLimit = new LoginLimit(stack, options.previews, options.retained);
  function openRemotes(
    remotes: RemoteSettings,
    chart?: SecretRefs & Pick<PublishedChart, "repository" | "insecure">,
  ): { access: RemoteAccess; downloads: Downloads } {
    const server = chart && serverSettingsOf("helm.chart", chart.repository, chart, options);
    const access = new RemoteAccess(
      { ...remotes, server, loginLimit, recordCredentials, credentialHelpers },
      configFolder,
      variables,
      options.resolveHost,
    );
    const fileCache = new DownloadCache(downloadFolderOf(stack, workDir, loginLimit, chart));
    access.onDenied = options.onDeniedHost;
    const logins = [loginLimit.scope, chart?.secretRef, chart?.certSecretRef];
    const scope = JSON.stringify([remotes, logins]);
    const downloader = new Downloader(access, network, options.indexCache?.within(scope));
    const puller = new ChartPuller(HELM, host, access, downloader);
    return { access, downloads: new Downloads(access, downloader, fileCache, puller) };
  }
  const { access, downloads } = openRemotes(stack.remotes);
  function dependenciesFrom(repository: string): Downloads {
    const use = findDependencySecret(stack, repository);
    if (use === undefined) return downloads;
    return openRemotes(stack.remotes, { repository: use.url, secretRef: use.ref }).downloads;
  }
  const { chart } = stack.helm;
  const trustOptions = { ...options, remotes: stack.remotes, variables };
  const { repositories, attachSubmodules } = openRepositories(stack, options, access, loginLimit);
  const tools = {
    sops,
    builder: new Builder(host, sops),
    downloads,
    dependenciesFrom,
    postRender,
    profile: profileOf(stack),
    allowsUnpinned: stack.remotes.allowUnpinned === true,
    onUnpinned: options.onUnpinned,
    async resolveRange(dependency: PublishedChart, where: string) {
      const source = {
        downloads: dependenciesFrom(dependency.repository),
        profile: PROFILES.Lockstep,
      };
      return resolveRange({ ...dependency, ...source, where });
    },
    verifier: chart && openVerifier("helm.chart", chart.repository, chart.verify, trustOptions),
    // A top-level stack's chart host is allowed implicitly. Any user who can commit may choose a
    // child's chart, so its host must be in `source.allowHosts`.
    downloadsFrom: (repository: string) =>
      openRemotes(
        stack.parent === undefined ? withRepositoryHost(stack.remotes, repository) : stack.remotes,
        // An earlier revision may have used another chart repository, which must not get the
        // current repository's Secret.
        stack.helm.chart?.repository === repository ? stack.helm.chart : undefined,
      ).downloads,
    repositories,
  };
  async function identifyTools(): Promise<string | undefined> {
    const keys = sops instanceof Sops ? await sops.identifyKeys() : undefined;
    return keys === undefined
      ? undefined
      : `${await identifyPrograms([HELM, KUSTOMIZE], variables)} ${keys}`;
  }
  // Every renderer may decrypt, and Helm and kustomize may run each other, so they share the function.
  return RENDERERS.map((open) => ({
    ...open(tools),
    identifyTools,
    attachSubmodules,
    resolveUnpinned: async (input) => resolveUnpinned(input, "source.allowUnpinned", tools),
    verifyChart: async (published, knownSigner) => verifyChart(published, tools, knownSigner),
  }));
}

/** For a command that renders without an agent. All its stacks share the indexes of chart repositories. */
export function openCommandRenderers(
  stack: StackConfig,
  options: RendererOptions,
  variables: EnvironmentVariables,
): readonly Renderer[] {
  return openRenderers(stack, { ...options, indexCache: COMMAND_INDEXES }, variables);
}

function hostOf(workDir: string, variables: EnvironmentVariables, timeoutMs: number): Host {
  return {
    variables,
    timeoutMs,
    scratchParents: [tmpdir(), join(workDir, "render")],
    secretScratchParents: existsSync(SHARED_MEMORY) ? [SHARED_MEMORY, tmpdir()] : [tmpdir()],
  };
}

function openRepositories(
  stack: StackConfig,
  options: RendererOptions,
  access: RemoteAccess,
  loginLimit: LoginLimit,
): Pick<Renderer, "attachSubmodules"> & { readonly repositories: Repositories } {
  // A remote base may have submodules, and a submodule is another repository.
  const attachSubmodules: Submodules["attach"] | undefined = readsSubmodules(stack)
    ? (...tree) => submodules.attach(...tree)
    : undefined;
  const repositories = new Repositories({
    source: stack.source,
    ownsSecret: isOwnSecret(stack, stack.source.secretRef),
    loginLimit,
    sourceOptions: options,
    access,
    cache: new DownloadCache(join(options.workDir, "downloads")),
    attachSubmodules,
  });
  const submodules = new Submodules({ ...options, stack, access, repositories });
  return { repositories, attachSubmodules };
}

function openSops(stack: StackConfig, host: Host, options: RendererOptions): Pick<Sops, "decrypt"> {
  const { decryption } = stack;
  if (options.isKeyless === true) return SOPS_PLACEHOLDERS;
  // A pull request's files must not be decrypted.
  if (options.previews !== undefined && decryption !== undefined) return SOPS_PLACEHOLDERS;
  const ageKeyFile = decryption?.ageKeyFile && resolve(options.configFolder, decryption.ageKeyFile);
  const tenant = keyLimitOf(stack);
  return new Sops(decryption && { ...decryption, ageKeyFile }, host, { ...options, tenant });
}

/**
 * The folder in which a stack caches downloads. The descendants of one top-level stack share a
 * folder if they have the same logins, Secrets and allowed hosts. So no stack can read a file
 * that it could not download itself.
 */
function downloadFolderOf(
  stack: StackConfig,
  workDir: string,
  { scope }: LoginLimit,
  { secretRef, certSecretRef }: SecretRefs = {},
): string {
  const secretRefsKey =
    (secretRef ?? certSecretRef) ? JSON.stringify([secretRef, certSecretRef]) : "";
  if (stack.parent === undefined && secretRefsKey === "") return join(workDir, "downloads");
  const accessDigest = sha256Hex(JSON.stringify(stack.remotes) + scope + secretRefsKey).slice(
    0,
    32,
  );
  const rootWorkDir =
    stack.parent === undefined ? workDir : join(dirname(workDir), rootNameOf(stack));
  return join(rootWorkDir, `downloads-${accessDigest}`);
}
