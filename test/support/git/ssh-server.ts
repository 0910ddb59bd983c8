import { execFile } from "node:child_process";
import { chmod, mkdir, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { ChildPrograms } from "../real/child-programs.ts";
import { freePorts } from "../real/free-ports.ts";
import { programPath } from "../real/programs.ts";

export interface SshServer {
  readonly port: number;
  /** The authorized private key. It is world-readable, like a file in a Secret volume. */
  readonly sshKeyFile: string;
  readonly knownHostsFile: string;
  /** The `ssh://` URL of the repository at an absolute path. */
  urlOf(folder: string): string;
  /** Sets shell commands that run before Git on each login. Empty removes them. */
  intercept(script: string): Promise<void>;
  close(): Promise<void>;
}

/** Writes a key pair to `path` and `path.pub`, and returns the public key. */
export async function generateSshKey(path: string, ...options: string[]): Promise<string> {
  await promisify(execFile)(programPath("ssh-keygen"), [
    "-q",
    "-t",
    "ed25519",
    "-N",
    "",
    "-f",
    path,
    ...options,
  ]);
  return await readFile(`${path}.pub`, "utf8");
}

/**
 * Starts OpenSSH's sshd on a free loopback port. It accepts one key for the current user and runs
 * only git-shell.
 */
export async function startSshServer(): Promise<SshServer> {
  const folder = await mkdtemp(join(tmpdir(), "ssh-server-"));
  const [port = 0] = await freePorts(1);
  const { username, uid } = userInfo();
  const sshKeyFile = join(folder, "client");
  const knownHostsFile = join(folder, "known_hosts");
  const script = join(folder, "login.sh");
  async function intercept(commands: string): Promise<void> {
    await writeFile(script, `${commands}\nexec git shell -c "$SSH_ORIGINAL_COMMAND"\n`);
  }
  await intercept("");
  await generateSshKey(sshKeyFile);
  await chmod(sshKeyFile, 0o644);
  await writeFile(
    knownHostsFile,
    `[127.0.0.1]:${port} ${await generateSshKey(join(folder, "host"))}`,
  );
  await writeFile(
    join(folder, "sshd_config"),
    `ListenAddress 127.0.0.1:${port}
HostKey ${folder}/host
AuthorizedKeysFile ${sshKeyFile}.pub
AuthenticationMethods publickey
# The default post-quantum key exchange is most of the cost of a login.
KexAlgorithms curve25519-sha256
StrictModes no
PidFile none
DisableForwarding yes
AcceptEnv GIT_PROTOCOL
SetEnv HOME=${folder}
ForceCommand exec sh ${script}
`,
  );
  // As root, sshd needs the folder that its system service would create.
  if (uid === 0) await mkdir("/run/sshd", { recursive: true });
  const programs = new ChildPrograms(folder);
  const sshd = programs.start("sshd", programPath("sshd"), [
    "-D",
    "-e",
    "-f",
    join(folder, "sshd_config"),
  ]);
  while (!(await programs.logTail("sshd")).includes("Server listening")) {
    if (sshd.hasExited()) throw new Error(`sshd did not start: ${await programs.logTail("sshd")}`);
    await setTimeout(20);
  }
  return {
    port,
    sshKeyFile,
    knownHostsFile,
    urlOf: (path) => `ssh://${username}@127.0.0.1:${port}${encodeURI(path)}`,
    intercept,
    close: async () => programs.stop(),
  };
}
