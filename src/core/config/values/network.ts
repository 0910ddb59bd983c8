import type { HostCredentials, RemoteHost } from "../../manifests/render/settings.ts";
import { matchesGlob } from "../../model/base/glob.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** The standard names of the local machine. IPv6 addresses have no brackets. */
export const LOOPBACK_HOSTS: readonly string[] = ["127.0.0.1", "::1", "localhost"];

/** Whether the host is a loopback name or address. An IPv6 address may have brackets. */
export function isLoopback(host: string): boolean {
  const unbracketed = host.replace(/^\[(.*)\]$/, "$1").toLowerCase();
  return LOOPBACK_HOSTS.includes(unbracketed) || /^127(?:\.\d{1,3}){3}$/.test(unbracketed);
}

/**
 * Parses `host:port` or `[::1]:8080`, and drops the brackets. Port 0 picks a free port.
 *
 * @returns `undefined` if the text is invalid.
 */
export function parseListen(text: string): ListenAddress | undefined {
  const match =
    /^(?:\[([0-9A-Fa-f:.]{2,45})\]|([A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?)):(\d{1,5})$/.exec(
      text,
    );
  const port = Number(match?.[3] ?? -1);
  if (match === null || port > 65_535) return undefined;
  return { host: match[1] ?? match[2] ?? "", port };
}

const HOST_AND_PORT =
  /^(?:\[(?<ipv6>[0-9A-Fa-f.]*:[0-9A-Fa-f:.]{1,44})\]|(?<name>[A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?))(?::(?<port>[1-9]\d{0,4}))?$/;
const DOTTED_QUAD = /^(?:(?:25[0-5]|2[0-4]\d|1?\d?\d)(?:\.|$)){4}$/;
/**
 * Matches a host whose last part is a number. Resolvers treat such a host as an IPv4 address, even
 * in a form such as `0x7f.1`.
 */
const NUMERIC_END = /(?:^|\.)(?:\d+|0[xX][0-9A-Fa-f]*)$/;

/**
 * Validates a host with an optional port, such as an entry of `external.allow` or the host of a
 * URL. Wildcards and unusual IP notations are rejected.
 */
export function checkHostAndPort(text: string): Checked<RemoteHost> {
  const { ipv6 = "", name = "", port } = HOST_AND_PORT.exec(text)?.groups ?? {};
  const host = ipv6 === "" ? validHostOrEmpty(name) : ipv6;
  if (host === "" || Number(port ?? 1) > 65_535) {
    return invalid(
      "is not a valid host",
      "host or host:port, such as es.example:9200, 10.0.0.5 or [fd00::5]:9200",
    );
  }
  const value = { host: host.toLowerCase(), port: port === undefined ? undefined : Number(port) };
  return { ok: true, value };
}

/** Validates an entry of `source.allowHosts`: a host, `*.domain` or `*`, with an optional port. */
export function checkHostPattern(text: string): Checked<RemoteHost> {
  const isWildcard = /^\*(?:[.:]|$)/.test(text);
  // Replace the `*` with a letter, so that the pattern can be validated as a host.
  const checked = checkHostAndPort(isWildcard ? `a${text.slice(1)}` : text);
  if (!checked.ok) {
    return invalid(checked.what, 'host, *.domain or "*", with an optional :port');
  }
  const { host, port } = checked.value;
  return { ok: true, value: { host: isWildcard ? `*${host.slice(1)}` : host, port } };
}

/** Whether an entry of `source.allowHosts` or `source.credentials` covers a server, by default on port 443. */
export function coversServer(entry: RemoteHost, { host, port = 443 }: RemoteHost): boolean {
  return matchesGlob(entry.host, host) && (entry.port ?? port) === port;
}

/** A server's entry in `source.credentials`. One with its port wins. */
export function findCredentials(
  credentials: readonly HostCredentials[],
  server: RemoteHost,
): HostCredentials | undefined {
  const entries = credentials.filter(({ host }) => coversServer(host, server));
  return entries.find(({ host }) => host.port !== undefined) ?? entries[0];
}

/** Returns a valid host name or IPv4 address unchanged, and otherwise the empty string. */
function validHostOrEmpty(name: string): string {
  const isValid = NUMERIC_END.test(name) ? DOTTED_QUAD.test(name) : !name.includes("..");
  return isValid ? name : "";
}

/** Validates the public address of the status page, and removes a trailing slash. */
export function checkPageUrl(text: string): Checked<string> {
  return /^https?:\/\/([\w.-]{1,253}|\[[\da-f:.]+\])(:\d{1,5})?\/?$/i.test(text)
    ? { ok: true, value: text.replace(/\/$/, "") }
    : invalid("is not a valid address", "a URL without a path, such as https://lockstep.example");
}

export function checkIssuerUrl(text: string): Checked<string> {
  const checked = checkReceiverUrl(text);
  return checked.ok ? checked : invalid("is not a valid issuer", checked.expected);
}

/** The reverse of `parseListen`. */
export function formatListen({ host, port }: ListenAddress): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

export function urlOfListener(address: ListenAddress): string {
  return `http://${formatListen(address)}`;
}

/**
 * Validates a webhook URL that notifications are sent to. Errors never quote it, because its path
 * is often a secret.
 */
export function checkReceiverUrl(text: string): Checked<string> {
  const urlPattern =
    /^(https?):\/\/([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?(?:[/?][!-~]{0,2048})?$/i;
  const [, scheme, host = "", port = "0"] = urlPattern.exec(text) ?? [];
  const expected = "an https:// URL without a user name (http:// only for localhost)";
  if (scheme === undefined || Number(port) > 65_535) {
    return invalid("is not a valid webhook URL", expected);
  }
  const isSecure = scheme.toLowerCase() === "https" || isLoopback(host);
  return isSecure ? { ok: true, value: text } : invalid("does not use HTTPS", expected);
}
