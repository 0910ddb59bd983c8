import { resolve } from "node:path";
import type { SourceConfig } from "../../core/config/agent-config.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import { LocalRepository } from "./local/repository.ts";
import { openRemoteClone, type RepositorySurroundings } from "./remote/clone-settings.ts";
import { locateRepository } from "./remote/location.ts";
import { RemoteRepository } from "./remote/repository.ts";
import { CommitVerifier } from "./signing/commit-verifier.ts";

export interface SourceSurroundings extends RepositorySurroundings {
  readonly clock: ClockPort;
  /** The folder from which the first start makes the repository, when it is the example. */
  readonly madeFrom?: string | undefined;
}

/**
 * The source that the config names: a remote repository or a folder. Nothing is read or requested yet.
 *
 * @throws {SourceError} `unsupported` for URLs that are not read.
 */
export function openSource(
  config: SourceConfig,
  surroundings: SourceSurroundings,
): LocalRepository | RemoteRepository {
  const { workDir, configFolder, searchPath, clock, madeFrom } = surroundings;
  const { path, verify } = config;
  const verifier =
    verify &&
    new CommitVerifier({ keysFile: resolve(configFolder, verify.keysFile), workDir, searchPath });
  const location = locateRepository(config.url, configFolder);
  if (location.kind === "folder") {
    const folder = location.path;
    return new LocalRepository({ folder, ref: config, verifier, path, clock, madeFrom });
  }
  const clone = openRemoteClone(config, { url: location.url, ref: config }, surroundings);
  return new RemoteRepository({ clone, verifier, path });
}
