import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { ENVIRONMENT } from "./environment.ts";
import { BUILT_RELEASE, minorOf } from "./kubernetes-version.ts";

interface Recipe {
  /** The folder with `go.mod` and `go.sum`. */
  readonly module: string;
  /** Our own source file in that folder. */
  readonly source?: string;
  readonly target: string;
  /** Linker flags, in addition to those that strip the program. */
  readonly ldflags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** How to build the servers that have no usable prebuilt package. */
const RECIPES = {
  // The packaged etcd is older than 3.4.31, which kube-apiserver needs to serve streaming lists.
  etcd: { module: "go-tools", source: "etcd/main.go", target: "./etcd" },
  kwok: { module: "kwok", source: "tools.go", target: "sigs.k8s.io/kwok/cmd/kwok" },
  shop: {
    module: "go-tools",
    source: "shop/main.go",
    target: "./shop",
    env: { CGO_ENABLED: "0", GOOS: "linux" },
  },
  "kube-apiserver": kubernetesRecipe("kube-apiserver"),
  "kube-controller-manager": kubernetesRecipe("kube-controller-manager"),
  "kube-scheduler": kubernetesRecipe("kube-scheduler"),
} satisfies Record<string, Recipe>;

export type GoProgramName = keyof typeof RECIPES;

const BUILD_TIMEOUT_MS = 1_800_000;

function kubernetesRecipe(name: string): Recipe {
  // Without these, the program reports the version `v0.0.0-master`.
  const version = {
    gitVersion: `v${BUILT_RELEASE}`,
    gitMajor: 1,
    gitMinor: minorOf(BUILT_RELEASE),
  };
  return {
    module: "kubernetes",
    target: `k8s.io/kubernetes/cmd/${name}`,
    ldflags: Object.entries(version).map(
      ([key, value]) => `-X k8s.io/component-base/version.${key}=${value}`,
    ),
    env: { CGO_ENABLED: "0" },
  };
}

/**
 * The path of a server in the cache folder. It is built on first use, and again when its sources
 * change.
 * @throws {Error} if Go is missing or the build fails.
 */
export function goProgramPath(name: GoProgramName): string {
  const { module, source, target, ldflags = [], env }: Recipe = RECIPES[name];
  // Debug information is stripped anyway, so the compiler need not produce it.
  const flags = [
    "-trimpath",
    "-gcflags=all=-dwarf=false",
    "-ldflags",
    ["-s -w", ...ldflags].join(" "),
  ];
  const cwd = join(import.meta.dirname, module);
  const hash = createHash("sha256").update(JSON.stringify([flags, target]));
  for (const file of ["go.mod", "go.sum", source ?? []].flat()) {
    hash.update(readFileSync(join(cwd, file)));
  }
  const path = join(ENVIRONMENT.cacheDir, hash.digest("hex").slice(0, 16), name);
  if (existsSync(path)) return path;

  process.stderr.write(`Building ${name} into ${path}\n`);
  mkdirSync(dirname(path), { recursive: true });
  // The rename is atomic, so concurrent and interrupted builds leave no partial program.
  const temporaryPath = `${path}.${process.pid}.unfinished`;
  const { status, error } = spawnSync("go", ["build", ...flags, "-o", temporaryPath, target], {
    cwd,
    // oxlint-disable-next-line node/no-process-env -- the child only inherits the environment
    env: { GOGC: "400", ...process.env, ...env },
    stdio: ["ignore", "inherit", "inherit"],
    timeout: BUILD_TIMEOUT_MS,
  });
  if (status !== 0) {
    const cause = error?.message ?? `exit code ${status}`;
    throw new Error(`Cannot build ${name} (${cause}). It needs Go 1.27 or later on the PATH.`);
  }
  renameSync(temporaryPath, path);
  return path;
}
