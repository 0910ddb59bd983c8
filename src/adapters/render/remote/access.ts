import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { DOWNLOAD_SERVICES } from "../../../core/catalogue/download-hosts.ts";
import { isLoopback } from "../../../core/config/values/network.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type {
  HostCredentials,
  RemoteHost,
  RemoteSettings,
  SecretRefs,
} from "../../../core/manifests/render/settings.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { CredentialHelperPort } from "../../../ports/credentials-port.ts";
import { hostOf, isPublicAddress } from "../../external/addresses.ts";
import { type RecordingOptions, TokenFile } from "../../files/secrets.ts";
import type { PinnedAddress } from "../../http/connections.ts";
import { type SecretOptions, ServerSecrets } from "../../http/server-secrets.ts";
import type { EnvironmentVariables } from "../process/program.ts";
import type { LoginLimit } from "./login-limit.ts";

const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443, "ssh:": 22 };
const DNS_TIMEOUT_MS = 10_000;

export type HostResolver = (host: string) => Promise<readonly PinnedAddress[]>;

/**
 * The server of a stack's `helm.chart` or OCI artifact, with the settings that apply only to that
 * server.
 */
interface Server {
  readonly host: string;
  readonly secrets: ServerSecrets;
  /** Forces a registry's scheme: HTTP if it is `insecure`, HTTPS if it has a `certSecretRef`. */
  readonly protocol: "http:" | "https:" | undefined;
}

export function serverSettingsOf(
  configKey: string,
  address: string,
  settings: SecretRefs & { readonly insecure?: boolean | undefined },
  options: SecretOptions,
): Server {
  const isPlainHttp = settings.insecure === true;
  const url = new URL(address.replace(/^oci:/, isPlainHttp ? "http:" : "https:"));
  return {
    host: withApiHost(url).host,
    secrets: new ServerSecrets(configKey, address, settings, { readSecret: options.readSecret }),
    protocol: isPlainHttp ? "http:" : settings.certSecretRef && "https:",
  };
}

/** The address of a registry's API. Docker Hub has it on another host. */
export function withApiHost(url: URL): URL {
  const api = new URL(url);
  if (api.host === "docker.io") api.host = "registry-1.docker.io";
  return api;
}

interface AccessSettings extends RemoteSettings, RecordingOptions {
  readonly server?: Server | undefined;
  readonly loginLimit?: Pick<LoginLimit, "allowsDownload" | "recordDownload">;
  readonly credentialHelpers?: CredentialHelperPort | undefined;
}

/** Which hosts a stack may download from, and with which credentials. */
export class RemoteAccess {
  /** Called with each host that `check` refuses. */
  onDenied: ((host: string) => void) | undefined;
  readonly #settings: AccessSettings;
  readonly #configFolder: string;
  readonly #variables: EnvironmentVariables;
  readonly #resolveHost: HostResolver;
  readonly #server: Server | undefined;

  constructor(
    settings: AccessSettings,
    configFolder: string,
    variables: EnvironmentVariables,
    resolveHost: HostResolver = resolveWithSystem,
  ) {
    this.#server = settings.server;
    this.#resolveHost = resolveHost;
    this.#settings = settings;
    this.#configFolder = configFolder;
    this.#variables = variables;
  }

  /**
   * Whether downloads from the URL's host are allowed. The host must match a name or wildcard in
   * `allowHosts`, or belong to an allowed service in `DOWNLOAD_SERVICES`. Unless the host is listed
   * by name, `checkAddresses` must pass too.
   *
   * @param via The allowed URLs whose redirects and links led to `url`.
   */
  allows(url: URL, via: readonly URL[] = []): boolean {
    if (this.#isListedByName(url)) return true;
    const host = hostOf(url);
    if (isIP(host) === 0 ? /(?:^|\.)localhost$/.test(host) : !isPublicAddress(host)) return false;
    return (
      this.#settings.allowHosts.some(
        (each) => matchesGlob(each.host, url) && matchesPort(each, url),
      ) || this.#belongsToAllowedService(url, via)
    );
  }

