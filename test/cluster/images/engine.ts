import { readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { installPrograms, onPath, programPath } from "../../support/real/programs.ts";
import { run } from "../../support/real/run.ts";
import { cached } from "./cache.ts";

export const BUILD_TIMEOUT_MS = 3_600_000;

export const ARCHITECTURE = process.arch === "x64" ? "amd64" : process.arch;

/** The programs of the Dockerfile's stage `tools`, except the credential helpers. */
const TOOLS = ["helm", "kustomize", "sops", "cosign"] as const;

const SCRIPT = join(import.meta.dirname, "buildah.sh");

/** The end of the command, or of this process, ends its mounts and children. */
const CONTAINED = "setpriv --pdeathsig KILL unshare --mount --pid --fork --kill-child --mount-proc";

/** buildah comes first because it needs no daemon, which a `docker` on the PATH may lack. */
export function findEngine(): "buildah" | "docker" {
  if (process.getuid?.() === 0 && isOnPath("buildah") && isOnPath("mmdebstrap")) return "buildah";
  if (isOnPath("docker")) return "docker";
  throw new Error("Building an image needs Docker, or else root with buildah and mmdebstrap.");
}

function isOnPath(file: string): boolean {
  return onPath(file).length > 0;
}

/** What an image depends on, besides its context. */
export function engineInputs(): string[] {
  return findEngine() === "docker" ? ["docker"] : [readFileSync(SCRIPT, "utf8")];
}

/** Builds the Dockerfile in a folder, and saves the image. Both engines keep their layers for the next build. */
export async function buildImage(context: string, tag: string, archive: string): Promise<void> {
  if (findEngine() === "buildah") return buildWithStandIns(context, tag, archive);
  await run(["docker", "build", "--tag", tag, context], { timeoutMs: BUILD_TIMEOUT_MS });
  await saveWithDocker(tag, archive);
}

/** Saves an existing image under another tag. It is pulled if the engine lacks it. */
export async function saveImage(image: string, tag: string, archive: string): Promise<void> {
  const engine = findEngine();
  await run([engine, "inspect", "--type", "image", image]).catch(async () =>
    run([engine, "pull", image]),
  );
  if (engine === "buildah") {
    await run([engine, "push", image, `docker-archive:${archive}:${tag}`]);
  } else {
    await run([engine, "tag", image, tag]);
    await saveWithDocker(tag, archive);
  }
}

/** Without a platform, the archive may list platforms that it lacks, and kind then refuses it. */
async function saveWithDocker(tag: string, archive: string): Promise<void> {
  await run(["docker", "save", "--platform", `linux/${ARCHITECTURE}`, "--output", archive, tag]);
}

async function buildWithStandIns(context: string, tag: string, archive: string): Promise<void> {
  const missing = installPrograms(TOOLS);
  if (missing.length > 0) throw new Error(`Cannot build the image:\n- ${missing.join("\n- ")}`);
  const bootstrap = `${CONTAINED} mmdebstrap --variant=minbase --include=libatomic1 --format=tar bookworm`;
  const base = await cached("debian", [bootstrap], async (path) =>
    run([...bootstrap.split(" "), path], { timeoutMs: BUILD_TIMEOUT_MS }),
  );
  const node = [`BASE=${base}`, `NODE=${dirname(dirname(process.execPath))}`];
  const standIns = [...node, `TOOLS=${TOOLS.map((name) => programPath(name)).join("\n")}`];
  const storage = await cached(
    "buildah",
    [...node, process.version, ...engineInputs()],
    async (path) => mkdir(path),
  );
  const script = ["bash", SCRIPT, storage, context, tag, archive];
  const locked = ["flock", join(storage, "lock"), "env", ...standIns, ...script];
  await run([...CONTAINED.split(" "), ...locked], { timeoutMs: BUILD_TIMEOUT_MS });
}
