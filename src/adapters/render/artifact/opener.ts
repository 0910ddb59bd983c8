import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import { tagRulesOf } from "../../../core/config/git/ref.ts";
import { openSource, type RepositorySource, type SourceOptions } from "../../git/source.ts";
import type { EnvironmentVariables } from "../process/program.ts";
import { RemoteAccess, serverSettingsOf } from "../remote/access.ts";
import { Downloader } from "../remote/downloader.ts";
import { checkRedirectsOf } from "../remote/git-redirects.ts";
import { Registry } from "../remote/registry.ts";
import { openVerifier } from "../signatures/verifier.ts";
import { ArtifactSource } from "./source.ts";

const CONFIG_KEY = "source.artifact";
const TIMEOUT_MS = 60_000;

/** Opens a stack's OCI artifact, or else its Git repository. Opening makes no network request. */
export function openArtifactOrRepository(
  config: SourceConfig,
  options: SourceOptions,
  variables: EnvironmentVariables,
): RepositorySource {
  const { artifact, path } = config;
  if (artifact === undefined) {
    return openSource(config, { ...options, ...checkRedirectsOf(config.url, options) });
  }
  const { workDir, configFolder, httpsProxy, noProxy, findCa, recordCredentials } = options;
  const { remotes = { allowHosts: [], credentials: [] }, credentialHelpers } = options;
  const server = serverSettingsOf(CONFIG_KEY, artifact.url, artifact, options);
  const access = new RemoteAccess(
    { ...remotes, server, recordCredentials, credentialHelpers },
    configFolder,
    variables,
  );
  const http = new Downloader(access, { httpsProxy, noProxy, findCa, timeoutMs: TIMEOUT_MS });
  const url = access.registryUrl(new URL(artifact.url.replace(/^oci:/, "https:")));
  function openRegistry(): Registry {
    access.check(url, CONFIG_KEY);
    return new Registry(http, { url, where: CONFIG_KEY });
  }
  return new ArtifactSource({
    artifact,
    tagRules: tagRulesOf(config),
    path,
    readsCharts: hasTrait(config.conventions, "readsChartArtifacts"),
    workDir,
    openRegistry,
    verifier: openVerifier(CONFIG_KEY, artifact.url, artifact.verify, {
      ...options,
      remotes,
      variables,
    }),
  });
}
