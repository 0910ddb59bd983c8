import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ENVIRONMENT } from "./environment.ts";

const DOCKERFILE = join(import.meta.dirname, "../../../Dockerfile");
const BUILD_TIMEOUT_MS = 1_800_000;

/** The Dockerfile's `go install` command for a program, with its version filled in. */
function readInstallCommand(name: string): string {
  const text = readFileSync(DOCKERFILE, "utf8").replaceAll(/\\\n\s*/g, "");
  const variable = `${name.toUpperCase()}_VERSION`;
  const version = new RegExp(`^ARG ${variable}=(.+)`, "m").exec(text)?.[1];
  const command = new RegExp(`^RUN (go install .*\\{${variable}\\}.*)`, "m").exec(text)?.[1];
  if (version === undefined || command === undefined) {
    throw new Error(`The Dockerfile does not install ${name} at the version ${variable}`);
  }
  return command.replaceAll(`\${${variable}}`, version);
}

/**
 * The path of a program of the Dockerfile's stage `tools`. It is built on first use, by the same command.
 * @throws {Error} if Go is missing or the build fails.
 */
export function imageToolPath(name: string): string {
  const command = readInstallCommand(name);
  const digest = createHash("sha256").update(command).digest("hex");
  const folder = join(ENVIRONMENT.cacheDir, digest.slice(0, 16));
  const path = join(folder, name);
  if (existsSync(path)) return path;

  process.stderr.write(`Building ${name} into ${path}\n`);
  // With `auto`, Go downloads a newer toolchain if the program needs one.
  const settings = { GOBIN: folder, GOTOOLCHAIN: "auto", CGO_ENABLED: "0" };
  const flags = { GOFLAGS: "-trimpath -gcflags=all=-dwarf=false" };
  const { status } = spawnSync("sh", ["-c", command], {
    // oxlint-disable-next-line node/no-process-env -- the child only inherits the environment
    env: { ...process.env, ...settings, ...flags },
    stdio: ["ignore", "inherit", "inherit"],
    timeout: BUILD_TIMEOUT_MS,
  });
  if (status !== 0) throw new Error(`Cannot build ${name}, which needs Go on the PATH: ${command}`);
  return path;
}

/** The variables with which the image of a build tunes its memory. `main` is the build's `dist/main.js`. */
export function readMemoryVariables(main: string): Record<string, string> {
  const path = join(main, "../../Dockerfile");
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  const allocator = [...text.matchAll(/\b(LD_PRELOAD|MALLOC_\w+)=(\S+)/g)].map((match) =>
    match.slice(1),
  );
  // The image's other option only sets a limit.
  const [youngGeneration = ""] = /--max-semi-space-size=\d+/.exec(text) ?? [];
  return { ...Object.fromEntries(allocator), NODE_OPTIONS: youngGeneration };
}
