import { BlockList, isIP } from "node:net";
import type { ExternalHost } from "../../core/config/agent-config.ts";
import { once } from "../../core/model/base/memoize.ts";

/**
 * Addresses that a host name must not resolve to: unspecified, loopback, link-local (cloud metadata
 * services), multicast and reserved, and the IPv6 addresses that embed them (IPv4-compatible, NAT64,
 * 6to4). `BlockList` handles IPv4-mapped addresses itself.
 *
 * @see https://www.iana.org/assignments/iana-ipv4-special-registry
 * @see https://www.iana.org/assignments/iana-ipv6-special-registry
 */
const forbiddenAddresses = once(() =>
  blockListOf([
    "0.0.0.0/8",
    "127.0.0.0/8",
    "169.254.0.0/16",
    "224.0.0.0/3",
    "::/96",
    "64:ff9b::0.0.0.0/104",
    "64:ff9b::127.0.0.0/104",
    "64:ff9b::169.254.0.0/112",
    "64:ff9b::224.0.0.0/99",
    "2002::/24",
    "2002:7f00::/24",
    "2002:a9fe::/32",
    "2002:e000::/19",
    "fd00:ec2::254/128", // The EC2 metadata service.
    "fe80::/10",
    "ff00::/8",
  ]),
);

/** The ranges of private networks and carrier-grade NAT, and the IPv6 ranges that can embed them. */
const privateAddresses = once(() =>
  blockListOf([
    "10.0.0.0/8",
    "100.64.0.0/10",
    "172.16.0.0/12",
    "192.0.0.0/24",
    "192.168.0.0/16",
    "198.18.0.0/15",
    "64:ff9b::10.0.0.0/104",
    "64:ff9b::100.64.0.0/106",
    "64:ff9b::172.16.0.0/108",
    "64:ff9b::192.0.0.0/120",
    "64:ff9b::192.168.0.0/112",
    "64:ff9b::198.18.0.0/111",
    "64:ff9b:1::/48",
    "2001::/32",
    "2002::/16",
    "fc00::/7",
    "fec0::/10",
  ]),
);

/** Whether an IP address is in neither the forbidden nor the private ranges. */
export function isPublicAddress(address: string): boolean {
  return !isForbiddenAddress(address) && !isInList(privateAddresses(), address);
}

export function isForbiddenAddress(address: string): boolean {
  return isInList(forbiddenAddresses(), address);
}

/** Compares by value, so that different notations of one address match. */
export function includesAddress(address: string, addresses: readonly string[]): boolean {
  const list = new BlockList();
  for (const each of addresses) list.addAddress(each, familyOf(each));
  return isInList(list, address);
}

/** Whether an entry matches the URL's host, in any notation, and its port if the entry has one. */
export function isAllowedHost(url: URL, allow: readonly ExternalHost[]): boolean {
  const defaultPort = url.protocol === "http:" ? 80 : 443;
  const port = url.port === "" ? defaultPort : Number(url.port);
  return allow.some(
    (each) => canonicalHost(each.host) === hostOf(url) && (each.port ?? port) === port,
  );
}

/** The URL's host without IPv6 brackets or a trailing dot. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, "$1").replace(/\.$/, "");
}

function canonicalHost(host: string): string {
  const text = `https://${isIP(host) === 6 ? `[${host}]` : host}`;
  return URL.canParse(text) ? hostOf(new URL(text)) : host;
}

function isInList(list: BlockList, address: string): boolean {
  return list.check(address, familyOf(address));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

function blockListOf(subnets: readonly string[]): BlockList {
  const list = new BlockList();
  for (const subnet of subnets) {
    const [address = "", prefix] = subnet.split("/");
    list.addSubnet(address, Number(prefix), familyOf(address));
  }
  return list;
}
