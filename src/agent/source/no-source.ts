import { SourceError } from "../../core/model/base/errors.ts";
import type { ExternalPort } from "../../ports/external-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";

/**
 * The error for any use of Git, a forge or a renderer by a command that read its configuration from
 * the installed agent, and so has no credentials.
 */
export function noCredentialsError(): SourceError {
  return new SourceError(
    "unsupported",
    "Git is not read with the installed agent's configuration; to read it, pass a configuration file with --config",
  );
}

async function refuse(): Promise<never> {
  throw noCredentialsError();
}

export const NO_EXTERNAL: ExternalPort = { query: refuse, check: refuse };

/** A source that rejects every read, without contacting the repository. */
export const NO_SOURCE: SourcePort = {
  findTip: refuse,
  readTree: refuse,
  readRepositoryTree: refuse,
  findFile: refuse,
  readBytes: refuse,
  readCommit: refuse,
  relate: refuse,
  close: async () => undefined,
};
