import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { onTestFinished } from "vitest";
import { type Files, folderWith, runTool } from "../stack/render-stack.ts";

/** An HTTP chart repository whose archives and index the real Helm writes. */
export interface ChartRepository {
  readonly url: string;
  /** Packages the charts in the top folders of these files. */
  publish(files: Files, version: string): Promise<void>;
  /** Requests whose path matches get no response. */
  hangs: RegExp | undefined;
  isDown: boolean;
  /** The path of each request. */
  readonly requests: string[];
}

export async function startChartRepository(): Promise<ChartRepository> {
  const folder = await folderWith({});
  const server = createServer(({ url = "" }, response) => {
    repository.requests.push(url);
    if (repository.isDown) response.writeHead(503).end();
    else if (repository.hangs?.test(url) !== true) {
      readFile(join(folder, basename(url))).then(
        (bytes) => response.end(bytes),
        () => response.writeHead(404).end(),
      );
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const address = server.address();
  const repository: ChartRepository = {
    url: `http://127.0.0.1:${typeof address === "string" ? 0 : address?.port}`,
    hangs: undefined,
    isDown: false,
    requests: [],
    async publish(files, version) {
      const source = await folderWith(files);
      const charts = Object.keys(files).flatMap(
        (path) => /^([^/]+)\/Chart.yaml$/.exec(path)?.[1] ?? [],
      );
      await runTool(
        "helm",
        `package ${charts.join(" ")} --version ${version} --destination ${folder}`,
        source,
      );
      await runTool("helm", `repo index ${folder}`, source);
    },
  };
  return repository;
}
