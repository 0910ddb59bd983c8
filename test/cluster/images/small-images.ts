import { createHash } from "node:crypto";
import { copyFile, mkdir, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { goProgramPath } from "../../support/real/go-programs.ts";
import { installPrograms, programPath } from "../../support/real/programs.ts";
import { run } from "../../support/real/run.ts";
import { cached } from "./cache.ts";
import { ARCHITECTURE } from "./engine.ts";

/** The image configuration for each tag. */
type Configs = Readonly<Record<string, object>>;

export const SHOP_VERSIONS = ["1.4.0", "1.5.0", "1.6.0", "1.7.0"];

export function shopImage(version: string): string {
  return `registry.example/shop:${version}`;
}

/** The other tag of a version's image, which says nothing about its order. */
export function hashTagOf(version: string): string {
  return `sha-${createHash("sha256").update(version).digest("hex").slice(0, 7)}`;
}

/** An archive with each version of the test application. */
export async function shopImages(): Promise<string> {
  const configs = SHOP_VERSIONS.flatMap((version) =>
    [version, hashTagOf(version)].map((tag) => [
      shopImage(tag),
      { Entrypoint: ["/bin/shop"], Env: [`VERSION=${version}`], User: "65534" },
    ]),
  );
  return archive("shop", goProgramPath("shop"), Object.fromEntries(configs));
}

export const PROMETHEUS_IMAGE = "registry.example/prometheus:test";

export async function prometheusImage(): Promise<string> {
  const missing = installPrograms(["static-prometheus"]);
  if (missing.length > 0) throw new Error(`Cannot build the image: ${missing.join("; ")}`);
  const configs = { [PROMETHEUS_IMAGE]: { Entrypoint: ["/bin/prometheus"], User: "65534" } };
  return archive("prometheus", programPath("static-prometheus"), configs);
}

/** An archive with the images that a contained node starts with. */
export async function nodeImages(busybox: string): Promise<string> {
  const configs = {
    "registry.example/pause:1": { Entrypoint: ["/bin/sleep", "2147483647"], User: "65535" },
    "registry.example/busybox:1": { Cmd: ["sh"], Env: ["PATH=/bin"] },
  };
  const applets = (await run([busybox, "--list"])).trim().split("\n");
  return archive("busybox", busybox, configs, applets);
}

/** Writes images of one static program, `/bin/<name>`. */
async function archive(name: string, program: string, configs: Configs, links: string[] = []) {
  return cached(name, [await readFile(program), JSON.stringify(configs)], async (path) =>
    writeArchive(path, configs, async (root) => {
      await mkdir(join(root, "bin"));
      await copyFile(program, join(root, "bin", name));
      for (const link of links) if (link !== name) await symlink(name, join(root, "bin", link));
    }),
  );
}

/** Writes images in the format of `docker save`. They share one layer, with what `fill` puts in a folder. */
export async function writeArchive(
  path: string,
  configs: Configs,
  fill: (root: string) => Promise<void>,
): Promise<void> {
  const cwd = `${path}-parts`;
  const root = join(cwd, "root");
  await mkdir(root, { recursive: true });
  await fill(root);
  await run(["tar", "--mode=a+rX", "-cf", "../layer.tar", ...(await readdir(root))], { cwd: root });
  const layer = createHash("sha256").update(await readFile(join(cwd, "layer.tar")));
  const shared = {
    architecture: ARCHITECTURE,
    os: "linux",
    rootfs: { type: "layers", diff_ids: [`sha256:${layer.digest("hex")}`] },
  };
  const manifest = [];
  for (const [index, [tag, config]] of Object.entries(configs).entries()) {
    await writeFile(join(cwd, `${index}.json`), JSON.stringify({ ...shared, config }));
    manifest.push({ Config: `${index}.json`, RepoTags: [tag], Layers: ["layer.tar"] });
  }
  await writeFile(join(cwd, "manifest.json"), JSON.stringify(manifest));
  const files = ["manifest.json", "layer.tar", ...manifest.map((each) => each.Config)];
  await run(["tar", "-cf", path, ...files], { cwd });
  await rm(cwd, { recursive: true });
}
