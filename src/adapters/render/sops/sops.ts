import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { devNull } from "node:os";
import { join } from "node:path";
import { LRUCache } from "lru-cache";
import pLimit from "p-limit";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  NO_DECRYPTION_KEY,
  PGP_KEY_ADVICE,
  withSecretErrors,
} from "../../../core/manifests/render/secret-errors.ts";
import {
  type DecryptionSettings,
  type TenantKeyLimit,
  usesAgentKeys,
} from "../../../core/manifests/render/settings.ts";
import { sha256Hex } from "../../digest/digests.ts";
import type { SecretOptions } from "../../http/server-secrets.ts";
import {
  findProgram,
  type Host,
  type Program,
  type ProgramResult,
  runProgram,
} from "../process/program.ts";
import { withScratchFolder } from "../process/scratch.ts";
import { agentEnv, isolatedEnv, keyringEnv } from "./environment.ts";
import { explainFailure, isKeyUnavailable } from "./failure.ts";
import {
  type Decrypted,
  detectFormat,
  findSecrets,
  hasOnlyPgpKeys,
  hasPgpKey,
  type SopsFormat,
} from "./format.ts";
import { findUnprovenNamespace, hasOnlyOwnNamespaces } from "./namespaces.ts";
import { SOPS_PLACEHOLDERS } from "./placeholders.ts";
import { readSecretKeys, type SecretKeys } from "./secret-keys.ts";

const SOPS: Program = { names: ["sops"], installUrl: "https://github.com/getsops/sops/releases" };
const CACHED_BYTES_MAX = 16 * 2 ** 20;
const CONCURRENT_RUNS_MAX = 4;
const NO_KEYS: SecretKeys = { age: "", pgp: Buffer.alloc(0) };

interface Input {
  readonly where: string;
  readonly encrypted: Buffer;
  readonly format: SopsFormat;
  /** The keys to try. */
  readonly settings: DecryptionSettings;
}

interface SopsOptions extends SecretOptions {
  readonly tenant?: TenantKeyLimit | undefined;
  /**
   * If set, a stack that names no key gets placeholders, so no key service is asked. This is
   * called for each encrypted file.
   */
  readonly onMissingKey?: ((path: string) => void) | undefined;
  /** If set, a file that none of the keys at hand decrypts gets placeholders, and this is called. */
  readonly onUnavailableKey?: ((path: string) => void) | undefined;
}

