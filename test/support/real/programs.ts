import { spawnSync } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { IS_SOAK } from "../runner/soak.ts";
import { ENVIRONMENT } from "./environment.ts";
import { type GoProgramName, goProgramPath } from "./go-programs.ts";
import { imageToolPath } from "./image-tools.ts";
import { BUILT_RELEASE, KUBERNETES_RELEASE } from "./kubernetes-version.ts";

interface Program {
  /** The executable's file name, if it differs from the key. */
  readonly file?: string;
  /** A pinned conda-forge package, installed into the cache folder. */
  readonly conda?: string;
  /** The recipe, for a program that is built with Go. */
  readonly go?: GoProgramName;
  /** Whether `npm run test:full` uses the image's version, which may be newer than conda-forge's. */
  readonly isInImage?: boolean;
  /** The Debian package that provides the program. */
  readonly debian?: string;
  /** What `<file> version` must print for a program on the PATH to be accepted. */
  readonly version?: RegExp;
  /** Installed and required only for `npm run test:full`, or on request. */
  readonly isSoakOnly?: boolean;
}

function kubernetes(name: GoProgramName): Program {
  return KUBERNETES_RELEASE === BUILT_RELEASE
    ? { go: name }
    : { conda: `kubernetes-server=${KUBERNETES_RELEASE}` };
}

const PROGRAMS = {
  helm: { conda: "kubernetes-helm=4.2.0", version: /Version:"v?4\./, isInImage: true },
  helm3: { file: "helm", conda: "kubernetes-helm=3.19.0", version: /Version:"v?3\./ },
  kustomize: { conda: "kustomize=5.8.1", isInImage: true },
  sops: { conda: "go-sops=3.13.1", isInImage: true },
  cosign: { conda: "cosign=3.0.4", isInImage: true },
  // The recorded kubectl sessions hold the output of this minor version.
  kubectl: { conda: "kubernetes-client=1.33.4" },
  "kube-apiserver": kubernetes("kube-apiserver"),
  "kube-controller-manager": kubernetes("kube-controller-manager"),
  "kube-scheduler": kubernetes("kube-scheduler"),
  etcd: { go: "etcd" },
  kwok: { go: "kwok" },
  gitea: { conda: "gitea=1.25.5" },
  actionlint: { conda: "actionlint=1.7.12" },
  shellcheck: { conda: "shellcheck=0.11.0" },
  jq: { conda: "jq=1.8.2" },
  // For an image of `npm run test:cluster`. Debian's Prometheus cannot discover pods, and this one has no Arm build.
  "static-prometheus": { file: "prometheus", conda: "prometheus=2.34.0", isSoakOnly: true },
  // For images of `npm run test:cluster`. The second cannot read the data of the first.
  "postgres-15": { file: "postgres", conda: "postgresql=15.18", isSoakOnly: true },
  "postgres-16": { file: "postgres", conda: "postgresql=16.14", isSoakOnly: true },
  "age-keygen": { debian: "age" },
  chromium: { debian: "chromium" },
  "docker-registry": { debian: "docker-registry" },
  gpg: { debian: "gnupg" },
  prometheus: { debian: "prometheus" },
  promtool: { debian: "prometheus" },
  ssh: { debian: "openssh-client" },
  "ssh-keygen": { debian: "openssh-client" },
  sshd: { debian: "openssh-server" },
} satisfies Record<string, Program>;

type ProgramName = keyof typeof PROGRAMS;

/** The file that marks a complete installation. It is written last. */
const INSTALLED_MARKER = ".installed";
const INSTALL_TIMEOUT_MS = 600_000;

/**
 * The absolute path of a real program: the pinned copy in the cache folder, or else the one on the
 * PATH.
 * @throws {Error} if it is missing. The message says how to install it.
 */
export function programPath(name: ProgramName): string {
  const path = findProgram(name, PROGRAMS[name]);
  if (path === undefined) throw new Error(missingMessage(name, PROGRAMS[name]));
  return path;
}

/** A PATH for the code under test: the folders of these programs, then the machine's PATH. */
export function pathWith(...names: readonly ProgramName[]): string {
  const folders = names.map((name) => dirname(programPath(name)));
  // A system folder may hold another version of a pinned program, so it must come later.
  const pinnedFolders = folders.filter((folder) => folder.startsWith(ENVIRONMENT.cacheDir));
  return [...new Set([...pinnedFolders, ...folders]), ENVIRONMENT.path].join(delimiter);
}

/**
 * Builds the Go programs, and installs the pinned packages if micromamba is available. Returns one
 * message for each program that is still missing. `names` selects some of the programs.
 */
export function installPrograms(names?: readonly ProgramName[]): string[] {
  const [micromamba] = onPath("micromamba");
  return Object.entries<Program>(PROGRAMS).flatMap(([name, program]) => {
    const { conda, isSoakOnly = false } = program;
    const isWanted = names?.some((each) => each === name) ?? (IS_SOAK || !isSoakOnly);
    if (!isWanted) return [];
    if (micromamba !== undefined && conda !== undefined && !isInstalled(conda)) {
      installPackage(micromamba, conda);
    }
    try {
      return findProgram(name, program) === undefined ? [missingMessage(name, program)] : [];
    } catch (error) {
      return [error instanceof Error ? error.message : String(error)];
    }
  });
}

function installPackage(micromamba: string, conda: string): void {
  const prefix = prefixOf(conda);
  process.stderr.write(`Installing ${conda} into ${prefix}\n`);
  rmSync(prefix, { recursive: true, force: true });
  const { status } = spawnSync(
    micromamba,
    ["create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", conda],
    { stdio: ["ignore", "ignore", "inherit"], timeout: INSTALL_TIMEOUT_MS },
  );
  if (status === 0) writeFileSync(join(prefix, INSTALLED_MARKER), "");
}

/** @throws {Error} if a Go build fails. */
function findProgram(name: string, program: Program): string | undefined {
  const { file = name, conda, go, isInImage = false, version } = program;
  if (go !== undefined) return goProgramPath(go);
  if (isInImage && IS_SOAK) return imageToolPath(name);
  if (conda !== undefined && isInstalled(conda)) return join(prefixOf(conda), "bin", file);
  return onPath(file).find(
    (path) => version?.test(spawnSync(path, ["version"], { encoding: "utf8" }).stdout) ?? true,
  );
}

/** Every file of this name on the PATH. */
export function onPath(file: string): string[] {
  // Debian keeps sshd in /usr/sbin, which is on root's PATH only.
  return [...ENVIRONMENT.path.split(delimiter), "/usr/sbin"]
    .map((folder) => join(folder, file))
    .filter((path) => existsSync(path));
}

function prefixOf(conda: string): string {
  return join(ENVIRONMENT.cacheDir, conda.replace("=", "-"));
}

function isInstalled(conda: string): boolean {
  return existsSync(join(prefixOf(conda), INSTALLED_MARKER));
}

function missingMessage(name: string, { file = name, conda, debian }: Program): string {
  return conda === undefined
    ? `${file} is not on the PATH. On Debian, run: apt-get install ${debian}`
    : `${file} (${conda}) was not found. Put it on the PATH, or install micromamba and run: npm run test:setup`;
}
