import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { programPath } from "../support/real/programs.ts";

export const OBJECTS_PER_RELEASE = 8;

/** Runs `work` with the URL of a repository on loopback that has the charts in these folders. */
export async function withChartRepository<Result>(
  charts: readonly string[],
  work: (url: string) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-bench-charts-"));
  const server = createServer(({ url = "" }, response) => {
    readFile(join(folder, basename(url))).then(
      (bytes) => response.end(bytes),
      () => response.writeHead(404).end(),
    );
  });
  try {
    const helm = programPath("helm");
    execFileSync(helm, ["package", ...charts, "--destination", folder]);
    execFileSync(helm, ["repo", "index", folder]);
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = server.address();
    return await work(`http://127.0.0.1:${typeof address === "string" ? 0 : address?.port}`);
  } finally {
    server.close().closeAllConnections();
    await rm(folder, { recursive: true, force: true });
  }
}
