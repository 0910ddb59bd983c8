import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { SourceSettings } from "../stack/connect-stack.ts";
import { makeRepository } from "./git-repository.ts";
import { type GitServer, startGitServer } from "./git-server.ts";

/**
 * Where a repository is hosted: in a folder, or behind Git's HTTP server with a token and its own
 * CA.
 */
export const HOSTS = ["a folder", "an https server"] as const;

/** The server's token. It is distinctive, so that tests can search the agent's output for it. */
export const GIT_TOKEN = "t0ken-of-the-git-server";

/** A new bare repository. Tests change it directly in its folder. */
export interface HostedRepository {
  readonly folder: string;
  readonly source: SourceSettings;
  /** `undefined` for a folder. */
  readonly server: GitServer | undefined;
  /**
   * Installs a `pre-receive` hook that rejects pushes with this message. `undefined` removes the
   * hook.
   */
  refusePushes(message: string | undefined): Promise<void>;
}

export async function hostRepository(host: (typeof HOSTS)[number]): Promise<HostedRepository> {
  const root = await mkdtemp(join(tmpdir(), "lockstep-host-"));
  const folder = await makeRepository(join(root, "shop.git"));
  const server =
    host === "a folder" ? undefined : await startGitServer({ root, user: "bot", token: GIT_TOKEN });
  onTestFinished(async () => {
    await server?.close();
    await rm(root, { recursive: true, force: true });
  });
  return {
    folder,
    server,
    source: server === undefined ? { url: folder } : await prepareSource(server, root),
    async refusePushes(message) {
      const hook = join(folder, "hooks", "pre-receive");
      if (message === undefined) {
        await rm(hook);
        return;
      }
      await writeFile(hook, `#!/bin/sh\necho '${message}' >&2\nexit 1\n`);
      await chmod(hook, 0o755);
    },
  };
}

/** Writes the token file, and returns the source settings for the repository on the server. */
async function prepareSource(server: GitServer, root: string): Promise<SourceSettings> {
  const tokenFile = join(root, "token");
  await writeFile(tokenFile, `${GIT_TOKEN}\n`);
  return { url: `${server.url}/shop.git`, caFile: server.caFile, tokenFile, username: "bot" };
}
