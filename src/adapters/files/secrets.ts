import { createReadStream } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import type { WebhooksConfig } from "../../core/config/agent-config.ts";
import { decodeText } from "../../core/manifests/files/text-encoding.ts";
import { SourceError, type SourceErrorCode } from "../../core/model/base/errors.ts";
import { errorCode } from "./errors.ts";

const TOKEN_BYTES_MAX = 64 * 1024;

/** Records credentials that were just read, so that they are withheld from all output. */
export type CredentialRecorder = (values: readonly string[]) => void;

export interface RecordingOptions {
  readonly recordCredentials?: CredentialRecorder | undefined;
}

/**
 * A secret in a file, trimmed. The file is read again when it changes, so that rotated tokens take
 * effect.
 */
export class TokenFile {
  readonly #path: string;
  readonly #record: CredentialRecorder | undefined;
  readonly #label: string;
  #cached = { fingerprint: "", token: "" };

  /** @param label Names the file in error messages. */
  constructor(path: string, record: CredentialRecorder | undefined, label = "the token file") {
    this.#record = record;
    this.#path = path;
    this.#label = label;
  }

  /** @throws {SourceError} `unauthorized` if the file is unreadable, empty or too large. */
  async read(): Promise<string> {
    try {
      const { mtimeMs, size, ino } = await stat(this.#path);
      const fingerprint = `${mtimeMs} ${size} ${ino}`;
      if (fingerprint !== this.#cached.fingerprint) {
        const text = size > TOKEN_BYTES_MAX ? "" : decodeText(await readFile(this.#path)).text;
        this.#cached = { fingerprint, token: text.trim() };
      }
    } catch (error) {
      throw new SourceError("unauthorized", `${this.#label} ${this.#path} cannot be read`, error);
    }
    if (this.#cached.token === "") {
      throw new SourceError("unauthorized", `${this.#label} ${this.#path} is empty or too large`);
    }
    this.#record?.([this.#cached.token]);
    return this.#cached.token;
  }
}

/** A reader for the token in `tokenFile`, or else in a variable. `undefined` if neither has one. */
export function openToken(
  tokenFile: string | undefined,
  options: RecordingOptions & { readonly configFolder: string; readonly token: string | undefined },
  label?: string,
): (() => Promise<string>) | undefined {
  const { configFolder, recordCredentials } = options;
  const token = options.token?.trim() ?? "";
  if (tokenFile === undefined) return token === "" ? undefined : async () => token;
  const file = new TokenFile(resolve(configFolder, tokenFile), recordCredentials, label);
  return async () => file.read();
}

const KEY_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Reads a text file of keys. Keys pasted into a Secret often have CRLF line ends or no final
 * newline, which OpenSSH rejects, so both are repaired.
 *
 * @param setting The configuration key that names the file.
 * @param code The code of the `SourceError` that is thrown if the file is unreadable or too large.
 */
export async function readKeyFile(
  path: string,
  setting: string,
  code: SourceErrorCode,
): Promise<string> {
  const bytes = await buffer(createReadStream(path, { end: KEY_BYTES_MAX })).catch(
    (error: unknown) => {
      const reason = errorCode(error);
      if (reason === undefined) throw error;
      throw new SourceError(code, `cannot read ${path} (${reason}); check ${setting}`, error);
    },
  );
  if (bytes.length > KEY_BYTES_MAX) {
    throw new SourceError(code, `${path} is larger than 4 MiB; check ${setting}`);
  }
  return `${bytes.toString("utf8").replaceAll("\r\n", "\n").trimEnd()}\n`;
}

/**
 * Returns a reader for the webhook secret, from a file or a variable, or `undefined` if webhooks
 * are not configured. The reader throws `SourceError` if the secret is missing.
 */
export function openWebhookSecret(
  webhooks: WebhooksConfig | undefined,
  options: {
    /** The folder of the config file. */
    readonly configFolder: string;
    /** Reads an environment variable. */
    readonly read: (variable: string) => string | undefined;
    readonly recordCredentials: CredentialRecorder;
  },
): (() => Promise<string>) | undefined {
  if (webhooks === undefined) return undefined;
  const { secretFile, secretEnv = "" } = webhooks;
  const token = secretFile === undefined ? options.read(secretEnv)?.trim() : undefined;
  if (token !== undefined) options.recordCredentials([token]);
  const read = openToken(secretFile, { ...options, token }, "the webhook secret file");
  return read ?? (async () => requireVariable(secretEnv));
}

/**
 * The trimmed value of a variable that holds a secret.
 * @throws {SourceError} `unauthorized` if it is empty or not set.
 */
export function requireVariable(name: string, value = ""): string {
  if (value.trim() !== "") return value.trim();
  throw new SourceError("unauthorized", `the variable ${name} is empty or not set`);
}
