import { dirname, join, resolve } from "node:path";
import type { AgentConfig, SourceConfig, StackConfig } from "../../core/config/agent-config.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import { seedRepository } from "./example/repository.ts";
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

/** What a stack's repository is opened with: each stack has a work folder of its own. */
export function chooseSurroundings(
  of: { readonly config: AgentConfig; readonly stack: StackConfig; readonly configFolder: string },
  outside: Omit<SourceSurroundings, "workDir" | "configFolder" | "madeFrom">,
): SourceSurroundings {
  const { config, stack, configFolder } = of;
  const workDir = join(resolve(configFolder, config.agent.workDir), "stacks", stack.name);
  const madeFrom = locateExample(config, stack, configFolder)?.manifests;
  return { ...outside, workDir, configFolder, madeFrom };
}

/** Whether a stack's source is the example repository: `made` just now, `there` from an earlier start, or another one. */
type Example = "made" | "there" | "other";

/**
 * Makes the example repository from the folder `manifests-example` beside the config, when a stack's source lies in the work
 * folder and is not there yet, so that a first start shows something.
 */
export async function seedExample(
  config: AgentConfig,
  stack: StackConfig,
  configFolder: string,
): Promise<Example> {
  const example = locateExample(config, stack, configFolder);
  if (example === undefined) return "other";
  const isMade = await seedRepository({ ...example, branch: stack.source.branch });
  return isMade ? "made" : "there";
}

/** The example's repository and what it is made from, each of which may not be there; `undefined` for any other source. */
function locateExample(
  config: AgentConfig,
  stack: StackConfig,
  configFolder: string,
): { readonly repository: string; readonly manifests: string } | undefined {
  const location = locateRepository(stack.source.url, configFolder);
  const workDir = resolve(configFolder, config.agent.workDir);
  if (location.kind !== "folder" || dirname(location.path) !== workDir) return undefined;
  return { repository: location.path, manifests: join(configFolder, "manifests-example") };
}
