import { readFileSync } from "node:fs";
import { rootCertificates } from "node:tls";
import { Agent, type Dispatcher } from "undici";
import { openPool } from "./proxy.ts";

/** Proxies are values of `HTTPS_PROXY` and `NO_PROXY`, read by main. */
export interface NetworkSettings {
  readonly httpsProxy: string | undefined;
  readonly noProxy: string | undefined;
  /** The value of `NODE_EXTRA_CA_CERTS`. */
  readonly extraCaFile?: string | undefined;
}

interface HttpsAccess extends NetworkSettings {
  /** PEM, trusted beside the usual roots. */
  readonly ca: string | undefined;
  readonly connectTimeoutMs: number;
}

/** Connections to one server: own CA, proxy, a bounded time to connect. */
export function createHttpsAgent({
  ca,
  extraCaFile,
  httpsProxy = "",
  noProxy = "",
  connectTimeoutMs,
}: HttpsAccess): Dispatcher {
  const trust =
    ca === undefined ? {} : { ca: [...rootCertificates, ...extraCertificates(extraCaFile), ca] };
  const options = { connections: 2, connect: { timeout: connectTimeoutMs, ...trust } };
  return new Agent({
    factory(origin) {
      const url = new URL(origin);
      return openPool(
        url,
        url.protocol === "https:" ? { proxy: httpsProxy, noProxy } : {},
        options,
      );
    },
  });
}

/** Passing `ca` replaces all that Node trusts, and `rootCertificates` leaves these out. */
function extraCertificates(path: string | undefined): readonly string[] {
  try {
    return path === undefined ? [] : [readFileSync(path, "utf8")];
  } catch {
    // Node has already warned about the file at start-up, and ignores it too.
    return [];
  }
}
