import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { programPath } from "../../support/real/programs.ts";

const run = promisify(execFile);
const EMPTY_INDEX = "apiVersion: v1\nentries: {}\n";

type ChartFiles = Readonly<Record<string, string>>;

/** The version under which a chart is published. It changes with any of the files. */
export function versionOf(files: ChartFiles): string {
  return `1.0.0-h${createHash("sha256").update(JSON.stringify(files)).digest("hex").slice(0, 12)}`;
}

/** A Helm repository on loopback, whose charts can be withdrawn. */
export class ChartRepository {
  isWithdrawn = false;
  readonly #folder: string;
  readonly #versions = new Set<string>();
  readonly #files = new Map<string, Buffer>();
  readonly #server = createServer(({ url = "" }, response) => {
    const name = basename(url);
    const withdrawnFile = name === "index.yaml" ? EMPTY_INDEX : undefined;
    const file = this.isWithdrawn ? withdrawnFile : this.#files.get(name);
    response.writeHead(file === undefined ? 404 : 200).end(file);
  });

  constructor(folder: string) {
    this.#folder = folder;
  }

  get url(): string {
    const address = this.#server.address();
    return `http://127.0.0.1:${typeof address === "object" ? address?.port : ""}`;
  }

  /** The server ends with this process. */
  async open(): Promise<void> {
    await once(this.#server.listen(0, "127.0.0.1").unref(), "listening");
  }

  async publish(files: ChartFiles): Promise<void> {
    const version = versionOf(files);
    if (this.#versions.has(version)) return;
    this.#versions.add(version);
    for (const [name, text] of Object.entries(files)) {
      const path = join(this.#folder, version, name);
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, text);
    }
    const options = { cwd: this.#folder };
    await run(programPath("helm"), ["package", version, "--version", version], options);
    await run(programPath("helm"), ["repo", "index", "."], options);
    for (const name of [`app-${version}.tgz`, "index.yaml"]) {
      this.#files.set(name, await readFile(join(this.#folder, name)));
    }
  }
}
