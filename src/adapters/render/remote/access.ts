import { resolve } from "node:path";
import { isLoopback } from "../../../core/config/values/network.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type {
  HostCredentials,
  RemoteHost,
  RemoteSettings,
} from "../../../core/manifests/render/settings.ts";
import { TokenFile } from "../../files/secrets.ts";
import type { Variables } from "../process/program.ts";

const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443, "ssh:": 22 };

/** Which hosts a stack may download from, and with which credentials. */
export class RemoteAccess {
  readonly #settings: RemoteSettings;
  readonly #configFolder: string;
  readonly #variables: Variables;

  constructor(settings: RemoteSettings, configFolder: string, variables: Variables) {
    this.#settings = settings;
    this.#configFolder = configFolder;
    this.#variables = variables;
  }

  allows(url: URL): boolean {
    return this.#settings.allowHosts.some((each) => matches(each, url));
  }

  check(url: URL, where: string): void {
    if (this.allows(url)) return;
    const expected = `${url.host} in the stack's source.allowHosts`;
    throw new RenderError({ where, what: `downloads from ${url.host} are not allowed`, expected });
  }

  credentialsFor(url: URL): HostCredentials | undefined {
    const entries = this.#settings.credentials.filter(({ host }) => matches(host, url));
    return entries.find(({ host }) => host.port !== undefined) ?? entries[0];
  }

  caFileFor(url: URL): string | undefined {
    const caFile = this.credentialsFor(url)?.caFile;
    return caFile === undefined ? undefined : resolve(this.#configFolder, caFile);
  }

  /** Like Docker, uses plain HTTP for a registry on this machine, unless a CA is configured for it. */
  registryUrl(httpsUrl: URL): URL {
    const isPlain = isLoopback(httpsUrl.hostname) && this.caFileFor(httpsUrl) === undefined;
    return isPlain ? new URL(httpsUrl.href.replace(/^https:/, "http:")) : httpsUrl;
  }

  /**
   * The token for a host. It is read for each download, so a rotated token takes effect without a
   * restart.
   */
  async tokenFor(url: URL): Promise<string | undefined> {
    const { tokenFile, tokenEnv } = this.credentialsFor(url) ?? {};
    if (tokenFile !== undefined) {
      return new TokenFile(resolve(this.#configFolder, tokenFile)).read();
    }
    return tokenEnv === undefined ? undefined : this.#variables[tokenEnv]?.trim();
  }
}

function matches({ host, port }: RemoteHost, url: URL): boolean {
  if (host !== url.hostname.replace(/^\[|\]$/g, "").toLowerCase()) return false;
  return port === undefined || port === Number(url.port || DEFAULT_PORTS[url.protocol]);
}

export function invalidUrlError(where: string, urlKind: string): RenderError {
  const expected = `${urlKind} URL, with credentials in source.credentials`;
  return new RenderError({ where, what: "the URL is invalid or contains credentials", expected });
}
