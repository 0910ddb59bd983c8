import { resolve } from "node:path";
import pLimit from "p-limit";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { listSecretUses } from "../../core/config/secret-refs.ts";
import { isCredentialName } from "../../core/model/base/credential-names.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import type { KnownCredentials } from "../../core/model/masking/known-credentials.ts";
import type { CredentialsPort } from "../../ports/credentials-port.ts";
import type { SecretReader } from "../../ports/secret-reader.ts";
import { type CredentialRecorder, TokenFile } from "./secrets.ts";

const CONCURRENT_READS_MAX = 8;

/** The variables with which sops reaches keys and key services. */
const SOPS_VARIABLE = /^(?:SOPS|AWS|AZURE|GOOGLE|VAULT)_/;

/**
 * Finds the credentials that the configuration names. Many are first used long after the start,
 * such as a notification's URL, and a user may paste one before that.
 */
export class ConfiguredCredentials implements CredentialsPort {
  readonly known: KnownCredentials;
  readonly #variables: Readonly<Record<string, string | undefined>>;
  readonly #files = new Map<string, TokenFile>();
  /** By Secret. Each is read once here, and again whenever it is used. */
  readonly #secretReads = new Map<string, (() => Promise<unknown>) | "started">();
  readonly #limit = pLimit(CONCURRENT_READS_MAX);
  #secretsRead: Promise<unknown> = Promise.resolve();
  #lastConfig: AgentConfig | undefined;

  constructor(known: KnownCredentials, variables: Readonly<Record<string, string | undefined>>) {
    this.known = known;
    this.#variables = variables;
  }

  readonly record: CredentialRecorder = (values) => this.known.add(values);

  /** Reads and records the token in a section's `tokenEnv`. */
  readonly readToken = (section?: {
    readonly tokenEnv?: string | undefined;
  }): string | undefined => {
    const token = section?.tokenEnv === undefined ? undefined : this.#variables[section.tokenEnv];
    this.record([token ?? ""]);
    return token;
  };

  /** Notes where the credentials of a configuration are. Only variables are read now. */
  addConfig(config: AgentConfig, configFolder: string): void {
    if (config === this.#lastConfig) return;
    this.#lastConfig = config;
    const { auth, hooks } = config.agent;
    const settings = [hooks, auth?.oidc, ...config.stacks.flatMap(credentialSettingsOf)];
    for (const [key, value] of settings.flatMap((each) => Object.entries(each ?? {}))) {
      if (typeof value !== "string") continue;
      if (/^(?:token|secret|clientSecret|url)Env$/.test(key)) this.readToken({ tokenEnv: value });
      if (/^(?:token|secret|clientSecret|url|\w+Key)File$/.test(key)) {
        this.#addFile(resolve(configFolder, value));
      }
    }
    const receivers = config.stacks.flatMap(({ notifications = [] }) => notifications);
    this.known.add(receivers.flatMap(({ url }) => url ?? []));
    for (const [name, value = ""] of Object.entries(this.#variables)) {
      if (name === "SOPS_AGE_KEY_FILE") this.#addFile(value);
      else if (SOPS_VARIABLE.test(name) && isCredentialName(name)) this.known.add([value]);
      else if (/^https?_proxy$/i.test(name)) this.known.add([/:([^:/]*)@/.exec(value)?.[1] ?? ""]);
    }
  }

  /** Notes the Secrets that a stack refers to. @param read Records what it reads. */
  addSecrets(stack: StackConfig, read: SecretReader): void {
    for (const use of listSecretUses(stack)) {
      const key = JSON.stringify(use.ref);
      if (!this.#secretReads.has(key)) this.#secretReads.set(key, async () => read(use));
    }
  }

  async refresh(): Promise<void> {
    for (const [key, read] of this.#secretReads) {
      if (read === "started") continue;
      this.#secretReads.set(key, "started");
      const reading = this.#limit(read).catch((error: unknown) => {
        skipUnreadable(error);
        if (error.code === "unreachable") this.#secretReads.set(key, read);
      });
      this.#secretsRead = Promise.all([this.#secretsRead, reading]).then(() => undefined);
    }
    const fileReads = [...this.#files.values()].map(async (file) =>
      file.read().catch(skipUnreadable),
    );
    await Promise.all([this.#secretsRead, ...fileReads]);
  }

  #addFile(path: string): void {
    if (this.#files.has(path)) return;
    this.#files.set(path, new TokenFile(path, this.record));
  }
}

/** The sections of a stack that may name a file or a variable with a credential. */
function credentialSettingsOf(stack: StackConfig): readonly (object | undefined)[] {
  const { source, reports, previews, decryption, remotes, notifications = [] } = stack;
  const forges = [source, reports.pullRequest, previews, stack.environments?.forge];
  return [
    ...forges,
    ...forges.map((each) => each?.githubApp),
    reports,
    decryption,
    ...remotes.credentials,
    ...notifications,
  ];
}

/** The code that needs a credential reports why it cannot be read. */
function skipUnreadable(error: unknown): asserts error is AgentError {
  if (!(error instanceof AgentError)) throw error;
}