/** Decrypts the files of one stack. Plaintext arrives through a pipe and is cached in memory only. */
export class Sops {
  readonly #settings: DecryptionSettings | undefined;
  readonly #host: Host;
  readonly #options: SopsOptions;
  readonly #limitRuns = pLimit(CONCURRENT_RUNS_MAX);
  readonly #cache = new LRUCache<string, Decrypted>({
    maxSize: CACHED_BYTES_MAX,
    sizeCalculation: ({ bytes }) => bytes.length + 1,
  });

  /** @param settings `ageKeyFile` must be an absolute path. */
  constructor(settings: DecryptionSettings | undefined, host: Host, options: SopsOptions = {}) {
    this.#options = options;
    this.#settings = settings;
    this.#host = host;
  }

  /**
   * Decrypts a file, or returns `undefined` if it needs no decryption. The result has placeholders
   * if `onMissingKey` applies, or if there is no cluster to read the required keys from.
   */
  async decrypt(path: string, encrypted: Buffer): Promise<Decrypted | undefined> {
    const format = await detectFormat(path, encrypted);
    if (format === undefined) return undefined;
    const cacheKey = `${format} ${sha256Hex(encrypted)}`;
    const cached = this.#cache.get(cacheKey);
    if (cached !== undefined) return cached;
    const { onMissingKey } = this.#options;
    const namedKey = this.#settings?.ageKeyFile ?? this.#settings?.secretRef;
    if (namedKey === undefined && onMissingKey !== undefined) {
      onMissingKey(path);
      return SOPS_PLACEHOLDERS.decrypt(path, encrypted);
    }
    const settings = this.#settings;
    if (settings === undefined) {
      const linesSoFar = encrypted.subarray(0, encrypted.indexOf("ENC[")).toString().split("\n");
      throw new RenderError({
        where: `${path}:${linesSoFar.length}`,
        ...NO_DECRYPTION_KEY,
        ...(hasOnlyPgpKeys(encrypted) && { expected: PGP_KEY_ADVICE }),
      });
    }
    const bytes = await this.#limitRuns(async () =>
      this.#decryptWithinLimit({ where: path, encrypted, format, settings }),
    );
    if (bytes === undefined) return SOPS_PLACEHOLDERS.decrypt(path, encrypted);
    const decrypted = { bytes, secrets: [...new Set(await findSecrets(format, encrypted, bytes))] };
    this.#cache.set(cacheKey, decrypted);
    return decrypted;
  }

  /** A digest of the keys that `decrypt` would use. `undefined` if they cannot be read. */
  async identifyKeys(): Promise<string | undefined> {
    if (this.#settings === undefined) return "";
    const { ageKeyFile, secretRef } = this.#settings;
    const { SOPS_AGE_KEY, SOPS_AGE_KEY_FILE } = this.#host.variables;
    const file = ageKeyFile ?? SOPS_AGE_KEY_FILE;
    const [keys] = await Promise.allSettled([
      Promise.all([
        file && readFile(file, "utf8"),
        secretRef && readSecretKeys(secretRef, this.#options),
      ]),
    ]);
    if (keys.status === "rejected") return undefined;
    return sha256Hex(JSON.stringify([keys.value, SOPS_AGE_KEY]));
  }

  /** A tenant's own Secret decrypts any file, so it goes first, and its error is the one to report. */
  async #decryptWithinLimit(input: Input): Promise<Buffer | undefined> {
    const { tenant } = this.#options;
    if (tenant === undefined) return this.#decryptWithAvailableKeys(input);
    if (!tenant.ownsSecret) return this.#decryptWithInheritedKeys(input, tenant);
    const { secretRef, ignoreMac, ageKeyFile, inheritsAgentKeys } = input.settings;
    const withOwn = this.#decryptWithAvailableKeys({
      ...input,
      settings: { secretRef, ignoreMac },
    });
    if (ageKeyFile === undefined && inheritsAgentKeys !== true) return withOwn;
    return orElse(withOwn, async () =>
      this.#decryptWithInheritedKeys({ ...input, settings: { ageKeyFile } }, tenant),
    );
  }

  async #decryptWithInheritedKeys(
    input: Input,
    { ownsNamespace }: TenantKeyLimit,
  ): Promise<Buffer | undefined> {
    const { where, encrypted, format } = input;
    const reason = await findUnprovenNamespace(encrypted, format, ownsNamespace);
    if (reason !== undefined) throw inheritedKeyError(where, reason);
    const settings = { ...input.settings, ignoreMac: false };
    const plaintext = await this.#decryptWithAvailableKeys({ ...input, settings });
    if (plaintext === undefined || (await hasOnlyOwnNamespaces(plaintext, ownsNamespace))) {
      return plaintext;
    }
    throw inheritedKeyError(where, "it was not encrypted for the stack's own namespace");
  }

  /** @returns `undefined` if the file needs `decryption.secretRef`, and there is no cluster to read it from. */
  async #decryptWithAvailableKeys(input: Input): Promise<Buffer | undefined> {
    const { secretRef, ageKeyFile, inheritsAgentKeys } = input.settings;
    if (secretRef === undefined) return this.#run(input, NO_KEYS);
    const keysRead = withSecretErrors(input.where, readSecretKeys(secretRef, this.#options));
    const keys = await keysRead.catch(() => undefined);
    if (keys !== undefined) return this.#run(input, keys);
    const hasOtherKeys = ageKeyFile !== undefined || inheritsAgentKeys === true;
    return orElse(
      keysRead.then(() => undefined),
      async () => (hasOtherKeys ? this.#run(input, NO_KEYS) : undefined),
    );
  }

  async #run(input: Input, keys: SecretKeys): Promise<Buffer | undefined> {
    const { where, encrypted, settings } = input;
    const pgp = hasPgpKey(encrypted) ? keys.pgp : NO_KEYS.pgp;
    let result = await this.#runSops(input, { ...keys, pgp });
    // sops reads one keyring, so the agent's own needs another run.
    if (!result.ok && pgp.length > 0 && usesAgentKeys(settings) && this.#hasOwnKeyring) {
      const withOwnKeyring = await this.#runSops(input, { ...keys, pgp: NO_KEYS.pgp });
      if (withOwnKeyring.ok) result = withOwnKeyring;
    }
    if (result.ok) return result.output;
    const { onUnavailableKey } = this.#options;
    if (onUnavailableKey === undefined || !isKeyUnavailable(result.stderr)) {
      const needsPgp = isKeyUnavailable(result.stderr) && hasOnlyPgpKeys(encrypted);
      throw decryptionError(where, explainFailure(result.stderr), needsPgp);
    }
    onUnavailableKey(where);
    return undefined;
  }

  get #hasOwnKeyring(): boolean {
    const { GNUPGHOME, HOME = "/" } = this.#host.variables;
    return existsSync(GNUPGHOME ?? join(HOME, ".gnupg"));
  }

  async #runSops(input: Input, keys: SecretKeys): Promise<ProgramResult> {
    const { where, encrypted, format, settings } = input;
    const { variables, scratchParents, secretScratchParents, timeoutMs } = this.#host;
    const path = await findProgram(SOPS, variables, where);
    await this.#recordKeyFile(input);
    const hasKeyring = keys.pgp.length > 0;
    return withScratchFolder(hasKeyring ? secretScratchParents : scratchParents, async (cwd) => {
      await writeFile(join(cwd, "input"), encrypted);
      if (hasKeyring) await writeFile(join(cwd, "secring.gpg"), keys.pgp, { mode: 0o600 });
      const types = [`--input-type=${format}`, `--output-type=${format}`];
      const mac = settings.ignoreMac === true ? ["--ignore-mac"] : [];
      const args = [`--config=${devNull}`, "--decrypt", ...types, ...mac, "input"];
      const base = usesAgentKeys(settings) ? agentEnv(variables) : isolatedEnv(cwd);
      const env = {
        ...base,
        ...(hasKeyring && keyringEnv(cwd)),
        ...(keys.age !== "" && { SOPS_AGE_KEY: `${base["SOPS_AGE_KEY"] ?? ""}\n${keys.age}` }),
        ...(settings.ageKeyFile !== undefined && { SOPS_AGE_KEY_FILE: settings.ageKeyFile }),
      };
      return runProgram({ path, args, cwd, env, timeoutMs, where, purpose: "fetch" }, this.#host);
    });
  }

  async #recordKeyFile({ where, settings: { ageKeyFile } }: Input): Promise<void> {
    if (ageKeyFile === undefined) return;
    const keys = await readFile(ageKeyFile, "utf8").catch(() => {
      throw decryptionError(where, `cannot read the key file ${ageKeyFile}`);
    });
    this.#options.recordCredentials?.([keys]);
  }
}

/** The plaintext of the first attempt, or else of the second. If neither has one, the first's result stands. */
async function orElse(
  first: Promise<Buffer | undefined>,
  second: () => Promise<Buffer | undefined>,
): Promise<Buffer | undefined> {
  return (await first.catch(() => undefined)) ?? (await second().catch(() => undefined)) ?? first;
}

function inheritedKeyError(where: string, reason: string): RenderError {
  return new RenderError({
    where,
    what: `a tenant cannot decrypt this file with an inherited key: ${reason}`,
    expected:
      "a manifest that was encrypted with its own metadata.namespace, or the tenant's own key in decryption.secretRef, followed by lockstep install",
  });
}

function decryptionError(where: string, reason: string, needsPgp = false): RenderError {
  const what = `the file is encrypted with SOPS and cannot be decrypted: ${reason}`;
  const expected = needsPgp
    ? PGP_KEY_ADVICE
    : "a file that sops decrypts with decryption.ageKeyFile, decryption.secretRef or, for decryption: {}, the agent's own keys";
  return new RenderError({ where, what, expected }, { isTransient: true });
}
