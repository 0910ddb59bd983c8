import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { ENVIRONMENT } from "./environment.ts";

/** How to build the servers that have no usable prebuilt package. */
const RECIPES = {
  // The packaged etcd is older than 3.4.31, which kube-apiserver needs to serve streaming lists.
  etcd: { module: "go-tools", source: "etcd/main.go", target: "./etcd" },
  kwok: { module: "kwok", source: "tools.go", target: "sigs.k8s.io/kwok/cmd/kwok" },
} as const;

const FLAGS = ["-trimpath", "-ldflags", "-s -w"];
const BUILD_TIMEOUT_MS = 1_800_000;

/**
 * The path of a server in the cache folder. It is built on first use, and again when its sources change.
 * @throws {Error} if Go is missing or the build fails.
 */
export function goProgramPath(name: keyof typeof RECIPES): string {
  const { module, source, target } = RECIPES[name];
  const cwd = join(import.meta.dirname, module);
  const hash = createHash("sha256").update(JSON.stringify([FLAGS, target]));
  for (const file of ["go.mod", "go.sum", source]) hash.update(readFileSync(join(cwd, file)));
  const path = join(ENVIRONMENT.cacheDir, hash.digest("hex").slice(0, 16), name);
  if (existsSync(path)) return path;

  process.stderr.write(`Building ${name} into ${path}\n`);
  mkdirSync(dirname(path), { recursive: true });
  // The rename is atomic, so concurrent and interrupted builds leave no partial program.
  const temporaryPath = `${path}.${process.pid}.unfinished`;
  const { status, error } = spawnSync("go", ["build", ...FLAGS, "-o", temporaryPath, target], {
    cwd,
    stdio: ["ignore", "inherit", "inherit"],
    timeout: BUILD_TIMEOUT_MS,
  });
  if (status !== 0) {
    const cause = error?.message ?? `exit code ${status}`;
    throw new Error(`Cannot build ${name} (${cause}). It needs Go 1.26 or later on the PATH.`);
  }
  renameSync(temporaryPath, path);
  return path;
}
