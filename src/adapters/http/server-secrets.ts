import { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { describeSecretUse, type SecretUse, secretUsesOf } from "../../core/config/secret-refs.ts";
import type { SecretRefs } from "../../core/manifests/render/settings.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { objectAt, parseJson, textAt } from "../../core/model/object/json.ts";
import type { SecretReader } from "../../ports/secret-reader.ts";
import type { RecordingOptions } from "../files/secrets.ts";
import type { Certificates } from "./connections.ts";

type SecretData = ReadonlyMap<string, string>;

const DOCKER_HUB = /^(?:index\.|registry-1\.)?docker\.io(?:\/v[12]\/?$)?/;
const CERTIFICATE_KEYS = ["ca.crt", "caFile", "tls.crt", "certFile"];

/** Returns an installation token of the GitHub App in a Secret. @throws {SourceError} */
export type AppTokenReader = (secret: SecretUse, data: SecretData) => Promise<string>;

export interface SecretOptions extends RecordingOptions {
  readonly readAppToken?: AppTokenReader | undefined;
  /** Absent if there is no cluster. Requests are then sent without the Secrets' credentials. */
  readonly readSecret?: SecretReader | undefined;
}

/**
 * Reads one server's credentials and certificates from Secrets in Flux's format. Methods
 * throw `SourceError`.
 */
export class ServerSecrets {
  /**
   * The Secret with the credentials (`secretRef`). If it is set, credentials from other settings
   * must not be sent to the server.
   */
  readonly credentialsSecret: SecretUse | undefined;
  readonly #referencedSecrets: readonly SecretUse[];
  readonly #options: SecretOptions;

  /** @param section The configuration key that holds `refs`. */
  constructor(section: string, url: string, refs: SecretRefs, options: SecretOptions) {
    this.#referencedSecrets = secretUsesOf(section, url, refs);
    this.credentialsSecret = this.#referencedSecrets.find(({ ref }) => ref === refs.secretRef);
    this.#options = options;
  }

  /** The value of the `Authorization` header. */
  async readAuthorization(): Promise<string | undefined> {
    const { credentialsSecret } = this;
    const data = credentialsSecret && (await this.#options.readSecret?.(credentialsSecret));
    if (credentialsSecret === undefined || data === undefined) return undefined;
    const token = data.get("bearerToken")?.trim();
    if (token !== undefined) {
      if (!/^[!-~]+$/.test(token)) {
        throw secretError(credentialsSecret, "has an invalid bearerToken");
      }
      return `Bearer ${token}`;
    }
    const { readAppToken } = this.#options;
    const userAndPassword =
      (data.has("githubAppID") || data.has("githubAppClientID")) && readAppToken !== undefined
        ? `x-access-token:${await readAppToken(credentialsSecret, data)}`
        : findUserAndPassword(credentialsSecret, data);
    if (userAndPassword === undefined) return undefined;
    return `Basic ${Buffer.from(userAndPassword).toString("base64")}`;
  }

  /**
   * The private key and the known hosts from `secretRef`, as the contents of ssh's files. Argo CD's Secrets,
   * which have a `url`, need no known hosts.
   */
  async readSshFiles(): Promise<{ identity: string; known_hosts: string | undefined } | undefined> {
    const { credentialsSecret } = this;
    const data = credentialsSecret && (await this.#options.readSecret?.(credentialsSecret));
    if (credentialsSecret === undefined || data === undefined) return undefined;
    const [identity, knownHosts] = [data.get("identity"), data.get("known_hosts")];
    if (identity === undefined || (knownHosts === undefined && !data.has("url"))) {
      throw secretError(
        credentialsSecret,
        "needs the keys identity and known_hosts for an SSH URL",
      );
    }
    // ssh rejects a key without a final line break.
    return { identity: `${identity.trim()}\n`, known_hosts: knownHosts };
  }

  /** The certificates in the Secret `certSecretRef`, or in `secretRef` if that is not set. */
  async readCertificates(origin: string): Promise<Certificates | undefined> {
    // The list has `secretRef` before `certSecretRef`.
    const secret = this.#referencedSecrets.at(-1);
    const data = secret && (await this.#options.readSecret?.(secret));
    if (secret === undefined || data === undefined) return undefined;
    const ca = data.get("ca.crt") ?? data.get("caFile");
    const cert = data.get("tls.crt") ?? data.get("certFile");
    const key = data.get("tls.key") ?? data.get("keyFile");
    if ((ca ?? cert) === undefined) {
      if (secret === this.credentialsSecret) return undefined;
      throw secretError(secret, "has neither ca.crt nor tls.crt");
    }
    const certificates = { origin, ca, cert, key };
    if (areValid(certificates)) return certificates;
    throw secretError(
      secret,
      "needs PEM text in ca.crt, or a matching pair in tls.crt and tls.key",
    );
  }
}

function findUserAndPassword(secret: SecretUse, data: SecretData): string | undefined {
  const dockerConfig = data.get(".dockerconfigjson");
  if (dockerConfig !== undefined) return findDockerLogin(secret, dockerConfig);
  const [username, password] = [data.get("username"), data.get("password")];
  if (username !== undefined && password !== undefined) return `${username}:${password}`;
  const hasOnlyCertificates =
    (username ?? password) === undefined && CERTIFICATE_KEYS.some((key) => data.has(key));
  if (hasOnlyCertificates) return undefined;
  throw secretError(secret, "needs username and password, bearerToken or .dockerconfigjson");
}

/**
 * The `user:password` of the most specific entry that matches the registry. The entries of other
 * registries are never used.
 */
function findDockerLogin(secret: SecretUse, text: string): string | undefined {
  const auths = objectAt(parseJson(text), "auths");
  if (auths === undefined) throw secretError(secret, "has no auths in .dockerconfigjson");
  const [name] = Object.keys(auths)
    .filter((each) =>
      normalizeRegistryPrefix(secret.url ?? "").startsWith(normalizeRegistryPrefix(each)),
    )
    .toSorted((a, b) => normalizeRegistryPrefix(b).length - normalizeRegistryPrefix(a).length);
  if (name === undefined) return undefined;
  const [auth, username, password] = ["auth", "username", "password"].map((key) =>
    textAt(auths, name, key),
  );
  if (auth !== undefined && auth !== "") return String(Buffer.from(auth, "base64"));
  if (username !== undefined && password !== undefined) return `${username}:${password}`;
  throw secretError(secret, "has no password for this registry in .dockerconfigjson");
}

/** Reduces a registry address to `host/path/`, without scheme, API version or Docker Hub's aliases. */
function normalizeRegistryPrefix(address: string): string {
  return address
    .replace(/^\w+:\/\//, "")
    .replace(DOCKER_HUB, "docker.io")
    .replace(/^([^/]+)\/v[12]\/$/, "$1")
    .replace(/\/?$/, "/");
}

function areValid({ ca, cert, key }: Certificates): boolean {
  try {
    if (cert !== undefined) createSecureContext({ cert, key });
    const isCaValid = ca === undefined || new X509Certificate(ca).raw.length > 0;
    return isCaValid && (cert === undefined) === (key === undefined);
  } catch {
    return false;
  }
}

function secretError(secret: SecretUse, reason: string): SourceError {
  return new SourceError("not-found", `${describeSecretUse(secret)} ${reason}`);
}
