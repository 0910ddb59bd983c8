import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ENVIRONMENT } from "../support/real/environment.ts";
import { onPath } from "../support/real/programs.ts";

export const IMAGE = ENVIRONMENT.image ?? "localhost/lockstep:test";

/** Without this, and unlike Docker, buildah asks the registry for a newer image than the local one. */
export const PULL_IF_MISSING = "--pull=missing";

/** The Deployment's `runAsUser` and `fsGroup`. */
const USER_ID = 65532;

interface ContainerOptions {
  /** Replaces the image's entry point. */
  readonly command?: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Folders of this machine, by their path in the container. They are read-only. */
  readonly mounts?: Readonly<Record<string, string>>;
}

/** How to start a container, and how to signal its process 1. */
interface Launch {
  readonly commandLine: readonly [string, ...string[]];
  readonly signal: (name: NodeJS.Signals, launcherPid: number) => void;
}

/** buildah comes first because it needs no daemon, which a `docker` on the PATH may lack. */
export function findEngine(): "buildah" | "docker" {
  if (process.getuid?.() === 0 && isOnPath("buildah") && isOnPath("bwrap")) return "buildah";
  if (isOnPath("docker")) return "docker";
  throw new Error("The image tests need Docker, or else root with buildah and bubblewrap.");
}

function isOnPath(file: string): boolean {
  return onPath(file).length > 0;
}

/**
 * Opens the image, to run it under the Deployment's restrictions. Its containers share this machine's
 * network, because the test servers listen on loopback. The caller must close it.
 */
export function openImage() {
  const copy =
    findEngine() === "buildah" ? buildah("from", "--quiet", PULL_IF_MISSING, IMAGE) : undefined;
  return {
    start: (options: ContainerOptions) =>
      start(copy === undefined ? withDocker(options) : withBubblewrap(copy, options)),
    close(): void {
      if (copy !== undefined) buildah("rm", copy);
    },
  };
}

function start({ commandLine: [file, ...args], signal }: Launch) {
  const child = spawn(file, args, { stdio: ["ignore", "pipe", "pipe"] });
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text: string) => {
      output[name] += text;
    });
  }
  return {
    output: () => `${output.stdout}${output.stderr}`,
    exited: once(child, "close").then(([code]) => ({ code, ...output })),
    signal(name: NodeJS.Signals): void {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (isRunning && child.pid !== undefined) signal(name, child.pid);
    },
  };
}

function withDocker({ command, args, env = {}, mounts = {} }: ContainerOptions): Launch {
  const container = `lockstep-test-${randomUUID()}`;
  const options = [
    ["--rm", "--name", container, "--network=host", "--memory=1g"],
    ["--read-only", "--tmpfs=/work:exec,mode=777"],
    [`--user=${USER_ID}`, "--cap-drop=ALL", "--security-opt=no-new-privileges"],
    ...Object.entries(env).map(([name, value]) => ["--env", `${name}=${value}`]),
    ...Object.entries(mounts).map(([path, folder]) => ["--volume", `${folder}:${path}:ro`]),
    command === undefined ? [] : ["--entrypoint", command],
  ];
  return {
    commandLine: ["docker", "run", ...options.flat(), IMAGE, ...args],
    signal: (name) => execFileSync("docker", ["kill", "--signal", name, container]),
  };
}

/** `buildah run` cannot make the root read-only, so bubblewrap runs buildah's copy of the image. */
function withBubblewrap(copy: string, options: ContainerOptions): Launch {
  const { command, args, env = {}, mounts = {} } = options;
  const root = buildah("mount", copy);
  const { Entrypoint, Env, WorkingDir } = JSON.parse(buildah("inspect", copy)).OCIv1.config;
  const binds = Object.entries(mounts).map(([path, folder]) => {
    // `/var/run` is an absolute link, which would lead out of the image.
    const target = path.replace(/^\/var\/run\//, "/run/");
    // Unlike `mkdir`, this ignores the umask, also for the parents.
    execFileSync("install", ["-d", join(root, target)]);
    return ["--ro-bind", folder, target];
  });
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  const words = [
    ["--unshare-pid", "--as-pid-1", "--die-with-parent", "--chdir", WorkingDir],
    ["--ro-bind", root, "/", "--proc", "/proc", "--dev", "/dev"],
    ["--perms", "1777", "--tmpfs", "/dev/shm", "--perms", "0777", "--tmpfs", "/work"],
    ...binds,
    ["/usr/bin/setpriv", `--reuid=${USER_ID}`, `--regid=${USER_ID}`, "--clear-groups"],
    ["--no-new-privs", "--bounding-set=-all", "--inh-caps=-all", "--pdeathsig=keep"],
    ["/usr/bin/env", "-i", "HOME=/work", ...Env, ...variables],
    command === undefined ? Entrypoint : [command],
  ];
  return {
    commandLine: ["bwrap", ...words.flat(), ...args],
    // bubblewrap forwards no signals to its only child.
    signal(name, pid) {
      const child = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"), 10);
      if (!Number.isNaN(child)) process.kill(child, name);
    },
  };
}

function buildah(...args: readonly string[]): string {
  return execFileSync("buildah", args, { encoding: "utf8" }).trim();
}
