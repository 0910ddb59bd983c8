import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { stringify } from "yaml";
import { freePorts } from "./free-ports.ts";
import { programPath } from "./programs.ts";

export const MONITORING_FOLDER = join(import.meta.dirname, "../../../monitoring");

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/**
 * Starts Prometheus on loopback for one test, and returns its URL. It loads `monitoring/alerts.yaml`
 * with each alert's `for` duration set to one second. The promtool tests cover the real durations.
 */
export async function startPrometheusServer(targets: readonly string[]): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-prometheus-"));
  const [port] = await freePorts(1);
  const rules = await readFile(join(MONITORING_FOLDER, "alerts.yaml"), "utf8");
  const config = {
    global: { scrape_interval: "1s", evaluation_interval: "1s" },
    rule_files: ["alerts.yaml"],
    scrape_configs: [{ job_name: "lockstep", static_configs: [{ targets }] }],
  };
  await writeFile(join(folder, "alerts.yaml"), rules.replaceAll(/ for: \w+/g, " for: 1s"));
  await writeFile(join(folder, "prometheus.yaml"), stringify(config));
  const flags = [
    "--config.file=prometheus.yaml",
    "--storage.tsdb.path=data",
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const child = spawn(programPath("prometheus"), flags, { cwd: folder, env: {}, stdio: "ignore" });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
    await rm(folder, { recursive: true });
  });
  return `http://127.0.0.1:${port}`;
}

/** Starts Prometheus with one target, and returns a function that queries it. */
export async function startPrometheus(
  target: string,
): Promise<(query: string) => Promise<Sample[]>> {
  const url = await startPrometheusServer([target]);
  return async (query) => {
    const response = await fetch(`${url}/api/v1/query?query=${encodeURIComponent(query)}`);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()).data.result;
  };
}
