import { BlockList, isIP } from "node:net";
import { type buildConnector, type Dispatcher, Pool, ProxyAgent } from "undici";

/** The proxy setting is not a usable URL. The message omits the value, which may hold a password. */
export class InvalidProxyError extends Error {
  readonly code = "ERR_INVALID_PROXY";

  constructor() {
    super("invalid proxy URL; expected host:port, or an http, https or socks5 URL");
  }
}

/**
 * Parses a proxy URL, or returns `undefined` for an empty or invalid value. As in Go and Git, the
 * scheme defaults to `http://`.
 */
export function parseProxy(value: string): URL | undefined {
  const text = value.includes("://")
    ? value.trim().replace(/^socks5h:/, "socks5:")
    : `http://${value.trim()}`;
  return /^(?:https?|socks5?):/i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
}

/** Whether `NO_PROXY` covers the URL. Entries are `*`, CIDR ranges, and domains or addresses with an optional port. */
export function bypassesProxy(target: URL, noProxy: string): boolean {
  const host = withoutBrackets(target.hostname);
  const port = target.port || (target.protocol === "https:" ? "443" : "80");
  return noProxy
    .toLowerCase()
    .split(/[\s,]+/)
    .some((entry) => {
      if (entry === "*") return true;
      const [, name = entry, entryPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
      if (name === "" || entryPort !== port) return false;
      if (isIP(host) !== 0) return isInRange(host, withoutBrackets(name));
      return `.${host}`.endsWith(`.${name.replace(/^\*?\./, "")}`);
    });
}

interface ProxySettings {
  readonly proxy?: string | undefined;
  readonly noProxy?: string | undefined;
}

export function isProxied(target: URL, { proxy = "", noProxy = "" }: ProxySettings): boolean {
  return proxy.trim() !== "" && !bypassesProxy(target, noProxy);
}

/** Opens connections to one origin, through the proxy if there is one for it. @throws {InvalidProxyError} */
export function openPool(
  origin: URL,
  settings: ProxySettings,
  options: Pick<
    Pool.Options,
    "connections" | "keepAliveTimeout" | "headersTimeout" | "bodyTimeout" | "allowH2" | "h2Options"
  > & {
    readonly connect: buildConnector.BuildOptions;
  },
): Dispatcher {
  // By default each request has its own connection, so that a silent or slow one affects no other.
  const { allowH2 = false } = options;
  const connect = { ...options.connect, allowH2 };
  const pool = { ...options, allowH2, connect };
  if (!isProxied(origin, settings)) return new Pool(origin.origin, pool);
  const url = parseProxy(settings.proxy ?? "");
  if (url === undefined) throw new InvalidProxyError();
  return new ProxyAgent({ ...pool, uri: url.href, requestTls: connect });
}

function isInRange(address: string, range: string): boolean {
  const [family, bitsMax] =
    isIP(address) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
  const [, network = range, bits = bitsMax] = /^(.*)\/(\d+)$/.exec(range) ?? [];
  if (isIP(network) !== isIP(address) || Number(bits) > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(address, family);
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}