  /**
   * Resolves the host and returns the addresses to connect to. Returns `undefined` if any address
   * will do: the host is listed by name, or resolving it is left to the proxy.
   *
   * @throws {SourceError} `forbidden` if an address is not public.
   */
  async checkAddresses(
    url: URL,
    route: "direct" | "proxy",
  ): Promise<readonly PinnedAddress[] | undefined> {
    if (this.#isListedByName(url)) return undefined;
    const host = url.hostname.replace(/^\[|\]$/g, "");
    const family = isIP(host);
    const addresses =
      family === 0 ? await this.#resolveHost(host).catch(() => []) : [{ address: host, family }];
    if (addresses.some(({ address }) => !isPublicAddress(address))) {
      const message = `${host} has a private address, so source.allowHosts must list it by name`;
      throw new SourceError("forbidden", message);
    }
    if (addresses.length > 0) return addresses;
    // In many networks, only the proxy can resolve public names.
    if (route === "proxy") return undefined;
    throw new SourceError("unreachable", `cannot resolve ${host}`);
  }

  /** @throws {RenderError} unless `allows` accepts the URL. */
  check(url: URL, where: string, via: readonly URL[] = []): void {
    if (this.allows(url, via)) return;
    this.onDenied?.(url.host);
    const expected = `${url.host} in the stack's source.allowHosts`;
    throw new RenderError({ where, what: `downloads from ${url.host} are not allowed`, expected });
  }

  /** The Secrets for a URL, if its host and port are those of the chart's or artifact's server. */
  secretsFor(url: URL): ServerSecrets | undefined {
    return this.#server?.host === url.host ? this.#server.secrets : undefined;
  }

  /** Whether the URL may be a file of a repository for which the stack gets no login. */
  withholdsLogin(url: URL): boolean {
    return this.#settings.loginLimit?.allowsDownload(url) === false;
  }

  /** Call it for each file or chart that a build reads, even if it is cached. */
  recordDownload(url: URL): void {
    this.#settings.loginLimit?.recordDownload(url);
  }

  credentialsFor(url: URL): HostCredentials | undefined {
    const entries = this.#settings.credentials.filter(({ host }) => matchesHostAndPort(host, url));
    return entries.find(({ host }) => host.port !== undefined) ?? entries[0];
  }

  /**
   * The `Authorization` value from the host's credential helper, unless it has none or a Secret
   * replaces it.
   * @param rejected A value that the host has refused.
   * @throws {SourceError}
   */
  async readHelperLogin(url: URL, rejected?: string): Promise<string | undefined> {
    const { helper } = this.credentialsFor(url) ?? {};
    if (helper === undefined || this.secretsFor(url)?.credentialsSecret) return undefined;
    return this.#settings.credentialHelpers?.readAuthorization(helper, url.host, rejected);
  }

  caFileFor(url: URL): string | undefined {
    const caFile = this.credentialsFor(url)?.caFile;
    return caFile === undefined ? undefined : resolve(this.#configFolder, caFile);
  }

  /**
   * The registry's URL with the right scheme. Plain HTTP is used for an `insecure` registry and, as
   * in Docker, for a registry on loopback that has no CA configured.
   */
  registryUrl(httpsUrl: URL): URL {
    const protocol = this.#server?.host === httpsUrl.host ? this.#server.protocol : undefined;
    const defaultsToHttp = isLoopback(httpsUrl.hostname) && this.caFileFor(httpsUrl) === undefined;
    const isPlainHttp = protocol === undefined ? defaultsToHttp : protocol === "http:";
    return isPlainHttp ? new URL(httpsUrl.href.replace(/^https:/, "http:")) : httpsUrl;
  }

  /**
   * The token for a host. It is read for each download, so a rotated token takes effect without a
   * restart.
   */
  async tokenFor(url: URL): Promise<string | undefined> {
    const { tokenFile, tokenEnv } = this.credentialsFor(url) ?? {};
    if (tokenFile !== undefined) {
      return new TokenFile(
        resolve(this.#configFolder, tokenFile),
        this.#settings.recordCredentials,
      ).read();
    }
    return tokenEnv === undefined ? undefined : this.#variables[tokenEnv]?.trim();
  }

  #isListedByName(url: URL): boolean {
    return this.#settings.allowHosts.some(
      (each) => !each.host.includes("*") && matchesHostAndPort(each, url),
    );
  }

  #belongsToAllowedService(url: URL, via: readonly URL[]): boolean {
    if (url.protocol !== "https:" || url.port !== "") return false;
    return DOWNLOAD_SERVICES.some(({ names, redirectsTo }) =>
      names.includes(url.hostname)
        ? names.some((name) => this.#isListedByName(new URL(`https://${name}`)))
        : redirectsTo.some((glob) => matchesGlob(glob, url)) &&
          via.some((earlierUrl) => names.some((glob) => matchesGlob(glob, earlierUrl))),
    );
  }
}

function matchesHostAndPort(entry: RemoteHost, url: URL): boolean {
  return (
    entry.host === url.hostname.replace(/^\[|\]$/g, "").toLowerCase() && matchesPort(entry, url)
  );
}

function matchesPort({ port }: RemoteHost, url: URL): boolean {
  return port === undefined || port === Number(url.port || DEFAULT_PORTS[url.protocol]);
}

function matchesGlob(glob: string, url: URL): boolean {
  const pattern = glob.replaceAll(".", String.raw`\.`).replaceAll("*", ".*");
  return new RegExp(`^${pattern}$`, "i").test(hostOf(url));
}

/** Returns no addresses after a timeout. The lookup continues, because it cannot be aborted. */
async function resolveWithSystem(host: string): Promise<readonly PinnedAddress[]> {
  return Promise.race([
    lookup(host, { all: true }),
    setTimeout(DNS_TIMEOUT_MS, [], { ref: false }),
  ]);
}

/** @param urlKind The words before "URL" in the message, such as "an HTTPS or SSH". */
export function invalidUrlError(where: string, urlKind: string): RenderError {
  const expected = `${urlKind} URL, with credentials in source.credentials`;
  return new RenderError({ where, what: "the URL is invalid or contains credentials", expected });
}
