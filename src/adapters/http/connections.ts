import { readFileSync } from "node:fs";
import type { LookupFunction } from "node:net";
import { createSecureContext, getCACertificates, type SecureContext } from "node:tls";
import { Agent, type Dispatcher } from "undici";
import { memoizeByString } from "../../core/model/base/memoize.ts";
import { isProxied, openPool } from "./proxy.ts";

/** The values of `HTTPS_PROXY` and `NO_PROXY`, which `main.ts` reads. */
export interface NetworkSettings {
  readonly httpsProxy: string | undefined;
  readonly noProxy: string | undefined;
  /** Asked for more PEM certificates to trust for a server, once its own has been rejected. */
  readonly findCa?: ((url: URL) => Promise<string | undefined>) | undefined;
}

/**
 * Resolves a URL's host and checks its addresses. It throws if they are not allowed. A direct
 * connection then goes only to the returned addresses, while a proxy resolves the host itself. If
 * the result is `undefined`, the system's resolver is used.
 */
export type AddressCheck = (
  url: URL,
  route: "direct" | "proxy",
) => Promise<readonly PinnedAddress[] | undefined>;

/** PEM texts for one origin: an additional CA certificate, and a client certificate with its key. */
export interface Certificates {
  readonly origin: string;
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

/** Connections to a configured server. HTTPS goes through the proxy, if there is one. */
export interface ConnectionSettings extends NetworkSettings {
  /** A PEM file that is trusted in addition to Node's root certificates. */
  readonly caFile?: string | undefined;
  readonly certificates?: Certificates | undefined;
  readonly connectTimeoutMs: number;
  /** Called before each request, including redirects. */
  readonly checkAddresses?: AddressCheck;
  /** Replaces `caFile` and `certificates`. Its `ca` also replaces Node's root certificates. */
  readonly tls?: { readonly rejectUnauthorized: true; readonly ca?: string };
}

/** An IP address that has been checked, and that a connection uses in place of a DNS lookup. */
export interface PinnedAddress {
  readonly address: string;
  readonly family: number;
}

export class CaFileError extends Error {
  override readonly name = "CaFileError";

  constructor(path: string, cause: unknown) {
    super(`the CA file ${path} cannot be read`, { cause });
  }
}

/** Runs `checkAddresses`, if the settings have it, and returns the addresses that it allows. */
export async function findPinnedAddresses(
  settings: ConnectionSettings,
  url: URL,
): Promise<readonly PinnedAddress[] | undefined> {
  const { httpsProxy: proxy, noProxy, checkAddresses } = settings;
  const usesProxy = url.protocol === "https:" && isProxied(url, { proxy, noProxy });
  return checkAddresses?.(url, usesProxy ? "proxy" : "direct");
}

/**
 * @param addressesByOrigin The results of `checkAddresses`. The caller adds them before each request.
 * @param configuredCa The text of `caFile`.
 * @param foundCas The results of `findCa`, by origin.
 */
export function createDispatcher(
  settings: ConnectionSettings,
  addressesByOrigin: ReadonlyMap<string, readonly PinnedAddress[]>,
  configuredCa: string | undefined,
  foundCas?: ReadonlyMap<string, string>,
): Dispatcher {
  const { certificates, httpsProxy, noProxy, connectTimeoutMs } = settings;
  function tlsOptionsFor({ origin }: URL): { readonly secureContext?: SecureContext } {
    const { ca, cert, key } = certificates?.origin === origin ? certificates : {};
    const additionalCas = [configuredCa, ca, foundCas?.get(origin)].filter(
      (each) => each !== undefined,
    );
    if (additionalCas.length === 0 && cert === undefined) return {};
    const pem = additionalCas.join("\n");
    if (cert === undefined) return { secureContext: secureContextFor(pem) };
    return { secureContext: createSecureContext({ ca: withDefaultCas(pem), cert, key }) };
  }
  return new Agent({
    factory(origin) {
      const url = new URL(origin);
      const lookupOptions = addressesByOrigin.has(url.origin)
        ? { lookup: fixedLookup(() => addressesByOrigin.get(url.origin) ?? []) }
        : {};
      return openPool(url, url.protocol === "https:" ? { proxy: httpsProxy, noProxy } : {}, {
        connections: 2,
        connect: {
          timeout: connectTimeoutMs,
          ...(settings.tls ?? tlsOptionsFor(url)),
          ...lookupOptions,
        },
      });
    },
  });
}

/**
 * A TLS context that trusts Node's roots and these PEM certificates. It is cached, because parsing
 * the roots blocks for tens of milliseconds.
 */
const secureContextFor = memoizeByString(
  (pem): SecureContext => createSecureContext({ ca: withDefaultCas(pem) }),
  { countMax: 4, lengthMax: 1_000_000 },
);

/**
 * A lookup function that returns the checked addresses. A second DNS lookup could return others
 * (DNS rebinding).
 */
function fixedLookup(readAddresses: () => readonly PinnedAddress[]): LookupFunction {
  return (_host, options, callback) => {
    const addresses = readAddresses();
    if (options.all === true) callback(null, [...addresses]);
    else callback(null, addresses[0]?.address ?? "", addresses[0]?.family);
  };
}

/** @throws {CaFileError} */
export function readCa(path: string): string {
  try {
    // Every request reads it, and four trips to the thread pool cost several times as much.
    return readFileSync(path, "utf8");
  } catch (error) {
    throw new CaFileError(path, error);
  }
}

/** Passing `ca` replaces all that Node trusts, which includes `NODE_EXTRA_CA_CERTS`. */
function withDefaultCas(pem: string): string[] {
  return [...getCACertificates("default"), pem];
}

/** Whether OpenSSL rejected the server's certificate. */
export function isCertificateError(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return (
    ("code" in error && /CERT|^UNABLE_TO_/.test(String(error.code))) ||
    isCertificateError(error.cause)
  );
}
