import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { request } from "undici";
import { GiteaClient } from "../forge/gitea-client.ts";
import { type ChildProgram, ChildPrograms } from "./child-programs.ts";
import { freePorts } from "./free-ports.ts";
import { programPath } from "./programs.ts";
import { untilReady } from "./until-ready.ts";

/** A running Gitea with one administrator. */
export interface Gitea {
  /** `http://127.0.0.1:<port>`; a repository is `<url>/<owner>/<name>.git`. */
  readonly url: string;
  /** The API's base URL, as the configuration expects it. */
  readonly api: string;
  /** A client with the administrator's token. */
  readonly admin: GiteaClient;
  /** Stops the process and keeps its data. */
  stopServer(): Promise<void>;
  /** Starts the process again on the same port, unless it is running. */
  startServer(): Promise<void>;
  /** Stops the process and removes its folder. */
  stop(): Promise<void>;
}

const ADMIN = "root-of-forge";
const PROGRAM = "gitea";

/** Starts Gitea with SQLite on a free loopback port, in offline mode. */
export async function startGitea(
  /** The maximum number of items on a page of a list. */
  { pageSize = 50 }: { readonly pageSize?: number } = {},
): Promise<Gitea> {
  const program = programPath(PROGRAM);
  const folder = await mkdtemp(join(tmpdir(), "lockstep-gitea-"));
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const config = join(folder, "app.ini");
  const pathFlags = ["--work-path", folder, "--config", config];
  const programs = new ChildPrograms(folder);
  const internalToken = randomBytes(32).toString("hex");
  let server: ChildProgram | undefined;
  async function startServer(): Promise<void> {
    if (server?.hasExited() === false) return;
    server = programs.start(PROGRAM, program, ["web", ...pathFlags]);
    await untilReady(server, async () => {
      const response = await request(`${url}/api/healthz`);
      await response.body.dump();
      return response.statusCode === 200;
    });
  }
  try {
    await writeFile(config, appIniText({ folder, port, pageSize, internalToken }));
    await writeHooks(join(folder, "hooks"), {
      command: [program, ...pathFlags],
      url,
      internalToken,
    });
    await promisify(execFile)(program, ["migrate", ...pathFlags]);
    const token = await createAdmin(program, pathFlags);
    await startServer();
    return {
      url,
      api: `${url}/api/v1`,
      admin: new GiteaClient(`${url}/api/v1`, { user: ADMIN, token }),
      startServer,
      stopServer: async () => programs.stopProgram(PROGRAM),
      stop: async () => programs.stop(),
    };
  } catch (error) {
    const tail = await programs.logTail(PROGRAM).catch(() => "");
    await programs.stop();
    throw new Error(`Gitea did not start\n${tail}`, { cause: error });
  }
}

/**
 * Writes faster replacements for the Git hooks that Gitea puts into each repository. Gitea's hooks
 * start the `gitea` program, which is most of the cost of a push, only to send one request to the
 * server. The replacements send that request with curl, and start `gitea` only if it fails, so that
 * a rejected push still gets Gitea's own message. The `update` hook is left out, because it only
 * rejects pushes to `refs/pull`.
 * @see https://github.com/go-gitea/gitea/blob/main/cmd/hook.go
 */
async function writeHooks(
  folder: string,
  server: {
    readonly command: readonly string[];
    readonly url: string;
    readonly internalToken: string;
  },
): Promise<void> {
  await mkdir(folder);
  const command = server.command.map((word) => `'${word}'`).join(" ");
  const body = JSON.stringify({
    OldCommitIDs: ["$old"],
    NewCommitIDs: ["$new"],
    RefFullNames: ["$ref"],
    UserID: "$GITEA_PUSHER_ID",
    UserName: "$GITEA_PUSHER_NAME",
    PullRequestID: "${GITEA_PR_ID:-0}",
    PushTrigger: "$GITEA_PUSH_TRIGGER",
    GitObjectDirectory: "$GIT_OBJECT_DIRECTORY",
    GitAlternativeObjectDirectories: "$GIT_ALTERNATE_OBJECT_DIRECTORIES",
    GitQuarantinePath: "$GIT_QUARANTINE_PATH",
    // Removes the quotes around the two ids, which are numbers.
  }).replaceAll(/(?<=ID":)"([^"]+)"/g, "$1");
  for (const hook of ["pre-receive", "post-receive"]) {
    const script = `#!/bin/sh
[ "$GITEA_INTERNAL_PUSH" = true ] && exit 0
while read -r old new ref; do
  curl --silent --fail --noproxy '*' --output /dev/null --data ${JSON.stringify(body)} \\
    --header 'Content-Type: application/json' --header 'X-Gitea-Internal-Auth: Bearer ${server.internalToken}' \\
    "${server.url}/api/internal/hook/${hook}/$GITEA_REPO_USER_NAME/$GITEA_REPO_NAME" 2>/dev/null ||
    echo "$old $new $ref" | ${command} hook ${hook} || exit 1
done
`;
    await writeFile(join(folder, hook), script, { mode: 0o700 });
  }
}

async function createAdmin(program: string, pathFlags: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, [
    "admin",
    "user",
    "create",
    ...pathFlags,
    "--admin",
    `--username=${ADMIN}`,
    `--email=${ADMIN}@example.com`,
    `--password=${randomBytes(16).toString("hex")}`,
    "--must-change-password=false",
    "--access-token",
    "--access-token-name=tests",
    "--access-token-scopes=all",
  ]);
  const token = /\b[0-9a-f]{40}\b/.exec(stdout)?.[0];
  if (token === undefined) throw new Error("gitea admin user create printed no token");
  return token;
}

/** @see https://docs.gitea.com/administration/config-cheat-sheet */
function appIniText(options: {
  readonly folder: string;
  readonly port: number;
  readonly pageSize: number;
  readonly internalToken: string;
}): string {
  return `APP_NAME = Gitea
RUN_USER = ${userInfo().username}
RUN_MODE = prod
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
PROTOCOL = http
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${options.port}
ROOT_URL = http://127.0.0.1:${options.port}/
APP_DATA_PATH = ${join(options.folder, "data")}
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
PATH = ${join(options.folder, "gitea.db")}
SQLITE_JOURNAL_MODE = WAL
[repository]
ROOT = ${join(options.folder, "repositories")}
DEFAULT_BRANCH = main
[git.config]
core.hooksPath = ${join(options.folder, "hooks")}
[security]
INSTALL_LOCK = true
INTERNAL_TOKEN = ${options.internalToken}
; The default number of iterations slows every request with a password.
PASSWORD_HASH_ALGO = pbkdf2$100$50
SECRET_KEY = ${randomBytes(32).toString("hex")}
[service]
DISABLE_REGISTRATION = true
[api]
MAX_RESPONSE_ITEMS = ${options.pageSize}
[webhook]
ALLOWED_HOST_LIST = loopback
[queue]
TYPE = channel
[indexer]
ISSUE_INDEXER_TYPE = db
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[log]
MODE = console
LEVEL = warn
`;
}
