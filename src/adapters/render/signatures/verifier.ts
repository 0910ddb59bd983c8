import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TrustedSigners } from "../../../core/manifests/render/settings.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import {
  type EnvironmentVariables,
  findProgram,
  isolatedVariables,
  runProgram,
} from "../process/program.ts";
import { withScratchFolder } from "../process/scratch.ts";
import { DownloadCache } from "../remote/cache.ts";
import { PROXIED_HOST, withProxy } from "../remote/chart-proxy.ts";
import type { Registry } from "../remote/registry.ts";
import { readSigners, type Signer, type SignerOptions, TRUSTED_FILE } from "./signers.ts";

const COSIGN = { names: ["cosign"], installUrl: "https://github.com/sigstore/cosign" };
const REPOSITORY = "artifact";
/** By default, cosign 3 ignores the signatures of cosign 2 once anyone has added one of its own format. */
const FORMATS = [[], ["--new-bundle-format=false"]];
/**
 * An entry of Rekor v2 has no time, so a timestamp authority must vouch for it. cosign knows that
 * since 3.0.5 (sigstore/cosign pull request 4666). Earlier versions print this, and need a flag.
 */
const NO_LOG_TIME = "threshold not met for verified log entry integrated timestamps";
const SIGNED_TIMESTAMPS = "--use-signed-timestamps";
const TIMEOUT_MS = 60_000;
const MESSAGE_LENGTH_MAX = 300;

interface VerifierOptions extends SignerOptions {
  readonly workDir: string;
  readonly variables: EnvironmentVariables;
}

/** @param section The configuration key of the chart or artifact. */
export function openVerifier(
  section: string,
  url: string,
  verify: TrustedSigners | undefined,
  options: Omit<VerifierOptions, "key" | "url">,
): SignatureVerifier | undefined {
  return verify && new SignatureVerifier(verify, { ...options, key: `${section}.verify`, url });
}

/**
 * Runs `cosign verify` behind a proxy on loopback, which serves one repository and nothing else. So cosign
 * gets no credentials, and reaches no host that the stack may not.
 */
export class SignatureVerifier {
  readonly settings: TrustedSigners;
  readonly #options: VerifierOptions;

  constructor(settings: TrustedSigners, options: VerifierOptions) {
    this.settings = settings;
    this.#options = options;
  }

  /**
   * @param knownSigner An earlier result for this digest. While it is trusted, the registry is not asked.
   * @returns an id of the key or identity that signed the manifest. `undefined` if `readSigners` finds none.
   * @throws {SourceError} @throws {RenderError}
   */
  async verify(
    openRegistry: () => Registry,
    digest: string,
    knownSigner?: string,
  ): Promise<string | undefined> {
    const { key, url, workDir } = this.#options;
    const signers = await readSigners(this.settings, this.#options);
    if (signers === undefined) return undefined;
    const ids = signers.map(({ id }) => id);
    if (knownSigner !== undefined && ids.includes(knownSigner)) return knownSigner;
    const cache = new DownloadCache(join(workDir, "signatures"));
    const signerId = await cache.get(JSON.stringify([url, digest, ids]), async () => {
      const registry = openRegistry();
      let failure: string | undefined;
      for (const format of FORMATS) {
        for (const { id, args, fileText } of signers) {
          const signer = { id, args: [...format, ...args], fileText };
          const rejection = await this.#runCosign(registry, digest, signer);
          if (rejection === undefined) return Buffer.from(id);
          failure ??= rejection;
        }
      }
      const message = `${url}@${digest} has no signature that ${key} trusts (cosign: ${failure})`;
      throw new SourceError("unverified-commit", message);
    });
    return String(signerId);
  }

  /** @returns why cosign rejects the manifest, if it does. */
  async #runCosign(
    registry: Registry,
    digest: string,
    signer: Signer,
  ): Promise<string | undefined> {
    const { variables, workDir, key: where } = this.#options;
    const path = await findProgram(COSIGN, variables, where);
    // Log in first, so that cosign holds no slot while a credential helper hangs.
    await registry.resolve(digest);
    const reference = `${PROXIED_HOST}/${REPOSITORY}@${digest}`;
    const args = ["verify", "--allow-http-registry", ...signer.args, reference];
    const result = await withScratchFolder([tmpdir(), join(workDir, "render")], async (cwd) => {
      await writeFile(join(cwd, TRUSTED_FILE), signer.fileText);
      return withProxy(registry.relayAs(REPOSITORY), async (proxy) => {
        const env = isolatedVariables(cwd, proxy);
        const invocation = { path, args, cwd, env, timeoutMs: TIMEOUT_MS, where };
        return runProgram({ ...invocation, purpose: "fetch" }, { variables });
      });
    });
    if (result.ok) return undefined;
    if (result.stderr.includes(NO_LOG_TIME) && !signer.args.includes(SIGNED_TIMESTAMPS)) {
      const timed = { ...signer, args: [SIGNED_TIMESTAMPS, ...signer.args] };
      return this.#runCosign(registry, digest, timed);
    }
    const [, message = "it failed"] = /^Error: (.*)/m.exec(result.stderr) ?? [];
    return message.slice(0, MESSAGE_LENGTH_MAX);
  }
}
